import SuanpanClearingModel
import SuanpanRaft

/// The work that a running engine does once a second.
final class Housekeeping {
    /// A replica with more entries than this to apply is *behind*.
    private static let behind = Limits.maximumInflightEntries / 2

    private let startedAt: MonotonicTime
    private var lastRun = MonotonicTime(0)
    private var hasReportedBootstrapWait = false
    /// The last report of `reportLeaderless`, as long as a shard has no leader.
    private var reportedLeaderless: (shards: [ShardID], nodes: [NodeID], at: MonotonicTime)?

    init(now: MonotonicTime) { startedAt = now }

    /// Whether a second has passed since the last run. If so, the next second starts now.
    private func isDue(_ now: MonotonicTime) -> Bool {
        guard now - lastRun >= .seconds(1) else { return false }
        lastRun = now
        return true
    }

    /// The disk had no room for the first log segment. The node checks the free space once a second, and opens the log
    /// when there is room.
    func awaitRoom(in engine: Engine) {
        guard engine.isDiskFull, isDue(engine.now) else { return }
        engine.log.checkFreeSpace(&engine.effects.disk)
    }

    func runIfDue(in engine: Engine) {
        guard isDue(engine.now) else { return }
        engine.watchClientReach()
        engine.watchConnections()
        engine.log.checkFreeSpace(&engine.effects.disk)
        engine.log.checkFiles(&engine.effects.disk)
        engine.checkpointLaggards()
        reportBootstrapWait(in: engine)
        watchLeaders(in: engine)
        reportLeaderless(in: engine)
        engine.duplicateCheck.watch(in: engine)
        engine.windowWatch.run(in: engine)
        engine.runCopier.watch(in: engine)
        engine.repairHoles()
        engine.requestStates()
        engine.snapshotSender.watch(in: engine)
        engine.snapshotReceiver.watch(in: engine)
        engine.backfill.watch(in: engine)
        engine.expireSegments()
        if engine.isDiskFull || engine.clientReach.isUnreached { transferAllLeaderships(in: engine) }
        for shard in engine.groups.clearing where shard.isReady && shard.missingRunRecords > 0 {
            transferLeadership(of: shard.group, among: engine.wholePeers(of: shard.group), in: engine)
        }
        returnPreferredLeaders(in: engine)
        engine.drainLogEvents()
    }

    /// Transfers the leadership of every group that this node leads to a replica that is up to date and may lead. If
    /// there is no such replica, this node continues to lead.
    func transferAllLeaderships(in engine: Engine) {
        for group in engine.groups.all where group.isLeader {
            transferLeadership(of: group, among: group.memberNodes, in: engine)
        }
    }

    /// A replica that has much to apply campaigns late. If it wins all the same, it hands over as soon as a readier one
    /// has its log. Runs at every heartbeat.
    func preferReadyLeaders(in engine: Engine) {
        for group in engine.groups.all {
            let readier = group.comparison.others.filter { $0.claim.applied.index - group.applied > Self.behind }
            group.raft.isBehind = !readier.isEmpty
            guard group.isLeader, !group.isReady, !readier.isEmpty else { continue }
            transferLeadership(of: group, among: readier.map(\.node), in: engine)
        }
    }

    /// Whether the replica of another node would be ready at once, as its last notice shows.
    private func hasCaughtUp(_ node: NodeID, in group: Group) -> Bool {
        group.comparison.others.contains {
            $0.node == node && $0.claim.committed.index - $0.claim.applied.index <= Self.behind
        }
    }

    /// - Returns: whether one of these nodes is fit to lead.
    @discardableResult
    func transferLeadership(of group: Group, among nodes: [NodeID], in engine: Engine) -> Bool {
        // Clients certainly reach a node that keeps sending them here.
        func rank(_ follower: FollowerStatus) -> (Int, Int, Int, LogIndex) {
            let peer = engine.peer(follower.replica.node)
            return (
                peer?.notice?.redirected.isEmpty == false ? 1 : 0, peer?.isWhole(group.shard) == true ? 1 : 0,
                hasCaughtUp(follower.replica.node, in: group) ? 1 : 0, follower.match
            )
        }
        let fit = group.raft.followerStatus.filter {
            nodes.contains($0.replica.node) && $0.isVoter && $0.state == .replicate
                && engine.peer($0.replica.node)?.mayLead == true
                && engine.now - $0.lastHeard < Limits.electionTimeoutMinimum
        }
        guard let target = fit.max(by: { rank($0) < rank($1) })?.replica else { return false }
        engine.raft(of: group) { $0.transferLeadership(to: target, now: engine.now, &$1) }
        return true
    }

