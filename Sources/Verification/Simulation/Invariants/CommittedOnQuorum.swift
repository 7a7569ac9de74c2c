import SuanpanClearingModel
import SuanpanRaft

/// Relies on what the disks have synced, and not on what a leader believes.
struct CommittedOnQuorum: Invariant {
    static let rule =
        "an entry is durable on a quorum before anybody learns that it is committed (Raft §5.3, "
        + "thesis §3.8)"
    private(set) var tally = Tally()

    enum Holding {
        case durable
        case absent
        /// The replica's disk was damaged. It may have had the entry when it acknowledged it.
        case unknown
    }

    /// This replica is the first one that regards entries up to here as committed.
    ///
    /// - Parameter earlier: the membership before, if it was changed after the entry. A leader may commit an entry and
    ///   change the membership in the same iteration.
    mutating func committed(
        _ iteration: GroupIteration, _ index: LogIndex, _ term: Term, earlier: Membership?,
        holding: (ReplicaID) -> Holding
    ) -> String? {
        tally.checks += 1
        let memberships = [iteration.membership, earlier].compactMap { $0 }
        func isHeld(_ kinds: [Holding]) -> Bool {
            memberships.contains { one in one.voters.count { kinds.contains(holding($0)) } >= one.quorum }
        }
        if isHeld([.durable]) { return nil }
        if isHeld([.durable, .unknown]) {
            tally.unknown += 1
            return nil
        }
        let holders = iteration.membership.voters.map { voter in
            switch holding(voter) {
            case .durable: "\(voter) has it"
            case .unknown: "\(voter) may have had it"
            case .absent: "\(voter) has not"
            }
        }
        return
            "shard \(iteration.shard): \(iteration.replica) takes entry \(index) of term \(term) for committed; "
            + "durable: "
            + (holders.isEmpty ? "nobody votes" : holders.joined(separator: ", "))
    }
}
