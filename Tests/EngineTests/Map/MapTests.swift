import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanLogStore
import SuanpanWire
import Testing

@Suite("The cluster map")
struct MapTests {
    @Test("takes the edit of only one of two operators")
    func twoOperators() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let leader = try #require(cluster.leader(of: .directory))
        let clients = [UInt32(50), 60].map { seconds in
            let client = TestClient([.operator("\(seconds)")])
            cluster.connect(client, to: leader)
            var writer = WireWriter()
            MapEditRequest(.deadAfter(seconds: seconds), after: 0).encode(request: 1, into: &writer)
            cluster.send(writer.bytes, from: client)
            return client
        }
        cluster.run(milliseconds: 20)
        #expect(clients[0].reply(to: 1) == MapEditReply(.done, number: 2))
        #expect(clients[1].refusals[1]?.code.isTransient == true)
        // The next leader knows it too, also for a request that is repeated.
        cluster.kill(leader)
        for seconds in [UInt32(50), 60] {
            #expect(scenario.edit(.deadAfter(seconds: seconds), after: 0)?.result == .conflict)
        }
        #expect(cluster.running.allSatisfy { $0.disk.map?.deadAfterSeconds == 50 && $0.disk.map?.number == 2 })
    }

    @Test("stays as it is if a decommission could not finish")
    func refusal() throws {
        let scenario = try Scenario(shards: 1)
        try scenario.awaitRest()
        let reply = try #require(scenario.edit(.decommission([NodeID(1)])))
        #expect(reply.result == .refused && reply.number == 1 && reply.message.contains("add a node in city1"))
    }

    @Test("reaches a node that was down while all its peers were replaced")
    func manyChanges() throws {
        let scenario = try Scenario(shards: 1)
        let cluster = scenario.cluster
        let decided = try scenario.pay(1...10)
        cluster.kill(NodeID(1))
        try scenario.addNodes(3)
        try scenario.decommission(2, 3)
        try scenario.awaitRest()
        for node in [NodeID(2), NodeID(3)] { cluster.kill(node) }
        cluster.start(NodeID(1))
        try scenario.awaitRest()
        #expect(scenario.machine(1).log.count { $0.kind == .mapChanged } == 1)
        try scenario.expectKnown(decided, at: 1)
    }

    @Test("tells a node that it was dropped while it was down")
    func droppedMeanwhile() throws {
        let scenario = try Scenario(shards: 1)
        let (cluster, old) = (scenario.cluster, scenario.machine(1))
        try scenario.addNodes()
        cluster.kill(old.node)
        try scenario.decommission(1)
        try scenario.awaitRest()
        let leader = cluster.leader(of: ShardID(1))
        cluster.start(old.node)
        cluster.expect(old.engine?.isDropped == true)
        cluster.run(milliseconds: 2_000)
        #expect(old.links.isEmpty && cluster.leader(of: ShardID(1)) == leader)
    }

    @Test("is used only when it is durable")
    func failedWrite() throws {
        let scenario = try Scenario(shards: 1)
        let machine = scenario.machine(3)
        machine.disk.fault = { if case .sync(.mapTemporary) = $0 { .noSpace } else { nil } }
        try scenario.perform(.deadAfter(seconds: 50))
        scenario.cluster.run(milliseconds: 500)
        #expect(machine.has(.mapNotWritten) && machine.engine?.map.number == 1)
        machine.disk.fault = nil
        try scenario.awaitRest()
        #expect(machine.disk.map?.number == 2)
    }
}