    /// Reports once why groups on new disks do not bootstrap. Such a group starts only when all its replicas have started
    /// (RaftReplica+Bootstrap.swift).
    private func reportBootstrapWait(in engine: Engine) {
        guard !hasReportedBootstrapWait, engine.now - startedAt >= .seconds(5) else { return }
        let waiting = engine.groups.all.filter { !$0.raft.awaitedForBootstrap.isEmpty }
        guard !waiting.isEmpty else { return }
        hasReportedBootstrapWait = true
        let awaited = waiting.flatMap { $0.raft.awaitedForBootstrap.map(\.node) }
        engine.emit(
            .bootstrapWaiting,
            [
                "shards": waiting.map(\.shard.description).joined(separator: " "),
                "nodes": Set(awaited).sorted().map(\.description).joined(separator: " "),
                "action": "start these nodes; if there was data, and its disks are lost: suanpan cluster recover",
            ])
    }

    /// Notes since when each replica has had no leader.
    private func watchLeaders(in engine: Engine) {
        for group in engine.groups.all {
            group.leaderlessSince = group.raft.leaderIsLive ? nil : group.leaderlessSince ?? engine.now
        }
    }

    /// Reports shards that have had no leader for 5 s, and the nodes that this node cannot reach. Reports again when
    /// these shards or nodes change, and every minute.
    private func reportLeaderless(in engine: Engine) {
        // Shards lose their leaders at slightly different times, and one report names them all. Replicas that have
        // halted or are no members have no leader either, and have their own events.
        let groups = engine.groups.all.filter { group in
            guard let since = group.leaderlessSince, engine.now - since >= .seconds(2) else { return false }
            return group.raft.halted == nil && group.raft.membership.contains(engine.me)
        }
        guard let first = groups.compactMap(\.leaderlessSince).min() else {
            if reportedLeaderless != nil { engine.emit(.leadersRestored) }
            reportedLeaderless = nil
            return
        }
        guard reportedLeaderless != nil || engine.now - first >= .seconds(5) else { return }
        let members = Set(groups.flatMap(\.memberNodes))
        let away = engine.peers.filter { !$0.isConnected && members.contains($0.node) }
        let (shards, nodes) = (groups.map(\.shard), away.map(\.node))
        if let reportedLeaderless, reportedLeaderless.shards == shards, reportedLeaderless.nodes == nodes,
            engine.now - reportedLeaderless.at < .seconds(60)
        {
            return
        }
        reportedLeaderless = (shards, nodes, engine.now)
        let reasons = away.map { "node \($0.node): \($0.absence ?? "not connected")" }
        engine.emit(
            .noLeader,
            [
                "shards": shards.map(\.description).joined(separator: " "),
                "unreachable": reasons.isEmpty ? "none" : reasons.joined(separator: "; "),
            ])
    }

    /// Returns shards to their preferred leaders, at most one shard a second. The preferred leader must have been up to
    /// date for a while (`Limits.preferredLeaderStable`). After each try, the shard waits twice as long before the next
    /// one, but never longer than a minute.
    private func returnPreferredLeaders(in engine: Engine) {
        for group in engine.groups.all where group.isLeader && group.wanted.first != engine.me.node {
            guard engine.now - group.lastPreferredTry >= group.preferredBackOff,
                let target = group.raft.wantsPreferredTransfer, let peer = engine.peer(target.node), peer.mayLead,
                peer.isWhole(group.shard), hasCaughtUp(peer.node, in: group)
            else { continue }
            // A shard that clients use does not go to a node that none of them has found yet.
            if peer.notice?.isUntried == true, engine.clientReach.isInUse { continue }
            group.noteTransferTry(now: engine.now)
            engine.emit(.returnsToPreferredLeader, of: group.shard, ["to": "\(target.node)"])
            engine.raft(of: group) { $0.transferLeadership(to: target, now: engine.now, &$1) }
            return
        }
    }
}
