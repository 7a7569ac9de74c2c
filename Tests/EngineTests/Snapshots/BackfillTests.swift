import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Old entries after a snapshot")
struct BackfillTests {
    private let shard = ShardID(1)

    /// A cluster in which one node, not started yet, lacks what only a snapshot brings back.
    private struct Lagging {
        let scenario: Scenario
        let node: NodeID
        let kept: [(Instruction, Decision)]
        var cluster: EngineCluster { scenario.cluster }
        var machine: EngineCluster.Machine { cluster.machine(node) }
        var metrics: EngineMetrics? { machine.engine?.metrics }
        var missing: Int { machine.engine?.missingEntries.first { $0.shard == ShardID(1) }?.entries ?? 0 }

        init(seed: UInt64 = 1) throws {
            scenario = try Scenario(shards: 1, seed: seed) {
                SnapshotTests.small(&$0)
                $0.repairReplyBytes = 2_000
            }
            node = try SnapshotTests.follower(scenario.cluster)
            scenario.cluster.kill(node)
            kept = try SnapshotTests.expired(scenario, without: node)
            machine.log = []
        }

        /// Starts the node and waits until its snapshot is in force and the backfill has begun.
        func begin() throws {
            cluster.start(node)
            try cluster.require(cluster.isLevel && (metrics?.backfilledEntries ?? 0) > 0, within: 20_000)
            #expect(machine.has(.snapshotApplied))
        }

        /// The same, but the node hears no more of its peers when it has fetched so many entries.
        func begin(stoppingAfter entries: UInt64) throws {
            let pairs = Set(cluster.machines.map { [$0.node, node].sorted() })
            machine.disk.fault = { _ in
                if metrics?.backfilledEntries ?? 0 >= entries { cluster.silent = pairs }
                return nil
            }
            try begin()
            try cluster.require(cluster.silent == pairs)
            cluster.run(milliseconds: 50)
            (machine.disk.fault, cluster.silent) = (nil, [])
            #expect(!machine.has(.backfillEnds))
        }

        func isComplete() -> Bool { machine.has(.backfillEnds) && missing == 0 }

        /// Makes the node lead and queries everything: the same results, without a request to a peer.
        func repliesFromOwnLog() throws {
            try repliesRightly()
            #expect(metrics?.recordsFetched == 0)
        }

        func repliesRightly() throws {
            cluster.run(milliseconds: 500)
            scenario.operate(.transferLeadership(shard: ShardID(1), to: node), shard: ShardID(1))
            try cluster.require(cluster.leader(of: ShardID(1)) == node)
            for (payment, decision) in kept {
                let again = try #require(scenario.decide(payment))
                #expect(again.status == .duplicate && again.index == decision.index && again.slot == decision.slot)
                #expect(again.outcome == decision.outcome && again.ledgerTime == decision.ledgerTime)
                #expect(scenario.fetch(payment.id, as: .participant(payment.creditor)) == FetchReply(decision, payment))
            }
        }
    }

