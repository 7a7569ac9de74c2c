import SuanpanClearingModel

/// The first 24 bytes of a `submit` or `query` frame and of their replies, with the frame header. The struct has the
/// same bytes in memory as on the wire. So every payment needs one append here instead of seven.
struct RecordsFrameHead: BitwiseCopyable {
    var length: UInt32
    var type: UInt8
    var version: UInt8
    var reserved: UInt16 = 0
    var request: UInt64
    var shard: UInt16
    /// See `Decisions.responseDelay`. It is 0 in a request.
    var delay: UInt16
    var count: UInt16
    /// See `Decisions.quorumRoundTrip`. It is 0 in a request, and in cluster version 1.
    var roundTrip: UInt16

    /// Appends a whole frame.
    @inline(__always)
    static func encode(
        _ type: FrameType, request: UInt64, shard: ShardID, _ records: UnsafeRawBufferPointer, recordSize: Int,
        delay: UInt16 = 0, roundTrip: UInt16 = 0, into writer: inout WireWriter
    ) {
        let (count, rest) = records.count.quotientAndRemainder(dividingBy: recordSize)
        precondition(rest == 0, "a part of a record")
        precondition(count >= 1 && count <= Limits.maximumRecords, "a request carries 1 to 8,192 records")
        let head = RecordsFrameHead(
            length: UInt32(MemoryLayout<RecordsFrameHead>.size + records.count), type: type.rawValue,
            version: writer.version.rawValue, request: request, shard: shard.rawValue, delay: delay,
            count: UInt16(count), roundTrip: writer.version >= .second ? roundTrip : 0)
        writer.value(head)
        writer.raw(records)
    }

    /// Reads the 8 bytes after the frame header, and returns the records without copying them.
    @inline(__always)
    static func decode(
        _ body: UnsafeRawBufferPointer, recordSize: Int, isReply: Bool = false
    ) throws(WireError) -> (shard: ShardID, count: Int, records: UnsafeRawBufferPointer) {
        var reader = WireReader(body)
        let shard: ShardID = try reader.id()
        let flags = try reader.u16()
        guard flags == 0 || isReply else { throw .invalid(field: "request flags", value: UInt64(flags)) }
        let field: UInt32 = try reader.u32()
        let count: Int = Int(isReply ? field & 0xFFFF : field)
        guard count >= 1, count <= Limits.maximumRecords else {
            throw .invalid(field: "record count", value: UInt64(count))
        }
        let records = try reader.raw(count * recordSize)
        try reader.expectEnd()
        return (shard, count, records)
    }
}

/// A request to decide 1 to 8,192 records on one shard. They are copied only once, from the frame into the entry.
public struct Submit {
    public let shard: ShardID
    public let count: Int
    /// `count` × 128 bytes. They are valid as long as the bytes of the frame.
    public let records: UnsafeRawBufferPointer

    /// The length of a frame with one record.
    @inlinable public static var singleFrameBytes: Int { FrameHeader.size + 8 + Instruction.size }

    /// - Precondition: `records` contains whole records.
    public init(shard: ShardID, records: UnsafeRawBufferPointer) {
        self.shard = shard
        self.records = records
        count = records.count / Instruction.size
    }

    public static func decode(_ body: UnsafeRawBufferPointer) throws(WireError) -> Submit {
        let (shard, _, records) = try RecordsFrameHead.decode(body, recordSize: Instruction.size)
        return Submit(shard: shard, records: records)
    }

    @inlinable @inline(__always)
    public subscript(_ index: Int) -> Instruction {
        precondition(index >= 0 && index < count, "record outside the request")
        return records.loadUnaligned(fromByteOffset: index * Instruction.size, as: Instruction.self)
    }

    /// Appends a frame with these records, without changing their bytes.
    /// - Precondition: `records` contains 1 to 8,192 whole records.
    public static func encode(
        request: UInt64, shard: ShardID, records: UnsafeRawBufferPointer, into writer: inout WireWriter
    ) {
        RecordsFrameHead.encode(
            .submit, request: request, shard: shard, records, recordSize: Instruction.size, into: &writer)
    }

    public static func encode(
        request: UInt64, shard: ShardID, _ instruction: Instruction, into writer: inout WireWriter
    ) {
        instruction.withBytes { encode(request: request, shard: shard, records: $0, into: &writer) }
    }

