import SuanpanClearingModel

/// What a node reports about itself, as JSON: to a `NodeRequest`, and at `/status` on its admin port.
public struct NodeStatus: Codable, Hashable, Sendable {
    /// One group that has a replica on this node.
    public struct Shard: Codable, Hashable, Sendable {
        /// 0 = the directory.
        public var id: UInt16
        /// `leader`, `follower`, `candidate` or `learner`.
        public var role: String
        /// The leader that this replica follows; `nil` = not known.
        @OrNull public var leader: UInt32?
        public var term: UInt64
        public var commit: UInt64
        public var applied: UInt64
        /// The last directory change that this replica has applied.
        public var directoryVersion: UInt64
        /// The first and the last open business day, as `YYYYMMDD`; `nil` = no day is open.
        public var openDays: [String]?
        /// The replicas of the group. Only the leader knows `match` for the other replicas.
        public var replicas: [Replica]
        /// Set if this replica is not voting: the others cannot rely on it for their quorum.
        public var notVoting: NotVoting?
        /// `nil` for the directory.
        public var windows: Windows?
        /// For a leader: the shard's failover time when this node became its leader. It counts from the last
        /// message of the leader before. `nil` = there was no leader before, or this node does not lead.
        public var failoverMs: Double?
        /// The last transfer of leadership that this replica has begun; `nil` = none since the node started.
        public var handOver: HandOver?
        /// For a leader: what blocks clearing or settlement. `nil` = nothing, or this node does not lead.
        public var blockers: [Blocker]?
        /// True if this replica does not keep up with applying what its leader commits; otherwise `nil`.
        public var isCatchingUp: Bool?
        /// True for a leader that has been unable to commit or apply for two seconds; otherwise `nil`.
        public var isStalled: Bool?
        /// Number of ordinals whose sorted runs this replica lacks or has found damaged. `nil` = it has them all.
        public var missingRunRecords: UInt64?
        /// The ledger's running hash after `applied`, in hexadecimal digits. `nil` = it has none.
        public var runningHash: String?
        /// The version of the last entry that this replica has applied.
        public var clusterVersion: ClusterVersion?
        /// For a leader that has applied the first entry of its term: how far the shard is committed.
        public var position: Witness.Position?
        /// True for a leader that awaits the date, and lacks entries that the backup has; otherwise `nil`.
        public var isBehindBackup: Bool?

        public var isLeader: Bool { role == "leader" }

        public init(_ group: GroupStatus) {
            id = group.shard.rawValue
            role = "\(group.part)"
            leader = group.leader?.rawValue
            term = group.term.rawValue
            commit = group.commit.rawValue
            applied = group.applied.rawValue
            directoryVersion = group.directoryVersion.rawValue
            openDays = group.openDays.map { [$0.lowerBound.compactText, $0.upperBound.compactText] }
            replicas = group.replicas.map {
                Replica(
                    node: $0.replica.node.rawValue, incarnation: $0.replica.incarnation.rawValue, part: "\($0.part)",
                    match: $0.match.rawValue)
            }
        }
    }

    /// A leader's attempt to transfer its leadership to another replica.
    public struct HandOver: Codable, Hashable, Sendable {
        /// The term in which it led.
        public var term: UInt64
        /// True if nothing was wrong with the leader: the cluster map prefers another node, or an operator has moved
        /// the leadership or stopped the node. False if it gave way, for example because its disk was slow.
        public var isPlanned: Bool

        public init(term: Term, isPlanned: Bool) {
            self.term = term.rawValue
            self.isPlanned = isPlanned
        }
    }

    public struct Replica: Codable, Hashable, Sendable {
        public var node: UInt32
        public var incarnation: UInt32
        /// `voter` or `learner`.
        public var part: String
        /// The replica has the log up to this index on its disk; 0 = not known.
        public var match: UInt64
    }

    /// How far a shard is with the settlement windows.
    public struct Windows: Codable, Hashable, Sendable {
        /// Payments are booked in this window.
        public var open: UInt32
        /// The last closed and the last settled window; 0 = none.
        public var closed: UInt32
        public var settled: UInt32
        /// The shards whose credits are missing, so that the next window cannot close.
        public var waitsFor: [UInt16]
        /// Halted credit streams to and from this shard. They continue only in a new epoch.
        public var halted: [StoppedCredits]
        /// The entry that closed the shard's oldest credit batch without a confirmation; `nil` = all are confirmed.
        public var unconfirmedFrom: UInt64?