    @Test("are fetched from peers, and the replica replies from its own log again, also after a restart")
    func complete() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        try lagging.begin()
        #expect(lagging.missing + Int(lagging.metrics?.backfilledEntries ?? 0) > 20)
        func commits() -> [LogIndex] {
            cluster.machines.compactMap { $0.engine?.groupStatuses().first { $0.shard == shard }?.commit }
        }
        let committed = commits()
        cluster.expect(lagging.isComplete(), within: 20_000)
        // Raft saw nothing of it.
        #expect(commits() == committed)
        #expect(cluster.hashesAgree)
        try lagging.repliesFromOwnLog()
        cluster.kill(lagging.node, power: true)
        cluster.start(lagging.node)
        cluster.expect(cluster.isLevel, within: 20_000)
        cluster.run(milliseconds: 3_000)
        #expect(lagging.missing == 0 && lagging.metrics?.backfilledEntries == 0)
        try lagging.repliesFromOwnLog()
    }

    @Test("go on being fetched where a power cut stopped it", arguments: UInt64(1)...4)
    func restart(seed: UInt64) throws {
        let lagging = try Lagging(seed: seed)
        let cluster = lagging.cluster
        try lagging.begin(stoppingAfter: 10 * seed)
        let all = lagging.missing
        let before = try #require(lagging.metrics).backfilledEntries
        cluster.kill(lagging.node, power: true)
        lagging.machine.log = []
        cluster.start(lagging.node)
        cluster.expect(lagging.isComplete(), within: 30_000)
        let after = try #require(lagging.metrics).backfilledEntries
        #expect(before > 0 && after > 0 && Int(after) < all + Int(before), "\(before) + \(after) of \(all)")
        #expect(!lagging.machine.has(.snapshotApplied))
        try lagging.repliesFromOwnLog()
    }

    @Test("are fetched from another peer when the one that gave them dies")
    func peerDies() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        try lagging.begin(stoppingAfter: 10)
        let leader = try #require(cluster.leader(of: shard))
        let giver = try #require(cluster.machines.map(\.node).first { $0 != leader && $0 != lagging.node })
        cluster.kill(giver)
        #expect(!lagging.isComplete())
        cluster.expect(lagging.isComplete(), within: 30_000)
        try lagging.repliesFromOwnLog()
    }

    @Test("wait while no peer is connected, and come when one is")
    func alone() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        try lagging.begin(stoppingAfter: 10)
        for other in cluster.machines where other.node != lagging.node {
            cluster.partitions.insert([lagging.node, other.node].sorted())
        }
        cluster.run(milliseconds: 5_000)
        let stopped = try #require(lagging.metrics).backfilledEntries
        cluster.run(milliseconds: 40_000)
        #expect(lagging.metrics?.backfilledEntries == stopped && !lagging.isComplete())
        cluster.partitions = []
        cluster.expect(lagging.missing == 0, within: 60_000)
        try lagging.repliesFromOwnLog()
    }

    /// Only the leader, which is given, has the bodies of old entries: two others came back from snapshots and have no
    /// room for them.
    private func onlyLeaderHasThem(_ lagging: Lagging) throws -> (leader: NodeID, wiped: EngineCluster.Machine) {
        let (cluster, scenario) = (lagging.cluster, lagging.scenario)
        lagging.machine.disk.freeBytes = 1 << 30 + 1
        cluster.start(lagging.node)
        try cluster.require(cluster.isLevel && lagging.missing > 0, within: 20_000)
        _ = try scenario.pay(2001...2100)
        // The second one loses its disk, and gets a newer snapshot.
        let leader = try #require(cluster.leader(of: shard))
        let wiped = try #require(cluster.machines.first { $0.node != leader && $0.node != lagging.node })
        let node = wiped.node
        cluster.kill(node)
        cluster.wipe(node)
        wiped.disk.freeBytes = 1 << 30 + 1
        cluster.start(node)
        try scenario.awaitVotes(of: wiped)
        return (leader, wiped)
    }

    @Test("are passed over where no peer has them; the rest is fetched")
    func passedOver() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        let (leader, wiped) = try onlyLeaderHasThem(lagging)
        // The one that had all of them is gone for ever.
        cluster.kill(leader)
        cluster.run(milliseconds: 2_000)
        let (first, second) = (lagging.missing, wiped.engine!.missingEntries[0].entries)
        #expect(first > 0 && second > first)
        wiped.disk.freeBytes = 1 << 40
        cluster.expect(wiped.has(.backfillEnds), within: 30_000)
        cluster.run(milliseconds: 2_000)
        #expect(wiped.engine!.missingEntries[0].entries == first)
        #expect(Int(wiped.engine!.metrics.backfilledEntries) == second - first)
    }

    @Test("that nobody can read any more take no replica out of service")
    func lostEverywhere() throws {
        let lagging = try Lagging()
        let (cluster, scenario) = (lagging.cluster, lagging.scenario)
        let (last, wiped) = try onlyLeaderHasThem(lagging)
        let flipped = cluster.machine(last).disk.flip(lagging.kept[10].0.id)
        #expect(flipped)
        // One of the two that lack them requests them; the other one dies, so that every voter counts.
        cluster.kill(wiped.node)
        lagging.machine.disk.freeBytes = 1 << 40
        try cluster.require(cluster.machine(last).has(.damagedRecords), within: 60_000)
        let decision = try #require(scenario.decide(scenario.payment(9_001, from: 0, to: 1), atMost: 20_000))
        #expect(decision.outcome == .accepted)
        cluster.expect(lagging.missing == 1, within: 120_000, "\(lagging.missing) missing")
        #expect(cluster.hashesAgree && cluster.running.allSatisfy { $0.engine!.repairs.isEmpty })
    }

    @Test("are fetched once more where the disk damaged them afterwards")
    func damagedLater() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        try lagging.begin()
        cluster.expect(lagging.isComplete(), within: 20_000)
        cluster.kill(lagging.node)
        let flipped = lagging.machine.disk.flip(lagging.kept[10].0.id)
        #expect(flipped)
        lagging.machine.log = []
        cluster.start(lagging.node)
        cluster.expect(cluster.isLevel, within: 20_000)
        // A sealed segment's payloads are not read at the start: the first duplicate check finds it.
        try lagging.repliesRightly()
        cluster.expect(lagging.missing == 0 && (lagging.metrics?.backfilledEntries ?? 0) > 0, within: 60_000)
        #expect(lagging.metrics?.backfilledEntries == 1)
    }

    @Test("leave with their business day like all others")
    func expiry() throws {
        let lagging = try Lagging()
        let cluster = lagging.cluster
        try lagging.begin()
        cluster.expect(lagging.isComplete(), within: 20_000)
        let held = lagging.machine.disk.names.filter { if case .segment = $0 { true } else { false } }
        try lagging.scenario.settleFirstWindow()
        cluster.jump(days: 4)
        let today = lagging.scenario.day
        try cluster.require(cluster.daysAre { $0.contains(today) })
        _ = try lagging.scenario.pay(3001...3150)
        cluster.run(milliseconds: 40_000)
        #expect(held.dropLast().allSatisfy { !lagging.machine.disk.names.contains($0) })
        #expect(lagging.missing == 0)
        #expect(cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil })
    }
}
