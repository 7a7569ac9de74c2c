// A node uses about one core, so a machine runs several. They fail together.

extension TopologyNode {
    public var machineName: String { machine ?? Self.ownMachine(of: id) }

    /// The name of the machine of a node that names none.
    public static func ownMachine(of node: NodeID) -> String { "node-\(node)" }

    /// A node shares its machine with itself.
    public func sharesMachine(with other: TopologyNode) -> Bool {
        machine == nil && other.machine == nil ? id == other.id : machineName == other.machineName
    }
}

extension [TopologyNode] {
    public var machineCount: Int { Set(map(\.machineName)).count }

    /// The first two nodes on one machine for which the condition holds.
    fileprivate func pairOnOneMachine(where holds: (Element, Element) -> Bool) -> (Element, Element)? {
        for (index, node) in enumerated() {
            let earlier = self[..<index].first { $0.sharesMachine(with: node) && holds($0, node) }
            if let earlier { return (earlier, node) }
        }
        return nil
    }
}

extension ClusterTopology {
    /// Says which machine is in two data centres, or has two replicas of a shard. `nil` = there is none.
    public var machineConflict: String? {
        if let (one, other) = nodes.pairOnOneMachine(where: { ($0.city, $0.dataCentre) != ($1.city, $1.dataCentre) }) {
            return "nodes \(one.id) and \(other.id) are on machine \(one.machineName), but in two data centres"
        }
        for placement in placements {
            guard let (one, other) = placement.nodes.compactMap(node).pairOnOneMachine(where: { _, _ in true })
            else { continue }
            return "machine \(one.machineName) has two replicas of shard \(placement.shard), on nodes \(one.id) and "
                + "\(other.id)"
        }
        return nil
    }
}
