/// Without this rule, two leaders could change the membership independently. Their quorums might then not overlap.
struct MembershipAfterCommit: Invariant {
    static let rule =
        "a leader changes the membership only after it has committed an entry of its own term (Raft thesis §4.1, "
        + "corrected in 2015)"
    private(set) var tally = Tally()

    mutating func leads(_ iteration: GroupIteration) -> String? {
        let raft = iteration.raft
        guard raft.membershipIndex > raft.commit, iteration.term(at: raft.membershipIndex) == raft.term else {
            return nil
        }
        // An unsafe recovery begins its epoch with the new membership.
        let before = iteration.term(at: raft.membershipIndex.previous)
        if iteration.membership.members == [iteration.replica], before?.epoch != raft.term.epoch { return nil }
        tally.checks += 1
        if iteration.term(at: raft.commit) == raft.term { return nil }
        return "shard \(iteration.shard): \(iteration.replica) leads term \(raft.term), changed the membership at "
            + "\(raft.membershipIndex), and has committed \(raft.commit) only, of an earlier term"
    }
}