    public static func encode(
        request: UInt64, shard: ShardID, _ instructions: [Instruction], into writer: inout WireWriter
    ) {
        instructions.withUnsafeBytes { encode(request: request, shard: shard, records: $0, into: &writer) }
    }
}

/// The decisions for the records of a `submit` or `query`, in the same order. They stay in the received frame.
public struct Decisions {
    public let shard: ShardID
    public let count: Int
    /// `count` × 32 bytes. They are valid as long as the bytes of the frame.
    public let bytes: UnsafeRawBufferPointer
    /// In milliseconds: how long the shard's fastest authorisations have lately taken, from the request to the bank's
    /// response. It grows when feeds and responses queue up. 0 = not known.
    public let responseDelay: UInt16
    /// In milliseconds: the round trip from the leader to its nearest quorum, without queues. 0 = not known.
    public let quorumRoundTrip: UInt16

    /// Reads the body of a `submitReply` or `queryReply`.
    public static func decode(_ body: UnsafeRawBufferPointer) throws(WireError) -> Decisions {
        let (shard, count, bytes) = try RecordsFrameHead.decode(body, recordSize: Decision.size, isReply: true)
        let delay = body.loadUnaligned(fromByteOffset: 2, as: UInt16.self)
        let roundTrip: UInt16 = body.loadUnaligned(fromByteOffset: 6, as: UInt16.self)
        return Decisions(shard: shard, count: count, bytes: bytes, responseDelay: delay, quorumRoundTrip: roundTrip)
    }

    /// A copy of one decision. Its `outcome` or `status` is `nil` if the code comes from a later version.
    @inlinable
    public subscript(_ index: Int) -> Decision {
        precondition(index >= 0 && index < count, "decision outside the reply")
        return bytes.loadUnaligned(fromByteOffset: index * Decision.size, as: Decision.self)
    }

    /// Appends a `submitReply` or `queryReply`. A query's status for an id is `decided`, `notFound` or `expired`.
    public static func encode(
        _ type: FrameType, request: UInt64, shard: ShardID, _ decisions: UnsafeBufferPointer<Decision>,
        responseDelay: UInt16 = 0, quorumRoundTrip: UInt16 = 0, into writer: inout WireWriter
    ) {
        RecordsFrameHead.encode(
            type, request: request, shard: shard, UnsafeRawBufferPointer(decisions), recordSize: Decision.size,
            delay: responseDelay, roundTrip: quorumRoundTrip, into: &writer)
    }
}

/// Says that a node did not carry out the request with this id. It gives the reason, and where and when to retry.
public struct Refusal: ClientMessage, Hashable {
    public static let frameType = FrameType.refusal

    public var code: RefusalCode
    /// True if the records may be decided although the request was refused. For example, they are in the log of the
    /// refusing node, and another leader may still commit them. If this is false, the refused request decides nothing.
    public var inDoubt: Bool
    public var shard: ShardID
    /// The record that caused the refusal, counted from 0; `nil` = the request as a whole.
    public var record: Int?
    /// Wait this long before you send the same request again; 0 = no need to wait.
    public var retryAfterMilliseconds: UInt32
    /// The leader of the shard, if the refusing node knows it.
    public var leader: NodeID?
    /// `host:port` of the leader; empty = not known.
    public var leaderAddress: String
    /// What is wrong and what to do, as a text for people.
    public var message: String

    public init(
        _ code: RefusalCode, inDoubt: Bool = false, shard: ShardID = .directory, record: Int? = nil,
        retryAfterMilliseconds: UInt32 = 0, leader: NodeID? = nil, leaderAddress: String = "", message: String = ""
    ) {
        self.code = code
        self.inDoubt = inDoubt
        self.shard = shard
        self.record = record
        self.retryAfterMilliseconds = retryAfterMilliseconds
        self.leader = leader
        self.leaderAddress = leaderAddress
        self.message = message
    }

    public static let blank = Refusal(.malformed)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&code, "refusal code")
        try coder.field(&inDoubt, "refusal in doubt")
        try coder.field(&shard)
        var number = record.map { UInt32($0) } ?? .max
        try coder.field(&number)
        try coder.check(number == .max || number < Limits.maximumRecords, "refused record", number)
        record = number == .max ? nil : Int(number)
        try coder.field(&retryAfterMilliseconds)
        try coder.field(&leader)
        try coder.field(&leaderAddress)
        try coder.field(&message)
    }
}
