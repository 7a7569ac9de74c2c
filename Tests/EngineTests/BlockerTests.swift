import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A leader says why money cannot move")
struct BlockerTests {
    @Test("timeouts that do not run on a full disk")
    func timeouts() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        #expect(
            scenario.decide(scenario.payment(1, from: 0, to: 1).withAuthorisation(timeout: 20))?.outcome == .reserved)
        for machine in cluster.machines { machine.disk.freeBytes = 1 << 20 }
        cluster.run(milliseconds: 6_000)
        #expect(cluster.blockers.isEmpty)
        cluster.expect(cluster.blockers == [.timeoutsStopped], within: 2_000)
        for machine in cluster.machines { machine.disk.freeBytes = 1 << 40 }
        cluster.expect(cluster.blockers.isEmpty)
    }

    @Test("credits and a window that wait, because two leaders have no link and no common peer")
    func partitionBetweenShards() throws {
        let scenario = try Scenario(nodes: 9, shards: 2)
        let cluster = scenario.cluster
        let (source, destination, creditor) = try scenario.crossing()
        let nodes = [source, destination].map { cluster.topology.placement(of: $0)!.nodes }
        try #require(Set(nodes[0]).isDisjoint(with: nodes[1]))
        cluster.separate(nodes[0].contains(cluster.topology.placements[0].preferredLeader) ? nodes[1] : nodes[0])
        cluster.run(milliseconds: 10)
        #expect(scenario.decide(scenario.payment(1, from: 0, to: creditor))?.outcome == .accepted)
        cluster.expect(cluster.blockers == [.creditsDelayed], within: 7_000)
        #expect(scenario.perform(.cutOff(WindowID(2)))?.result == .done)
        cluster.expect(cluster.blockers == [.creditsDelayed, .windowNotClosing], within: 7_000)
        cluster.partitions = []
        cluster.expect(cluster.blockers.isEmpty)
    }

    @Test("too many windows that are not settled")
    func windows() throws {
        let scenario = try Scenario(shards: 1)
        for window in UInt32(2)...50 { _ = scenario.perform(.cutOff(WindowID(window))) }
        #expect(scenario.cluster.blockers.isEmpty)
        _ = scenario.perform(.cutOff(WindowID(51)))
        #expect(scenario.cluster.blockers == [.windowsFull])
    }
}
