import ClearingModel
import Faults

extension Fault.Kind {
    /// Whether a node injects it in itself, which needs `allowFaults`. The others need only signals and files.
    package var isInsideNode: Bool {
        switch self {
        case .partition, .slow, .reset, .disk, .clock: true
        case .kill, .pause, .powerOff, .restart, .wipe: false
        }
    }

    /// Whether the leaders that it hits are gone at once. Otherwise some go on, and a shard may stop at any time while
    /// the fault lasts.
    package var stopsLeaders: Bool {
        switch self {
        case .kill, .pause, .powerOff, .wipe: true
        case .partition, .slow, .reset, .disk, .clock, .restart: false
        }
    }
}

extension Fault {
    /// The same fault with the numbers of its nodes, so that it hits the same nodes when it is repeated.
    ///
    /// - Parameter numbers: the nodes that a target means now.
    package func fixed(_ numbers: (Target) throws -> [UInt32]) throws -> Fault {
        switch self {
        case .kill(let target): return .kill(try target.fixed(numbers))
        case .pause(let target): return .pause(try target.fixed(numbers))
        case .powerOff(let target): return .powerOff(try target.fixed(numbers))
        case .partition(let links): return .partition(try links.fixed(numbers))
        case .slow(let links, let pace): return .slow(try links.fixed(numbers), pace)
        case .reset(let links): return .reset(try links.fixed(numbers))
        case .disk(let target, let fault): return .disk(try target.fixed(numbers), fault)
        case .clock(let target, let milliseconds):
            return .clock(try target.fixed(numbers), milliseconds: milliseconds)
        case .restart(let target): return .restart(try target.fixed(numbers))
        case .wipe(let target): return .wipe(try target.fixed(numbers))
        }
    }

    /// The nodes that a fixed fault names, each once.
    ///
    /// - Parameter all: the nodes of the cluster.
    package func fixedNodes(of all: [UInt32]) -> [UInt32] {
        switch self {
        case .kill(let target), .pause(let target), .powerOff(let target), .restart(let target), .wipe(let target),
            .disk(let target, _), .clock(let target, _):
            return all.filter { target.numbers.contains($0) }
        case .partition(let links), .reset(let links), .slow(let links, _):
            switch links {
            case .around(let target), .clients(let target): return all.filter { target.numbers.contains($0) }
            case .between(let one, let other, _):
                return all.filter { one.numbers.contains($0) || other.numbers.contains($0) }
            case .ring: return all
            }
        }
    }

    /// Whether a fixed fault can affect the payments of a shard: it hits the leader, or a link from the leader to
    /// another replica.
    ///
    /// - Parameters:
    ///   - replicas: the nodes with a replica of the shard.
    ///   - all: the nodes of the cluster.
    package func affects(leader: UInt32, replicas: [UInt32], of all: [UInt32]) -> Bool {
        switch self {
        case .partition(let links), .reset(let links), .slow(let links, _):
            if case .clients(let target) = links { return target.numbers.contains(leader) }
            return replicas.contains { $0 != leader && links.hits(leader, $0, of: all) }
        default: return fixedNodes(of: all).contains(leader)
        }
    }
}

extension Fault.Links {
    fileprivate func fixed(_ numbers: (Target) throws -> [UInt32]) throws -> Fault.Links {
        switch self {
        case .around(let target): return .around(try target.fixed(numbers))
        case .between(let one, let other, let isOneWay):
            return .between(try one.fixed(numbers), try other.fixed(numbers), isOneWay: isOneWay)
        case .ring: return .ring
        case .clients(let target): return .clients(try target.fixed(numbers))
        }
    }

    /// Whether the link between two nodes is hit, in one direction at least.
    fileprivate func hits(_ a: UInt32, _ b: UInt32, of all: [UInt32]) -> Bool {
        switch self {
        case .around(let target): return target.numbers.contains(a) != target.numbers.contains(b)
        case .between(let one, let other, _):
            return one.numbers.contains(a) && other.numbers.contains(b)
                || one.numbers.contains(b) && other.numbers.contains(a)
        case .ring:
            let ring = all.sorted()
            guard let first = ring.firstIndex(of: min(a, b)), let second = ring.firstIndex(of: max(a, b)) else {
                return false
            }
            return second - first > 1 && second - first < ring.count - 1
        case .clients: return false
        }
    }
}

extension Target {
    fileprivate func fixed(_ numbers: (Target) throws -> [UInt32]) throws -> Target {
        let nodes = try numbers(self).map { NodeID($0) }
        return nodes.count == 1 ? .node(nodes[0]) : .list(nodes)
    }

    /// The nodes of a fixed target.
    fileprivate var numbers: [UInt32] {
        switch self {
        case .node(let node): [node.rawValue]
        case .list(let nodes): nodes.map(\.rawValue)
        case .all, .site, .leader, .busiest: []
        }
    }
}