        public init(_ windows: WindowState, closed: WindowID, waitsFor: [ShardID] = [], halted: [StoppedCredits] = []) {
            open = windows.open.rawValue
            self.closed = closed.rawValue
            settled = windows.settled.rawValue
            self.waitsFor = waitsFor.map(\.rawValue)
            self.halted = halted
        }
    }

    /// A halted credit stream from one shard to another.
    public struct StoppedCredits: Codable, Hashable, Sendable {
        public var source: UInt16
        public var destination: UInt16
        /// From which batch on the credits are missing, and the reason.
        public var why: String

        public init(from source: ShardID, to destination: ShardID, why: String) {
            self.source = source.rawValue
            self.destination = destination.rawValue
            self.why = why
        }

        /// For people.
        public var text: String { "credits from shard \(source) to shard \(destination), \(why)" }
    }

    /// Why a replica is not voting, and what to do about it. A command in `advice` ends at a semicolon, or at the end.
    public struct NotVoting: Codable, Hashable, Sendable {
        /// How the reason begins if the books of the replica may be wrong.
        public static let contradiction = "it contradicts"

        public var why: String
        public var advice: String
        /// True if the replica still stores what its leader sends, so that the shard has its quorum.
        public var stores: Bool

        public init(_ why: String, do advice: String, stores: Bool = false) {
            self.why = why
            self.advice = advice
            self.stores = stores
        }
    }

    /// Old entries that a replica does not have yet, because it started from a snapshot.
    public struct Missing: Codable, Hashable, Sendable {
        public var shard: UInt16
        public var entries: Int

        public init(shard: ShardID, entries: Int) {
            self.shard = shard.rawValue
            self.entries = entries
        }
    }

    /// The node's latencies. The histograms are cumulative since the node started.
    public struct Speed: Codable, Hashable, Sendable {
        /// A latency histogram.
        public struct Times: Codable, Hashable, Sendable {
            /// Upper bounds of the buckets, in milliseconds. One more bucket follows, without a bound.
            public var limits: [Double]
            public var counts: [UInt64]

            public init(limits: [Double], counts: [UInt64]) {
                self.limits = limits
                self.counts = counts
            }
        }

        /// The round-trip time to another node.
        public struct Link: Codable, Hashable, Sendable {
            public var peer: UInt32
            public var roundTripMs: Double

            public init(peer: UInt32, roundTripMs: Double) {
                self.peer = peer
                self.roundTripMs = roundTripMs
            }
        }

        /// From closing an entry to applying it, for the shards that this node leads.
        public var commits: Times
        /// Syncs of the log.
        public var syncs: Times
        /// Payments that wait for their decision.
        public var queued: Int
        /// The round-trip times to other nodes, as far as they are known.
        public var links: [Link]

        public init(commits: Times, syncs: Times, queued: Int, links: [Link]) {
            self.commits = commits
            self.syncs = syncs
            self.queued = queued
            self.links = links
        }
    }

    /// How far the node is with reading all its files, to find damage.
    public struct Scrub: Codable, Hashable, Sendable {
        /// The numbers of the last pass that has begun, and of the last complete one. They count from the node's start.
        public var begun = 0
        public var finished = 0
        /// The sizes of the files that the newest pass has read, and of all its files.
        public var doneBytes = 0
        public var totalBytes = 0
        /// The damaged entries and files that the scrubber has found since the node's start.
        public var damaged = 0

        public init() {}
    }

    /// What the node knows of the cluster's backup.
    public struct Backup: Codable, Hashable, Sendable {
        /// `HOST:DIRECTORY`.
        public var place: String
        /// A restore would lose what was decided in this time. `nil` = the backup is incomplete, or has not reported
        /// since the node started.
        @OrNull public var ageSeconds: Double?

        public init(place: String, ageSeconds: Double?) {
            self.place = place
            self.ageSeconds = ageSeconds
        }
    }

    /// What became of the node's certificate files, which it reads again at SIGHUP.
    public struct Certificates: Codable, Hashable, Sendable {
        /// How often the node has read them again since it started, with or without success.
        public var reloads = 0
        /// Why it has kept the old ones the last time; `nil` = it uses what it has read.
        public var error: String?

