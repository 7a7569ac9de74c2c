import DequeModule
import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// What a replica says of its history in every node heartbeat.
struct HistorySummary: WireStruct, Equatable {
    struct Entry: WireStruct, Equatable {
        static let noChecksum = UInt64.max

        var index = LogIndex.zero
        var term = Term.zero
        /// The checksum of its payload; `noChecksum` if the log no longer has the entry.
        var checksum = noChecksum

        static let blank = Entry()

        mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
            try coder.field(&index)
            try coder.field(&term)
            try coder.field(&checksum)
        }
    }

    /// A committed entry, usually the last one.
    var committed = Entry()
    /// The end of its log, while it has no leader. After a restart it may not know how much of that is committed.
    var last = Entry()
    /// The chain and the running hash after the last applied entry.
    var applied = StateHash.blank
    /// Up to this entry, a quorum is known to have the chain and the running hash of this replica.
    var confirmed = LogIndex.zero
    /// See `PeerPace.mayVote`.
    var mayVote = true
    var standing = Standing()

    var shard: ShardID { applied.shard }

    static let blank = HistorySummary()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&committed)
        try coder.field(&last)
        try coder.field(&applied)
        try coder.field(&confirmed)
        try coder.field(&mayVote, "flag that a replica may vote")
        try coder.field(&standing)
    }
}

/// A replica has found that it differs from the replica of another node.
struct Dispute: WireStruct, Equatable {
    enum Subject: UInt8 {
        /// Committed entries differ: a fork.
        case entries
        /// The chains are equal, so the same entries gave another state.
        case runningHash, checkpoint
    }

    var shard = ShardID.directory
    var node = NodeID.zero
    var subject = Subject.entries
    /// They differ after this entry, and perhaps earlier.
    var index = LogIndex.zero

    static let blank = Dispute()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&node)
        try coder.field(&subject, "subject of a dispute")
        try coder.field(&index)
    }
}

/// How one replica compares with the other replicas of its shard (docs/internals/recovery.md#forks).
struct Comparison {
    /// The replica of a connected peer. It is forgotten with the connection: the next one may have another disk.
    struct Other {
        let node: NodeID
        var summary: HistorySummary
        /// Its last committed entry that this replica has looked up in its own log.
        var checked: LogIndex?
        /// The last entry after which chain and running hash were found equal.
        var agreed = LogIndex.zero
        /// What this replica has found, and what the other one says that it has found.
        var found: Dispute?
        var told: Dispute?
        /// When this replica, as the leader, last saw that the other one keeps up.
        var promptAt: MonotonicTime?

        var dispute: Dispute? { found ?? told }
    }

    /// The replica remembers its hashes after so many entries. They last for seconds, and so for any heartbeat.
    static let memory = 1_024

    var others: [Other] = []
    /// The entry of its own last summary; `nil` until the log has looked it up.
    var committed: HistorySummary.Entry?
    var search: ForkSearch?
    private var recent: Deque<StateHash>

    init(after state: StateHash) { recent = [state] }

    var applied: StateHash { recent[recent.count - 1] }
    var disputes: [Other] { others.filter { $0.dispute != nil } }
    /// Where this replica's entries part from those of another one, once that is known.
    var fork: ClusterMap.Fork? { search.flatMap { $0.range == nil ? $0.fork : nil } }

    /// Whether the two replicas may exchange Raft messages, entries and states.
    func trusts(_ node: NodeID) -> Bool {
        others.contains { $0.node == node && $0.checked != nil && $0.dispute == nil }
    }

    /// An entry was applied, or a snapshot installed.
    mutating func reach(_ state: StateHash) {
        if state.index != applied.index.next { recent.removeAll() }
        if recent.count == Self.memory { recent.removeFirst() }
        recent.append(state)
    }

    func hashes(after index: LogIndex) -> StateHash? {
        index >= recent[0].index && index <= applied.index ? recent[index - recent[0].index] : nil
    }
}

/// A binary search for the first entry in which two logs differ.
struct ForkSearch {
    /// A step looks at several entries, because only those with data show anything: an empty entry of a term that was
    /// used twice is the same on both sides.
    private static let entries = 16

    var fork: ClusterMap.Fork
    /// The search goes on between these two entries.
    var low = LogIndex.zero
    var high: LogIndex

    /// The entries to compare next; `nil` = the search is over.
    var range: IndexRange? {
        guard high - low > 1 else { return nil }
        let from = low + (high - low) / 2
        return IndexRange(from: from, through: min(high.previous, from + Self.entries))
    }
}
