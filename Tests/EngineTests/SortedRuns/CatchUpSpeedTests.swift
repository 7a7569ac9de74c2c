import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Catching up under load")
struct CatchUpSpeedTests {
    /// New payments of participant 0. Every hundredth goes to participant 2.
    private final class Load {
        private let scenario: Scenario
        private(set) var count: UInt64 = 0

        init(_ scenario: Scenario) { self.scenario = scenario }

        /// Sends payments in as few requests as possible, and lets one tick pass.
        func tick(_ records: UInt64) {
            var payment = scenario.payment(0, from: 0, to: 1, amount: 1)
            let (day, creditors) = (scenario.day, scenario.participants)
            let payments = (count..<count + records).map { number in
                payment.id = TransactionID(
                    debtor: payment.id.debtor, instructing: payment.id.debtor, day: day, sequence: 10_000 + number)
                payment.creditor = creditors[number % 100 == 0 ? 2 : 1]
                return payment
            }
            count += records
            let requests = stride(from: 0, to: payments.count, by: Limits.maximumRecords).map {
                scenario.submit(Array(payments[$0...].prefix(Limits.maximumRecords)))
            }
            scenario.cluster.run(milliseconds: 5)
            #expect(requests.allSatisfy { scenario.client.refusals[$0] == nil })
        }
    }

    @Test("a busy node fetches old entries at about 50 MiB a second")
    func backfill() throws {
        let scenario = try Scenario(shards: 1) {
            SnapshotTests.small(&$0)
            $0.ledgerOptions.checkpointIntervalBytes = 1 << 20
            ($0.logOptions.batchBytes, $0.snapshotChunkBytes) = (128 << 10, 512 << 10)
        }
        let (cluster, load) = (scenario.cluster, Load(scenario))
        let machine = cluster.machine(try SnapshotTests.follower(cluster))
        cluster.kill(machine.node)
        _ = try SnapshotTests.expired(scenario, without: machine.node)
        for _ in 0..<200 { load.tick(400) }
        // It has no room for the old entries until it is busy.
        machine.disk.freeBytes = 1 << 30 + 1
        cluster.start(machine.node)
        try cluster.require(cluster.isLevel, within: 20_000)
        let engine = try #require(machine.engine)
        for _ in 0..<250 { load.tick(40) }
        machine.disk.freeBytes = 1 << 40
        for _ in 0..<400 where engine.metrics.backfilledEntries == 0 { load.tick(40) }
        // The first 50 ms of the budget are saved up.
        for _ in 0..<4 { load.tick(40) }
        let before = engine.metrics.backfilledEntries
        for _ in 0..<16 { load.tick(40) }
        let bytes = (engine.metrics.backfilledEntries - before) * 400 * UInt64(Instruction.size)
        #expect((40...60).contains((bytes * 1_000 / 80) >> 20), "\(bytes) bytes in 80 ms")
    }

    @Test(
        "a subscriber that is far behind gains on a load that is larger than a busy node's own share for it",
        arguments: [2 * Limits.feedBusyRecords, Limits.maximumRecords / 2, 2 * Limits.maximumRecords])
    func subscriber(recordsPerTick: Int) throws {
        let scenario = try Scenario(nodes: 1, shards: 1) { $0.logOptions.segmentBytes = 16 << 20 }
        let (cluster, load) = (scenario.cluster, Load(scenario))
        cluster.connect(scenario.client, to: cluster.machines[0].node)
        // For more than a second, so that the node counts as busy.
        while load.count < Limits.feedShortGap + 30_000 { load.tick(1_200) }
        let listener = Listener(scenario, [.participant(scenario.participants[2])], from: .zero)
        let (ticks, records) = (UInt64(20), UInt64(recordsPerTick))
        for _ in 0..<ticks { load.tick(records) }
        let sequences = listener.lines.map(\.payment.id.sequence)
        #expect(sequences.elementsEqual((0..<UInt64(sequences.count)).map { 10_000 + $0 * 100 }))
        let scanned = UInt64(sequences.count) * 100
        #expect((ticks * records * 3 / 2...ticks * records * 3).contains(scanned), "\(scanned) records")
    }

    /// The ticks of an overloaded node are rare, so it applies several full entries in each.
    @Test("a subscriber that has missed a failover gains on an overload")
    func subscriberInOverload() throws {
        let scenario = try Scenario(nodes: 1, shards: 1) { $0.logOptions.segmentBytes = 64 << 20 }
        let (cluster, load) = (scenario.cluster, Load(scenario))
        cluster.connect(scenario.client, to: cluster.machines[0].node)
        let records = UInt64(2 * Limits.maximumRecords)
        for _ in 0..<4 { load.tick(records) }
        let listener = Listener(scenario, [.participant(scenario.participants[2])], from: .zero)
        for _ in 0..<8 { load.tick(records) }
        let sequences = listener.lines.map(\.payment.id.sequence)
        let isUpToDate = sequences.elementsEqual(stride(from: 10_000, to: 10_000 + load.count, by: 100))
        #expect(isUpToDate, "\(sequences.count * 100) of \(load.count) records")
    }
}
