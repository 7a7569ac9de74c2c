import ClearingModel
import LocalCluster
import SuanpanClient
import Wire

/// What the nodes report about themselves.
struct StatusPoll {
    struct Replica {
        var node: NodeID
        var status: GroupStatus
    }

    /// The nodes that reply, with their current incarnations.
    private(set) var replicas: [ReplicaID] = []
    private(set) var unresponsive: [NodeID] = []
    private var survivors: [Replica] = []
    private var learners: [(replica: ReplicaID, shard: ShardID)] = []
    /// Groups without a leader among the nodes that reply.
    var leaderless: [ShardID]

    init(_ client: SuanpanClient, _ nodes: [NodeID]) async throws {
        var leaderless = Set(client.topology.placements.map(\.shard))
        for node in nodes {
            guard let reply = try? await client.cluster(node: node) else {
                try Task.checkCancellation()
                unresponsive.append(node)
                continue
            }
            replicas.append(reply.replica)
            for group in reply.groups {
                if group.part == .leader {
                    leaderless.remove(group.shard)
                    for one in group.replicas where one.part == .learner { learners.append((one.replica, group.shard)) }
                }
                // A replica on a new disk still has term zero. It has no data, so it is no survivor.
                if group.part != .none, group.term > .zero { survivors.append(Replica(node: node, status: group)) }
            }
        }
        self.leaderless = leaderless.sorted()
    }

    func survivors(of shard: ShardID) -> [Replica] { survivors.filter { $0.status.shard == shard } }

    var newestDirectory: DirectoryVersion { survivors.map(\.status.directoryVersion).max() ?? .zero }

    /// Replicas that run but do not vote in all their groups yet, each with the groups in which it does not vote.
    var waiting: [(replica: ReplicaID, shards: [ShardID])] {
        replicas.compactMap { replica in
            let shards = learners.filter { $0.replica == replica }.map(\.shard)
            return shards.isEmpty ? nil : (replica, shards)
        }
    }

    /// For each group without a leader, finds the replica that has to continue. This is the replica with the newest
    /// last entry: it has every committed entry that any of the other remaining replicas has.
    func best(_ topology: ClusterTopology) throws -> [(shard: ShardID, replica: Replica)] {
        try leaderless.map { shard in
            let survivors = survivors(of: shard)
            let best = survivors.max {
                ($0.status.lastTerm, $0.status.lastIndex, $0.status.term)
                    < ($1.status.lastTerm, $1.status.lastIndex, $1.status.term)
            }
            let isWhole = topology.placement(of: shard)!.nodes.allSatisfy { node in
                replicas.contains { $0.node == node }
            }
            // If no replica has an entry, but all nodes of the group reply, the group has never really started. Then
            // it can start now.
            guard let best, best.status.lastIndex > .zero || isWhole else {
                throw LaunchError.failed(
                    (shard.isDirectory ? "the directory" : "shard \(shard)")
                        + ": no reachable node has any of its log. "
                        + "Bring one of its disks back: without any, its payments are gone for good")
            }
            return (shard, best)
        }
    }
}
