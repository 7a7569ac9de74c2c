import ClearingModel

/// One slot of the transaction index, 16 bytes: fingerprint (64), then ordinal (40), outcome (8) and body check (16).
package struct IndexSlot: Hashable, Sendable, BitwiseCopyable {
    package var fingerprint: UInt64
    /// 0 in a free slot. A used slot never has 0 here, because no outcome has the code 0.
    package var word: UInt64

    @inline(__always)
    init(fingerprint: UInt64, word: UInt64) {
        self.fingerprint = fingerprint
        self.word = word
    }

    package init(fingerprint: UInt64, ordinal: Ordinal, outcome: Outcome, bodyCheck: UInt16) {
        self.init(
            fingerprint: fingerprint,
            word: IndexSlot.word(ordinal: ordinal.rawValue, outcome: outcome.rawValue, check: UInt64(bodyCheck)))
    }

    @inline(__always)
    static func word(ordinal: UInt64, outcome: UInt8, check: UInt64) -> UInt64 {
        ordinal | UInt64(outcome) << 40 | check << 48
    }

    package var ordinal: Ordinal { Ordinal(word & ((1 << 40) - 1)) }
    var outcomeCode: UInt8 { UInt8(truncatingIfNeeded: word >> 40) }
    package var outcome: Outcome? { Outcome(rawValue: outcomeCode) }

    /// What this slot adds to the digest of its partition. That is a sum, so it does not depend on the order of slots.
    @inline(__always)
    var digest: UInt64 {
        let mixed = (fingerprint ^ (word &* 0x9E37_79B9_7F4A_7C15)) &* 0xBF58_476D_1CE4_E5B9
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

    package func callAsFunction(_ id: TransactionID) -> UInt64 {
        self(UInt64(id.debtor.rawValue) | UInt64(id.instructing.rawValue) << 32, id.dayAndSequence)
    }

    @inline(__always)
    func callAsFunction(_ parties: UInt64, _ dayAndSequence: UInt64) -> UInt64 {
        key.hash(parties, dayAndSequence) & mask
    }
}
