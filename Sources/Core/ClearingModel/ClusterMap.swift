/// Which nodes a cluster has, and where its replicas belong (docs/internals/consensus.md#the-cluster-map).
///
/// The directory's log has every map. Each node keeps the newest one that it knows in a file, so payments and restarts
/// need no directory. The map says what is wanted. Only a shard's own log says who its members are.
public struct ClusterMap: Hashable, Sendable {
    public static let usualDeadAfterSeconds: UInt32 = 600
    public static let deadAfterRange: ClosedRange<UInt32> = 1...30 * 86_400

    /// A disk that has entered the present epoch, or may still do so.
    public struct Survivor: Hashable, Sendable {
        public var replica: ReplicaID
        /// The epoch that the disk had at the disaster recovery. An older image of it is no survivor.
        public var since: Epoch

        public init(_ replica: ReplicaID, since: Epoch) {
            self.replica = replica
            self.since = since
        }
    }

    /// A shard had lost its quorum, and was continued from one replica.
    public struct Loss: Hashable, Sendable {
        public var shard: ShardID
        public var epoch: Epoch
        /// The log is kept at least up to here. Later entries of older epochs may be lost.
        public var kept: LogIndex
        /// The ordinals below this one were known to be committed, and `certainAt` is the ledger time of their last
        /// entry. The rest of the log may be that of a deposed leader, and the lost disks may have committed other
        /// entries there.
        public var certain = Ordinal(.max)
        public var certainAt = WallTime.zero
        /// Nothing was left of the shard, so it has not continued.
        public var isDown = false
        /// The preview has named old entries or sorted runs as missing, and the operator has given them up.
        public var givesUpPast = false

        public init(_ shard: ShardID, in epoch: Epoch, kept: LogIndex) {
            self.shard = shard
            self.epoch = epoch
            self.kept = kept
        }
    }

    /// A replica has other committed entries than the quorum of its shard (docs/internals/recovery.md#forks).
    public struct Fork: Hashable, Sendable {
        public var shard: ShardID
        public var replica: ReplicaID
        /// The first entry that is known to differ.
        public var index: LogIndex
        /// Both sides are known to share the ordinals below this one. `certainAt` is the ledger time of the last.
        public var certain = Ordinal.zero
        public var certainAt = WallTime.zero

        public init(_ shard: ShardID, of replica: ReplicaID, at index: LogIndex) {
            self.shard = shard
            self.replica = replica
            self.index = index
        }
    }

    /// 1 for the first map, and one more with each change. The upper 24 bits are the `epoch`.
    public var number: UInt64 = 1
    /// A random number that `cluster init` has drawn. Nodes of two bootstraps refuse each other.
    public var bootstrapID: UInt64
    /// Every node's program must know this version. Only `admin upgrade` raises it.
    public var requiredVersion = ClusterVersion.highest
    /// The version that leaders write. It follows `requiredVersion` when no node can start an older program any more.
    public var activeVersion = ClusterVersion.highest
    /// How many changes operators have made. An edit names it, so the second of two operators is refused.
    public var edits: UInt64 = 0
    /// Only the nodes and placements of the topology ever change.
    public var topology: ClusterTopology
    /// The placements at the bootstrap. They give each shard its first members, and the directory its room for
    /// participants.
    public var firstPlacements: [ShardPlacement]
    /// The last incarnation that each node was given, in ascending order. Dropped nodes stay here.
    public var incarnations: [ReplicaID]
    /// The nodes that are being decommissioned, in ascending order.
    public var leaving: [NodeID] = []
    /// A node that nobody has heard for this long loses its replicas, if other nodes have a place for them.
    public var deadAfterSeconds = usualDeadAfterSeconds
    /// An operator has requested a rebalance, and it is not finished.
    public var wantsRebalance = false
    /// The id of this epoch, and those of its ancestors.
    public var lineage = Lineage()
    /// The last epoch that began from a backup alone, without any disk; 0 = none did.
    public var restoredIn = Epoch.zero
    public var survivors: [Survivor] = []
    /// The losses of all epochs, oldest first.
    public var losses: [Loss] = []
    /// By shard: the last epoch at whose start it may have lost deposits or withdrawals that a central bank has booked.
    /// Empty in epoch 0.
    public var transfersLostIn: [Epoch] = []
    /// The forks of this epoch. While there is one, no window is settled.
    public var forks: [Fork] = []
    /// Where the cluster's backup was last written, as `HOST:DIRECTORY`. Empty if it has never had one.
    public var backup = ""

    /// The first map of a cluster.
    public init(_ topology: ClusterTopology, bootstrapID: UInt64) {
        self.bootstrapID = bootstrapID
        self.topology = topology
        firstPlacements = topology.placements
        incarnations = topology.nodes.map { ReplicaID(node: $0.id, incarnation: .first) }
    }

    /// The topology with the first placements. Its digest and its room for participants never change.
    public var fixed: ClusterTopology {
        var fixed = topology
        fixed.placements = firstPlacements
        return fixed
    }

    /// Why this program must not be a node or the backup of this cluster; `nil` = it may. Clients may be older.
    public var versionError: VersionError? { requiredVersion.error(in: "the cluster map") }

    public var epoch: Epoch { Self.epoch(of: number) }

    /// The epoch of the map with this number.
    public static func epoch(of number: UInt64) -> Epoch { Term(number).epoch }

    /// Whether a disk whose own map has this epoch may follow this map. Other disks may contradict the logs.
    public func admits(_ replica: ReplicaID, from own: Epoch) -> Bool {
        own >= epoch || survivors.contains { $0.replica == replica && $0.since <= own }
    }

    /// The last epoch at whose start a shard had lost its quorum; 0 = it never had.
    public func lostIn(_ shard: ShardID) -> Epoch { losses.last { $0.shard == shard }?.epoch ?? .zero }

    /// Whether the cluster goes on without this shard. Only a recovery with a backup can bring it back.
    public func isDown(_ shard: ShardID) -> Bool { losses.last { $0.shard == shard }?.isDown ?? false }

    public var downShards: [ShardID] { topology.placements.map(\.shard).filter(isDown) }

    /// The shard's element of `transfersLostIn`; 0 = it has never lost any.
    public func lostTransfersIn(_ shard: ShardID) -> Epoch {
        transfersLostIn.dropFirst(Int(shard.rawValue)).first ?? .zero
    }

    public var deadAfter: MonotonicTime.Span { .seconds(UInt64(deadAfterSeconds)) }

    /// The nodes that should have a replica of a shard, the preferred leader first. Empty for an unknown shard.
    public func wanted(_ shard: ShardID) -> [NodeID] { topology.placement(of: shard)?.nodes ?? [] }

    /// The shards of which a node should have a replica, in ascending order.
    public func shards(of node: NodeID) -> [ShardID] {
        topology.placements.filter { $0.nodes.contains(node) }.map(\.shard)
    }

    /// The last incarnation that a node was given; 0 = none.
    public func incarnation(of node: NodeID) -> Incarnation {
        incarnations.first { $0.node == node }?.incarnation ?? .zero
    }

    /// Whether the node of this replica was given a later incarnation, which means another disk.
    public func isReplaced(_ replica: ReplicaID) -> Bool { replica.incarnation < incarnation(of: replica.node) }

    /// Notes that a node was given this incarnation.
    public mutating func give(_ replica: ReplicaID) {
        incarnations = (incarnations.filter { $0.node != replica.node } + [replica]).sorted()
    }
}

extension Incarnation {
    /// The incarnation of a node's first disk.
    public static let first = Incarnation(1)
}
