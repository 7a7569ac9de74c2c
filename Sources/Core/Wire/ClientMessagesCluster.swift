import SuanpanClearingModel

/// Requests a node's view of the cluster.
public struct ClusterRequest: Request, Hashable {
    public typealias Reply = ClusterReply
    public static let hasLargeReply = true
    public static let frameType = FrameType.cluster

    /// The node whose view is wanted. This field is not encoded.
    public var receiver: RequestTarget
    public init(to receiver: RequestTarget = .anyNode) { self.receiver = receiver }

    public var senders: Senders { .anybody }
    public func target(_ slots: SlotMap) -> RequestTarget { receiver }

    public static let blank = ClusterRequest()
    public mutating func fields(_ coder: inout some FieldCoder) {}
}

/// What the replying node knows about one replica of a group.
public struct ReplicaStatus: WireStruct, Hashable {
    public enum Part: UInt8, Sendable, CaseIterable {
        case voter = 1
        case learner = 2
    }

    public var replica: ReplicaID
    public var part: Part
    /// The replica has the log up to this index on its disk; 0 = not known. A leader knows it for all replicas.
    public var match: LogIndex

    public init(replica: ReplicaID, part: Part, match: LogIndex) {
        self.replica = replica
        self.part = part
        self.match = match
    }

    public static let blank = ReplicaStatus(replica: .blank, part: .voter, match: .zero)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica)
        try coder.field(&part, "replica part")
        try coder.field(&match)
    }
}

/// What the replying node knows about one group.
public struct GroupStatus: WireStruct, Hashable {
    /// The role of the replying node in the group.
    public enum Part: UInt8, Sendable, CaseIterable {
        case none = 0
        case follower, learner, candidate, leader
    }

    public var shard: ShardID
    public var part: Part
    public var leader: NodeID?
    public var term: Term
    public var commit: LogIndex
    public var applied: LogIndex
    /// The last entry in the replying node's log. It shows who has the most entries after a quorum is permanently lost.
    public var lastIndex: LogIndex
    public var lastTerm: Term
    /// Ledger time of the last entry that the replying node has applied.
    public var ledgerTime: WallTime
    /// The directory version that the group has applied. The group does not know participants that were added later.
    public var directoryVersion: DirectoryVersion
    /// The open business days of the group; `nil` = no day is open.
    public var openDays: ClosedRange<BusinessDay>?
    public var replicas: [ReplicaStatus]

    public init(
        shard: ShardID, part: Part, leader: NodeID?, term: Term, commit: LogIndex, applied: LogIndex,
        lastIndex: LogIndex = .zero, lastTerm: Term = .zero, ledgerTime: WallTime = .zero,
        directoryVersion: DirectoryVersion = .zero, openDays: ClosedRange<BusinessDay>? = nil,
        replicas: [ReplicaStatus]
    ) {
        self.shard = shard
        self.part = part
        self.leader = leader
        self.term = term
        self.commit = commit
        self.applied = applied
        self.lastIndex = lastIndex
        self.lastTerm = lastTerm
        self.ledgerTime = ledgerTime
        self.directoryVersion = directoryVersion
        self.openDays = openDays
        self.replicas = replicas
    }

    public static let blank = GroupStatus(
        shard: .directory, part: .none, leader: nil, term: .zero, commit: .zero, applied: .zero, replicas: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&part, "group part")
        var replicaCount = replicas.count
        try coder.count(&replicaCount, as: UInt8.self, "group replicas", atMost: 255)
        try coder.field(&leader)
        try coder.field(&term)
        try coder.field(&commit)
        try coder.field(&applied)
        try coder.field(&lastIndex)
        try coder.field(&lastTerm)
        try coder.field(&ledgerTime)
        try coder.field(&directoryVersion)
        var first = openDays?.lowerBound ?? BusinessDay.none
        var last = openDays?.upperBound ?? BusinessDay.none
        try coder.field(&first)
        try coder.field(&last)
        try coder.check(first <= last, "open days", first.rawValue)
        openDays = last == BusinessDay.none ? nil : first...last
        try coder.values(&replicas, count: replicaCount)
    }
}

/// The map, with which a client finds the shard of every payment, and the groups as the replying node sees them.
public struct ClusterReply: ClientMessage, Hashable {
    public static let frameType = FrameType.clusterReply

    /// The replica identity of the replying node.
    public var replica: ReplicaID
    public var map: ClusterMap
    public var groups: [GroupStatus]

    public var topology: ClusterTopology { map.topology }

    public init(replica: ReplicaID, map: ClusterMap, groups: [GroupStatus]) {
        self.replica = replica
        self.map = map
        self.groups = groups
    }

    public static let blank = ClusterReply(replica: .blank, map: .blank, groups: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&replica)
        try coder.field(&map)
        try coder.list(&groups, countAs: UInt16.self, "group count", atMost: topology.placements.count)
        for group in groups {
            try coder.check(topology.placement(of: group.shard) != nil, "group shard", group.shard.rawValue)
        }
    }
}
