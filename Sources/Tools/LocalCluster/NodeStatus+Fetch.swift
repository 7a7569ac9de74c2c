import ClearingModel
import Foundation
import Wire

extension NodeStatus {
    /// Asks one node for its status. Returns `nil` if the node does not answer in time.
    package static func fetch(_ node: ClusterState.Node) -> NodeStatus? {
        guard let reply = AdminClient.get("/status", port: node.admin, timeoutMilliseconds: 300), reply.status == 200,
            let status = try? JSONDecoder().decode(NodeStatus.self, from: Data(reply.body.utf8)),
            // A node of another cluster may use this port now.
            status.node == node.id
        else { return nil }
        return status
    }
}

extension [NodeStatus] {
    /// Credits between shards that have stopped, ascending by shards. Only the leaders know: another replica may have
    /// missed that they began again.
    var stoppedCredits: [NodeStatus.StoppedCredits] {
        let stopped = flatMap(\.shards).filter(\.isLeader).flatMap { $0.windows?.halted ?? [] }
        return Set(stopped).sorted { ($0.source, $0.destination, $0.why) < ($1.source, $1.destination, $1.why) }
    }
}

extension Workspace {
    /// Asks all nodes on this machine which credits between shards have stopped.
    package func stoppedCredits() throws(LaunchError) -> [NodeStatus.StoppedCredits] {
        try state().running.compactMap { NodeStatus.fetch($0) }.stoppedCredits
    }
}

extension NodeStatus.Shard {
    /// Whether this replica votes in the group, and no other incarnation of the same node is a member.
    func holds(_ replica: ReplicaID) -> Bool {
        let own = replicas.filter { $0.node == replica.node.rawValue }
        return own.count == 1 && own[0].incarnation == replica.incarnation.rawValue && own[0].part == "voter"
    }
}
