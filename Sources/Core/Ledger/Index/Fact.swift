import SuanpanClearingModel

/// What a leader has found below the horizon for one record of an entry. In the entry it has the same 24 bytes as here.
///
/// Apply never reads a disk. It treats everything below the horizon as absent, unless a fact names it.
package struct Fact: Hashable, Sendable, BitwiseCopyable {
    package static let size = 24

    package enum Kind: UInt16, Sendable {
        /// The final slot of the record's own id.
        case id = 1
        /// The final slot of the payment that a note is about.
        case notedPayment = 2
        /// The row of a refund.
        case row = 3
    }

    /// The position of the record in its entry or request.
    package var record: UInt16
    var kindCode: UInt16
    var reserved: UInt32 = 0
    /// The word of a slot, or the stated amount of a row.
    var first: UInt64
    /// 0, or the sum of a row.
    var second: UInt64

    static var none: Fact { Fact(record: 0, kindCode: 0, first: 0, second: 0) }

    /// The slot, if the fact is of this kind.
    @inline(__always)
    func slot(_ kind: Kind) -> IndexSlot? { kindCode == kind.rawValue ? IndexSlot(fingerprint: 0, word: first) : nil }

    var row: RefundSum? { kindCode == Kind.row.rawValue ? RefundSum(amount: first, refunded: second) : nil }

    func isValid(horizon: Ordinal) -> Bool {
        guard reserved == 0 else { return false }
        if let row { return row.refunded <= row.amount }
        guard let slot = slot(.id) ?? slot(.notedPayment) else { return false }
        return second == 0 && slot.outcome != nil && slot.outcome != .reserved && slot.ordinal < horizon
    }
}

extension Fact {
    package init(_ kind: Kind, _ item: IndexItem, record: Int) {
        self.init(
            record: UInt16(record), kindCode: kind.rawValue, first: kind == .row ? item.amount : item.word,
            second: item.refunded)
    }
}

/// Goes through the facts of an entry, together with its records.
struct FactCursor {
    private var rest: UnsafeRawBufferPointer
    /// The record of the next fact; −1 = no fact is left.
    private(set) var nextRecord: Int

    init(_ facts: UnsafeRawBufferPointer) {
        rest = facts
        nextRecord = facts.isEmpty ? -1 : Int(facts.loadUnaligned(as: Fact.self).record)
    }

    mutating func take() -> Fact {
        defer { self = FactCursor(UnsafeRawBufferPointer(rebasing: rest[Fact.size...])) }
        return rest.loadUnaligned(as: Fact.self)
    }
}
