import ClearingModel
import Raft
import Wire

/// Handles the requests of operators.
extension Engine {
    func operate(_ request: OperateRequest, _ reply: ReplyAddress, _ connection: Connection) {
        emit(.operation, ["operator": connection.authority.summary, "command": "\(request.operation)"])
        let shard = request.operation.shard
        guard Int(shard.rawValue) < groups.shardCount else {
            let message = "there is no shard \(shard): shards are 1 to \(groups.shardCount - 1), the directory is 0"
            return send(OperateReply(.unknownShard, message: message), to: reply)
        }
        guard let group = groups[shard], let result = perform(request.operation, group) else {
            return refuse(reply, shard: shard, .notLeader)
        }
        send(result, to: reply)
    }

    /// Carries out an operation on one group. Returns `nil` if another node must do it, because that node leads the
    /// group.
    private func perform(_ operation: Operation, _ group: Group) -> OperateReply? {
        switch operation {
        case .transferLeadership(_, let node): group.isLeader ? transferLeadership(of: group, to: node) : nil
        case .recoverShard: recoverUnsafely(group)
        case .restartCredits(_, let destination, let ticket): restartCredits(of: group, to: destination, ticket)
        case .confirmDate(_, let today): group.isReady ? confirm(today, for: group) : nil
        }
    }

    private func restartCredits(of group: Group, to destination: ShardID, _ ticket: UInt64?) -> OperateReply? {
        guard let source = group.clearing, groups.isClearing(destination), destination != group.shard else {
            return OperateReply(
                .unknownShard, message: "no credits go from shard \(group.shard) to shard \(destination)")
        }
        guard source.isReady else { return nil }
        source.restartCredits(to: destination, ticket: ticket, by: now + configuration.creditRestartWait)
        return OperateReply(source.hasCommittedRestarts(to: destination) ? .done : .started)
    }

    private func transferLeadership(of group: Group, to node: NodeID?) -> OperateReply {
        let target = node.flatMap { node in group.raft.membership.voters.first { $0.node == node } }
        if let node, target == nil {
            return OperateReply(.unknownNode, message: "node \(node) is no voter of shard \(group.shard)")
        }
        raft(of: group) { $0.transferLeadership(to: target, now: now, &$1) }
        return OperateReply(.started)
    }

    /// Unsafe recovery: continues a group with this node's replica as its only voter, after the quorum is lost. Nodes
    /// that are connected keep their replicas as learners. Other nodes must come back with a new incarnation, because
    /// the logs of their old replicas may contradict this one.
    private func recoverUnsafely(_ group: Group) -> OperateReply {
        let others = group.raft.membership.members
        let learners = others.filter { $0 != group.raft.me }.map { other in
            peer(other.node)?.replica == other
                ? other : ReplicaID(node: other.node, incarnation: Incarnation(other.incarnation.rawValue + 1))
        }
        let refusal = raft(of: group) { $0.recoverUnsafely(learners: learners, &$1) }
        if let refusal { return OperateReply(.notNow, message: refusal.rawValue) }
        emit(.unsafeRecovery, of: group.shard, ["entries": "\(group.raft.lastIndex)"])
        return OperateReply(.started)
    }

}
