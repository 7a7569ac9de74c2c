import ClearingModel

extension UnsafeRawPointer {
    /// Word `i` of the record at this address. A record has 16 words of 64 bits.
    @inline(__always)
    func word(_ i: Int) -> UInt64 { UInt64(littleEndian: loadUnaligned(fromByteOffset: i &* 8, as: UInt64.self)) }
}

/// Word `i` of a record's body. The body is what an authorisation response must repeat. It has the words from 2 on,
/// without the act (the upper three bits of the kind) and without bytes 54 and 55. The agreement number of a signing
/// comes only with the bank's approval, and only `hasSameBody` knows that.
@inline(__always)
private func body(_ record: UnsafeRawPointer, _ i: Int) -> UInt64 {
    switch i {
    case 5: record.word(5) & 0xFF1F_FFFF_FFFF_FFFF
    case 6: record.word(6) & 0x0000_FFFF_FFFF_FFFF
    default: record.word(i)
    }
}

/// A check of 16 bits over a record's body, together with the agreement number of a signing.
///
/// Word i is multiplied by 2i + 1, so equal words in another order usually give another sum. The check is the top 16
/// bits of the last product, because these bits depend on all bits below them.
@inline(__always)
func bodyCheck(_ record: UnsafeRawPointer) -> UInt64 {
    @inline(__always)
    func part(_ i: Int) -> UInt64 { body(record, i) &* UInt64(truncatingIfNeeded: 2 &* i &+ 1) }
    // Without a loop each `i` is a constant, and the `switch` in `body` costs nothing.
    var sum = part(2) &+ part(3) &+ part(4) &+ part(5)
    sum = sum &+ part(6) &+ part(7) &+ part(8)
    sum = sum &+ part(9) &+ part(10) &+ part(11)
    sum = sum &+ part(12) &+ part(13) &+ part(14) &+ part(15)
    return (sum &* 0x9E37_79B9_7F4A_7C15) >> 48
}

extension Instruction {
    /// Whether two records with the same id have the same body.
    func hasSameBody(as other: Instruction) -> Bool {
        if hasSameWords(as: other) { return true }
        // The bank's approval of a signing fills in the agreement number. Two approvals with two numbers are different.
        guard kind == .sign, agreement == 0 || other.agreement == 0 else { return false }
        var filled = self
        filled.agreement = other.agreement
        return filled.hasSameWords(as: other)
    }

    private func hasSameWords(as other: Instruction) -> Bool {
        withBytes { mine in
            other.withBytes { theirs in
                guard let mine = mine.baseAddress, let theirs = theirs.baseAddress else { return false }
                var difference: UInt64 = 0
                for i in 2..<Instruction.size / 8 { difference |= body(mine, i) ^ body(theirs, i) }
                return difference == 0
            }
        }
    }
}
