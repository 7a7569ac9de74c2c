import SuanpanClearingModel
import SuanpanRaft

/// Quorums of two consecutive memberships overlap only under these rules.
struct MembershipSteps: Invariant {
    static let rule =
        "a leader changes one replica at a time, after the previous change is committed (Raft thesis §4.1)"
    private(set) var tally = Tally()

    /// A leader has appended another membership to its log in this term. `before` was in force after the previous
    /// iteration.
    mutating func proposed(_ iteration: GroupIteration, before: (index: LogIndex, membership: Membership)) -> String? {
        tally.checks += 1
        let place =
            "shard \(iteration.shard): \(iteration.replica) leads term \(iteration.raft.term) and puts a "
            + "membership into entry \(iteration.raft.membershipIndex)"
        if before.index > iteration.raft.commit {
            return "\(place), while the one in entry \(before.index) is not committed"
        }
        let membership = iteration.membership
        let changed = Set(membership.voters).symmetricDifference(before.membership.voters).count
        return changed <= 1 ? nil : "\(place): from \(before.membership) to \(membership)"
    }
}
