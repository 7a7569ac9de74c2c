import SuanpanClearingModel

/// A record in an entry, field by field (docs/reference/protocol.md, "submit"). The file of a product adds its fields.
struct RecordBytes {
    enum Act: UInt8 { case payment, note, approval, cancellation, decline, unknown5, expiry, unknown7 }
    enum Authoriser { case nobody, debtor, creditor, unknown }

    /// The kinds that have rules of their own, without the act.
    enum Kind {
        static let deposit: UInt8 = 6
        static let withdrawal: UInt8 = 7
        static let refund: UInt8 = 8
        static let signing: UInt8 = 9
        // With the act `note`:
        static let queryOrVoid: UInt8 = 0
        static let resumption: UInt8 = 1
        static let claim: UInt8 = 2
        static let inquiry: UInt8 = 3
        static let bill: UInt8 = 6
        static let notice: UInt8 = 10
    }

    private let base: UnsafeRawPointer

    /// The 128 bytes at `base` must stay valid.
    init(_ base: UnsafeRawPointer) { self.base = base }

    @inline(__always)
    func field<T: FixedWidthInteger & BitwiseCopyable>(at offset: Int, _: T.Type = T.self) -> T {
        T(littleEndian: base.loadUnaligned(fromByteOffset: offset, as: T.self))
    }

    @inline(__always) var id: IDWords { IDWords(parties: field(at: 0), dayAndSequence: field(at: 8)) }
    @inline(__always) var debtor: UInt64 { id.debtor }
    @inline(__always) var instructing: UInt64 { id.instructing }
    @inline(__always) var relatedID: IDWords { IDWords(parties: field(at: 16), dayAndSequence: field(at: 24)) }
    @inline(__always) var amount: UInt64 { field(at: 32) }
    @inline(__always) var creditor: UInt64 { UInt64(field(at: 40, UInt32.self)) }
    @inline(__always) var currency: UInt16 { field(at: 44) }
    @inline(__always) var kind: UInt8 { field(at: 46) & 31 }
    @inline(__always) var act: Act { Act(rawValue: field(at: 46) >> 5)! }
    @inline(__always) var authorisedBy: Authoriser {
        let flag: UInt8 = field(at: 47)
        return flag == 0 ? .nobody : flag == 1 ? .debtor : flag == 2 ? .creditor : .unknown
    }
    @inline(__always) var acceptBy: UInt64 { UInt64(field(at: 48, UInt32.self)) }
    @inline(__always) var timeoutOrReason: UInt64 { UInt64(field(at: 54, UInt16.self)) }
    @inline(__always) var agreement: UInt64 { field(at: 88) }

    /// The participant that must authorise the payment. Valid only if the payment needs authorisation.
    var authoriser: UInt64 { authorisedBy == .debtor ? debtor : creditor }

    /// Whether all fields are zero but the two ids and the kind.
    var hasOnlyIDs: Bool { (32..<EntryHead.recordSize).allSatisfy { $0 == 46 || field(at: $0, UInt8.self) == 0 } }

    /// Whether the record has nothing but an id and the kind 32.
    var isQueryOrVoid: Bool {
        act == .note && kind == Kind.queryOrVoid && !id.isNote && relatedID == IDWords() && hasOnlyIDs
    }

    /// The body is in the words 2 to 15. The act in word 5, and bytes 54 and 55 in word 6, do not belong to it.
    @inline(__always)
    private func bodyWord(_ i: Int) -> UInt64 {
        field(at: i &* 8) & (i == 5 ? 0xFF1F_FFFF_FFFF_FFFF : i == 6 ? 0x0000_FFFF_FFFF_FFFF : UInt64.max)
    }

    /// The 16-bit checksum of the body, and of a signing's agreement number, which the index contains.
    @inline(__always)
    var bodyCheck: UInt64 {
        var sum: UInt64 = 0
        for i in 2..<16 { sum = sum &+ bodyWord(i) &* UInt64(2 &* i &+ 1) }
        return (sum &* 0x9E37_79B9_7F4A_7C15) >> 48
    }

    /// Whether the record has the same body as a reserved payment.
    func hasBody(of payment: Instruction) -> Bool {
        var payment = payment
        // The bank gives a signing its agreement number.
        if kind == Kind.signing { payment.agreement = agreement }
        return withUnsafePointer(to: payment) { other in
            (2..<16).allSatisfy { bodyWord($0) == RecordBytes(other).bodyWord($0) }
        }
    }

    /// A copy of the record.
    var instruction: Instruction { base.loadUnaligned(as: Instruction.self) }
}
