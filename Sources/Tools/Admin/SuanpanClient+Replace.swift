import ClearingModel
import LocalCluster
import SuanpanClient
import Wire

extension SuanpanClient {
    /// Requests every Raft group to replace the node's old replica by the new one. Repeats this until each leader
    /// replies that the new replica votes. The repetition is necessary: if a group gets a new leader in between, the
    /// new leader does not know of the request.
    ///
    /// - Parameter isStarting: whether the node has just started. Then the other nodes may not be connected to it yet,
    ///   so the reply `notNow` is not an error.
    package func replace(_ replica: ReplicaID, in shards: [ShardID], isStarting: Bool, timeout: Duration) async throws {
        var left = shards
        var reason = ""
        try await waitUntil(every: .milliseconds(500), for: timeout) {
            for shard in left {
                do {
                    let reply = try await send(OperateRequest(.replaceReplica(shard: shard, with: replica)))
                    reason = "shard \(shard): \(reply.result) \(reply.message)"
                    switch reply.result {
                    case .done: left.removeAll { $0 == shard }
                    case .started, .busy: break
                    case .notNow where isStarting: break
                    default: throw LaunchError.failed(reply.message)
                    }
                } catch let error as ClientError {
                    try Task.checkCancellation()
                    reason = "shard \(shard): \(error)"
                }
            }
            return left.isEmpty
        }
        guard left.isEmpty else {
            throw LaunchError.timeout(
                waitingFor: "the replacement of node \(replica.node)'s replicas", timeout,
                state: "\(reason); to continue, type the same command again")
        }
    }
}
