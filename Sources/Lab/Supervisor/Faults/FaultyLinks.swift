import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanWire
import SuanpanWorkspace

/// The links that a fault affects at the moment.
struct FaultyLinks {
    private typealias Direction = (from: NodeID, to: NodeID)

    /// `between node 3 and all others`
    let text: String
    let nodes: [NodeID]
    /// Empty for the links to clients.
    private let directions: [Direction]

    init(_ links: Fault.Links, in status: ClusterStatus) throws(Failure) {
        switch links {
        case .around(let target):
            let inside = try target.nodes(in: status)
            let others = status.nodes.map(\.id).filter { !inside.contains($0) }
            guard !others.isEmpty else {
                throw .usage("\(inside.named): there is no other node, and so no link to break. Name fewer nodes")
            }
            text = "between \(inside.named) and all others"
            nodes = inside
            directions = Self.between(inside, others) + Self.between(others, inside)
        case .between(let one, let other, let isOneWay):
            let from = try one.nodes(in: status)
            let to = try other.nodes(in: status)
            let there = Self.between(from, to)
            guard !there.isEmpty else { throw .usage("a node has no link to itself: name two different nodes") }
            text = isOneWay ? "from \(from.named) to \(to.named)" : "between \(from.named) and \(to.named)"
            nodes = Set(from + to).sorted()
            directions = there + (isOneWay ? [] : Self.between(to, from))
        case .ring:
            let ring = status.nodes.map(\.id).sorted()
            guard ring.count > 3 else {
                throw .usage("a ring needs at least 4 nodes: with \(ring.count), all of them are neighbours")
            }
            text = "between all nodes that are not neighbours"
            nodes = ring
            // From each node to all but itself, the next one, and the one before.
            directions = ring.indices.flatMap { index in
                (2...ring.count - 2).map { (from: ring[index], to: ring[(index + $0) % ring.count]) }
            }
        case .clients(let target):
            nodes = try target.nodes(in: status)
            text = "between \(nodes.named) and all clients"
            directions = []
        }
    }

    private static func between(_ from: [NodeID], _ to: [NodeID]) -> [Direction] {
        from.flatMap { one in
            to.filter { $0 != one }.map { (from: one, to: $0) }
        }
    }

    /// What each node has to do.
    ///
    /// - Parameter isDouble: whether the receiver does the same as the sender. Then a link stays partitioned while one
    ///   of the two starts again. A delay must not be double, or everything would wait twice.
    func parts(_ way: NodeFaults.Way, isDouble: Bool) -> [ActiveFault.Part] {
        var faults: [NodeID: NodeFaults] = [:]
        // A node applies the incoming way of its clients to both directions.
        for node in nodes where directions.isEmpty {
            faults[node, default: NodeFaults()].add(NodeFaults.Link(peer: NodeFaults.clients, incoming: way))
        }
        for one in directions {
            faults[one.from, default: NodeFaults()].add(NodeFaults.Link(peer: one.to.rawValue, outgoing: way))
            if isDouble {
                faults[one.to, default: NodeFaults()].add(NodeFaults.Link(peer: one.from.rawValue, incoming: way))
            }
        }
        return faults.sorted { $0.key < $1.key }.map { ActiveFault.Part(node: $0.key, faults: $0.value) }
    }
}
