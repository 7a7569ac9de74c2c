import ClearingModel
import Client
import Experiments
import LocalCluster
import SuanpanClient
import Wire

/// The subscribers of a case, which are notified of its payments beside the load.
extension BenchRun {
    func startSubscribers() throws -> [SuanpanClient] {
        let (cursor, shared) = (FeedCursor(cluster.topology, from: Subscribe.now), shared)
        switch one.subscribers {
        case .nobody: return []
        case .bureaus(let count):
            let identities = try cluster.bureaus(count)
            let client = try SuanpanClient(topology: cluster.topology, identities: identities)
            for identity in identities.indices {
                client.subscribe(to: .none, from: cursor, identity: identity) { shared.feeds.receive($0) }
            }
            return [client]
        case .unread(let count):
            return try (0..<count).map { _ in
                let client = try Access.asRegulator(cluster.workspace)
                client.subscribe(to: .none, from: cursor) { event in
                    guard case .received(let part) = event, !part.lines.isEmpty else { return }
                    // While this function works, the client reads nothing more.
                    while !shared.isDone.load(ordering: .relaxed) { Deadline.pause(milliseconds: 100) }
                }
                return client
            }
        }
    }

    /// Call this when the load has ended, and before the cluster is stopped.
    func end(_ subscribers: [SuanpanClient]) {
        shared.isDone.store(true, ordering: .relaxed)
        for client in subscribers { client.close() }
        endHelpers()
    }
}
