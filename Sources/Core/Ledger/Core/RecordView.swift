import CSuanpanPrefetch
import SuanpanClearingModel

/// A record in an entry. Its fields are read where they are, because a copy of each record would slow apply down.
struct RecordView {
    private let base: UnsafeRawPointer

    /// The record's bytes must stay valid. They need not be aligned.
    @inline(__always)
    init(_ slot: Int, of records: UnsafeRawPointer) { base = records + slot &* Instruction.size }

    /// A copy. If only one of its fields is used, the compiler loads only this field.
    @inline(__always) var instruction: Instruction { base.loadUnaligned(as: Instruction.self) }

    @inline(__always) var id: TransactionID { instruction.id }
    @inline(__always) var relatedID: TransactionID { instruction.relatedID }
    @inline(__always) var amount: UInt64 { instruction.amount }
    @inline(__always) var creditor: ParticipantID { instruction.creditor }
    @inline(__always) var currency: UInt16 { instruction.currency }
    @inline(__always) var kindCode: UInt8 { instruction.kindCode }
    @inline(__always) var authorisedBy: AuthorisingSide { instruction.authorisedBy }
    @inline(__always) var acceptBy: UInt32 { instruction.acceptBy }
    @inline(__always) var timeoutOrReason: UInt16 { instruction.timeoutOrReason }
    @inline(__always) var act: Act? { Act(rawValue: kindCode >> 5) }

    /// Whether `Instruction.error` finds nothing wrong. It needs a copy of the record.
    @inline(never) var isValid: Bool { instruction.error == nil }

    /// Brings the record into the CPU cache. It may be past the end of the entry.
    @inline(__always)
    func prefetch() {
        suanpan_prefetch(base)
        suanpan_prefetch(base + 64)
    }

    // MARK: The body

    // The body is what an authorisation response must repeat: all but the id, the act, and the timeout or reason. It is
    // summed and compared in words of 64 bits, as docs/reference/entries.md defines it.

    private static var firstBodyWord: Int { 2 }
    private static var agreementWord: Int { 11 }

    @inline(__always)
    private func bodyWord(_ i: Int) -> UInt64 {
        let word = UInt64(littleEndian: base.loadUnaligned(fromByteOffset: i &* 8, as: UInt64.self))
        let act: UInt64 = 0x00E0_0000_0000_0000
        let timeoutOrReason: UInt64 = 0xFFFF_0000_0000_0000
        return word & ~(i == 5 ? act : i == 6 ? timeoutOrReason : 0)
    }

    /// A check of 16 bits over the body, together with the agreement number of a signing.
    ///
    /// Word i is multiplied by 2i + 1, so equal words in another order usually give another sum. The check is the top
    /// 16 bits of the last product, because these bits depend on all bits below them.
    @inline(__always)
    var bodyCheck: UInt64 {
        @inline(__always)
        func part(_ i: Int) -> UInt64 { bodyWord(i) &* UInt64(truncatingIfNeeded: 2 &* i &+ 1) }
        // Without a loop each `i` is a constant, and the choice of the mask costs nothing.
        var sum = part(2) &+ part(3) &+ part(4) &+ part(5)
        sum = sum &+ part(6) &+ part(7) &+ part(8)
        sum = sum &+ part(9) &+ part(10) &+ part(11)
        sum = sum &+ part(12) &+ part(13) &+ part(14) &+ part(15)
        return (sum &* 0x9E37_79B9_7F4A_7C15) >> 48
    }

    /// Whether two records with the same id have the same body.
    func hasSameBody(as other: RecordView) -> Bool {
        var difference: UInt64 = 0
        for i in Self.firstBodyWord..<Instruction.size / 8 where i != Self.agreementWord {
            difference |= bodyWord(i) ^ other.bodyWord(i)
        }
        guard difference == 0 else { return false }
        let own = bodyWord(Self.agreementWord)
        let others = other.bodyWord(Self.agreementWord)
        // The bank's approval of a signing fills in the agreement number. Two approvals with two numbers are different.
        return own == others || instruction.kind == .sign && (own == 0 || others == 0)
    }
}

extension Instruction {
    /// Whether two records with the same id have the same body.
    func hasSameBody(as other: Instruction) -> Bool {
        withUnsafePointer(to: self) { one in
            withUnsafePointer(to: other) { RecordView(0, of: one).hasSameBody(as: RecordView(0, of: $0)) }
        }
    }
}
