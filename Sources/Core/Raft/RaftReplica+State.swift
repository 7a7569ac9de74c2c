import SuanpanClearingModel

// The values of a replica that others may read.
extension RaftReplica {
    package var lastIndex: LogIndex { log.lastIndex }
    package var lastTerm: Term { log.lastTerm }
    /// The first entry that is still in the log; `lastIndex + 1` if the log is empty.
    package var firstIndex: LogIndex { log.startIndex.next }
    /// The membership in force: the newest one in the log, committed or not.
    package var membership: Membership { memberships.current }
    /// The entry that has the membership in force.
    package var membershipIndex: LogIndex { memberships.currentIndex }
    package var committedMembership: Membership { memberships.committed }
    package var durableIndex: LogIndex { durability.index }
    /// What this replica would save now. Every new log segment starts with the last saved one.
    package var hardState: HardState {
        HardState(term: term, vote: vote, commit: commit, isRecovering: fence.contains(.noVote))
    }
    /// Whether this leader has committed an entry of its term. Only then it may serve reads and change the membership.
    package var hasCommittedInTerm: Bool { role == .leader && commit >= firstIndexOfTerm }
    package var isTransferring: Bool { transfer != nil }
    package var cachedBytes: Int { log.cacheBytes }

    /// The term of an entry; `nil` outside `firstIndex - 1 ... lastIndex`.
    package func term(at index: LogIndex) -> Term? { log.term(at: index) }

    /// The entry if it is in memory; otherwise read the log. Entries that wait to be applied are in memory, unless they
    /// were there before the last start, or the replica has a hole or no state.
    package func entry(at index: LogIndex) -> RaftEntry? { log.entry(at: index) }

    // Variants of `term(at:)` and `entry(at:)` for frequent calls. They are `mutating` only to avoid a copy: a getter
    // that is called through a property of a class first copies the whole replica.
    package mutating func termInPlace(at index: LogIndex) -> Term? { log.term(at: index) }
    package mutating func entryInPlace(at index: LogIndex) -> RaftEntry? { log.entry(at: index) }

    /// The members to which the leader sends, always in the same order; empty on other replicas.
    package var followerStatus: [FollowerStatus] {
        followers.filter { $0.departing == nil }.map {
            FollowerStatus(
                replica: $0.replica, state: $0.state, match: $0.match, lag: max(0, log.lastIndex - $0.match),
                lastHeard: $0.lastHeard, maySucceed: maySucceed($0), hasFitClock: hasFitClock($0))
        }
    }
}
