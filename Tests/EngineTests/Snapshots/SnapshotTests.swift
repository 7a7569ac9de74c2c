import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Snapshots and the end of the log")
struct SnapshotTests {
    /// Segments of some sixty payments, a checkpoint every fifty or so, no closed days kept.
    static func small(_ configuration: inout EngineConfiguration) {
        configuration.logOptions.segmentBytes = 256 << 10
        configuration.logOptions.batchBytes = 64 << 10
        configuration.ledgerOptions.checkpointIntervalBytes = 16 << 10
        configuration.ledgerOptions.retainedClosedDays = 0
        configuration.ledgerOptions.ceilings = 16
        configuration.checkpointLagSegments = 1
        configuration.snapshotChunkBytes = 700
    }

    /// A follower is dead while days pass and its part of the log goes.
    static func expired(
        _ scenario: Scenario, without dead: NodeID, among members: [NodeID]? = nil
    ) throws -> [(Instruction, Decision)] {
        let cluster = scenario.cluster
        _ = try scenario.pay(1...80)
        try scenario.settleFirstWindow()
        cluster.jump(days: 4)
        let today = scenario.day
        try cluster.require(cluster.daysAre { $0.contains(today) })
        let kept = try scenario.pay(1001...1150)
        cluster.run(milliseconds: 40_000)
        for machine in cluster.running
        where machine.node != dead && members?.contains(machine.node) != false {
            #expect(machine.has(.segmentExpired))
            #expect(!machine.disk.names.contains(.segment(1)))
        }
        return kept
    }

    static func follower(_ cluster: EngineCluster) throws -> NodeID {
        try #require(cluster.machines.last { $0.node != cluster.leader(of: ShardID(1)) }?.node)
    }

    /// A cluster with a follower that is dead since days, and the payments that it never heard of.
    private static func lagging(
        seed: UInt64 = 1
    ) throws -> (Scenario, EngineCluster, dead: NodeID, kept: [(Instruction, Decision)]) {
        let scenario = try Scenario(shards: 1, seed: seed, configure: small)
        let dead = try follower(scenario.cluster)
        scenario.cluster.kill(dead)
        return (scenario, scenario.cluster, dead, try expired(scenario, without: dead))
    }

    /// The disk stands still this many operations after it began to write a snapshot of shard 1, or its header.
    private static func stopDisk(of machine: EngineCluster.Machine, inHeader: Bool = false, after operations: Int) {
        var left = operations
        var hasBegun = false
        machine.stopsDisk = { operation in
            switch operation {
            case .open(.snapshotIncoming(ShardID(1), _), _) where !inHeader: hasBegun = true
            case .write(.snapshotIncoming(ShardID(1), _), offset: 0, _): hasBegun = true
            default: break
            }
            if hasBegun { left -= 1 }
            return left < 0
        }
    }

    @Test("finish on a narrow link, in pieces that hold up no vote")
    func narrowLink() throws {
        let scenario = try Scenario(shards: 1) {
            Self.small(&$0)
            $0.snapshotChunkBytes = 512 << 10
        }
        let cluster = scenario.cluster
        let dead = try Self.follower(cluster)
        cluster.kill(dead)
        _ = try Self.expired(scenario, without: dead)
        cluster.slow(dead, Pace(bytesPerSecond: 10_000))
        cluster.start(dead)
        var mostUnsent = 0
        for _ in 0..<600 where !cluster.isLevel {
            cluster.run(milliseconds: 100)
            mostUnsent = max(mostUnsent, cluster.paces.keys.map(cluster.unsentBytes).max() ?? 0)
        }
        let isInstalled = cluster.isLevel && cluster.machine(dead).has(.snapshotApplied)
        #expect(isInstalled && mostUnsent < 20_000, "\(mostUnsent)")
    }

    @Test("bring back a replica that lacks what the others' logs no longer hold")
    func laggard() throws {
        let (scenario, cluster, dead, kept) = try Self.lagging()
        cluster.machine(dead).log = []
        cluster.start(dead)
        cluster.expect(cluster.isLevel, within: 20_000)
        #expect(cluster.machine(dead).has(.snapshotApplied))
        #expect(cluster.machines.allSatisfy { $0.fatal == nil })
        #expect(cluster.hashesAgree)

        // Another start of it goes on from the snapshot.
        cluster.kill(dead, power: true)
        cluster.start(dead)
        cluster.expect(cluster.isLevel, within: 20_000)
        #expect(cluster.hashesAgree)
        scenario.expectKnown(kept.suffix(20))
    }

