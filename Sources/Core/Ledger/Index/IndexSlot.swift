import SuanpanClearingModel
import SuanpanWire

/// What identifies a slot or a refund row, in memory and in sorted runs.
package struct IndexKey: Hashable, Sendable, BitwiseCopyable {
    package var fingerprint: UInt64
    /// The top bits of the item's word, in their place there: 8 more bits of an id's hash, or the 16 bits of the
    /// original's day.
    package var tag: UInt64

    package init(fingerprint: UInt64, tag: UInt64) {
        self.fingerprint = fingerprint
        self.tag = tag
    }
}

/// A slot or a refund row as a look-up finds it. A slot has only the word.
package struct IndexItem: Hashable, Sendable {
    package var word: UInt64
    package var amount: UInt64
    package var refunded: UInt64

    package init(word: UInt64, amount: UInt64 = 0, refunded: UInt64 = 0) {
        self.word = word
        self.amount = amount
        self.refunded = refunded
    }

    package var ordinal: Ordinal { Ordinal(word & IndexSlot.ordinalMask) }
}

/// One slot of the transaction index, 16 bytes: fingerprint (64), then ordinal (48), outcome (8) and tag (8).
package struct IndexSlot: Hashable, Sendable, BitwiseCopyable {
    @inline(__always) static var ordinalMask: UInt64 { 1 << 48 - 1 }
    @inline(__always) static var tagMask: UInt64 { 0xFF << 56 }

    package var fingerprint: UInt64
    /// 0 in a free slot. A used slot never has 0 here, because no outcome has the code 0.
    package var word: UInt64

    @inline(__always)
    init(fingerprint: UInt64, word: UInt64) {
        self.fingerprint = fingerprint
        self.word = word
    }

    @inline(__always)
    package init(_ key: IndexKey, ordinal: Ordinal, outcome: Outcome) {
        self.init(fingerprint: key.fingerprint, word: ordinal.rawValue | UInt64(outcome.rawValue) << 48 | key.tag)
    }

    package var key: IndexKey { IndexKey(fingerprint: fingerprint, tag: word & Self.tagMask) }
    package var ordinal: Ordinal { Ordinal(word & Self.ordinalMask) }
    var outcomeCode: UInt8 { UInt8(truncatingIfNeeded: word >> 48) }
    package var outcome: Outcome? { Outcome(rawValue: outcomeCode) }

    /// Whether the slot is final, and was written before this ordinal.
    @inline(__always)
    func isFinal(below ordinal: UInt64) -> Bool {
        word & Self.ordinalMask < ordinal && outcomeCode != Outcome.reserved.rawValue
    }

    /// What this slot adds to the digest of the index. That is a sum, so it does not depend on the order of slots.
    @inline(__always)
    var digest: UInt64 { Self.digest(fingerprint, word) }

    @inline(__always)
    static func digest(_ first: UInt64, _ second: UInt64) -> UInt64 {
        let mixed = (first ^ (second &* 0x9E37_79B9_7F4A_7C15)) &* 0xBF58_476D_1CE4_E5B9
        return mixed ^ mixed >> 31
    }
}

/// Computes the fingerprint of a transaction id: SipHash-1-3 of its 16 bytes. The key comes from the cluster's secret.
package struct Fingerprint: Sendable {
    let key: SipHash
    let mask: UInt64

    /// - Parameter mask: the bits of a fingerprint that are kept; see `LedgerOptions.fingerprintMask`.
    package init(secret: ClusterSecret, mask: UInt64 = .max) {
        key = SipHash(.fingerprints, of: secret)
        self.mask = mask
    }

    @inline(__always)
    package func callAsFunction(_ id: TransactionID) -> UInt64 { key.hash(id.parties, id.dayAndSequence) & mask }

    @inline(__always)
    package func key(_ id: TransactionID) -> IndexKey { IndexKey(fingerprint: self(id), tag: tag(id)) }

    /// Among a billion ids, two have the same fingerprint on one day in 37. With the tag, that is once in 26 years.
    /// Under a mask the tag is the day, so that only the ids of one day collide.
    @inline(__always)
    func tag(_ id: TransactionID) -> UInt64 {
        guard mask == .max else { return id.dayAndSequence << 56 }
        return ((id.parties &* 0x9E37_79B9_7F4A_7C15 &+ id.dayAndSequence) &* 0xBF58_476D_1CE4_E5B9) & IndexSlot.tagMask
    }
}
