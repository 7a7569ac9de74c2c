import ClearingModel
import Faults

extension Target {
    /// The nodes that the target means now. The list is never empty.
    ///
    /// - Parameter status: who leads now. With `nil`, the nodes are queried.
    package func nodes(
        state: ClusterState, topology: ClusterTopology, status: ClusterStatus? = nil
    ) throws(LaunchError) -> [NodeID] {
        switch self {
        case .all: return state.nodes.map(\.nodeID)
        case .node(let id): return try Target.list([id]).nodes(state: state, topology: topology)
        case .list(let ids):
            if let id = ids.first(where: { state.node($0) == nil }) {
                throw .usage("there is no node \(id): nodes are 1 to \(state.nodes.count)")
            }
            return ids
        case .site(let name):
            let sites = Site.distinct(state.nodes.map(\.site))
            let wanted = name.lowercased()
            let byNumber = Int(name).flatMap { sites.indices.contains($0 - 1) ? sites[$0 - 1] : nil }
            let nodes = state.nodes.filter { node in
                node.city.lowercased() == wanted || node.dataCentre.lowercased() == wanted || node.site == byNumber
            }
            guard !nodes.isEmpty else {
                throw .usage("there is no site '\(name)': sites are \(sites.map(\.dataCentre).joined(separator: ", "))")
            }
            return nodes.map(\.nodeID)
        case .leader(let shard):
            guard topology.placement(of: shard) != nil else {
                throw .usage("there is no shard \(shard): shards are 1 to \(topology.shardCount), or directory")
            }
            let status = status ?? ClusterStatus.take(state: state, topology: topology)
            guard let leader = status.groups.first(where: { $0.id == shard.rawValue })?.leader else {
                throw .failed("\(ShardList([shard.rawValue]).named) has no leader now: give a node id")
            }
            return [NodeID(leader)]
        case .busiest:
            let status = status ?? ClusterStatus.take(state: state, topology: topology)
            guard let busiest = status.busiest else { throw .failed("no node leads a shard now") }
            return [NodeID(busiest.id)]
        }
    }
}

extension ClusterStatus {
    /// The node that leads the most shards. If several lead equally many, the one with the smallest id. `nil` if no
    /// shard has a leader.
    package var busiest: Node? {
        let led = Dictionary(grouping: shards.compactMap(\.leader)) { $0 }.mapValues(\.count)
        return nodes.filter { led[$0.id] != nil }.max { a, b in (led[a.id]!, b.id) < (led[b.id]!, a.id) }
    }
}
