import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022

/// Events and statements in ISO 20022.
extension Gateway {
    /// Adds its messages to each event of a participant.
    ///
    /// - Parameter areLost: then a booking has only its reversal.
    func withISO20022(_ events: [Event], of party: ParticipantID, areLost: Bool) async throws -> [Event] {
        if events.isEmpty { return [] }
        let (originals, agents) = (
            try await originals(of: events.map(\.payment), party), try await agentCache.agents(of: self)
        )
        var events = events
        for (index, event) in events.enumerated() {
            var messages: [OutboundMessage] = []
            if let payment = ReportedPayment(event.payment, originals: originals) {
                // Only the creditor gets a transfer: a debtor's bank would take it for a credit.
                let isRequest = event.type == .authorisationRequest && event.payment.record.creditor == party
                if !areLost, isRequest || event.type == .credit { messages.append(payment.transfer(agents)) }
                if !areLost, event.payment.isFinal { messages.append(payment.statusReport) }
                if [.debit, .credit].contains(event.type) {
                    messages.append(payment.notification(to: party, agents, isReversal: areLost))
                }
            }
            events[index].iso20022 = Dictionary(uniqueKeysWithValues: messages.map { ($0.type.name, $0.document) })
            // A long page must not hold up payments.
            if index % 16 == 15 { await Task.yield() }
        }
        return events
    }

    func camt053(_ statement: CheckedStatement) async throws -> HTTPResponse {
        guard let currency = CurrencyCode(number: statement.sums.currency) else {
            throw Problem(.notFound, "the cluster does not know participant \(statement.participant)")
        }
        let originals = try await originals(of: statement.views, statement.participant)
        let (agents, cluster) = (try await agentCache.agents(of: self), reader.topology.cluster)
        return await Self.render {
            let payments = statement.views.lazy.compactMap { ReportedPayment($0, originals: originals) }
            let text = OutboundMessage.statement(
                of: statement.participant, currency, window: statement.window, cluster: cluster, time: Clocks.wall(),
                payments: payments, agents)
            return HTTPResponse(text, type: "application/xml")
        }
    }

    /// The payments that these refunds give back, as far as the inbox has them.
    private func originals(
        of views: [PaymentView], _ party: ParticipantID
    ) async throws -> [TransactionID: PaymentView] {
        let ids = Set(views.compactMap { $0.record.refund?.original })
        let lines = try await inbox.lines(of: party, sequences: ids.map(\.sequence))
        let paid = lines.filter { ids.contains($0.payment.id) && $0.decision.outcome == .accepted }
        return Dictionary(try await self.views(of: paid).map { ($0.record.id, $0) }) { first, _ in first }
    }
}

extension ReportedPayment {
    init?(_ view: PaymentView, originals: [TransactionID: PaymentView] = [:]) {
        func customer(_ party: Party?) -> Customer { Customer(name: party?.name, account: party?.account) }
        let message = view.message
        self.init(
            view.record, view.decision, reference: view.id.reference, debtor: customer(message?.debtor),
            creditor: customer(message?.creditor), text: message?.text, xml: message?.iso20022)
        if let id = view.record.refund?.original, let original = originals[id].flatMap({ ReportedPayment($0) }) {
            refunds(original)
        }
    }
}
