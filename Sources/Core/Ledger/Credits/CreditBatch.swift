import SuanpanClearingModel
import SuanpanWire

/// What one batch credits to one participant: the sum of the accepted payments since the last batch. In a batch of
/// totals, it is the sum of all payments so far.
///
/// A line has 24 bytes in memory and on the wire, with the fields in this order.
package struct CreditLine: Hashable, Sendable {
    package static let size = 24

    package var participant: ParticipantID
    /// The part of a total that does not fit into `amount`. 0 in all other lines.
    fileprivate var upperAmount: UInt32 = 0
    /// Sum in minor units of the participant's currency.
    package var amount: UInt64
    /// Number of payments in the sum.
    package var count: UInt64

    package init(participant: ParticipantID, amount: UInt64, count: UInt64) {
        self.participant = participant
        self.amount = amount
        self.count = count
    }

    /// A line of a batch of totals.
    init(_ total: CreditTotal) {
        participant = total.participant
        upperAmount = UInt32(truncatingIfNeeded: total.sum.amount >> 64)
        amount = UInt64(truncatingIfNeeded: total.sum.amount)
        count = total.sum.count
    }

    var sum: CreditSum { CreditSum(amount: UInt128(upperAmount) << 64 | UInt128(amount), count: count) }
}

/// Credits from one shard to another. Once a batch is closed, it has a number and never changes.
///
/// Nodes send `bytes` to each other, and the destination writes the same bytes to its log. They are shared, not copied.
/// `hash` is computed over exactly these bytes. Every batch contains the hash of the batch before. So the destination
/// notices if a batch does not continue the batches that it has applied.
package struct CreditBatch: Hashable, Sendable {
    /// Size of the head before the lines, in bytes.
    package static let headerSize = 56
    /// Largest number of lines in a batch. With them the batch has 64 KiB, and fits into the sections of an entry.
    package static let maximumLines = 2_728
    static let maximumBytes = headerSize + maximumLines * CreditLine.size

    package let source: ShardID
    package let destination: ShardID
    /// The version of the entry that closed it. The destination applies the batch only when it has this version too.
    package let version: ClusterVersion
    package let number: BatchNumber
    /// The entry in the source's log that closed the batch.
    package let sourceIndex: LogIndex
    package let sourceTerm: Term
    /// The destination applies the batch only after it has all changes of the directory up to this version.
    package let directoryVersion: DirectoryVersion
    /// Hash of the batch before; 0 for the first batch.
    package let previousHash: UInt64
    /// All lines are credits of this window. The destination applies the batch only when it has this window too. 0: the
    /// lines are totals.
    package let window: WindowID
    /// No credits of this window, or of earlier windows, follow in later batches. In a batch of totals, this is a
    /// participant: see `notifiedThrough`.
    package let completeThrough: WindowID
    /// A batch without lines only says up to which window the credits are complete.
    package let lineCount: Int
    /// SipHash-1-3 of `bytes`. The key is the cluster id.
    package let hash: UInt64
    package let bytes: Slab

    package func hash(into hasher: inout Hasher) { hasher.combine(hash) }

    /// Closes a batch with these lines. They must be in strictly ascending order of participants.
    package init(
        source: ShardID, destination: ShardID, number: BatchNumber, sourceIndex: LogIndex, sourceTerm: Term,
        directoryVersion: DirectoryVersion, previousHash: UInt64, window: WindowID, completeThrough: WindowID,
        lines: [CreditLine], key: SipHash, version: ClusterVersion = .first
    ) {
        precondition(lines.count <= Self.maximumLines, "a batch has at most \(Self.maximumLines) lines")
        var writer = SlabBuilder(capacity: Self.headerSize + lines.count * CreditLine.size)
        writer.id(source)
        writer.id(destination)
        writer.u16(UInt16(lines.count))
        writer.u16(UInt16(version.rawValue))
        writer.id(number)
        writer.id(sourceIndex)
        writer.id(sourceTerm)
        writer.id(directoryVersion)
        writer.u64(previousHash)
        writer.id(window)
        writer.id(completeThrough)
        lines.withUnsafeBytes { writer.append($0) }
        bytes = writer.seal()
        hash = key.hash(bytes)
        self.source = source
        self.destination = destination
        self.version = version
        self.number = number
        self.sourceIndex = sourceIndex
        self.sourceTerm = sourceTerm
        self.directoryVersion = directoryVersion
        self.previousHash = previousHash
        self.window = window
        self.completeThrough = completeThrough
        lineCount = lines.count
    }

    /// Reads and checks a batch from `bytes`, which must contain nothing else. Copies the bytes.
    package init(decoding bytes: UnsafeRawBufferPointer, key: SipHash) throws(WireError) {
        var reader = WireReader(bytes)
        source = try reader.id()
        destination = try reader.id()
        lineCount = try Self.check(bytes)
        _ = try reader.u16()
        version = ClusterVersion(field: try reader.u16())
        number = try reader.id()
        sourceIndex = try reader.id()
        sourceTerm = try reader.id()
        directoryVersion = try reader.id()
        previousHash = try reader.u64()
        window = try reader.id()
        completeThrough = try reader.id()
        self.bytes = Slab(copying: bytes)
        hash = key.hash(bytes)
    }

    /// Checks the structure of a batch without copying or hashing it. Returns the number of lines.
    static func check(_ bytes: UnsafeRawBufferPointer) throws(WireError) -> Int {
        var reader = WireReader(bytes)
        let source = try reader.u16()
        guard (1...UInt16(Limits.maximumShards)).contains(source) else {
            throw .invalid(field: "source shard", value: UInt64(source))
        }
        let destination = try reader.u16()
        guard (1...UInt16(Limits.maximumShards)).contains(destination), destination != source else {
            throw .invalid(field: "destination shard", value: UInt64(destination))
        }
        let count = Int(try reader.u16())
        guard count <= maximumLines else { throw .invalid(field: "credit lines", value: UInt64(count)) }
        let version = try reader.u16()
        try reader.check(ClusterVersion(field: version).isKnown, "version of a credit batch", version)
        let number = try reader.u64()
        guard BatchNumber(number).count > 0, number >> 63 == 0 else {
            throw .invalid(field: "batch number", value: number)
        }
        _ = try reader.raw(headerSize - 24)
        let isTotals = try reader.u32() == 0
        _ = try reader.u32()
        guard reader.left == count * CreditLine.size else {
            throw reader.left < count * CreditLine.size
                ? .truncated(wanted: count * CreditLine.size, left: reader.left)
                : .trailingBytes(reader.left - count * CreditLine.size)
        }
        var before: CreditLine?
        for position in 0..<count {
            let line = bytes.loadUnaligned(fromByteOffset: headerSize + position * CreditLine.size, as: CreditLine.self)
            guard line.participant != .none else { throw .invalid(field: "creditor", value: 0) }
            guard isTotals || line.upperAmount == 0 else {
                throw .invalid(field: "credit reserved", value: UInt64(line.upperAmount))
            }
            guard line.count > 0 else { throw .invalid(field: "credit count", value: 0) }
            if let before, before.participant >= line.participant {
                throw .invalid(field: "credit line order", value: UInt64(line.participant.rawValue))
            }
            before = line
        }
        return count
    }

    /// The line at `position`, which must be below `lineCount`.
    package subscript(position: Int) -> CreditLine {
        precondition(position >= 0 && position < lineCount, "a line beyond the batch")
        return bytes.bytes.loadUnaligned(
            fromByteOffset: Self.headerSize + position * CreditLine.size, as: CreditLine.self)
    }

    package var lines: [CreditLine] { (0..<lineCount).map { self[$0] } }

    /// Whether a line says how much the source has paid so far, and not how much more it pays now.
    package var isTotals: Bool { window == .zero }
    /// In a batch of totals: all participants of the destination up to this one are covered. Without a line, the source
    /// has paid nothing to them.
    var notifiedThrough: ParticipantID { ParticipantID(completeThrough.rawValue) }

    /// The cursor of a destination after it has applied this batch.
    package var cursor: CreditCursor {
        CreditCursor(number: number, sourceIndex: sourceIndex, sourceTerm: sourceTerm, hash: hash)
    }
}

