import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanWire

/// The pages of a member's events.
struct Events: GatewayPart {
    let context: GatewayContext
    let lookups: Lookups
    let bills: Bills
    let pages = Turns()

    /// A page ends early when it has so many bytes. Other members choose how large their messages are.
    private static let pageBytes = 8 << 20
    /// The number of events that are read and described in one step.
    static let eventsOfStep = 50
    /// How long a whole page waits for the states of bills.
    private static let billMatchTime = Duration.milliseconds(500)

    /// `GET /v1/events`
    func poll(_ call: Call) async throws -> HTTPResponse {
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
        return try await pages.run(for: call.holder) {
            var page =
                if let last { try await self.events(of: participant, last: last, agents) } else {
                    try await self.events(of: participant, after: cursor, forks: forks, agents)
                }
            if let trapped = TrappedRequest.current {
                page = await trapped.traps.page(page, after: cursor, in: trapped)
            }
            return HTTPResponse(list: "events", of: page.events, next: page.next)
        }
    }

    /// The events in JSON, and the cursor after them.
    typealias Page = (events: [[UInt8]], next: EventCursor)

    static func isFull(_ events: [[UInt8]]) -> Bool { events.reduce(0) { $0 + $1.count } >= pageBytes }

    private func events(of party: ParticipantID, last: Int, _ agents: AgentDirectory?) async throws -> Page {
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
    ) async throws -> Page {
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
        var views = try await lookups.described(lines, for: party)
        if !areLost { views = await bills.matchingBills(views, for: party, until: end) }
        let events = views.compactMap { view -> Event? in
            guard var event = Event(view, for: party) else { return nil }
            if let agents { event.addISO20022(for: party, agents, calendar, isLost: areLost) }
            return areLost ? event.lost : event
        }
        if let trapped = TrappedRequest.current { await trapped.traps.note(events, in: trapped) }
        let repeated = context.faults?.repeatedEvents(of: events.map(\.payment.record.id)) ?? []
        return (events + repeated.map { events[$0] }).map { JSONWriter.bytes($0) }
    }
}

extension HTTPResponse {
    /// An object with a list of events that are JSON already.
    init(list name: String, of events: [[UInt8]], next: EventCursor? = nil) {
        self.init(#"{"\#(name)":["#, type: "application/json")
        reason = "\(name): \(events.count)"
        for (index, event) in events.enumerated() {
            if index > 0 { body.writeString(",") }
            body.writeBytes(event)
        }
        body.writeString(next.map { #"],"next":"\#($0)"}\#n"# } ?? "]}\n")
    }
}
