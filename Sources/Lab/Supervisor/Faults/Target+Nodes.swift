import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanWorkspace

extension Target {
    /// The nodes that the target means now. The list is never empty.
    ///
    /// - Parameter taken: the nodes that `random` and `follower` must not choose.
    package func nodes(in status: ClusterStatus, except taken: [NodeID] = []) throws(Failure) -> [NodeID] {
        let free = status.nodes.filter { $0.state == .running && !taken.contains($0.id) }.map(\.id)
        let all = status.nodes.map(\.id)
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
        case .city(let name):
            let nodes = status.nodes.filter { $0.city.lowercased() == name.lowercased() }
            guard !nodes.isEmpty else {
                let known = Set(status.nodes.map(\.city)).sorted().joined(separator: ", ")
                throw .usage("there is no city '\(name)': cities are \(known)")
            }
            return nodes.map(\.id)
        case .dataCentre(let name):
            let sites = Site.distinct(status.nodes.map(\.site))
            let byNumber = zip(1..., sites).first { $0.0 == Int(name) }?.1
            let nodes = status.nodes.filter { $0.dataCentre.lowercased() == name.lowercased() || $0.site == byNumber }
            guard !nodes.isEmpty else {
                let known = sites.map(\.dataCentre).joined(separator: ", ")
                throw .usage("there is no data centre '\(name)': data centres are \(known)")
            }
            return nodes.map(\.id)
        case .machine(let name):
            return try NodeID.onMachine(name, among: status.nodes.map { ($0.id, $0.machineName) })
        case .leader(let shard):
            return [try status.ledGroup(shard).leader]
        case .follower(let shard):
            let (leader, replicas) = try status.ledGroup(shard)
            let led = { (node: NodeID) in status.shards.count { $0.leader == node } }
            guard let follower = free.filter({ $0 != leader && replicas.contains($0) }).min(by: { led($0) < led($1) })
            else { throw Failure(.noSuchTarget, "\([shard].named) has no running follower now: give a node id") }
            return [follower]
        case .random:
            guard let node = free.randomElement() else {
                throw Failure(.noSuchTarget, "no node runs that 'random' could mean")
            }
            return [node]
        case .busiest:
            guard let busiest = status.busiest else { throw Failure(.noSuchTarget, "no node leads a shard now") }
            return [busiest.id]
        }
    }
}

extension ClusterStatus.Node {
    fileprivate var site: Site { Site(city: city, dataCentre: dataCentre) }
}

extension Fault {
    /// The same fault with the numbers of the nodes that its targets mean now.
    package func fixed(in status: ClusterStatus) throws -> Fault { try fixed { try $0.nodes(in: status, except: $1) } }
}

extension ClusterStatus {
    fileprivate func ledGroup(_ shard: ShardID) throws(Failure) -> (leader: NodeID, replicas: [NodeID]) {
        guard let group = groups.first(where: { $0.id == shard }) else {
            throw .usage("there is no shard \(shard): shards are 1 to \(shards.count), or directory")
        }
        guard let leader = group.leader else {
            throw Failure(.noSuchTarget, "\([shard].named) has no leader now: give a node id")
        }
        return (leader, group.replicas)
    }

    /// The node that leads the most shards. If several lead equally many, the one with the smallest id. `nil` if no
    /// shard has a leader.
    package var busiest: Node? {
        let led = Dictionary(grouping: shards.compactMap(\.leader)) { $0 }.mapValues(\.count)
        return nodes.filter { led[$0.id] != nil }.max { a, b in (led[a.id]!, b.id) < (led[b.id]!, a.id) }
    }
}
