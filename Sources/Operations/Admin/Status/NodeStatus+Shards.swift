import SuanpanClearingModel
import SuanpanWire

extension [NodeStatus] {
    /// Credits between shards that have stopped, ascending by shards. Only the leaders know: another replica may have
    /// missed that they began again.
    package var stoppedCredits: [NodeStatus.StoppedCredits] {
        let stopped = flatMap(\.shards).filter(\.isLeader).flatMap { $0.windows?.halted ?? [] }
        return Set(stopped).sorted { ($0.source, $0.destination, $0.why) < ($1.source, $1.destination, $1.why) }
    }
}

extension NodeStatus.Shard {
    /// Whether this replica votes in the group, and no other incarnation of the same node is a member.
    func holds(_ replica: ReplicaID) -> Bool {
        let own = replicas.filter { $0.node == replica.node.rawValue }
        return own.count == 1 && own[0].incarnation == replica.incarnation.rawValue && own[0].part == "voter"
    }
}
