/// The faults that one node injects into itself, for tests, if its `node.yaml` says `allowFaults: true`. A node gets
/// them in a `FaultLease`. It starts with those of `faults.json` beside its `node.yaml`, if there is such a file.
public struct NodeFaults: Codable, Hashable, Sendable {
    /// What happens in one direction of a link.
    public struct Way: Codable, Hashable, Sendable {
        public var delayMilliseconds: UInt32 = 0
        public var bytesPerSecond: UInt64?
        /// Nothing passes, but the connection stays open. Held bytes are delivered when the partition heals.
        public var isPartitioned = false
        /// The connection is closed at once, and again each time it comes back.
        public var breaks = false
        public init() {}
        public var isClear: Bool { self == Way() }
    }

    public struct Link: Codable, Hashable, Sendable {
        public var peer: UInt32
        public var incoming: Way
        public var outgoing: Way
        public init(peer: UInt32, incoming: Way = Way(), outgoing: Way = Way()) {
            self.peer = peer
            self.incoming = incoming
            self.outgoing = outgoing
        }
    }

    public struct Disk: Codable, Hashable, Sendable {
        /// No operation ends while this is set.
        public var stalls = false
        /// Every sync takes this much longer.
        public var syncDelayMilliseconds: UInt32 = 0
        public var isFull = false
        /// The n-th write, or the n-th sync, of the log thread fails with EIO. It is counted from the moment when the
        /// node reads this value for the first time.
        public var failingWrite: Int?
        public var failingSync: Int?
        public init() {}
        public var isClear: Bool { self == Disk() }
    }

    /// Grows with every change, so that a node never takes older faults for newer ones.
    public var revision: UInt64 = 0
    public var links: [Link] = []
    /// Nothing passes between the node and its clients, apart from operators. Their connections stay open.
    public var areClientsPartitioned = false
    public var disk = Disk()
    /// By how much the node's wall clock is wrong. Positive = ahead.
    public var clockMilliseconds: Int64 = 0
    /// The node deletes its log up to its checkpoints, also that of retained days. It keeps its sorted runs. So a
    /// benchmark can decide more payments than its disk has room for. The node reads this only when it starts.
    public var discardsLog: Bool?

    public init() {}
}

/// Faults for a limited time. Their owner sends them again and again, so they end soon after it has vanished.
public struct FaultLease: Codable, Hashable, Sendable {
    /// A node ends its faults after this time at the latest.
    public static let longestMilliseconds: UInt32 = 10_000

    /// These faults replace all earlier faults of the node.
    public var faults: NodeFaults
    /// A random number of the sender. While a node has the faults of one owner, it refuses all others.
    public var owner: UInt64
    public var milliseconds = longestMilliseconds

    public init(_ faults: NodeFaults, owner: UInt64) {
        self.faults = faults
        self.owner = owner
    }
}

/// What the faults of a node have done since it started. It is a part of `NodeStatus`.
public struct NodeFaultReport: Codable, Hashable, Sendable {
    /// The revision of the faults that the node has now.
    public var revision: UInt64 = 0
    /// Bytes that had to wait because of a partition, a delay or a bandwidth limit.
    public var delayedBytes: UInt64 = 0
    /// Connections that were broken by an injected fault, or because more than 64 MiB waited.
    public var brokenConnections: UInt64 = 0
    /// Disk operations that were delayed, and those that failed or found no free space.
    public var delayedOperations: UInt64 = 0
    public var failedOperations: UInt64 = 0
    public init() {}
}
