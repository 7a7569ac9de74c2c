import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The subscriptions of a scenario.
final class Subscribers: Workload {
    private let wanted: Scenario.Subscribers
    private let testbed: any Testbed
    private let bookkeeper: Bookkeeper?
    /// Those of the scenario's table.
    private let banks: [ParticipantID]
    private let feeds: FeedMeter = FeedMeter()
    private var client: SuanpanClient?
    private var streams: [EventStream.AsyncIterator] = []

    init(_ wanted: Scenario.Subscribers, banks: [ParticipantID], on testbed: any Testbed, bookkeeper: Bookkeeper?) {
        (self.wanted, self.banks, self.testbed, self.bookkeeper) = (wanted, banks, testbed, bookkeeper)
    }

    func start() async throws {
        switch wanted {
        case .bureaus(let count):
            let bureaus = try bureaus(count)
            let client = try SuanpanClient(topology: try testbed.workspace.topology(), identities: bureaus)
            self.client = client
            let start: FeedCursor = bookkeeper == nil ? .now(of: testbed.topology) : .start(of: testbed.topology)
            for (identity, participants) in bureaus.map({ ParticipantSet($0.participants) }).enumerated() {
                client.subscribe(to: .none, from: start, identity: identity) { [feeds, bookkeeper] event in
                    feeds.receive(event)
                    if case .received(let part) = event { bookkeeper?.receive(part, at: identity, for: participants) }
                }
            }
        case .unread(let count):
            let client = try testbed.workspace.admin.asRegulator()
            self.client = client
            for _ in 0..<count {
                // The first batch confirms the subscription. Nobody asks for the next one.
                var stream = client.events().makeAsyncIterator()
                _ = try await stream.next()
                streams.append(stream)
            }
        }
    }

    func begin(_: RunRecord, _ clock: any RunClock) { feeds.begin() }
    func end(_ record: inout RunRecord) throws { if wanted.areReading { record.feeds = try feeds.figures() } }

    func stop() {
        streams = []
        client?.close()
    }

    /// The certificates of so many service bureaus. Each one names its part of all participants, large and small ones.
    private func bureaus(_ count: Int) throws -> [ClientIdentity] {
        let generated = Population.generate(count: OwnCluster.participants).participants.map(\.id)
        let all = GatewayParticipants(testbed.workspace).now.union(generated + banks).sorted()
        return try (0..<count).map { first in
            try Access.bureau(for: stride(from: first, to: all.count, by: count).map { all[$0] }, testbed.workspace)
        }
    }
}
