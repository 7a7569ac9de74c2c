import SuanpanClearingModel

/// Queries the outcomes of 1 to 8,192 ids of one shard. It only reads.
public struct Query: Request, Hashable {
    public typealias Reply = QueryReply
    public static let frameType = FrameType.query
    /// How long a leader holds a query that `waits`. It is too short for a client to take the node for silent.
    public static let longestWait = MonotonicTime.Span.milliseconds(75)

    public var shard: ShardID
    public var ids: [TransactionID]
    /// Whether the leader may hold its reply while the first id is reserved: a long poll.
    public var waits: Bool

    public init(shard: ShardID, ids: [TransactionID], waits: Bool = false) {
        self.shard = shard
        self.ids = ids
        self.waits = waits
    }

    public init(_ id: TransactionID, in slots: SlotMap) { self.init(shard: slots.route(id), ids: [id]) }

    public var senders: Senders { .overseersAndPayers(of: ids) }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(shard) }

    public static let blank = Query(shard: .directory, ids: [])
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&waits, "request flags")
        try coder.zeros(1, "request flags")
        try coder.records(&ids)
    }
}

/// A decision for each id of a `Query`, in the same order. Its status is `decided`, `notFound` or `expired`.
public struct QueryReply: ClientMessage, Hashable {
    public static let frameType = FrameType.queryReply

    public var shard: ShardID
    public var decisions: [Decision]

    public init(shard: ShardID, decisions: [Decision]) {
        self.shard = shard
        self.decisions = decisions
    }

    public static let blank = QueryReply(shard: .directory, decisions: [])
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.zeros(2, "request flags")
        try coder.records(&decisions)
    }
}

/// Queries one id, and also returns its record. Only the record names the creditor, so anybody may ask. Who is neither
/// a party nor an overseer gets the reply for an unknown id.
public struct FetchRequest: Request, Hashable {
    public typealias Reply = FetchReply
    public static let frameType = FrameType.fetch

    public var id: TransactionID
    /// The secret of a bill's token, with which anybody gets that bill and its claims; 0 = none.
    public var secret: UInt64

    public init(_ id: TransactionID, secret: UInt64 = 0) {
        self.id = id
        self.secret = secret
    }

    public var senders: Senders { .anybody }
    public func target(_ slots: SlotMap) -> RequestTarget { .leader(slots.route(id)) }

    public static let blank = FetchRequest(.none)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&id)
        try coder.field(&secret)
    }
}

public struct FetchReply: ClientMessage, Hashable {
    public static let frameType = FrameType.fetchReply

    /// As in a `QueryReply`.
    public var decision: Decision
    /// The record that has given the id this outcome, as in a notification: the payment, the record that has ended its
    /// reservation and repeats its body, or a `queryOrVoid`.
    ///
    /// `nil` unless the status is `decided`. Also `nil` for a creditor that no notification shows the record.
    public var payment: Instruction?

    public init(_ decision: Decision, _ payment: Instruction? = nil) {
        self.decision = decision
        self.payment = payment
    }

    public static let blank = FetchReply(
        Decision(
            outcome: .unsupported, status: .notFound, slot: 0, window: .zero, index: .zero, shard: .directory,
            ledgerTime: .zero))

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&decision)
        var records = payment.map { [$0] } ?? []
        try coder.list(&records, "fetched records", atMost: 1)
        payment = records.first
    }
}

extension FieldCoder {
    /// The end of a `submit`, with other records.
    fileprivate mutating func records(_ records: inout [some WireValue]) throws(WireError) {
        try list(&records, "record count", atMost: Limits.maximumRecords)
        try check(!records.isEmpty, "record count", 0)
    }
}

/// A value without pointers or padding, which has the same bytes in memory as on the wire.
public protocol WireRecord: WireValue {}

extension WireRecord {
    @inlinable public func encode(into writer: inout WireWriter) { withUnsafeBytes(of: self) { writer.raw($0) } }

    @inlinable
    public init(decoding reader: inout WireReader) throws(WireError) {
        self = try reader.raw(MemoryLayout<Self>.size).loadUnaligned(as: Self.self)
    }
}

extension TransactionID: WireRecord {}
extension Decision: WireRecord {}
extension Instruction: WireRecord {}
