import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanTestKit
import Testing

@Suite("A disk that refuses to read what is committed")
struct RefusedReadTests {
    /// From the node's start on: recovery ends with the first write to the log.
    private func refuse(_ disk: MemoryDisk, reads count: Int) {
        var isOpen = false
        var left = count
        disk.fault = { kind in
            switch kind {
            case .write(.segment, offset: _, _): isOpen = true
            case .read(.segment, offset: _, count: _) where isOpen && left > 0:
                left -= 1
                return DiskError(code: 24, message: "too many open files")
            default: break
            }
            return nil
        }
    }

    /// A cluster whose follower starts on such a disk.
    private func restarted(refusing count: Int) throws -> (Scenario, EngineCluster.Machine) {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        _ = try scenario.pay(1...20)
        let machine = cluster.machine(try SnapshotTests.follower(cluster))
        cluster.kill(machine.node)
        refuse(machine.disk, reads: count)
        cluster.start(machine.node)
        try cluster.require(machine.has(.committedEntryUnreadable))
        return (scenario, machine)
    }

    @Test("once: the replica reads again, and applies everything")
    func once() throws {
        let (scenario, _) = try restarted(refusing: 1)
        let level = scenario.cluster.reaches(scenario.cluster.isLevel)
        #expect(level && scenario.cluster.hashesAgree)
    }

    @Test("the replica has every entry on its disk, and is not in sync until it has applied them")
    func notInSync() throws {
        let (scenario, machine) = try restarted(refusing: .max)
        scenario.cluster.run(milliseconds: 500)
        #expect(
            scenario.cluster.running.filter { $0.engine?.isInSync(ShardID(1)) != true }.map(\.node) == [machine.node])
        machine.disk.fault = nil
        scenario.cluster.expect(machine.engine?.isInSync(ShardID(1)) == true)
    }

    @Test("for long: the replica leaves leading to others, and may lead again when it has caught up")
    func long() throws {
        let (scenario, machine) = try restarted(refusing: .max)
        let cluster = scenario.cluster
        let node = machine.node
        cluster.run(milliseconds: 2_000)
        #expect(machine.log.filter { $0.kind == .committedEntryUnreadable }.count <= 2, "once a group")
        scenario.operate(.transferLeadership(shard: ShardID(1), to: node), shard: ShardID(1))
        cluster.run(milliseconds: 1_000)
        #expect(cluster.leader(of: ShardID(1)) != node)
        #expect(scenario.decide(scenario.payment(30, from: 0, to: 1))?.outcome == .accepted)
        machine.disk.fault = nil
        let level = cluster.reaches(cluster.isLevel)
        #expect(level && cluster.hashesAgree)
        cluster.run(milliseconds: 50)
        scenario.operate(.transferLeadership(shard: ShardID(1), to: node), shard: ShardID(1))
        cluster.expect(cluster.leader(of: ShardID(1)) == node)
        #expect(scenario.decide(scenario.payment(31, from: 0, to: 1))?.outcome == .accepted)
    }
}
