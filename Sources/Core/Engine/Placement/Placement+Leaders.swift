import SuanpanClearingModel
import SuanpanRaft

/// Why a node should rather not lead, the worst last. A node still leads if no other one has a smaller handicap.
enum Handicap: Comparable {
    case none
    /// Its link to this node is far worse than the others, or was so lately. A node cannot see that of itself.
    case slowLink
    /// Its disk is full, or clients do not reach it.
    case servesNobody
}

/// Moves leaderships to the nodes that should have them.
extension Placement {
    /// A replica with more entries than this to apply is *behind*.
    private static let behind = Limits.maximumUncommittedEntries / 2

    /// The handicap of a node, as far as this node knows.
    func handicap(of node: NodeID) -> Handicap {
        if node == me.node { return replicas.isDiskFull || links.clientReach.isUnreached ? .servesNobody : .none }
        guard let peer = links.peer(node) else { return .servesNobody }
        if let heartbeat = peer.heartbeat, heartbeat.isDiskFull || heartbeat.isUnreached { return .servesNobody }
        return peer.quality.isOnProbation(now: now) ? .slowLink : .none
    }

    /// Runs once a second.
    func watch() {
        if handicap(of: me.node) == .servesNobody { transferAllLeaderships() }
        for shard in replicas.groups.clearing where shard.isReady && shard.missingRunRecords > 0 {
            transferLeadership(of: shard.group, among: replicas.peersWithAllRuns(of: shard.group))
        }
        returnPreferredLeaders()
    }

    /// Transfers the leadership of every group that this node leads to a replica that is up to date and may lead. If
    /// there is no such replica, this node continues to lead.
    func transferAllLeaderships() {
        for group in replicas.groups.all where group.isLeader {
            transferLeadership(of: group, among: group.memberNodes)
        }
    }

    /// A replica that has much to apply campaigns late. If it wins all the same, it hands over as soon as a readier one
    /// has its log. Runs at every heartbeat.
    func preferReadyLeaders() {
        for group in replicas.groups.all {
            let readier = group.comparison.others.filter { $0.summary.applied.index - group.applied > Self.behind }
            group.raft.isBehind = !readier.isEmpty
            guard group.isLeader, !group.isReady, !readier.isEmpty else { continue }
            transferLeadership(of: group, among: readier.map(\.node))
        }
    }

    /// Whether the replica of another node would be ready at once, as its last heartbeat shows.
    private func hasCaughtUp(_ node: NodeID, in group: Group) -> Bool {
        group.comparison.others.contains {
            $0.node == node && $0.summary.committed.index - $0.summary.applied.index <= Self.behind
        }
    }

    /// - Returns: whether one of these nodes is fit to lead.
    @discardableResult
    func transferLeadership(of group: Group, among nodes: [NodeID]) -> Bool {
        // Clients certainly reach a node that keeps sending them here.
        func rank(_ follower: FollowerStatus) -> (Int, Int, Int, Int, LogIndex) {
            let peer = links.peer(follower.replica.node)
            return (
                peer?.heartbeat?.redirected.isEmpty == false ? 1 : 0, peer?.hasAllRuns(of: group.shard) == true ? 1 : 0,
                handicap(of: follower.replica.node) == .none ? 1 : 0,
                hasCaughtUp(follower.replica.node, in: group) ? 1 : 0, follower.match
            )
        }
        let fit = group.raft.followerStatus.filter {
            nodes.contains($0.replica.node) && $0.isVoter && $0.state == .replicate
                && handicap(of: $0.replica.node) < .servesNobody && $0.isResponsive
        }
        guard let target = fit.max(by: { rank($0) < rank($1) })?.replica else { return false }
        replicas.raft(of: group) { $0.transferLeadership(to: target, now: now, &$1) }
        return true
    }

    /// Returns shards to their preferred leaders, at most one shard a second. The preferred leader must have been up to
    /// date for a while (`Limits.preferredLeaderStable`). After each try, the shard waits twice as long before the next
    /// one, but never longer than a minute.
    private func returnPreferredLeaders() {
        for group in replicas.groups.all where group.isLeader && group.wanted.first != me.node {
            guard now - group.lastPreferredTry >= group.preferredBackOff,
                let target = group.raft.wantsPreferredTransfer, let peer = links.peer(target.node),
                handicap(of: peer.node) == .none, peer.hasAllRuns(of: group.shard), hasCaughtUp(peer.node, in: group)
            else { continue }
            // A shard that clients use does not go to a node that none of them has found yet.
            if peer.heartbeat?.isUntried == true, links.clientReach.isInUse { continue }
            group.noteTransferTry(now: now)
            context.emit(.returnsToPreferredLeader, of: group.shard, ["to": "\(target.node)"])
            replicas.raft(of: group) { $0.transferLeadership(to: target, now: now, &$1) }
            return
        }
    }

    /// The node stops, so any other voter is a better leader.
    func resign() {
        for group in replicas.groups.all where group.isLeader {
            replicas.raft(of: group) { $0.transferLeadership(to: nil, now: now, &$1) }
        }
    }
}
