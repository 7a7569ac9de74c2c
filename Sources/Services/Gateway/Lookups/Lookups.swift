import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanWire
import Synchronization

/// Finds payments in the cluster and in the inbox, and adds their messages.
final class Lookups: GatewayPart {
    let context: GatewayContext
    let recentMessages = RecentMessages()
    /// The banks' repair addresses, and when each must be read again.
    let repairURLs = Mutex<[ParticipantID: (url: String, until: ContinuousClock.Instant)]>([:])
    /// The last accepted refunds that went through this gateway. Its inbox may not have them yet.
    private let newRefunds = Mutex<[(line: PaymentNotification, until: ContinuousClock.Instant)]>([])
    private static let mostRefunds = 1_000
    /// Since when all look-ups of a member's originals have failed.
    let failingSince = Mutex<[ParticipantID: WallTime]>([:])
    /// In milliseconds. After so long, an original that cannot be read counts as not found.
    static let longestFailure: UInt64 = 300_000

    init(context: GatewayContext) {
        self.context = context
    }

    /// Adds their messages to the lines. A message that does not fit its record counts as missing.
    ///
    /// - Parameter areOld: whether a search of the recent messages would be in vain.
    func views(of lines: [PaymentNotification], areOld: Bool = false) async throws -> [PaymentView] {
        var found = try await messages(of: lines, areOld: areOld)
        let purchases = lines.indices.compactMap { at in
            lines[at].payment.sourceLegID == nil
                ? nil : found[at]?.value.destination?.merchantID.map { (at: at, shop: $0) }
        }
        let shops = purchases.isEmpty ? [:] : try await reader.merchants(Set(purchases.map(\.shop)))
        for (at, id) in purchases {
            var message = found[at]?.value
            message?.checkMerchant(shops[id], paidBy: lines[at].payment)
            found[at] = message.map(SharedMessage.init)
        }
        return lines.indices.map { PaymentView(lines[$0].payment, lines[$0].decision, shared: found[$0]) }
    }

    private func messages(of lines: [PaymentNotification], areOld: Bool) async throws -> [SharedMessage?] {
        let providers = context.exchange?.participants ?? []
        var unread: [(position: Int, name: MessageKey)] = []
        var found = lines.enumerated().map { position, line -> SharedMessage? in
            guard let digest = line.payment.messageDigest else { return nil }
            let name = MessageKey(id: line.payment.sourceLegID(ifPaidBy: providers) ?? line.payment.id, digest: digest)
            if !areOld, let recent = recentMessages[name] {
                return recent.checked(against: line.payment, key: key, providers: providers)
            }
            unread.append((position, name))
            return nil
        }
        for case (let (position, name), let bytes?) in zip(unread, try await messages.get(unread.map(\.name))) {
            let line = lines[position]
            guard let value = Message(bytes: bytes, of: line.payment, key: key, providers: providers) else { continue }
            let message: SharedMessage = SharedMessage(value)
            found[position] = message
            // The response to a request and its last event follow soon. A destination leg has an altered message.
            if line.decision.outcome == .reserved, name.id == line.payment.id {
                recentMessages.add(message, as: name, bytes: bytes.count)
            }
        }
        return found
    }

    /// Looks up a payment for some participants.
    ///
    /// - Parameter clients: their certificates may show more than the participants may see.
    /// - Throws: `notFound` if the id has no outcome, or if none of them is its party. Nobody can tell which it is.
    func payment(_ id: PaymentID, seenBy parties: [ParticipantID], with clients: [SuanpanClient]) async throws
        -> PaymentView
    {
        var asked: Set<ObjectIdentifier> = []
        for client in clients where asked.insert(ObjectIdentifier(client)).inserted {
            guard let status = try await client.payment(id.transaction), let record = status.instruction else {
                continue
            }
            guard parties.contains(where: PaymentView(record, status.decision, message: nil).isVisible) else { break }
            let message = try await views(of: [PaymentNotification(status.decision, record)])[0].message
            guard id.names(record, message: message) else { break }
            return PaymentView(record, status.decision, message: message, id: id)
        }
        throw Problem.noSuchPayment
    }

    /// The payment with this id, as the caller may see it.
    func payment(_ id: PaymentID, for call: Call) async throws -> PaymentView {
        let parties = call.parties
        let view = try await payment(id, seenBy: parties, with: parties.map { try call.member($0).client })
        if view.record.kind == .notice { throw Problem(.notFound, "a notice has this id, so no payment can have it") }
        return await described(view, for: parties.first(where: view.isVisible) ?? .none)
    }

    /// As the cluster has it now, or as the inbox has it if the cluster has forgotten it.
    func payment(
        _ id: TransactionID, of party: ParticipantID, with client: SuanpanClient
    ) async throws -> PaymentView? {
        guard id.debtor != .none, id.instructing != .none, !id.isNote else { return nil }
        do {
            return try await payment(PaymentID(id), seenBy: [party], with: [client])
        } catch let error where [.notFound, .expired].contains(Problem(error).code) {
            let lines = try await inbox.lines(of: party, sequences: [id.sequence]).filter { $0.payment.id == id }
            guard var line = lines.first(where: \.decision.isFinal) ?? lines.first else { return nil }
            // The sender has cancelled this request, and cluster version 1 does not tell the creditor, which may still
            // respond. Once the cluster has forgotten the day, the inbox may just lack the end, so that is not final.
            let end = Problem(error).code == .notFound ? Outcome.voided : .notReserved
            if !line.decision.isFinal { line.decision.outcomeCode = end.rawValue }
            return try await views(of: [line]).first
        }
    }

    /// The final outcome of a payment, if the inbox of this party has it.
    func finalLine(of id: TransactionID, for party: ParticipantID) async throws -> PaymentNotification? {
        try await inbox.lines(of: party, sequences: [id.sequence]).first { $0.payment.id == id && $0.decision.isFinal }
    }

    // MARK: - Refunds

    /// The accepted refunds of a payment, as one of its parties has got them.
    func refunds(of record: Instruction, for party: ParticipantID) async throws -> [PaymentView] {
        var lines = try await inbox.refunds(of: record, for: party, limit: Self.mostRefunds)
        for (line, until) in newRefunds.withLock({ $0 }) where line.payment.relatedID == record.id {
            guard .now < until, line.payment.id.debtor == record.creditor,
                !lines.contains(where: { $0.payment.id == line.payment.id })
            else { continue }
            lines.append(line)
        }
        lines.sort { $0.decision.ledgerTime < $1.decision.ledgerTime }
        return try await views(of: lines)
    }

    /// Lets a caller find its refund in the very next look-up, although the inbox lags a little behind the cluster.
    func remember(ifRefund view: PaymentView) {
        guard view.record.kind == .refund, view.status == .accepted, let decision = view.decision else { return }
        newRefunds.withLock { refunds in
            if refunds.count == Self.mostRefunds { refunds.removeFirst() }
            refunds.append((PaymentNotification(decision, view.record), .now + .seconds(5)))
        }
    }
}
