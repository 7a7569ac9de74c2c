import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults

extension Target {
    /// The nodes that the target means now. The list is never empty.
    package func nodes(in status: ClusterStatus) throws(LaunchError) -> [NodeID] {
        let all = status.nodes.map { NodeID($0.id) }
        switch self {
        case .all: return all
        case .node(let id): return try Target.list([id]).nodes(in: status)
        case .list(let ids):
            if let id = ids.first(where: { !all.contains($0) }) {
                throw .usage(
                    "there is no node \(id): nodes are \(all == (1...UInt32(all.count)).map { NodeID($0) } ? "1 to \(all.count)" : all.target)"
                )
            }
            return ids
        case .site(let name):
            let sites = Site.distinct(status.nodes.map(\.site))
            let wanted = name.lowercased()
            let byNumber = Int(name).flatMap { sites.indices.contains($0 - 1) ? sites[$0 - 1] : nil }
            let nodes = status.nodes.filter { node in
                node.city.lowercased() == wanted || node.dataCentre.lowercased() == wanted || node.site == byNumber
            }
            guard !nodes.isEmpty else {
                throw .usage("there is no site '\(name)': sites are \(sites.map(\.dataCentre).joined(separator: ", "))")
            }
            return nodes.map { NodeID($0.id) }
        case .leader(let shard):
            guard let group = status.groups.first(where: { $0.id == shard.rawValue }) else {
                throw .usage("there is no shard \(shard): shards are 1 to \(status.shards.count), or directory")
            }
            guard let leader = group.leader else {
                throw .failed("\(ShardList([shard.rawValue]).named) has no leader now: give a node id")
            }
            return [NodeID(leader)]
        case .busiest:
            guard let busiest = status.busiest else { throw .failed("no node leads a shard now") }
            return [NodeID(busiest.id)]
        }
    }
}

extension ClusterStatus.Node {
    fileprivate var site: Site { Site(city: city, dataCentre: dataCentre) }
}

extension ClusterStatus {
    /// The node that leads the most shards. If several lead equally many, the one with the smallest id. `nil` if no
    /// shard has a leader.
    package var busiest: Node? {
        let led = Dictionary(grouping: shards.compactMap(\.leader)) { $0 }.mapValues(\.count)
        return nodes.filter { led[$0.id] != nil }.max { a, b in (led[a.id]!, b.id) < (led[b.id]!, a.id) }
    }
}
