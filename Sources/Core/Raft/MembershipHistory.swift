import SuanpanClearingModel

/// All memberships that may still be in force: first the committed one, last the current one. A truncation of the log
/// brings back an earlier one (Raft §6).
struct MembershipHistory: Sendable {
    private var changes: [(index: LogIndex, membership: Membership)]

    init(base: Membership, at index: LogIndex, changes later: [(LogIndex, Membership)]) {
        changes = [(index, base)]
        for (index, membership) in later { append(membership, at: index) }
    }

    /// A membership is in force as soon as it is in the log.
    var current: Membership { changes[changes.count - 1].membership }
    var currentIndex: LogIndex { changes[changes.count - 1].index }
    /// The last membership that is known to be committed. After a restart, later ones may be committed too.
    var committed: Membership { changes[0].membership }
    /// The membership before `current`, if that is still known. It is committed, or no leader would have proposed
    /// another.
    var previous: Membership { changes[max(0, changes.count - 2)].membership }

    mutating func append(_ membership: Membership, at index: LogIndex) {
        precondition(index > currentIndex, "membership entries out of order")
        changes.append((index, membership))
    }

    /// The log now ends before `index`. Returns true if this changed the membership in force.
    mutating func truncate(from index: LogIndex) -> Bool {
        let before = changes.count
        while changes.count > 1, currentIndex >= index { changes.removeLast() }
        return changes.count != before
    }

    /// Everything up to `index` is committed. Returns the newest membership that was committed by this, if any.
    mutating func commit(through index: LogIndex) -> Membership? {
        guard let newest = changes.lastIndex(where: { $0.index <= index }), newest > 0 else { return nil }
        changes.removeFirst(newest)
        return committed
    }

    /// Replaces the changes up to `index` by those in `known`. Later changes stay.
    mutating func correct(_ known: [(LogIndex, Membership)], through index: LogIndex) {
        let behind = changes.dropFirst().filter { $0.index > index }
        changes = [changes[0]] + known.filter { $0.0 > changes[0].index && $0.0 <= index } + behind
    }

    /// Starts again from a snapshot. Changes after the snapshot stay.
    mutating func reset(to membership: Membership, at index: LogIndex) {
        changes.removeAll { $0.index <= index }
        changes.insert((index, membership), at: 0)
    }
}
