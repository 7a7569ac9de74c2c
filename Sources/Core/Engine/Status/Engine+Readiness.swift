import SuanpanClearingModel

extension Engine {
    /// Why no other node may stop yet, one line for each reason, with what to do. Empty = this node is ready: it has
    /// all its replicas, and each of them votes, has heard from a leader in this process, has caught up, and lacks
    /// nothing that a peer has.
    package var unreadiness: [String] {
        guard isRunning else { return ["recovering or stopping"] }
        if isDropped { return ["it is decommissioned; do: stop it"] }
        let asleep = context.map.shards(of: me.node).filter { replicas.groups[$0] == nil }
        if let reason = asleep.compactMap(notVoting).first { return ["\(reason.why); do: \(reason.advice)"] }
        if !asleep.isEmpty { return ["it is getting new replicas; do: wait"] }
        let reasons = replicas.groups.all.filter { !$0.isLeftOver }.compactMap { group -> String? in
            if context.map.isDown(group.shard) { return nil }
            let name = "\(group.shard.isDirectory ? "" : "shard ")\(group.shard)"
            if let notVoting = notVoting(group.shard) { return "\(name): \(notVoting.why); do: \(notVoting.advice)" }
            // If no peer has the sorted runs, waiting would not help.
            if missingRunRecords(of: group.shard) > 0, !replicas.peersWithAllRuns(of: group).isEmpty {
                return "\(name): it is fetching sorted runs; do: wait"
            }
            if isBackfilling(group) { return "\(name): it is fetching old entries; do: wait" }
            // A replica that is without a leader for longer than an election is not voting.
            if group.catchUp.keepsUp(applied: group.applied, now: now) { return nil }
            return "\(name): \(group.raft.leaderIsLive ? "it is catching up" : "it has no leader yet"); do: wait"
        }
        return reasons
            + unmetMembers.map {
                "node \($0.node) runs, but is not connected: \($0.absence ?? "?"); do: check names and addresses"
            }
    }

    /// Whether this node's replica hears its leader, and keeps up with it; see `CatchUp`.
    package func isInSync(_ shard: ShardID) -> Bool {
        replicas.groups[shard].map { $0.raft.leaderIsLive && $0.catchUp.keepsUp(applied: $0.applied, now: now) }
            ?? false
    }

    /// Whether the replica lacks old entries, and a peer lacks fewer.
    private func isBackfilling(_ group: Group) -> Bool {
        let missing = placement.report(of: group).missingEntries
        return missing > 0
            && links.peers.contains { peer in
                guard let theirs = peer.report?[group.shard] else { return false }
                return theirs.progress > .unfit && theirs.missingEntries < missing
            }
    }

    /// The nodes that share a shard with this one and are connected to others, but that this process has never met. Two
    /// nodes that have both moved may know only each other's old address. They are no quorum if the third one stops.
    private var unmetMembers: [Peer] {
        links.peers.filter { peer in
            peer.heardAt == nil && links.peers.contains { $0.heartbeat?.hasLink(to: peer.node) ?? false }
                && replicas.groups.all.contains { $0.memberNodes.contains(peer.node) }
        }
    }
}
