import SuanpanAdmin
import SuanpanClearingModel
import SuanpanWire

extension ClusterStatus {
    /// Whether these nodes run, and have caught up with their shards.
    package func areBack(_ nodes: [NodeID]) -> Bool {
        let meant = self.nodes.filter { nodes.contains($0.id) }
        let shards = groups.filter { group in group.replicas.contains { nodes.contains($0) } }
        return shards.allSatisfy { $0.leader != nil }
            && meant.allSatisfy { $0.state == .running && $0.notVoting.isEmpty && !isBehind($0) }
    }

    /// Names the shards that clear payments now, and would not during this fault. `nil` = there are none.
    package func warning(of fault: ActiveFault) -> String? { warning(until: "the fault is over", fault.reaches) }

    /// The shards to which these faults leave no quorum that is alive, and connected to a node that clients reach. What
    /// else has gone wrong in the cluster does not count, because it excuses nothing.
    package func shardsWithoutQuorum(during faults: [ActiveFault]) -> Set<ShardID> {
        let links = faults.map(\.reaches)
        let hidden = faults.flatMap(\.parts).filter(\.faults.shutsOutClients).map(\.node)
        let stopped = shards.filter { shard in
            let reachable = shard.replicas.filter { !hidden.contains($0) }
            return !reachable.contains { leader in
                shard.replicas.count { other in links.allSatisfy { $0(leader, other) } } > shard.replicas.count / 2
            }
        }
        return Set(stopped.map(\.id))
    }

    /// Names the shards that get another leader because of this fault. `nil` = there are none.
    package func handOver(during fault: ActiveFault) -> String? {
        let reaches = fault.reaches
        let shards = groups.filter { group in
            guard let leader = group.leader else { return false }
            let fit = candidates(for: group, reaches)
            return fit.contains { $0 != leader } && (!fit.contains(leader) || fault.deposes(leader))
        }
        guard !shards.isEmpty else { return nil }
        return "\(shards.named) \(shards.count == 1 ? "gets" : "get") another leader"
    }
}

extension [ActiveFault] {
    /// `nil` stands for all banks.
    package var stoppedBanks: [ParticipantID?] { filter { $0.kind == .bank }.map(\.bank) }

    /// Nodes that cannot reach each other, because their links are partitioned or reset. Each pair is here in both
    /// orders.
    package var partitionedLinks: Set<[NodeID]> {
        var cut: Set<[NodeID]> = []
        for part in flatMap(\.parts) {
            for link in part.faults.links where link.incoming.isLost || link.outgoing.isLost {
                guard link.peer != NodeFaults.clients else { continue }
                cut.formUnion([[part.node, NodeID(link.peer)], [NodeID(link.peer), part.node]])
            }
        }
        return cut
    }
}

extension ActiveFault {
    /// Whether two nodes reach each other during this fault. A node that is down does not even reach itself.
    fileprivate var reaches: (NodeID, NodeID) -> Bool {
        let gone = Set(
            nodes.filter { holds.contains(Child.node($0).name) }
                + parts.filter(\.faults.disk.stalls).map(\.node))
        let cut = [self].partitionedLinks
        return { one, other in !gone.contains(one) && !gone.contains(other) && !cut.contains([one, other]) }
    }

    /// Whether a node keeps running, but hands its shards over to other leaders.
    fileprivate func deposes(_ node: NodeID) -> Bool {
        if action == .restart { return nodes.contains(node) }
        return parts.contains { part in
            guard part.node == node else { return false }
            let syncDelay = MonotonicTime.Span.milliseconds(UInt64(part.faults.disk.syncDelayMilliseconds))
            return part.faults.disk.isFull || syncDelay > Limits.slowSync
                || part.faults.clockMilliseconds.magnitude * 1_000 > Limits.clockTolerance
        }
    }
}

extension NodeFaults.Way {
    fileprivate var isLost: Bool { isPartitioned || breaks }
}
