import SuanpanClearingModel

/// One step of `admin recover` on one node. Also a node on an empty disk serves it.
///
/// A step is harmless when repeated, unless it offers an incarnation: the node may have another empty disk by then.
public struct RecoveryRequest: Request, Hashable {
    public typealias Reply = RecoveryReply
    public static let frameType = FrameType.recovery

    /// The node that gets the request. Another node refuses it.
    public var node: NodeID
    /// The first map of a new epoch, which the node takes; `nil` = change nothing. A node on an empty disk also takes
    /// the incarnation that this map has for it, if `leads` is empty. Offer that only once.
    public var map: ClusterMap?
    /// The lost shards that continue from this node's replicas. Name them only when all survivors have `map`.
    public var leads: [ShardID]
    /// What the backup has, in ascending order for each shard. The reply says how far each replica would get with it.
    public var saved: [SavedStretch] = []

    public init(to node: NodeID, map: ClusterMap? = nil, leads: [ShardID] = []) {
        self.node = node
        self.map = map
        self.leads = leads
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    public static let blank = RecoveryRequest(to: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&node)
        var maps = map.map { [$0] } ?? []
        try coder.list(&maps, countAs: UInt8.self, "maps", atMost: 1)
        map = maps.first
        try coder.ids(&leads, countAs: UInt16.self, "lost shards", atMost: Limits.maximumShards + 1)
        try coder.list(&saved, countAs: UInt16.self, "saved stretches", atMost: Int(UInt16.max))
    }
}

/// Where a shard's log ends, on a node or in a backup.
public struct LogEnd: WireStruct, Hashable {
    public var shard: ShardID
    public var index: LogIndex
    public var term: Term
    /// The ledger time of the last entry that is known to be committed.
    public var ledgerTime: WallTime

    public init(_ shard: ShardID, index: LogIndex, term: Term, ledgerTime: WallTime) {
        self.shard = shard
        self.index = index
        self.term = term
        self.ledgerTime = ledgerTime
    }

    /// Raft's order of logs (§5.4.1).
    public func isBehind(_ other: LogEnd) -> Bool { (term, index) < (other.term, other.index) }

    public static let blank = LogEnd(.directory, index: .zero, term: .zero, ledgerTime: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&index)
        try coder.field(&term)
        try coder.field(&ledgerTime)
    }
}

/// Entries of a shard that a backup has without a gap. An undamaged backup has one stretch for each shard.
public struct SavedStretch: WireStruct, Hashable {
    /// The entry before the first one.
    public var start: LogEnd
    public var end: LogEnd
    /// Whether a restore can begin with it: it contains a checkpoint's entry, or the log's first entry.
    public var hasBase: Bool
    /// The ordinal after its last record; 0 = it has no data entry.
    public var next: Ordinal

    public init(start: LogEnd, end: LogEnd, hasBase: Bool, next: Ordinal) {
        self.start = start
        self.end = end
        self.hasBase = hasBase
        self.next = next
    }

    public static let blank = SavedStretch(start: .blank, end: .blank, hasBase: false, next: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&start)
        try coder.field(&end)
        try coder.check(start.index <= end.index && end.index.rawValue >> 60 == 0, "stretch", end.index.rawValue)
        try coder.field(&hasBase, "stretch with a base")
        try coder.field(&next)
    }
}

/// What a checkpoint covers, and a replica or a backup does not have. Positions are right without it.
public struct MissingPast: WireStruct, Hashable {
    /// The number of missing entries of the kept days.
    public var entries: UInt64 = 0
    /// The business days whose ids, and those whose refunds, may be in a missing sorted run. Both ascend.
    public var idDays: [BusinessDay] = []
    public var refundDays: [BusinessDay] = []

    public var includesRuns: Bool { !idDays.isEmpty || !refundDays.isEmpty }

    public static let blank = MissingPast()

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&entries)
        try coder.ids(&idDays, countAs: UInt16.self, "days without ids", atMost: Int(UInt16.max))
        try coder.ids(&refundDays, countAs: UInt16.self, "days without refunds", atMost: Int(UInt16.max))
    }
}

/// What a node has, after the step.
public struct RecoveryReply: ClientMessage, Hashable {
    public static let frameType = FrameType.recoveryReply

    public struct Replica: WireStruct, Hashable {
        /// The end of its log, or the entry before the first hole that its state does not cover.
        public var end: LogEnd
        /// Whether the replica has a state and is not halted, so that a shard can continue from it.
        public var isUsable: Bool
        public var leads: Bool
        /// The epoch that its ledger has begun.
        public var epoch: Epoch
        /// The voters of the newest membership in its log.
        public var voters: [ReplicaID]
        /// The ordinal after the entry of `end.ledgerTime`.
        public var applied: Ordinal
        /// The last entry of its log. It lies beyond `end` if there is a hole.
        public var lastIndex = LogIndex.zero
        /// What `end` would be with the request's backup. Its index is 0 if the backup does not fit this log.
        public var mended = LogEnd.blank
        public var missing = MissingPast.blank
        /// Whether all voters lack `missing`, and a recovery could give it up or take it from the backup.
        public var isStuck = false
        /// Whether the disk may have lost the end of the log.
        public var mayHaveLostEnd = false

        public init(
            end: LogEnd, isUsable: Bool, leads: Bool, epoch: Epoch, voters: [ReplicaID], applied: Ordinal = .zero
        ) {
            self.applied = applied
            self.end = end
            self.isUsable = isUsable
            self.leads = leads
            self.epoch = epoch
            self.voters = voters
        }

        public static let blank = Replica(end: .blank, isUsable: false, leads: false, epoch: .zero, voters: [])

        public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
            try coder.field(&end)
            try coder.field(&isUsable, "usable replica")
            try coder.field(&leads, "leading replica")
            try coder.field(&epoch)
            try coder.list(&voters, countAs: UInt8.self, "voters", atMost: Limits.maximumMembers)
            try coder.field(&applied)
            try coder.field(&lastIndex)
            try coder.field(&mended)
            try coder.field(&missing)
            try coder.field(&isStuck, "stuck replica")
            try coder.field(&mayHaveLostEnd, "lost end")
        }
    }

    /// On an empty disk, the incarnation is 0.
    public var replica: ReplicaID
    /// The map that the node uses; `nil` = its disk is empty.
    public var map: ClusterMap?
    /// The node's replicas that are awake, in ascending order of shards.
    public var replicas: [Replica]
    /// The forks that the node knows of. The map may not have them yet.
    public var forks: [ClusterMap.Fork] = []
    /// The newest version that the node's program knows.
    public var highestVersion = ClusterVersion.highest

    public init(_ replica: ReplicaID, map: ClusterMap? = nil, replicas: [Replica] = []) {
        self.replica = replica
        self.map = map
        self.replicas = replicas
    }

    public subscript(shard: ShardID) -> Replica? { replicas.first { $0.end.shard == shard } }

    public static let blank = RecoveryReply(.blank)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica.node)
        try coder.field(&replica.incarnation)
        var maps = map.map { [$0] } ?? []
        try coder.list(&maps, countAs: UInt8.self, "maps", atMost: 1)
        map = maps.first
        try coder.list(&replicas, countAs: UInt16.self, "replicas", atMost: Limits.maximumShards + 1)
        try coder.list(&forks, countAs: UInt16.self, "forks", atMost: Int(UInt16.max))
        try coder.field(&highestVersion)
    }
}