/// Names one batch in the stream from a source to a destination, usually the last batch that was applied.
package struct CreditCursor: WireStruct, Hashable {
    package var number: BatchNumber
    package var sourceIndex: LogIndex
    package var sourceTerm: Term
    package var hash: UInt64

    /// The cursor before the first batch.
    package static let start = CreditCursor(number: .zero, sourceIndex: .zero, sourceTerm: .zero, hash: 0)
    package static let blank = start

    /// The cursor before the first batch of an epoch.
    package static func start(of epoch: Epoch) -> CreditCursor {
        CreditCursor(number: .start(of: epoch), sourceIndex: .zero, sourceTerm: .zero, hash: 0)
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&number)
        try coder.check(number.rawValue >> 63 == 0, "batch number", number.rawValue)
        try coder.field(&sourceIndex)
        try coder.field(&sourceTerm)
        try coder.field(&hash)
    }
}

/// The message with which a destination confirms that it has applied every batch up to the cursor.
package struct CreditConfirmation: WireStruct, Hashable {
    package var source: ShardID
    package var destination: ShardID
    package var cursor: CreditCursor

    package init(source: ShardID, destination: ShardID, cursor: CreditCursor) {
        self.source = source
        self.destination = destination
        self.cursor = cursor
    }

    package static let blank = CreditConfirmation(source: .directory, destination: .directory, cursor: .blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&source)
        try coder.field(&destination)
        try coder.zeros(4, "confirmation reserved")
        for shard in [source, destination] {
            try coder.check(
                (1...UInt16(Limits.maximumShards)).contains(shard.rawValue), "confirmation shard", shard.rawValue)
        }
        try coder.field(&cursor)
    }
}
