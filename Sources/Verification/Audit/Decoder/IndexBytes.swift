import SuanpanClearingModel

/// A slot of the index, as memtables and sorted runs have it (docs/reference/entries.md, "The index").
struct Slot: Hashable {
    static let size = 16

    var fingerprint: UInt64
    /// Ordinal (48 bits), outcome (8) and tag (8).
    var word: UInt64

    var ordinal: UInt64 { word & (1 << 48 - 1) }
    var outcome: UInt8 { UInt8(truncatingIfNeeded: word >> 48) }
    /// Fingerprint and tag in one word.
    var key: UInt64 { fingerprint ^ word & (0xFF << 56) }

    /// Sums of these numbers show whether two sets of slots are equal, in whatever order they come.
    @inline(__always)
    var digest: UInt64 { ShardModel.mixed(ShardModel.mixed(0, fingerprint), word) }
}

/// A version of a refund row, as memtables and sorted runs have it.
struct EncodedRefundRow {
    static let size = 32

    /// The fingerprint and the original's day in one word.
    var key: UInt64
    var version: RefundBook.Version

    init(_ bytes: UnsafeRawBufferPointer) {
        let word: UInt64 = bytes.little(8)
        key = bytes.little(0) ^ word & (0xFFFF << 48)
        let sum = RefundBook.Sum(amount: bytes.little(16), refunded: bytes.little(24))
        version = RefundBook.Version(ordinal: word & (1 << 48 - 1), sum: sum)
    }
}

/// What a leader says it has found below the horizon for one record.
struct FactBytes {
    enum Kind: UInt16 { case id = 1, notedPayment, row }

    static let size = 24

    var record: Int
    var kind: Kind
    /// The word of a slot, or the amount of a row.
    var first: UInt64
    /// The refunded sum of a row.
    var second: UInt64

    init(_ reader: inout ByteReader, horizon: UInt64) throws(DecodeError) {
        record = Int(try reader.take(UInt16.self))
        guard let kind = Kind(rawValue: try reader.take()) else { throw DecodeError("a fact of an unknown kind") }
        self.kind = kind
        try reader.zero(UInt32.self, "a fact's reserved field")
        first = try reader.take()
        second = try reader.take()
        let slot = Slot(fingerprint: 0, word: first)
        let isFinal = Outcome(rawValue: slot.outcome).map { $0 != .reserved } ?? false
        guard kind == .row ? second <= first : second == 0 && isFinal && slot.ordinal < horizon else {
            throw DecodeError("the fact for record \(record) is malformed")
        }
    }
}
