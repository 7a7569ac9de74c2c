import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanText
import SuanpanWire

/// What a line of the feed means for one participant.
package struct Event: Sendable, Encodable {
    package enum Kind: String, Sendable, Encodable {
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
    fileprivate mutating func addISO20022(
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

    private enum CodingKeys: CodingKey { case type, was, payment, notice, iso20022 }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.container(keyedBy: CodingKeys.self)
        try container.encode(type, forKey: .type)
        try container.encodeIfPresent(was, forKey: .was)
        if let notice = NoticeView(payment) {
            try container.encode(notice, forKey: .notice)
        } else {
            try container.encode(payment, forKey: .payment)
        }
        try container.encodeIfPresent(iso20022, forKey: .iso20022)
    }
}

extension Gateway {
    /// A page ends early when it has so many bytes. Other members choose how large their messages are.
    private static let pageBytes = 8 << 20
    /// The number of events that are read and described in one step.
    static let eventsOfStep = 50
    /// How long a whole page waits for the states of bills.
    private static let billMatchTime = Duration.milliseconds(500)

    /// `GET /v1/events`
    func events(_ call: Call) async throws -> HTTPResponse {
        let participant = try call.participant(call.query("participant"))
        let wait = try call.wait(default: 0)
        let last = try call.number("last", in: 0...1_000)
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
        let agents = format == "json" ? nil : try await agentCache.agents(of: self)
        let forks: Inbox.Forks = { shard, epoch in
            do { return try await client.fork(of: shard, from: epoch) } catch ClientError.misconfigured(let why) {
                throw Problem(parameter: "after", why)
            }
        }
        // A poll waits without a turn.
        if last == nil, wait > .zero {
            _ = try await inbox.page(of: participant, after: cursor, limit: 1, wait: wait, forks: forks)
        }
        return try await eventPages.run(for: call.holder) {
            let (events, next) =
                if let last { try await self.events(of: participant, last: last, agents) } else {
                    try await self.events(of: participant, after: cursor, forks: forks, agents)
                }
            var response = HTTPResponse(#"{"events":["#, type: "application/json")
            for (index, event) in events.enumerated() {
                if index > 0 { response.body.writeString(",") }
                response.body.writeBytes(event)
            }
            response.body.writeString(#"],"next":"\#(next)"}\#n"#)
            return response
        }
    }

    /// The events in JSON, and the cursor after them.
    private typealias EventPage = (events: [[UInt8]], next: EventCursor)

    private static func isFull(_ events: [[UInt8]]) -> Bool { events.reduce(0) { $0 + $1.count } >= pageBytes }

    private func events(of party: ParticipantID, last: Int, _ agents: AgentDirectory?) async throws -> EventPage {
        let page = try await inbox.page(of: party, last: last)
        let end = ContinuousClock.now + Self.billMatchTime
        var events: [[UInt8]] = []
        for lines in page.lines.parts(of: Self.eventsOfStep).reversed() where !Self.isFull(events) {
            try Task.checkCancellation()
            events = try await encoded(Array(lines), for: party, agents, areLost: false, matchingUntil: end) + events
        }
        return (events, page.next)
    }

    private func events(
        of party: ParticipantID, after cursor: EventCursor?, forks: Inbox.Forks, _ agents: AgentDirectory?
    ) async throws -> EventPage {
        var page = try await inbox.page(of: party, after: cursor, limit: Self.eventsOfStep, forks: forks)
        if page.hasGap {
            var problem = Problem(
                .expired,
                "this gateway may lack events after this cursor, or news of lost ones: continue after `next`, and "
                    + "reconcile your statements")
            problem.next = "\(page.next)"
            throw problem
        }
        let end = ContinuousClock.now + Self.billMatchTime
        var events = try await encoded(
            page.lost + page.lines, for: party, agents, areLost: !page.lost.isEmpty, matchingUntil: end)
        for _ in 1..<1_000 / Self.eventsOfStep {
            guard page.lines.count == Self.eventsOfStep, !Self.isFull(events), !Task.isCancelled else { break }
            let more = try await inbox.page(of: party, after: page.next, limit: Self.eventsOfStep, forks: forks)
            // The caller's next request learns of a gap or a loss.
            if more.lines.isEmpty { break }
            page = more
            events += try await encoded(page.lines, for: party, agents, areLost: false, matchingUntil: end)
        }
        return (events, page.next)
    }

    /// - Parameter agents: with them, each event has its ISO 20022 messages too.
    private func encoded(
        _ lines: [PaymentNotification], for party: ParticipantID, _ agents: AgentDirectory?, areLost: Bool,
        matchingUntil end: ContinuousClock.Instant
    ) async throws -> [[UInt8]] {
        let calendar = reader.topology.calendar
        var views = try await described(lines, for: party)
        if !areLost { views = await matchingBills(views, for: party, until: end) }
        let events = views.compactMap { view -> Event? in
            guard var event = Event(view, for: party) else { return nil }
            if let agents { event.addISO20022(for: party, agents, calendar, isLost: areLost) }
            return areLost ? event.lost : event
        }
        let repeated = faults?.repeatedEvents(of: events.map(\.payment.record.id)) ?? []
        return (events + repeated.map { events[$0] }).map { JSON.bytes($0) }
    }
}
