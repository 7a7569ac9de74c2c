import SuanpanClearingModel

/// The payments that a subscriber is notified of.
public struct FeedFilter: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    @inlinable public init(rawValue: UInt8) { self.rawValue = rawValue }

    /// Accepted payments that debit the participant.
    @inlinable public static var debits: FeedFilter { FeedFilter(rawValue: 1) }
    /// Accepted payments that credit the participant.
    @inlinable public static var credits: FeedFilter { FeedFilter(rawValue: 2) }
    /// Everything that the participant has instructed, rejections too.
    @inlinable public static var instructed: FeedFilter { FeedFilter(rawValue: 4) }
    /// Authorisation requests to the participant, and how they ended if they were not accepted.
    @inlinable public static var authorisations: FeedFilter { FeedFilter(rawValue: 8) }
    /// Every reservation of the participant's funds, whoever authorises it, and how it ended if it was not accepted.
    @inlinable public static var reservations: FeedFilter { FeedFilter(rawValue: 16) }
    /// Notices to the participant.
    @inlinable public static var notices: FeedFilter { FeedFilter(rawValue: 32) }
    /// The outcomes of payments.
    @inlinable public static var results: FeedFilter { debits.union(credits).union(instructed) }
    public static let all: FeedFilter = [.results, .authorisations, .reservations, .notices]
}

/// Subscribes to a shard's decisions at one of its replicas, from a cursor on. `feed` frames follow.
public struct Subscribe: ClientMessage, Hashable {
    public static let frameType = FrameType.subscribe
    /// The cursor of a subscriber that wants only what is decided from now on.
    public static let now = Ordinal(rawValue: .max)

    public var shard: ShardID
    public var filter: FeedFilter
    /// `none` = all participants of the certificate; for a regulator, everybody.
    public var participant: ParticipantID
    /// The cluster that the cursor comes from.
    public var cluster: ClusterID
    /// The cursor: the first payment that the subscriber has not been notified of.
    public var next: Ordinal
    /// The epoch of the frame that had this cursor.
    public var epoch: EpochID

    public init(
        shard: ShardID, filter: FeedFilter = .results, participant: ParticipantID = .none, cluster: ClusterID,
        next: Ordinal = Subscribe.now, epoch: EpochID = .initial
    ) {
        self.shard = shard
        self.filter = filter
        self.participant = participant
        self.cluster = cluster
        self.next = next
        self.epoch = epoch
    }

    public static let blank = Subscribe(shard: .directory, cluster: .blank)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        var bits = filter.rawValue
        try coder.field(&bits)
        try coder.check(bits != 0 && bits & ~FeedFilter.all.rawValue == 0, "subscription filter", bits)
        filter = FeedFilter(rawValue: bits)
        try coder.zeros(1, "subscription reserved")
        try coder.field(&participant)
        try coder.field(&cluster)
        try coder.field(&next)
        try coder.check(next == Self.now || next.rawValue <= Ordinal.count, "subscription cursor", next.rawValue)
        try coder.field(&epoch)
    }
}

/// The notification of one payment. In memory it has the same bytes as in a frame.
public struct PaymentNotification: Hashable, Sendable {
    @inlinable public static var size: Int { Decision.size + Instruction.size }

    /// The outcome, and where and when it was decided. The status is always `decided`.
    public var decision: Decision
    public var payment: Instruction

    public init(_ decision: Decision, _ payment: Instruction) {
        self.decision = decision
        self.payment = payment
    }
}

/// A frame of a subscription. The lines stay in the received frame.
public struct FeedFrame {
    public static let maximumLines = 2_048

    public let shard: ShardID
    /// Payments below `next` may be missing, because the cluster no longer keeps their day.
    public let isExpired: Bool
    /// The shard has lost payments that earlier frames had: those with a later ledger time than this. The cursor has
    /// gone back, and the lines follow this time. `nil` = nothing was lost.
    public let lostAfter: WallTime?
    /// The cursor after this frame.
    public let next: Ordinal
    public let epoch: Epoch
    public let count: Int
    /// `count` × 160 bytes. They are valid as long as the bytes of the frame.
    public let bytes: UnsafeRawBufferPointer

    public static func decode(_ body: UnsafeRawBufferPointer) throws(WireError) -> FeedFrame {
        var reader = WireReader(body)
        let shard: ShardID = try reader.id()
        let status = try reader.u16()
        guard status <= 3 else { throw .invalid(field: "feed status", value: UInt64(status)) }
        let count = Int(try reader.u16())
        guard count <= maximumLines else { throw .invalid(field: "feed lines", value: UInt64(count)) }
        let epoch: Epoch = try reader.id()
        let next: Ordinal = try reader.id()
        let lostAfter = status & 2 == 0 ? nil : WallTime(try reader.u64())
        let bytes = try reader.raw(count * PaymentNotification.size)
        try reader.expectEnd()
        return FeedFrame(
            shard: shard, isExpired: status & 1 != 0, lostAfter: lostAfter, next: next, epoch: epoch, count: count,
            bytes: bytes)
    }

    /// Copies of the lines.
    public var lines: [PaymentNotification] {
        if count == 0 { return [] }
        return [PaymentNotification](unsafeUninitializedCapacity: count) { lines, initialized in
            UnsafeMutableRawBufferPointer(lines).copyMemory(from: bytes)
            initialized = count
        }
    }

    /// Appends a frame with these lines.
    /// - Precondition: `lines` has at most `maximumLines` whole lines.
    public static func encode(
        request: UInt64, shard: ShardID, isExpired: Bool = false, lostAfter: WallTime? = nil, next: Ordinal,
        epoch: Epoch = .zero, lines: [UInt8], into writer: inout WireWriter
    ) {
        encodeHead(
            request: request, shard: shard, isExpired: isExpired, lostAfter: lostAfter, next: next, epoch: epoch,
            lineBytes: lines.count, into: &writer)
        lines.withUnsafeBytes { writer.raw($0) }
    }

    /// Appends what precedes the lines of a frame. The caller sends so many bytes of lines after it.
    public static func encodeHead(
        request: UInt64, shard: ShardID, isExpired: Bool, lostAfter: WallTime?, next: Ordinal, epoch: Epoch,
        lineBytes: Int, into writer: inout WireWriter
    ) {
        let (count, rest) = lineBytes.quotientAndRemainder(dividingBy: PaymentNotification.size)
        precondition(rest == 0 && count <= maximumLines, "a frame has up to 2,048 whole lines")
        let start = writer.count
        writer.frameHeader(length: 0, type: .feed, request: request)
        writer.id(shard)
        writer.u16((isExpired ? 1 : 0) | (lostAfter == nil ? 0 : 2))
        writer.u16(UInt16(count))
        writer.id(epoch)
        writer.id(next)
        if let lostAfter { writer.id(lostAfter) }
        writer.patch(u32: UInt32(writer.count - start + lineBytes), at: start)
    }
}
