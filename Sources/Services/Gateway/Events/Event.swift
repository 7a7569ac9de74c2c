import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanISO20022

/// What a line of the feed means for one participant.
package struct Event: Sendable, JSONWritable {
    package enum Kind: String, Sendable {
        /// The participant must approve or decline.
        case authorisationRequest
        /// The participant's funds are reserved until the creditor responds.
        case reservation
        /// The participant has paid, or was paid. Only these two kinds appear in statements.
        case debit, credit
        /// A payment between two others, which it has instructed, is accepted.
        case confirmation
        /// A signing without a first payment is accepted.
        case agreement
        case deposit, withdrawal
        case rejection
        /// A notice to the participant, by its subject.
        case payerCode, payerCodeRefusal, recall, recallRefusal, agreementEnd
        /// The cluster has lost an earlier event, in a disaster.
        case lost
    }

    package private(set) var type: Kind
    /// What the lost event was.
    private(set) var was: Kind?
    package private(set) var payment: PaymentView
    /// The event as ISO 20022 messages, keyed by message name.
    private var iso20022: [String: String]?

    /// `nil` for a note or a claim, and for a request that the gateway declines because its message is missing.
    package init?(_ payment: PaymentView, for participant: ParticipantID) {
        let record = payment.record
        if let notice = NoticeView(payment), notice.status == .sent, record.creditor == participant {
            guard let subject = Kind(rawValue: "\(notice.content.subject)") else { return nil }
            type = subject
            self.payment = payment
            return
        }
        guard record.act != .note || record.kind == .queryOrVoid else { return nil }
        switch (payment.outcome, record.kind) {
        case (.reserved, _): type = record.authoriser == participant ? .authorisationRequest : .reservation
        case (.accepted, .deposit): type = .deposit
        case (.accepted, .withdrawal): type = .withdrawal
        case (.accepted, _) where record.amount == 0: type = .agreement
        case (.accepted, _) where record.id.debtor == participant: type = .debit
        case (.accepted, _): type = record.creditor == participant ? .credit : .confirmation
        default: type = .rejection
        }
        if type == .authorisationRequest, payment.isMessageMissing { return nil }
        self.payment = payment
    }

    /// - Parameter isLost: then a booking has only its reversal.
    mutating func addISO20022(
        for party: ParticipantID, _ agents: AgentDirectory, _ calendar: ClearingCalendar, isLost: Bool
    ) {
        var messages: [OutboundMessage] = []
        if let reported = payment.reported {
            // Only the creditor gets a transfer: a debtor's bank would take it for a credit.
            let isRequest = type == .authorisationRequest && payment.record.creditor == party
            if !isLost, isRequest || type == .credit { messages.append(reported.transfer(agents)) }
            if !isLost, payment.isFinal { messages.append(reported.statusReport) }
            if [.debit, .credit].contains(type) {
                messages.append(reported.notification(to: party, agents, calendar, isReversal: isLost))
            }
        }
        if !isLost, let message = NoticeView(payment)?.iso20022(agents) { messages.append(message) }
        iso20022 = Dictionary(uniqueKeysWithValues: messages.map { ($0.type.name, $0.document) })
    }

    /// The event that takes this one back.
    package var lost: Event {
        var event = self
        event.type = .lost
        event.was = type
        event.payment.decision = nil
        return event
    }

    /// The event as it comes once the store has lost its message. A text reference is then gone from its `id`.
    var withoutMessage: Event {
        var event = self
        event.payment = PaymentView(payment.record, payment.decision, message: nil)
        return event
    }

    package func write(to json: inout JSONWriter) {
        json.object { json in
            json.field("iso20022", iso20022.map(JSONTexts.init))
            if let notice = NoticeView(payment) {
                json.field("notice", notice)
            } else {
                json.field("payment", payment: payment)
            }
            json.field("type", type.rawValue)
            json.field("was", was?.rawValue)
        }
    }
}