    @Test("wait until the hard state of their replica is durable")
    func waitsForHardState() throws {
        let (scenario, cluster, dead, _) = try Self.lagging()
        // The replica has to save a new term.
        let heir = try #require(cluster.running.first { $0.node != cluster.leader(of: ShardID(1)) }?.node)
        scenario.operate(.transferLeadership(shard: ShardID(1), to: heir), shard: ShardID(1))
        try cluster.require(cluster.leader(of: ShardID(1)) == heir)
        let machine = cluster.machine(dead)
        machine.log = []
        machine.delaysDisk = { [unowned machine] in
            guard case .sync(.segment) = $0 else { return false }
            return machine.engine?.isRunning == true
        }
        cluster.start(dead)
        try cluster.require(machine.disk.names.contains { if case .snapshotIncoming = $0 { true } else { false } })
        #expect(!cluster.reaches(machine.has(.snapshotApplied), within: 3_000))
        machine.delaysDisk = { _ in false }
        cluster.performDelayed(machine)
        cluster.expect(machine.has(.snapshotApplied) && cluster.isLevel, within: 20_000)
    }

    @Test("leave a replica without the bodies: as leader it checks duplicates with its peers, never wrongly")
    func bodiesFromPeers() throws {
        let (scenario, cluster, dead, kept) = try Self.lagging()
        // Too little room to fetch old bodies, enough for new work.
        cluster.machine(dead).disk.freeBytes = 1 << 30 + 1
        cluster.start(dead)
        cluster.expect(cluster.isLevel, within: 20_000)
        scenario.operate(.transferLeadership(shard: ShardID(1), to: dead), shard: ShardID(1))
        cluster.expect(cluster.leader(of: ShardID(1)) == dead)
        for (payment, decision) in kept.prefix(20) {
            let again = try #require(scenario.decide(payment))
            #expect(again.status == .duplicate && again.outcome == decision.outcome && again.index == decision.index)
            #expect(again.slot == decision.slot && again.ledgerTime == decision.ledgerTime)
            var altered = payment
            altered.amount += 1
            #expect(scenario.decide(altered)?.status == .idConflict)
        }
        #expect(try #require(cluster.machine(dead).engine).metrics.recordsFetched > 0)
    }

    @Test("bring a wiped node back as a learner, and promote it")
    func wiped() throws {
        let (scenario, cluster, dead, kept) = try Self.lagging()
        cluster.wipe(dead)
        cluster.start(dead)
        try scenario.awaitVotes(of: cluster.machine(dead))
        #expect(cluster.machine(dead).has(.snapshotApplied))
        let leader = cluster.leader(of: ShardID(1))
        let other = try #require(cluster.machines.first { $0.node != dead && $0.node != leader }?.node)
        cluster.kill(other)
        scenario.expectKnown(kept.suffix(20))
        #expect(scenario.decide(scenario.payment(2000, from: 0, to: 1))?.outcome == .accepted)
    }

    /// Found as seed 687: an operator was told so by a leader whose change was never committed, and the replica stayed
    /// a learner.
    @Test("of a wiped node end in a replica that is said to vote only when that is committed")
    func replacedWhenCommitted() throws {
        let scenario = try Scenario(shards: 1, configure: Self.small)
        let cluster = scenario.cluster
        let dead = try Self.follower(cluster)
        let leader = try #require(cluster.leader(of: ShardID(1)))
        cluster.kill(dead)
        cluster.wipe(dead)
        cluster.start(dead)
        let replica = ReplicaID(node: dead, incarnation: Incarnation(2))
        let engine = try #require(cluster.machine(leader).engine)
        // From the promotion on, nobody but the leader makes anything durable.
        let others = cluster.machines.filter { $0.node != leader }
        for machine in others { machine.stopsDisk = { _ in engine.membership(of: ShardID(1)).isVoter(replica) } }
        try cluster.require(engine.membership(of: ShardID(1)).isVoter(replica), within: 10_000)
        cluster.run(milliseconds: 1_500)
        #expect(engine.census.leader(of: ShardID(1))?.replica.others == [replica])
        for machine in others { (machine.holdsDisk, machine.stopsDisk) = (false, { _ in false }) }
        for machine in others { cluster.releaseDisk(machine) }
        cluster.expect(engine.census.leader(of: ShardID(1))?.replica.voters.contains(replica) == true)
    }

