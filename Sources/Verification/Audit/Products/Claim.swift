import SuanpanClearingModel

extension IDWords {
    var isOfBill: Bool { debtor != 0 && instructing == 0 && isNote }
}

extension RecordBytes {
    private var hasSecret: Bool { field(at: 96, UInt64.self) != 0 }
    fileprivate var claimedKind: UInt8 { field(at: 80) }

    /// Whether the record has nothing but the id of a bill, the kind 38, the bill's terms and a secret.
    var isBill: Bool {
        act == .note && kind == Kind.bill && id.isOfBill && relatedID == IDWords() && hasSecret
            && (1...1_000_000_000_000).contains(amount) && acceptBy != 0 && field(at: 72, UInt64.self) != 0
            && isZero(but: [32..<40, 44..<46, 48..<52, 64..<88, 96..<104])
    }

    /// Whether the record has nothing but the id of a claim, the kind 34 and a secret, and, unless it closes its bill,
    /// the id and kind of a payment, a hold and an FX provider.
    var isClaim: Bool {
        guard act == .note, kind == Kind.claim, debtor != 0, instructing == 0, !id.isNote, hasSecret else {
            return false
        }
        if relatedID == IDWords() { return isZero(but: [96..<104]) }
        return relatedID.isOfPayment && (1...6_000).contains(field(at: 52, UInt16.self))
            && (1...5).contains(claimedKind) && isZero(but: [40..<44, 52..<54, 80..<81, 96..<104])
    }

    /// Whether the record has nothing but the ids of a payment and a bill, the kind 35, its sender, `acceptBy` and the
    /// bill's terms.
    var isInquiry: Bool {
        act == .note && kind == Kind.inquiry && id.isOfPayment && relatedID.isOfBill && creditor != 0 && acceptBy != 0
            && isZero(but: [32..<46, 48..<52, 64..<80])
    }

    /// Whether all other bytes after the ids are zero, apart from the kind.
    private func isZero(but fields: [Range<Int>]) -> Bool {
        (32..<EntryHead.recordSize).allSatisfy { offset in
            offset == 46 || fields.contains { $0.contains(offset) } || field(at: offset, UInt8.self) == 0
        }
    }
}

extension ShardModel {
    /// A claim is noted if it closes its bill, or if its sender may send the payment now.
    func decideClaim(_ record: RecordBytes) -> Outcome {
        let payment = record.relatedID
        if payment == IDWords() { return .noted }
        let rows = [payment.debtor, record.debtor, payment.instructing].map { accountRows.find($0) }
        guard openDays.contains(where: { $0.day == payment.day && $0.start <= ledgerTime }),
            rows.allSatisfy({ $0 >= 0 })
        else { return .notReserved }
        return missingRight(rows[0], rows[1], rows[2], kind: record.claimedKind) == nil ? .noted : .notReserved
    }
}
