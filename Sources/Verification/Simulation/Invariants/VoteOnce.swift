import SuanpanAudit

/// Compares the votes after each iteration, and the votes that are durable on the disk.
struct VoteOnce: Invariant {
    static let rule = "a replica votes at most once in a term, also after a restart (Raft §5.2)"
    private(set) var tally = Tally()

    /// - Parameter known: the last known term and vote of this replica. Updated to the present ones.
    mutating func turned(_ iteration: GroupIteration, known: inout DurableVote) -> String? {
        let term = iteration.raft.term
        let vote = iteration.raft.vote
        defer {
            if term > known.term || (term == known.term && vote != nil) {
                known.term = term
                known.vote = vote
            }
        }
        if vote != nil { tally.checks += 1 }
        guard term <= known.term, let before = known.vote else { return nil }
        guard term == known.term else {
            // The replica is back in an older term, which `NothingGoesBack` reports. A vote there may be its second
            // one.
            guard vote != nil else { return nil }
            return
                "shard \(iteration.shard), \(iteration.replica) votes in term \(term) after it was in term "
                + "\(known.term)"
        }
        if vote == before { return nil }
        // The replica of a damaged disk may forget its vote, as long as it does not vote.
        if vote == nil, iteration.track.isDamaged, iteration.raft.fence.contains(.noVote) {
            tally.unknown += 1
            return nil
        }
        return "shard \(iteration.shard), \(iteration.replica) voted for \(before) in term \(term), "
            + (vote.map { "and then for \($0)" } ?? "and has forgotten it")
    }
}
