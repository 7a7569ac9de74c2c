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

    /// The nodes that reply with a disk that has an incarnation.
    private var started: [NodeID] = []
    /// The nodes that wait on an empty disk.
    private var empty: [NodeID] = []
    private(set) var unresponsive: [NodeID] = []
    private var survivors: [Replica] = []
    /// The newest one that a node has.
    private var map: ClusterMap?
    /// Groups without a leader among the nodes that reply.
    var leaderless: [ShardID]

    /// Queries all nodes that may run.
    init(_ client: SuanpanClient, _ workspace: Workspace) async throws {
        var leaderless = Set(client.topology.placements.map(\.shard))
        let running = try workspace.isElsewhere() ? nil : workspace.supervision()?.runningNodes ?? []
        let probe = try NodeProbe(workspace)
        for entry in client.topology.nodes where running?.contains(entry.id) ?? true {
            let (node, state) = (entry.id, try? await probe.inspect(entry).state)
            if state == .empty {
                empty.append(node)
                continue
            }
            guard state == .started, let reply = try? await client.cluster(node: node) else {
                try Task.checkCancellation()
                unresponsive.append(node)
                continue
            }
            started.append(node)
            if reply.map.number > map?.number ?? 0 { map = reply.map }
            for group in reply.groups {
                if group.part == .leader { leaderless.remove(group.shard) }
                // A replica on a new disk still has term zero. It has no data, so it is no survivor.
                if group.part != .none, group.term > .zero { survivors.append(Replica(node: node, status: group)) }
            }
        }
        self.leaderless = leaderless.sorted()
    }

    func survivors(of shard: ShardID) -> [Replica] { survivors.filter { $0.status.shard == shard } }

    var newestDirectory: DirectoryVersion { survivors.map(\.status.directoryVersion).max() ?? .zero }

    var replying: [NodeID] { started + empty }

    /// The last disks of the nodes that the groups without a leader would continue without.
    var lostDisks: [ReplicaID] {
        let members = leaderless.flatMap { shard in
            (map?.wanted(shard) ?? []) + survivors(of: shard).flatMap(\.status.replicas).map(\.replica.node)
        }
        return (map?.incarnations ?? []).filter { members.contains($0.node) && !started.contains($0.node) }
    }

    /// For each group without a leader, finds the replica that has to continue. This is the replica with the newest
    /// last entry: it has every committed entry that any of the other remaining replicas has.
    func best() throws -> [(shard: ShardID, replica: Replica)] {
        try leaderless.map { shard in
            let survivors = survivors(of: shard)
            let best = survivors.max {
                ($0.status.lastTerm, $0.status.lastIndex, $0.status.term)
                    < ($1.status.lastTerm, $1.status.lastIndex, $1.status.term)
            }
            let isWhole = map?.wanted(shard).allSatisfy(started.contains) ?? false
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
