import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanTestKit
import Testing

@Suite("The number of closed days that nodes keep")
struct RetainedDaysTests {
    /// Kills a follower, and starts it with another number than the other nodes have.
    private static func startMisled(_ scenario: Scenario) throws -> EngineCluster.Machine {
        let cluster = scenario.cluster
        let machine = cluster.machine(try SnapshotTests.follower(cluster))
        let configure = cluster.configure
        cluster.kill(machine.node)
        cluster.configure = {
            configure(&$0)
            $0.ledgerOptions.retainedClosedDays = 5
        }
        cluster.start(machine.node)
        cluster.configure = configure
        return machine
    }

    @Test("is the map's")
    func topology() {
        var topology = ClusterTopology.sample()
        topology.retainedDays = 5
        let configuration = EngineConfiguration(
            replica: ReplicaID(1), map: ClusterMap(topology, bootstrapID: 1), seed: 1, secret: testSecret)
        #expect(configuration.ledgerOptions.retainedClosedDays == 5)
    }

    @Test("must be that of the checkpoint: otherwise the node does not start, and says why")
    func checkpoint() throws {
        let scenario = try Scenario(shards: 1) { $0.ledgerOptions.checkpointIntervalBytes = 4 << 10 }
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...60)
        cluster.run(milliseconds: 2_000)
        let machine = try Self.startMisled(scenario)
        let failure = try #require(machine.fatal)
        #expect(failure.isConfiguration && failure.text.contains("keeps 2 closed days"), "\(failure.text)")
        cluster.start(machine.node)
        let level = cluster.reaches(cluster.isLevel, within: 20_000)
        #expect(level && cluster.hashesAgree)
        scenario.expectKnown(decided.suffix(5))
    }
}
