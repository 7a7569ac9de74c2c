import ClearingModel

/// A record in an entry, field by field (docs/reference/protocol.md, "submit").
struct RecordBytes {
    /// What does not belong to the body: the act in word 5, and bytes 54 and 55 in word 6.
    private static let actBits: UInt64 = 0x00E0_0000_0000_0000
    private static let timeoutBits: UInt64 = 0xFFFF_0000_0000_0000

    private let base: UnsafeRawPointer

    /// The 128 bytes at `base` must stay valid.
    init(_ base: UnsafeRawPointer) { self.base = base }

    @inline(__always)
    func word(_ at: Int) -> UInt64 {
        UInt64(littleEndian: base.loadUnaligned(fromByteOffset: at &* 8, as: UInt64.self))
    }

    @inline(__always)
    var id: IDWords { IDWords(parties: word(0), dayAndSequence: word(1)) }
    @inline(__always)
    var debtor: UInt64 { word(0) & 0xFFFF_FFFF }
    @inline(__always)
    var instructing: UInt64 { word(0) >> 32 }
    @inline(__always)
    var amount: UInt64 { word(4) }
    @inline(__always)
    var creditor: UInt64 { word(5) & 0xFFFF_FFFF }
    @inline(__always)
    var currency: UInt16 { UInt16(truncatingIfNeeded: word(5) >> 32) }
    /// The kind without the act.
    @inline(__always)
    var kind: UInt64 { word(5) >> 48 & 31 }
    /// Whether it is a deposit or a withdrawal.
    @inline(__always)
    var isCash: Bool { kind == 6 || kind == 7 }
    @inline(__always)
    var act: UInt64 { word(5) >> 53 & 7 }
    @inline(__always)
    var flags: UInt64 { word(5) >> 56 }
    @inline(__always)
    var acceptBy: UInt64 { word(6) & 0xFFFF_FFFF }
    /// Bytes 54 and 55.
    @inline(__always)
    var timeoutOrReason: UInt64 { word(6) >> 48 }
    @inline(__always)
    var agreement: UInt64 { word(11) }

    /// The 16-bit checksum of the body, and of a signing's agreement number, which the index contains.
    @inline(__always)
    var bodyCheck: UInt64 {
        var sum = 0 &- (word(5) & Self.actBits) &* 11 &- (word(6) & Self.timeoutBits) &* 13
        for i in 2..<16 { sum = sum &+ word(i) &* UInt64(2 &* i &+ 1) }
        return (sum &* 0x9E37_79B9_7F4A_7C15) >> 48
    }

    /// Whether the record has the same body as a reserved payment.
    func hasBody(of payment: Instruction) -> Bool {
        withUnsafeBytes(of: payment) { bytes in
            (2..<16).allSatisfy { at in
                // The bank gives a signing its agreement number.
                if at == 11, kind == 9 { return true }
                let outside: UInt64 = at == 5 ? Self.actBits : at == 6 ? Self.timeoutBits : 0
                let other: UInt64 = bytes.little(at * 8)
                return (word(at) ^ other) & ~outside == 0
            }
        }
    }

    /// The highest bit of the sequence, which only notes have.
    @inline(__always)
    private var noteBit: UInt64 { word(1) >> 63 }
    /// Whether the related id has a debtor and an instructing participant, and is not that of a note.
    private var namesPayment: Bool {
        let (debtor, instructing, noteBit) = (word(2) & 0xFFFF_FFFF, word(2) >> 32, word(3) >> 63)
        return debtor != 0 && instructing != 0 && noteBit == 0
    }

    /// Whether the fields of a payment are right that only some kinds have.
    var hasRightOwnFields: Bool {
        if noteBit != 0 { return false }
        if kind == 8 { return namesPayment && word(2) & 0xFFFF_FFFF == creditor && instructing == debtor }
        guard kind == 9 else { return word(2) | word(3) == 0 }
        let hasNumber = agreement != 0
        return flags == 1 && word(3) >> 16 == 0 && hasNumber == (act == 2)
    }

    /// Whether the record has nothing but an id and the kind 32.
    var isQueryOrVoid: Bool {
        word(5) == 32 << 48 && noteBit == 0 && (2..<16).allSatisfy { $0 == 5 || word($0) == 0 }
    }

    /// Whether the record has nothing but the id of a note, the kind 33, and the id of another payment.
    var isNote: Bool {
        guard word(5) == 33 << 48, noteBit == 1, namesPayment else { return false }
        let namesItself = word(2) == word(0) && word(3) == notedPayment.dayAndSequence
        return !namesItself && (4..<16).allSatisfy { $0 == 5 || word($0) == 0 }
    }

    /// The payment that a note is about.
    var notedPayment: IDWords { IDWords(parties: word(0), dayAndSequence: word(1) & ~(1 << 63)) }

    /// A copy of the record.
    var instruction: Instruction {
        var copy = Instruction.queryOrVoid(.none)
        withUnsafeMutableBytes(of: &copy) {
            $0.copyMemory(from: UnsafeRawBufferPointer(start: base, count: EntryHead.recordSize))
        }
        return copy
    }
}
