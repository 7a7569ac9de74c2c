import SuanpanClearingModel
import Testing

@Suite("Room for participants")
struct TopologyTests {
    private func topology(nodes: Int, shards: Int) throws -> ClusterTopology {
        let nodes = (1...UInt32(nodes)).map {
            TopologyNode(
                id: NodeID($0), city: "Beijing", dataCentre: "A", address: "127.77.1.\($0)", port: 7400, adminPort: 7401
            )
        }
        return ClusterTopology(
            cluster: ClusterID(high: 1, low: 2), nodes: nodes,
            placements: try ShardPlacement.spread(shardCount: shards, replicas: 3, nodes: nodes),
            slots: SlotMap(shardCount: shards))
    }

    @Test(
        "depends on the shards of the fullest node",
        arguments: [
            (3, 12, 100_000), (3, 64, 100_000), (3, 128, 50_000), (3, 256, 25_000), (24, 256, 100_000),
        ])
    func room(nodes: Int, shards: Int, participants: Int) throws {
        let topology = try topology(nodes: nodes, shards: shards)
        #expect(topology.maximumParticipants == participants)
        try topology.check(participants: participants)
        let error = #expect(throws: TooManyParticipants.self) { try topology.check(participants: participants + 1) }
        #expect(error?.maximum == participants && error?.participants == participants + 1)
    }
}
