import SuanpanClearingModel

/// Relies on votes that the disks have synced, and not on what a candidate believes.
struct ElectedByQuorum: Invariant {
    static let rule =
        "a leader has the votes of a quorum, and each vote was durable before it was sent (Raft "
        + "§5.2, figure 2)"
    private(set) var tally = Tally()

    enum Ballot {
        case granted
        case none
        /// The voter's disk was damaged, or the voter knows a later term by now.
        case unknown
    }

    mutating func elected(_ iteration: GroupIteration, ballot: (ReplicaID) -> Ballot) -> String? {
        tally.checks += 1
        let membership = iteration.membership
        let ballots = membership.voters.map(ballot)
        let granted = ballots.count { $0 == .granted }
        if granted >= membership.quorum { return nil }
        if granted + ballots.count(where: { $0 == .unknown }) >= membership.quorum {
            tally.unknown += 1
            return nil
        }
        return
            "shard \(iteration.shard): \(iteration.replica) leads term \(iteration.raft.term) with \(granted) "
            + "durable votes of \(ballots.count) voters"
    }
}
