import SuanpanClearingModel

/// Compares the states of the replicas. Replicas that have applied the same log must have the same state. If two states
/// differ, one of them contains wrong results.
///
/// Each replica computes a hash of its state at every checkpoint, and sends the hash to its peers. If a quorum of the
/// voters has another hash, the replica stops. If a quorum agrees with the replica, it continues and reports the peer
/// that differs. If there is no quorum yet, the replica waits for more hashes for a few seconds, and then stops.
extension Engine {
    private static let timeout = MonotonicTime.Span.seconds(5)

    /// Compares the known hashes for one index of a group. Called when this replica has a new hash, or a peer sends
    /// one.
    func compareStates(of shard: ShardID, at index: LogIndex) {
        guard let group = groups[shard], let mine = group.stateHashes.first(where: { $0.index == index })
        else { return }
        let membership = group.raft.membership
        let quorum = membership.quorum
        var theirs: [(node: NodeID, hash: UInt64)] = []
        for peer in peers where membership.voters.contains(where: { $0.node == peer.node }) {
            let state = peer.notice?.hashes.first { $0.shard == shard && $0.index == index }
            if let state { theirs.append((peer.node, state.hash)) }
        }
        let differing = theirs.filter { $0.hash != mine.hash }
        let agreeing = theirs.count - differing.count + 1
        guard let other = differing.first else {
            if agreeing >= quorum, group.dispute?.mine.index == index { group.dispute = nil }
            return
        }
        metrics.stateHashMismatches += 1
        let isOutvoted = differing.contains { one in differing.filter { $0.hash == one.hash }.count >= quorum }
        if agreeing >= quorum {
            group.dispute = nil
            emit(.peerStateMismatch, of: shard, ["index": "\(index)", "peer": "\(other.node)"])
        } else if isOutvoted {
            stopForState(mine, other)
        } else if group.dispute == nil {
            group.dispute = (mine, other, now)
            emit(.stateMismatch, of: shard, ["index": "\(index)", "peer": "\(other.node)"])
        }
    }

    /// Stops the node if a dispute has lasted too long without a quorum. This replica may be the wrong one.
    func watchDisputes() {
        for group in groups.all {
            guard let dispute = group.dispute, now - dispute.since >= Self.timeout else { continue }
            stopForState(dispute.mine, dispute.other)
        }
    }

    private func stopForState(_ mine: StateHash, _ other: (node: NodeID, hash: UInt64)) {
        fail(
            "shard \(mine.shard): the state at index \(mine.index) hashes to \(String(mine.hash, radix: 16)) here and "
                + "\(String(other.hash, radix: 16)) on node \(other.node). One of the two replicas is wrong; "
                + "run `suanpan audit` before starting this node again")
    }
}
