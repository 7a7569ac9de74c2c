import ClearingModel
import HTTP
import Text
import Wire

extension NodeStatus {
    /// `nil` = the node does not respond in time.
    package static func fetch(_ node: ClusterState.Node) async -> NodeStatus? {
        guard let reply = try? await HTTPClient.get("/status", port: node.admin, timeout: .milliseconds(300)),
            let status = try? JSON.decode(NodeStatus.self, from: reply.bytes),
            // A node of another cluster may use this port now.
            status.node == node.id
        else { return nil }
        return status
    }

    /// Queries all these nodes at once. Returns the reports of those that respond in time, in the order of their ids.
    static func fetch(_ nodes: [ClusterState.Node]) async -> [NodeStatus] {
        await withTaskGroup(of: NodeStatus?.self) { group in
            for node in nodes { group.addTask { await fetch(node) } }
            var reports: [NodeStatus] = []
            for await case let report? in group { reports.append(report) }
            return reports.sorted { $0.node < $1.node }
        }
    }
}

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
