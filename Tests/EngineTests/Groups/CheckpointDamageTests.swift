import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanTestKit
import Testing

@Suite("A checkpoint that turns out damaged while the node runs")
struct CheckpointDamageTests {
    private static func isCheckpoint(_ name: FileName) -> Bool {
        if case .checkpoint(ShardID(1), _) = name { true } else { false }
    }

    /// A cluster with a replica that needs a snapshot, and leaders whose newest checkpoint is damaged.
    private func damaged(at position: Int) throws -> (Scenario, dead: NodeID, kept: [(Instruction, Decision)]) {
        let scenario = try Scenario(shards: 1, configure: SnapshotTests.small)
        let cluster = scenario.cluster
        let dead = try SnapshotTests.follower(cluster)
        cluster.kill(dead)
        var kept = try SnapshotTests.expired(scenario, without: dead)
        kept += try scenario.pay(1201...1280)
        for machine in cluster.running {
            machine.disk.flip(try #require(machine.disk.names.last(where: Self.isCheckpoint)), at: position)
            machine.log = []
        }
        return (scenario, dead, kept)
    }

    private func finds(_ machine: EngineCluster.Machine) -> Bool { machine.has(.checkpointDamaged) }

    @Test("is replaced by the next one: the node starts, and its snapshots are taken", arguments: [4_100, -1])
    func nextCheckpoint(position: Int) throws {
        let (scenario, dead, kept) = try damaged(at: position)
        let cluster = scenario.cluster
        cluster.start(dead)
        try cluster.require(cluster.running.contains(where: finds), within: 10_000)
        let finder = try #require(cluster.running.first(where: finds)).node
        cluster.machine(finder).log = []
        let more = try scenario.pay(2001...2080)
        cluster.expect(cluster.machine(finder).has(.checkpoint), within: 10_000)
        cluster.run(milliseconds: 2_000)

        cluster.kill(finder, power: true)
        cluster.start(finder)
        #expect(cluster.machine(finder).fatal == nil)
        let level = cluster.reaches(cluster.isLevel, within: 60_000)
        #expect(level && cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil })
        for (payment, decision) in kept.suffix(5) + more.suffix(5) {
            #expect(scenario.decide(payment)?.index == decision.index)
        }
    }
}
