import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// A hash of a group's state after an entry.
package struct StateHash: WireStruct, Hashable {
    package var shard: ShardID
    package var index: LogIndex
    /// See `SnapshotHead.chain`.
    package var chain: UInt64
    package var hash: UInt64

    package static let blank = StateHash(shard: .directory, index: .zero, chain: 0, hash: 0)
    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&index)
        try coder.field(&chain)
        try coder.field(&hash)
    }
}

/// What a node broadcasts to all peers: which groups it leads, the version of its directory, the newest settlement
/// windows that it has heard of, and what its replicas compare (`Comparison`). It leaves together with Raft's
/// heartbeats, and at once after an important change. Two times in it serve `RoundTrip`.
///
/// Most of a heartbeat is only a hint. If it is wrong, it costs time but does no harm, because only Raft decides who
/// leads. The windows must be right: leaders write them into entries.
struct NodeHeartbeat: WireStruct, Equatable {
    struct Leadership: WireStruct, Equatable {
        var shard: ShardID
        var term: Term
        /// `nil` before the first entry of its term is committed: then the leader may not know all commits.
        var commit: LogIndex?
        /// Whether it has applied that entry.
        var isReady = false
        /// Whether it would decide a payment now: see `ShardAvailability`. For the directory: whether it `isCurrent`.
        var canDecide = false
        /// Whether it takes new payments by the rules that it has: see `RulesWatch`.
        var hasRules = false

        static let blank = Leadership(shard: .directory, term: .zero)
        mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
            try coder.field(&shard)
            try coder.field(&term)
            try coder.field(&commit)
            try coder.field(&isReady, "flag that a leader is ready")
            try coder.field(&canDecide, "flag that a leader can decide")
            try coder.field(&hasRules, "flag that a leader has the rules")
        }
    }

    /// See `ClientReach`.
    var isUntried = false
    /// The sender's output reaches clients late, and it has given all its shards to other leaders.
    var hasLeftClients = false
    /// The directory version that this node has applied. Zero if the node has no replica of the directory.
    var directoryVersion: DirectoryVersion
    /// As the directory has committed them.
    var windows: WindowState
    /// By the sender's clock.
    var sentAt: MonotonicTime
    /// By the receiver's clock; `nil` = the sender has no heartbeat of the receiver yet.
    var echo: MonotonicTime?
    /// The sender's `Peer.ownDelay` for this link.
    var delay = MonotonicTime.Span.zero
    /// The sender's `LinkQuality.ownLag` for this link.
    var lag = MonotonicTime.Span.zero
    /// How slow the sender's disk is; see `PeerPace`.
    var syncAge = MonotonicTime.Span.zero
    var longestSync = MonotonicTime.Span.zero
    var leads: [Leadership]
    var hashes: [StateHash]
    /// The nodes that the sender is connected to.
    var links: [NodeID] = []
    /// The accounts that the sender keeps sending to the receiver: see `Redirects`.
    var redirected: [ParticipantID] = []
    /// The shards whose replicas on the sender lack sorted runs.
    var lackingRuns: [ShardID] = []
    /// The sender's own mark, and the last mark that it has heard from the receiver.
    var mark = DiskMark.blank
    var receiverMark = DiskMark.blank
    /// For each replica of the sender, in the order of the shards.
    var summaries: [HistorySummary] = []
    var disputes: [Dispute] = []
    /// The forks of the sender's halted replicas.
    var forks: [ClusterMap.Fork] = []

    static let blank = NodeHeartbeat(directoryVersion: .zero, windows: .first, sentAt: .zero, leads: [], hashes: [])
    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&directoryVersion)
        try coder.field(&windows.open)
        try coder.field(&windows.settled)
        try coder.check(windows.isPossible, "known windows", windows.open.rawValue)
        try coder.field(&sentAt)
        try coder.field(&echo)
        try coder.span(&delay)
        try coder.span(&lag)
        try coder.span(&syncAge)
        try coder.span(&longestSync)
        try coder.list(&leads, countAs: UInt16.self, "leaderships", atMost: Int(UInt16.max))
        try coder.list(&hashes, countAs: UInt16.self, "state hashes", atMost: Int(UInt16.max))
        try coder.ids(&links, countAs: UInt16.self, "links", atMost: Limits.maximumNodes)
        try coder.ids(&redirected, countAs: UInt16.self, "redirected accounts", atMost: Redirects.most)
        try coder.field(&isUntried, "flag of a node without clients")
        try coder.field(&hasLeftClients, "flag of a node that has left its clients")
        try coder.ids(&lackingRuns, countAs: UInt16.self, "shards that lack sorted runs", atMost: Limits.maximumShards)
        try coder.field(&mark)
        try coder.field(&receiverMark)
        try coder.list(&summaries, countAs: UInt16.self, "summaries", atMost: Limits.maximumShards + 1)
        try coder.list(&disputes, countAs: UInt16.self, "disputes", atMost: Int(UInt16.max))
        try coder.list(&forks, countAs: UInt16.self, "forks", atMost: Limits.maximumShards + 1)
    }

    func hasLink(to node: NodeID) -> Bool { links.contains(node) }
}

/// How far a node's log was durable in one boot, which is one life of its process.
struct DiskMark: WireStruct, Equatable {
    var incarnation = Incarnation.zero
    /// A random number of the boot.
    var boot: UInt64 = 0
    var synced = LogAddress.zero

    static let blank = DiskMark()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&incarnation)
        try coder.field(&boot)
        try coder.field(&synced)
    }
}

/// Requests a `ResyncPage` from a shard's leader.
struct ResyncRequest: WireStruct {
    var shard = ShardID(1)
    var after = DirectoryVersion.zero
    var position = 0

    static let blank = ResyncRequest()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&after)
        try coder.count(&position, "resync records", atMost: Int(Int32.max))
    }
}

extension FieldCoder {
    /// Whole milliseconds in four bytes, so that no sum of such times can overflow.
    mutating func span(_ value: inout MonotonicTime.Span) throws(WireError) {
        var milliseconds = UInt32(clamping: value.nanoseconds / 1_000_000)
        try field(&milliseconds)
        value = .milliseconds(UInt64(milliseconds))
    }
}
