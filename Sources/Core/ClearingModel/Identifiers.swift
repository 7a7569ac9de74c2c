/// Every id has a type of its own, so that no function takes a bare integer. The type only has to wrap its integer.
public protocol Identifier: RawRepresentable, Hashable, Comparable, Sendable, Codable, CustomStringConvertible
where RawValue: FixedWidthInteger & BitwiseCopyable & Sendable {
    init(rawValue: RawValue)
}

extension Identifier {
    @inlinable public init(_ value: RawValue) { self.init(rawValue: value) }
    @inlinable public static var zero: Self { Self(rawValue: 0) }
    @inlinable public var next: Self { Self(rawValue: rawValue + 1) }
    @inlinable public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { String(rawValue) }
}

/// One node process of the cluster, numbered from 1.
public struct NodeID: Identifier {
    public let rawValue: UInt32
    @inlinable public init(rawValue: UInt32) { self.rawValue = rawValue }
}

/// The number of the disk that a node uses: 1 for its first disk, one more for each empty disk after that.
public struct Incarnation: Identifier {
    public let rawValue: UInt32
    @inlinable public init(rawValue: UInt32) { self.rawValue = rawValue }
}

/// A Raft group. Group 0 is the directory; clearing shards are numbered from 1.
public struct ShardID: Identifier {
    public let rawValue: UInt16
    @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The group that holds participants, permissions, net debit caps and the calendar.
    public static let directory = ShardID(rawValue: 0)
    public var isDirectory: Bool { rawValue == 0 }
    public var description: String { isDirectory ? "directory" : String(rawValue) }
}

/// A Raft term (Raft §5.1).
public struct Term: EpochNumber {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// The position of an entry in the log of one shard. The first entry has index 1; index 0 means "before the log".
public struct LogIndex: Identifier {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
    /// The index before this one. For `zero` it is `zero`.
    @inlinable public var previous: LogIndex { LogIndex(rawValue: rawValue == 0 ? 0 : rawValue - 1) }
    @inlinable public static func + (a: LogIndex, count: Int) -> LogIndex {
        LogIndex(rawValue: a.rawValue + UInt64(count))
    }
    /// The distance from `b` to `a`; negative if `b` is the later index.
    @inlinable public static func - (a: LogIndex, b: LogIndex) -> Int { Int(a.rawValue) - Int(b.rawValue) }
}

/// The number of a record in its shard, counted from 0. It is the same on every replica and has 48 bits.
public struct Ordinal: Identifier {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
    public static let bits = 48
    /// The number of records that one shard can hold.
    public static let count: UInt64 = 1 << UInt64(bits)
    @inlinable public static func + (a: Ordinal, count: Int) -> Ordinal {
        Ordinal(rawValue: a.rawValue + UInt64(count))
    }
}

/// A bank, a payment institution or another member of the network. 0 means no participant.
///
/// An indirect participant has a sponsor, and its id is the sponsor's id + n × 2²⁰. So the id says who the sponsor is,
/// and both belong to the same shard. The ids of all others, the direct participants, are below 2²⁰.
public struct ParticipantID: Identifier {
    public let rawValue: UInt32
    @inlinable public init(rawValue: UInt32) { self.rawValue = rawValue }
    @inlinable public static var none: ParticipantID { ParticipantID(rawValue: 0) }
    @inlinable public static var directIDs: ClosedRange<UInt32> { 1...0xF_FFFF }

    /// The participant itself if it is direct, otherwise its sponsor.
    @inlinable public var direct: ParticipantID { ParticipantID(rawValue: rawValue & 0xF_FFFF) }
    /// `nil` for a direct participant.
    @inlinable public var sponsor: ParticipantID? { rawValue > 0xF_FFFF ? direct : nil }
}

/// A day of the clearing calendar, in days since 1970-01-01.
public struct BusinessDay: Identifier {
    public let rawValue: UInt16
    @inlinable public init(rawValue: UInt16) { self.rawValue = rawValue }
    /// 1970-01-01. It means "no day", because no cluster clears payments of that date.
    @inlinable public static var none: BusinessDay { BusinessDay(rawValue: 0) }
    public func before(_ days: UInt16) -> BusinessDay { BusinessDay(rawValue: rawValue - min(days, rawValue)) }
}

/// A settlement window, numbered from 1. The windows settle in this order.
public struct WindowID: Identifier {
    public let rawValue: UInt32
    @inlinable public init(rawValue: UInt32) { self.rawValue = rawValue }
}

/// The number of a credit batch in one stream, which goes from one shard to another. Each epoch counts from 1.
public struct BatchNumber: EpochNumber {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// The version of the directory. Every change of the directory increases it.
public struct DirectoryVersion: EpochNumber {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// The random 128-bit id of a cluster. Write batches and hello messages contain it, so nodes refuse data of others.
public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    public var high: UInt64
    public var low: UInt64
    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    public var description: String {
        // This runs for each of a certificate's thousands of roles, and a `UInt128` is slow to print.
        func digits(_ half: UInt64) -> String {
            String(repeating: "0", count: (half | 1).leadingZeroBitCount / 4) + String(half, radix: 16)
        }
        return digits(high) + digits(low)
    }

    /// Reads the text form: 32 hexadecimal digits.
    public init?(_ text: String) {
        guard text.utf8.count == 32, let high = UInt64(text.prefix(16), radix: 16),
            let low = UInt64(text.suffix(16), radix: 16)
        else { return nil }
        self.init(high: high, low: low)
    }
}

/// 128 random bits that only the nodes of a cluster know. Clients choose the ids of payments, and the ledger keeps them
/// in hash tables. The keys of these tables come from the secret, so nobody can choose ids that collide.
public struct ClusterSecret: Hashable, Sendable, CustomStringConvertible {
    public var high: UInt64
    public var low: UInt64
    /// There is no secret yet.
    public static let none = ClusterSecret(high: 0, low: 0)

    public init(high: UInt64, low: UInt64) {
        self.high = high
        self.low = low
    }

    /// A new secret. A node must take it from a random source that nobody can predict.
    public init(using random: inout some RandomNumberGenerator) { self.init(high: random.next(), low: random.next()) }

    /// Never the bits, so that no message contains them by mistake.
    public var description: String { self == .none ? "no secret" : "a secret" }
}

/// One replica of a group: a node together with one disk. After its disk was wiped, the node is another replica.
public struct ReplicaID: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var node: NodeID
    public var incarnation: Incarnation
    @inlinable public init(node: NodeID, incarnation: Incarnation) {
        self.node = node
        self.incarnation = incarnation
    }
    @inlinable public static func < (a: ReplicaID, b: ReplicaID) -> Bool {
        (a.node, a.incarnation) < (b.node, b.incarnation)
    }
    public var description: String { "\(node).\(incarnation)" }
}
