import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// Handles the requests of operators.
extension Placement {
    func operate(_ request: OperateRequest, _ reply: ReplyAddress, _ connection: Connection) {
        context.emit(.operation, ["operator": connection.authority.summary, "command": "\(request.operation)"])
        let shard = request.operation.shard
        guard Int(shard.rawValue) < replicas.groups.shardCount else {
            let message =
                "there is no shard \(shard): shards are 1 to \(replicas.groups.shardCount - 1), the directory is 0"
            return links.send(OperateReply(.unknownShard, message: message), to: reply)
        }
        guard let group = replicas.groups[shard], let result = perform(request.operation, group) else {
            return replicas.refuse(reply, shard: shard, .notLeader)
        }
        links.send(result, to: reply)
    }

    /// Carries out an operation on one group. Returns `nil` if another node must do it, because that node leads the
    /// group.
    private func perform(_ operation: Operation, _ group: Group) -> OperateReply? {
        switch operation {
        case .transferLeadership(_, let node): group.isLeader ? transferLeadership(of: group, to: node) : nil
        case .confirmDate(_, let today): group.isReady ? replicas.confirm(today, for: group) : nil
        case .reopen(let shard, let epoch, let reason):
            shard.isDirectory ? OperateReply(.done) : payments.leader(of: shard)?.reopen(reason, in: epoch)
        }
    }

    private func transferLeadership(of group: Group, to node: NodeID?) -> OperateReply {
        let target = node.flatMap { node in group.raft.membership.voters.first { $0.node == node } }
        if let node, target == nil {
            return OperateReply(.unknownNode, message: "node \(node) is no voter of shard \(group.shard)")
        }
        if let target { transfer(group, to: target, because: nil) } else { resign(group) }
        return OperateReply(.started)
    }
}
