import SuanpanClearingModel
import SuanpanWire

/// What the payload of a log entry is. The log and the wire contain the raw values, so they never change.
package enum EntryKind: UInt8, Sendable, CaseIterable {
    /// An empty entry. Every term starts with one, so that the leader can commit in its term (Raft §5.4.2, §8).
    case noop = 0
    /// An entry of the shard's ledger. Raft does not read it.
    case data = 1
    /// A `Membership` in its wire form.
    case configuration = 2
}

/// One entry of a shard's log.
package struct RaftEntry: Hashable, Sendable {
    package var index: LogIndex
    package var term: Term
    package var kind: EntryKind
    /// Log thread, followers and apply share these bytes; nobody copies them.
    package var payload: Slab

    package init(index: LogIndex, term: Term, kind: EntryKind, payload: Slab) {
        self.index = index
        self.term = term
        self.kind = kind
        self.payload = payload
    }

    /// Entries of one log with the same index and term are the same entry (log matching, Raft §5.3).
    package func hash(into hasher: inout Hasher) {
        hasher.combine(index)
        hasher.combine(term)
    }
}

/// What a replica must remember after a restart, besides its log.
package struct HardState: Hashable, Sendable, CustomStringConvertible {
    package var term: Term
    /// The candidate that the replica voted for in `term`.
    package var vote: ReplicaID?
    /// A hint that is saved now and then: everything up to here was committed when it was written.
    package var commit: LogIndex
    /// Whether the replica has `Fence.noVote`. Votes and acknowledgements wait for the hard state. So whoever gets one
    /// knows that its sender will not be recovering after a restart. A log without a term always starts as recovering.
    package var isRecovering: Bool

    package init(term: Term, vote: ReplicaID?, commit: LogIndex, isRecovering: Bool = false) {
        self.term = term
        self.vote = vote
        self.commit = commit
        self.isRecovering = isRecovering
    }

    package static let initial = HardState(term: .zero, vote: nil, commit: .zero)

    package var description: String {
        "term \(term) vote \(vote.map(\.description) ?? "none") commit \(commit)\(isRecovering ? " recovering" : "")"
    }
}

/// Consecutive log entries with the same term. The span starts at `firstIndex` and ends before the next span.
package struct TermSpan: Hashable, Sendable {
    package var firstIndex: LogIndex
    package var term: Term

    package init(firstIndex: LogIndex, term: Term) {
        self.firstIndex = firstIndex
        self.term = term
    }
}

/// The number of a write that one replica requested. The disk completes writes in this order.
package struct PersistSequence: Identifier {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// What a replica must not do because its disk or its history cannot be trusted. `.noVote` is saved in the hard state.
/// Every start finds the other conditions again.
package struct Fence: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8
    package init(rawValue: UInt8) { self.rawValue = rawValue }

    /// The log has a hole. Until `RaftReplica.holeRepaired` the replica does not campaign, and does not acknowledge the
    /// hole or anything after it.
    package static let noCampaign = Fence(rawValue: 1)
    /// The hard state or the end of the log may be lost. The replica is *recovering*: it does not vote, campaign or
    /// acknowledge until it has a leader's recovery grant (see RaftReplica+Recovering.swift).
    package static let noVote = Fence(rawValue: 2)
    /// No undamaged checkpoint reaches the log's start. The log itself is complete, so the replica votes and
    /// acknowledges. But it can apply nothing, so it does not campaign until `stateRestored` or `snapshotInstalled`.
    package static let noState = Fence(rawValue: 8)
}

extension Fence: CustomStringConvertible {
    /// The names of the conditions, for a log line.
    package var description: String {
        let names: [(condition: Fence, name: String)] = [
            (.noCampaign, "noCampaign"), (.noVote, "noVote"), (.noState, "noState"),
        ]
        return isEmpty ? "none" : names.filter { contains($0.condition) }.map(\.name).joined(separator: " ")
    }
}

/// What the node's log knows about one replica when the process starts, and after repairs. Everything is exact except
/// in holes.
package struct RecoveredState: Sendable {
    /// Its commit index may come from a checkpoint: whatever a checkpoint covers was applied, so it was committed.
    package var hardState: HardState
    /// The membership at `snapshotIndex`. Empty for a replica that does not know yet that it belongs to the group.
    package var membership: Membership
    /// The last entry that the newest checkpoint covers; the log may start after it. Zero without a checkpoint.
    package var snapshotIndex: LogIndex
    package var snapshotTerm: Term
    /// Terms of the entries up to `lastIndex`, in ascending order. Term spans below the snapshot are ignored. If the
    /// log's term at `snapshotIndex` is not `snapshotTerm`, the snapshot has replaced the whole log, and the log is
    /// dropped.
    package var termSpans: [TermSpan]
    /// Last entry of the log; equal to `snapshotIndex` if the log is empty.
    package var lastIndex: LogIndex
    /// Membership entries of the log after the snapshot, in ascending order.
    package var configurationEntries: [(LogIndex, Membership)]
    /// If this has `.noVote` and the hard state is not recovering yet, Raft's first write saves that.
    package var fence: Fence
    /// First index whose entry cannot be read, if `fence` contains `.noCampaign`.
    package var holeIndex: LogIndex?
    /// Entries in holes, whose terms are guesses. The term of the entry right after each range is exact.
    package var guessed: [Range<LogIndex>]

    package init(
        hardState: HardState = .initial, membership: Membership, snapshotIndex: LogIndex = .zero,
        snapshotTerm: Term = .zero, termSpans: [TermSpan] = [], lastIndex: LogIndex = .zero,
        configurationEntries: [(LogIndex, Membership)] = [], fence: Fence = [], holeIndex: LogIndex? = nil,
        guessed: [Range<LogIndex>] = []
    ) {
        self.hardState = hardState
        self.membership = membership
        self.snapshotIndex = snapshotIndex
        self.snapshotTerm = snapshotTerm
        self.termSpans = termSpans
        self.lastIndex = lastIndex
        self.configurationEntries = configurationEntries
        self.fence = fence
        self.holeIndex = holeIndex
        self.guessed = guessed
    }
}
