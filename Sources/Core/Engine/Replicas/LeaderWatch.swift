import SuanpanClearingModel

/// Reports the groups that have no leader, or cannot bootstrap.
final class LeaderWatch: NodePart {
    /// An election takes a second or two. A group that has no leader for this long is in trouble.
    static let patience = MonotonicTime.Span.seconds(4)
    private static let repeatInterval = MonotonicTime.Span.seconds(60)

    private let startedAt: MonotonicTime
    private var hasReportedBootstrapWait = false
    /// The last report of `reportLeaderless`, as long as a shard has no leader.
    private var reportedLeaderless: (shards: [ShardID], nodes: [NodeID], at: MonotonicTime)?

    let context: NodeContext
    private let links: Links

    init(_ context: NodeContext, _ links: Links) {
        self.context = context
        self.links = links
        startedAt = context.now
    }

    /// Runs once a second.
    func watch(_ all: [Group]) {
        reportBootstrapWait(all)
        for group in all { group.leaderlessSince = group.raft.leaderIsLive ? nil : group.leaderlessSince ?? now }
        reportLeaderless(all)
    }

    /// Reports once why groups on new disks do not bootstrap. Such a group starts only when all its replicas have
    /// started (RaftReplica+Bootstrap.swift).
    private func reportBootstrapWait(_ all: [Group]) {
        guard !hasReportedBootstrapWait, now - startedAt >= Self.patience else { return }
        let waiting = all.filter { !$0.raft.awaitedForBootstrap.isEmpty }
        guard !waiting.isEmpty else { return }
        hasReportedBootstrapWait = true
        let awaited = waiting.flatMap { $0.raft.awaitedForBootstrap.map(\.node) }
        context.emit(
            .bootstrapWaiting,
            [
                "shards": waiting.map(\.shard.description).joined(separator: " "),
                "nodes": Set(awaited).sorted().map(\.description).joined(separator: " "),
                "action": "start these nodes; if there was data, and its disks are lost: suanpan admin recover",
            ])
    }

    /// Reports shards that have had no leader for `patience`, and the nodes that this node cannot reach. Reports again
    /// when these shards or nodes change, and every minute.
    private func reportLeaderless(_ all: [Group]) {
        // Shards lose their leaders at slightly different times, and one report names them all. Replicas that have
        // halted or are no members have no leader either, and have their own events.
        let groups = all.filter { group in
            guard let since = group.leaderlessSince, (now - since) * 2 >= Self.patience else { return false }
            return group.raft.halted == nil && group.raft.membership.contains(me)
        }
        guard let first = groups.compactMap(\.leaderlessSince).min() else {
            if reportedLeaderless != nil { context.emit(.leadersRestored) }
            reportedLeaderless = nil
            return
        }
        guard reportedLeaderless != nil || now - first >= Self.patience else { return }
        let members = Set(groups.flatMap(\.memberNodes))
        let away = links.peers.filter { !$0.isConnected && members.contains($0.node) }
        let shards = groups.map(\.shard)
        let nodes = away.map(\.node)
        if let reportedLeaderless, reportedLeaderless.shards == shards, reportedLeaderless.nodes == nodes,
            now - reportedLeaderless.at < Self.repeatInterval
        {
            return
        }
        reportedLeaderless = (shards, nodes, now)
        let reasons = away.map { "node \($0.node): \($0.absence ?? "not connected")" }
        context.emit(
            .noLeader,
            [
                "shards": shards.map(\.description).joined(separator: " "),
                "unreachable": reasons.isEmpty ? "none" : reasons.joined(separator: "; "),
            ])
    }
}
