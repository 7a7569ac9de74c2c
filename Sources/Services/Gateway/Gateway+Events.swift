import SuanpanClearingModel
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP

/// What a line of the feed means for one participant.
package struct Event: Sendable, Encodable {
    package enum Kind: String, Sendable, Encodable {
        /// The participant must approve or decline.
        case authorisationRequest
        /// Its funds are reserved until the creditor responds.
        case reservation
        /// It has paid, or was paid. Only these two are in statements.
        case debit, credit
        /// A payment between two others, which it has instructed, is accepted.
        case confirmation
        /// A signing without a first payment is accepted.
        case agreement
        case deposit, withdrawal
        case rejection
        /// The cluster has lost an earlier event, in a disaster.
        case lost
    }

    package private(set) var type: Kind
    /// What the lost event was.
    private(set) var was: Kind?
    package private(set) var payment: PaymentView
    /// The same in ISO 20022 messages, by their names.
    var iso20022: [String: String]?

    /// `nil` for a note or a claim, and for a request that the gateway declines because its message is missing.
    package init?(_ payment: PaymentView, for participant: ParticipantID) {
        let record = payment.record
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

    /// The event that takes this one back.
    package var lost: Event {
        var event = self
        (event.type, event.was) = (.lost, type)
        event.payment = PaymentView(payment.record, nil, message: payment.message, id: payment.id)
        return event
    }
}

extension Gateway {
    struct EventPage: Encodable {
        let events: [Event]
        let next: String
    }

    /// `GET /v1/events`
    func events(_ call: Call) async throws -> EventPage {
        let participant = try call.participant(call.query("participant"))
        let (wait, last) = (try call.wait(default: 0), try call.number("last", in: 0...1_000))
        let format = try call.choice("format", of: ["json", "iso20022"])
        var cursor: EventCursor?
        if let text = call.query("after") {
            cursor = EventCursor(text, of: participant, in: reader.topology)
            guard cursor != nil, last == nil else {
                throw Problem(
                    parameter: "after", "give a `next` that participant \(participant) has got here, and no `last`")
            }
        }
        let client = try call.member(participant).client
        let page =
            if let last { try await inbox.page(of: participant, last: last) } else {
                try await inbox.page(of: participant, after: cursor, wait: wait, forks: client.fork)
            }
        if page.hasGap {
            var problem = Problem(
                .expired,
                "this gateway may lack events after this cursor, or news of lost ones: continue after `next`, and "
                    + "reconcile your statements")
            problem.next = "\(page.next)"
            throw problem
        }
        var events = try await views(of: page.lost + page.lines).compactMap { Event($0, for: participant) }
        if format != "json" { events = try await withISO20022(events, of: participant, areLost: !page.lost.isEmpty) }
        return EventPage(events: page.lost.isEmpty ? events : events.map(\.lost), next: "\(page.next)")
    }
}