    @Test(
        "begin anew after the connection was lost at any byte of them",
        arguments: [1, 300, 900, 2_000, 3_000, 4_000, 5_000])
    func lostConnection(after bytes: Int) throws {
        let (scenario, cluster, dead, kept) = try Self.lagging(seed: UInt64(bytes))
        for machine in cluster.machines { machine.log = [] }
        cluster.breaks = (dead, bytes)
        cluster.start(dead)
        cluster.expect(cluster.isLevel, within: 20_000)
        #expect(cluster.breaks == nil, "the snapshot was smaller")
        // The sender gave the first one up, and began a second one.
        let begun = cluster.machines.flatMap(\.log).filter { $0.kind == .snapshotBegins }
        #expect(begun.count >= 2 && cluster.machines.contains { $0.has(.snapshotEnded) })
        #expect(cluster.machine(dead).log.filter { $0.kind == .snapshotApplied }.count == 1)
        #expect(!cluster.machine(dead).disk.names.contains { if case .snapshotIncoming = $0 { true } else { false } })
        #expect(cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil })
        for (payment, decision) in kept.suffix(5) { #expect(scenario.decide(payment)?.index == decision.index) }
    }

    @Test("wait for the receiver's disk: a few pieces are in flight, not the whole")
    func slowDisk() throws {
        let scenario = try Scenario(shards: 1) {
            Self.small(&$0)
            $0.snapshotChunkBytes = 200
        }
        let cluster = scenario.cluster
        let dead = try Self.follower(cluster)
        cluster.kill(dead)
        _ = try Self.expired(scenario, without: dead)
        let machine = cluster.machine(dead)
        machine.log = []
        Self.stopDisk(of: machine, after: 0)
        cluster.start(dead)
        try cluster.require(machine.holdsDisk, within: 10_000)
        cluster.run(milliseconds: 2_000)
        let pieces = machine.heldOperations.filter {
            if case .write(.snapshotIncoming, _, _) = $0.kind { true } else { false }
        }
        #expect((1...7).contains(pieces.count), "\(pieces.count) pieces wait for the disk")
        machine.stopsDisk = { _ in false }
        machine.holdsDisk = false
        cluster.releaseDisk(machine)
        let level = cluster.reaches(cluster.isLevel, within: 20_000)
        #expect(level && machine.has(.snapshotApplied) && cluster.hashesAgree)
    }

    @Test("are not made from a checkpoint that is damaged", arguments: [4_100, 4_700, -1])
    func damagedCheckpoint(at position: Int) throws {
        let (scenario, cluster, dead, kept) = try Self.lagging()
        for machine in cluster.running {
            let newest = try #require(
                machine.disk.names.last { if case .checkpoint(ShardID(1), _) = $0 { true } else { false } })
            machine.disk.flip(newest, at: position)
            machine.log = []
        }
        cluster.machine(dead).log = []
        cluster.start(dead)
        let level = cluster.reaches(cluster.isLevel, within: 30_000)
        #expect(level && cluster.machine(dead).has(.snapshotApplied) && cluster.hashesAgree)
        #expect(cluster.running.contains { $0.has(.checkpointDamaged) })
        #expect(cluster.machines.allSatisfy { $0.fatal == nil })
        for (payment, decision) in kept.suffix(5) { #expect(scenario.decide(payment)?.index == decision.index) }
    }

    @Test("come from the next leader when the sender dies in the middle of one", arguments: [600, 4_000])
    func deadSender(after bytes: Int) throws {
        let scenario = try Scenario(nodes: 5, shards: 1, seed: 600, configure: Self.small)
        let cluster = scenario.cluster
        let members = cluster.topology.placements.first { $0.shard == ShardID(1) }!.nodes
        let dead = try #require(members.last { $0 != cluster.leader(of: ShardID(1)) })
        cluster.kill(dead)
        _ = try Self.expired(scenario, without: dead, among: members)
        for machine in cluster.machines { machine.log = [] }
        cluster.breaks = (dead, bytes)
        cluster.start(dead)
        try cluster.require(cluster.breaks == nil, within: 20_000)
        // The two others that are left elect one of them, which sends its own.
        let sender = try #require(cluster.machines.first { $0.has(.snapshotBegins) }?.node)
        cluster.kill(sender)
        cluster.expect(cluster.machine(dead).has(.snapshotApplied), within: 30_000)
        let level = cluster.reaches(cluster.isLevel, within: 20_000)
        #expect(level && cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil })
    }

    @Test(
        "leave the old state or the new one behind when the power fails at any step of a transfer or an installation",
        arguments: [false, true], 0..<9)
    func crashing(inHeader: Bool, step: Int) throws {
        let (scenario, cluster, dead, kept) = try Self.lagging(seed: UInt64(step + 1))
        Self.stopDisk(of: cluster.machine(dead), inHeader: inHeader, after: inHeader ? step : 2 * step)
        cluster.start(dead)
        cluster.expect(cluster.machine(dead).holdsDisk, within: 10_000)
        cluster.run(milliseconds: 50)
        cluster.kill(dead, power: true)
        cluster.machine(dead).stopsDisk = { _ in false }
        cluster.machine(dead).holdsDisk = false
        cluster.start(dead)
        cluster.expect(cluster.isLevel, within: 20_000)
        #expect(cluster.machine(dead).fatal == nil)
        #expect(cluster.hashesAgree)
        for (payment, decision) in kept.suffix(5) { #expect(scenario.decide(payment)?.index == decision.index) }
    }
}
