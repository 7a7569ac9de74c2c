import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Takes the leadership from a node whose links are slow. Its followers do that, because only they can compare: to the
/// node itself, all links look alike (docs/internals/decisions/0057-gray-failures.md).
extension Placement {
    /// Runs every `Limits.reportInterval`.
    func replaceSlowLeaders() {
        for peer in links.peers where peer.quality.isSlow(now: now) {
            for group in replicas.groups.all where group.raft.leader?.node == peer.node { challenge(peer, in: group) }
            resetIfReplaced(peer)
        }
    }

    private func challenge(_ leader: Peer, in group: Group) {
        // The same node leads again. Its successor may have had a worse fault, such as an unreadable log.
        if let last = challenged[group.shard], last.leader == leader.node, last.term < group.raft.term,
            now - last.at < Limits.preferredLeaderStable
        {
            return
        }
        // A good link to a slow disk makes no better quorum.
        let slowestSync = max(Limits.leaderSyncWarning, leader.syncTime)
        let successors = group.memberNodes.filter { node in
            guard let peer = links.peer(node), peer.syncTime <= slowestSync else { return false }
            return handicap(of: node) == .none && leader.quality.lagsFarMore(than: peer.quality.lag)
        }
        guard !successors.isEmpty else { return }
        challenged[group.shard] = (leader.node, group.raft.term, now)
        let isFit = phase == .running && handicap(of: me.node) == .none && group.clearing?.missingRunRecords ?? 0 == 0
        replicas.raft(of: group) { $0.challengeLeader(preferring: successors, wantsToLead: isFit, now: now, &$1) }
    }

    /// A replaced leader keeps its clients until it hears of the new term. That news may wait for seconds behind old
    /// entries, and a new connection has none.
    private func resetIfReplaced(_ peer: Peer) {
        guard let link = peer.connection, let leads = peer.heartbeat?.leads,
            peer.roundTrip.current(now: now) ?? .zero > Limits.electionTimeoutMaximum
        else { return }
        let isReplaced = leads.contains { lead in
            replicas.groups[lead.shard].map { $0.isLeader && $0.raft.term > lead.term } ?? false
        }
        if isReplaced { links.reset(link, "its link is slow") }
    }

    /// Lets a peer on probation send the new entries of the groups that it has lost, as their leader would. So it
    /// passes its probation only if its link carries that load. The replies repair nothing, and are dropped.
    ///
    /// - Parameter report: the report that follows `peer.report`.
    func requestTrialLoad(of peer: Peer, upTo report: NodeReport) {
        for shard in peer.quality.groupsOnTrial(now: now) {
            guard replicas.groups[shard] != nil, let replica = report[shard], replica.leadsIn == nil,
                let before = peer.report?[shard]?.applied, before < replica.applied
            else { continue }
            // Half as much again is headroom. Without it, a link would pass that is just as full as the leader's.
            var from = before.rawValue - min(before.rawValue, (replica.applied.rawValue - before.rawValue) / 2)
            // One reply holds at most 1 MiB. With four for each report, the trial reaches 16 MiB a second.
            let step = (replica.applied.rawValue - from - 1) / 4 + 1
            while from < replica.applied.rawValue {
                let through = from + min(step, replica.applied.rawValue - from)
                let range = IndexRange(from: LogIndex(from + 1), through: LogIndex(through))
                links.requestEntries(shard, range, of: peer.node)
                from = through
            }
        }
    }
}
