import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Payments that are sent again")
struct DuplicateCheckTests {
    private let scenario: Scenario
    private let cluster: EngineCluster
    private let leader: EngineCluster.Machine

    init() throws {
        // Room for whole batches.
        scenario = try Scenario(shards: 1) { $0.logOptions.segmentBytes = 16 << 20 }
        cluster = scenario.cluster
        leader = cluster.machine(try #require(cluster.leader(of: ShardID(1))))
        cluster.connect(scenario.client, to: leader.node)
    }

    private func batch(_ count: UInt64) -> [Instruction] {
        (1...count).map { scenario.payment($0, from: 0, to: 1, amount: 1) }
    }

    private func altered(_ payments: [Instruction]) -> [Instruction] {
        payments.map { payment in
            var payment = payment
            payment.amount += 1
            return payment
        }
    }

    /// Sends each request at once, and returns the replies.
    private func decide(_ requests: [[Instruction]]) throws -> [[Decision]] {
        let numbers = requests.map { scenario.submit($0) }
        cluster.run(milliseconds: 50)
        return try numbers.map { try #require(scenario.client.decisions[$0]) }
    }

    /// Payments get the outcomes and positions of their originals.
    private func expect(
        _ status: SubmitStatus, _ decisions: [Decision], like originals: some Sequence<Decision>,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let isSame = decisions.elementsEqual(originals) { new, original in
            new.status == status && new.outcome == .accepted && new.index == original.index && new.slot == original.slot
        }
        #expect(isSame, sourceLocation: sourceLocation)
    }

    // MARK: - Reads

    private static func isRead(_ operation: DiskOperation.Kind) -> Bool {
        if case .read(.segment, _, _) = operation { true } else { false }
    }

    /// Runs `body`, and counts what the leader reads from its log meanwhile.
    private func reads(_ body: () throws -> Void) rethrows -> Int {
        var count = 0
        leader.disk.fault = {
            if Self.isRead($0) { count += 1 }
            return nil
        }
        try body()
        leader.disk.fault = nil
        return count
    }

    /// One client sends 200 altered payments again, 20 times. Each original is in another entry, and the disk has not
    /// read any of them yet.
    private func flood() throws {
        let payments = try scenario.pay(1...200).map(\.0)
        leader.holdsDisk = true
        for _ in 1...20 { _ = scenario.submit(altered(payments)) }
        cluster.settle()
    }

    /// Sends each payment in a request of its own, as a client does after a failover. Returns the requests' numbers.
    private func repeatWhileDiskIsHeld(_ payments: [Instruction]) -> [UInt64] {
        leader.holdsDisk = true
        let requests = payments.map { scenario.submit($0) }
        cluster.run(milliseconds: 20)
        return requests
    }

    /// Performs what the disk holds back, again and again, until `isOver` or until nothing is left to read.
    private func releaseReads(until isOver: () -> Bool = { false }) {
        while !isOver(), leader.heldOperations.contains(where: { Self.isRead($0.kind) }) {
            cluster.releaseDisk(leader)
            cluster.settle()
        }
    }

    // MARK: - Tests

    @Test("are compared after one read of their entry, however many and however often")
    func sharedEntry() throws {
        let batch = batch(500)
        let first = try decide([batch])[0]
        let count = try reads {
            for again in try decide(Array(repeating: altered(batch), count: 16)) {
                expect(.idConflict, again, like: first)
            }
            expect(.duplicate, try decide([batch])[0], like: first)
        }
        #expect(count == 1)
    }

    @Test("one by one have as many entries read at a time as the limit allows")
    func severalEntries() throws {
        let payments = batch(UInt64(40 * Limits.originalReads))
        let first = try stride(from: 0, to: payments.count, by: 40).flatMap {
            try decide([Array(payments[$0..<$0 + 40])])[0]
        }
        let requests = repeatWhileDiskIsHeld(payments)
        #expect(leader.heldOperations.count { Self.isRead($0.kind) } == Limits.originalReads)
        #expect(reads { releaseReads() } == Limits.originalReads)
        expect(.duplicate, requests.flatMap { scenario.client.decisions[$0] ?? [] }, like: first)
        #expect(leader.engine?.inspectResources().originalReads == 0)
    }

    @Test("one by one ask peers within the limit, if the read that they share fails", arguments: [true, false])
    func failedSharedRead(isDamaged: Bool) throws {
        let payments = batch(100)
        let first = try decide([payments])[0]
        if isDamaged {
            try #require(leader.disk.flip(payments[0].id))
        } else {
            leader.disk.fault = { Self.isRead($0) ? DiskError(code: 24, message: "too many open files") : nil }
        }
        let requests = repeatWhileDiskIsHeld(payments)
        leader.holdsDisk = false
        cluster.releaseDisk(leader)
        #expect(leader.engine?.inspectResources().originalReads == Limits.originalReads)
        cluster.run(milliseconds: 50)
        expect(.duplicate, requests.flatMap { scenario.client.decisions[$0] ?? [] }, like: first)
        #expect(leader.engine?.inspectResources().originalReads == 0)
    }

    @Test("by thousands do not delay another participant's query")
    func queryInBetween() throws {
        let payment = scenario.payment(1, from: 3, to: 1)
        #expect(scenario.decide(payment)?.outcome == .accepted)
        try flood()
        let other = TestClient([.participant(payment.id.debtor)])
        cluster.connect(other, to: leader.node)
        var writer = WireWriter()
        Query(shard: ShardID(1), ids: [payment.id]).encode(request: 5, into: &writer)
        cluster.send(writer.bytes, from: other)
        cluster.settle()
        let count = reads { releaseReads { other.decisions[5] != nil } }
        #expect(other.decisions[5]?.first?.outcome == .accepted && count <= 3 * Limits.originalReads)
    }

    @Test("are not read any more when their sender has gone")
    func closedConnection() throws {
        try flood()
        let id = try #require(scenario.client.connection?.id)
        leader.clients[id] = nil
        leader.engine?.closed(id, now: cluster.now)
        let count = reads { releaseReads() }
        #expect(count <= Limits.originalReads && leader.engine?.inspectResources().originalReads == 0)
    }

    @Test("are compared with another replica's originals where the disk has damaged them", arguments: [1, 1_000])
    func damagedOriginal(payments: Int) throws {
        let batch = batch(1_000)
        let first = try decide([batch])[0].suffix(payments)
        try #require(leader.disk.flip(batch[999].id))
        let repeated = Array(batch.suffix(payments))
        let count = try reads {
            let again = try decide([repeated, altered(repeated)])
            expect(.duplicate, again[0], like: first)
            expect(.idConflict, again[1], like: first)
        }
        // For a single payment, the log first reads only the payment and the header of its entry.
        #expect(count <= 5 && leader.has(.damagedRecords))
    }

    @Test("fill the node only so far: then their senders wait, and others pay on")
    func limit() throws {
        let batch = batch(4_096)
        let first = try decide([batch])[0]
        leader.holdsDisk = true
        let requests = (1...Limits.waitingDuplicates / 2 / batch.count).map { _ in
            defer { cluster.settle() }
            return scenario.submit(batch)
        }
        let (own, others) = (scenario.payment(5_000, from: 0, to: 1), scenario.payment(5_000, from: 3, to: 1))
        let refused = scenario.submit(own)
        let other = TestClient([.participant(others.id.debtor)])
        cluster.connect(other, to: leader.node)
        var writer = WireWriter()
        Submit.encode(request: 5, shard: ShardID(1), others, into: &writer)
        cluster.send(writer.bytes, from: other)
        cluster.run(milliseconds: 10)
        #expect(scenario.client.refusals[refused]?.code == .overloaded)
        #expect(other.decisions[5]?.first?.outcome == .accepted)

        leader.holdsDisk = false
        cluster.releaseDisk(leader)
        cluster.settle()
        for request in requests { expect(.duplicate, try #require(scenario.client.decisions[request]), like: first) }
        #expect(scenario.decide(own)?.status == .decided)
    }
}