        public init() {}
    }

    /// The newest cluster version that the node's program knows, and the two versions of its map.
    public struct Versions: Codable, Hashable, Sendable {
        public var highest: ClusterVersion
        public var required: ClusterVersion
        public var active: ClusterVersion

        public init(highest: ClusterVersion, required: ClusterVersion, active: ClusterVersion) {
            self.highest = highest
            self.required = required
            self.active = active
        }
    }

    /// A node that shows that the cluster is split.
    public struct Split: Codable, Hashable, Sendable {
        public enum Kind: String, Codable, CaseIterable, Sendable {
            /// A recovery has given the node's disk up, and the node has not heard of that.
            case givenUp
            /// The node is in a sibling epoch.
            case otherHistory
            /// Two processes run as this node.
            case twoMachines
        }

        public var kind: Kind
        public var node: NodeID
        /// The node's epoch.
        public var epoch: String

        public init(_ kind: Kind, node: NodeID, epoch: EpochID) {
            self.kind = kind
            self.node = node
            self.epoch = epoch.description
        }
    }

    /// Why a node leaves its clients to others, although its peers reach it.
    public enum ClientTrouble: String, Codable, CaseIterable, Sendable {
        /// Clients cannot reach it.
        case cutOff
        /// Its output reaches them late.
        case slow
        /// That was so lately. It tries again by itself.
        case wasSlow
    }

    public var cluster: String
    public var node: UInt32
    public var incarnation: UInt32
    /// True if the node has finished log replay and accepts requests.
    public var ready = false
    /// The number of the map that the node uses; `nil` = not known.
    public var mapNumber: UInt64?
    public var versions: Versions?
    /// The epoch of that map, and the last incarnation that it has for each node; `nil` = not known.
    public var lineage: Lineage?
    public var incarnations: [Int: Incarnation]?
    /// What the hellos of other nodes have shown in the last seconds; `nil` = not known.
    public var splits: [Split]?
    /// The nodes to which this node has a connection.
    public var peers: [UInt32] = []
    /// The nodes whose links to this node lag far more than its other links; `nil` = not known.
    public var slowPeers: [NodeID]?
    /// `nil` = none.
    public var clientTrouble: ClientTrouble?
    /// How long the writes of the log wait, if the disk has been slow for a second or more; otherwise `nil`.
    public var slowSyncMs: Double?
    public var damagedRecords: UInt64 = 0
    public var repairedEntries: UInt64 = 0
    public var missingEntries: [Missing] = []
    public var backfilledEntries: UInt64 = 0
    /// The time that the node uses; `nil` = it runs release 0.1.0, which names no positions either.
    public var clock: WallTime?
    /// After the wall clock has jumped: by how many seconds it is ahead of the time that the node uses. Otherwise 0.
    public var clockJumpSeconds = 0
    /// Payments that this node has accepted since it started. A duplicate counts again.
    public var accepted: UInt64?
    /// Free bytes on the disk of the data directory; `nil` = not known yet.
    public var freeBytes: UInt64?
    /// The node process adds this and the certificates. An engine alone has `nil`.
    public var speed: Speed?
    public var certificates: Certificates?
    public var scrub: Scrub?
    /// `nil` = the node knows of none.
    public var backup: Backup?
    /// The effects of injected faults; `nil` if the node takes none.
    public var faults: NodeFaultReport?
    public var shards: [Shard]

    /// - Parameter groups: groups without a replica on this node are left out.
    public init(cluster: ClusterID, replica: ReplicaID, groups: [GroupStatus]) {
        self.cluster = cluster.description
        node = replica.node.rawValue
        incarnation = replica.incarnation.rawValue
        shards = groups.filter { $0.part != .none }.map(Shard.init)
    }
}

/// An optional value that JSON has as `null` if it is `nil`. A plain optional would be missing.
@propertyWrapper
public struct OrNull<Value: Codable & Hashable & Sendable>: Codable, Hashable, Sendable {
    public var wrappedValue: Value?

    public init(wrappedValue: Value?) { self.wrappedValue = wrappedValue }

    public init(from decoder: any Decoder) throws {
        wrappedValue = try decoder.singleValueContainer().decode(Value?.self)
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(wrappedValue)
    }
}
