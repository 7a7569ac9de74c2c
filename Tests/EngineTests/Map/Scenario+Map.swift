import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanGrowth
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanWire
import Testing

// Nodes 1, 4, 7, … share a city. So the replicas of node 1 go to node 4.
extension Scenario {
    func machine(_ node: UInt32) -> EngineCluster.Machine { cluster.machine(NodeID(node)) }

    func perform(_ edit: MapEdit, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let reply = self.edit(edit)
        try #require(reply?.result == .done, "\(String(describing: reply))", sourceLocation: sourceLocation)
    }

    /// Adds nodes without replicas, and waits until the directory's leader has their reports.
    func addNodes(_ count: Int = 1) throws { try add((0..<count).map { _ in cluster.addMachine() }) }

    func add(_ nodes: [TopologyNode]) throws {
        try perform(.add(nodes, rebalance: false))
        try cluster.require(nodes.allSatisfy { cluster.census?.report(of: $0.id) != nil })
    }

    func decommission(_ nodes: UInt32..., sourceLocation: SourceLocation = #_sourceLocation) throws {
        // The directory's leader must know the leaders of all shards.
        try cluster.require(cluster.census?.isAtRest == true, sourceLocation: sourceLocation)
        try perform(.decommission(nodes.map { NodeID($0) }), sourceLocation: sourceLocation)
    }

    /// Whether the members follow the map, and each running node has exactly its replicas.
    var isAtRest: Bool {
        guard let census = cluster.census, census.isAtRest else { return false }
        return cluster.running.allSatisfy {
            // A node that was down when the map dropped it has not been told to remove its replicas.
            if $0.engine?.isDropped == true, $0.log.count(where: { $0.kind == .recovered }) > 1 { return true }
            return ($0.engine?.map == census.map || $0.engine?.isDropped == true)
                && $0.engine?.inspectedGroups == census.map.shards(of: $0.node).count
        }
    }

    private var lastEvents: String {
        cluster.machines.flatMap { machine in
            machine.log.suffix(16).map { "\(machine.node) \($0.kind) \($0.shard as Any) \($0.fields.map(\.value))" }
        }.joined(separator: "\n")
    }

    func awaitRest(within milliseconds: Int = 20_000, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let isReached = cluster.reaches(isAtRest && cluster.isLevel, within: milliseconds)
        try #require(isReached, "\(lastEvents)", sourceLocation: sourceLocation)
        #expect(cluster.hashesAgree && cluster.machines.allSatisfy { $0.fatal == nil }, sourceLocation: sourceLocation)
    }

    /// The node leads the payments' shard, and knows them without a request to a peer.
    func expectKnown(
        _ decided: [(Instruction, Decision)], at node: UInt32, sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let shard = decided[0].1.shard
        // A leader hands over to no replica that has asked for its state within the last three seconds.
        for _ in 0..<5 where cluster.leader(of: shard) != NodeID(node) {
            operate(.transferLeadership(shard: shard, to: NodeID(node)), shard: shard)
            _ = cluster.reaches(cluster.leader(of: shard) == NodeID(node), within: 1_000)
        }
        try #require(cluster.leader(of: shard) == NodeID(node), "\(lastEvents)", sourceLocation: sourceLocation)
        expectKnown(decided.prefix(3) + decided.suffix(3), sourceLocation: sourceLocation)
        #expect(machine(node).engine?.metrics.recordsFetched == 0, sourceLocation: sourceLocation)
    }

    func restart(_ machine: EngineCluster.Machine, wiped: Bool = false) {
        cluster.kill(machine.node, power: true)
        if wiped { cluster.wipe(machine.node) }
        cluster.start(machine.node)
    }

    /// What a start would find in a node's log.
    func log(of machine: EngineCluster.Machine) throws -> [RecoveredShard] {
        let harness = LogHarness(
            segmentBytes: 1 << 20, cluster: cluster.topology.cluster, me: machine.replica,
            shards: cluster.topology.placements.map(\.shard), disk: machine.disk.copy())
        return try #require(harness.recover())
    }
}

extension MemoryDisk {
    var hasCheckpoints: Bool { names.contains { if case .checkpoint = $0 { true } else { false } } }
}
