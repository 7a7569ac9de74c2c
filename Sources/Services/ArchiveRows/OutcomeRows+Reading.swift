import SuanpanClearingModel
import SuanpanWire

extension OutcomeRows {
    private static let outcomeCodes = codes(outcomes)
    private static let kindCodes = codes(kinds)

    private static func codes(_ names: [[UInt8]]) -> [String: UInt8] {
        Dictionary(zip(names.map { String(decoding: $0, as: UTF8.self) }, 0...UInt8.max)) { first, _ in first }
    }

    /// The inverse of `csv`. `nil` if a row has an outcome or a kind that this version does not know.
    package static func lines(_ csv: ArraySlice<UInt8>) -> [PaymentNotification]? {
        let rows = csv.split(separator: UInt8(ascii: "\n"))
        let lines = rows.compactMap(line)
        return lines.count == rows.count ? lines : nil
    }

    /// Reads one row. No field has a comma or a quote.
    private static func line(_ row: ArraySlice<UInt8>) -> PaymentNotification? {
        var fields = row.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)[...]
        func text() -> String { String(decoding: fields.popFirst() ?? [], as: UTF8.self) }
        func number<Value: FixedWidthInteger>() -> Value { Value(truncatingIfNeeded: Int64(text()) ?? 0) }
        func id<Value: Identifier>() -> Value { Value(rawValue: number()) }

        let place: (window: WindowID, shard: ShardID, index: LogIndex, slot: UInt16) = (id(), id(), id(), number())
        var decision = Decision(
            outcome: .accepted, status: .decided, slot: place.slot, window: place.window, index: place.index,
            shard: place.shard, ledgerTime: id())
        guard let outcome = outcomeCodes[text()], let kind = kindCodes["\(text()),\(text())"],
            let side = sides.firstIndex(of: text())
        else { return nil }
        let currency = text()
        var record = Instruction.queryOrVoid(
            TransactionID(debtor: id(), instructing: id(), day: id(), sequence: number()))
        decision.outcomeCode = outcome
        record.kindCode = kind
        record.authorisedBy = AuthorisingSide(rawValue: UInt8(side))
        record.currency = CurrencyCode(letters: currency)?.number ?? UInt16(currency) ?? 0
        record.creditor = id()
        record.amount = number()
        record.debtorAccount = number()
        record.creditorAccount = number()
        record.merchant = number()
        record.reference = number()
        record.agreement = number()
        record.purpose = number()
        record.acceptBy = number()
        record.timeoutOrReason = number()
        if record.act == .reject { record.timeoutOrReason = UInt16(outcome) }
        let digits = fields.popFirst() ?? []
        withUnsafeMutableBytes(of: &record.digest) { bytes in
            for (place, digit) in digits.prefix(64).enumerated() {
                bytes[place / 2] = bytes[place / 2] << 4 | (digit & 15 + (digit > 57 ? 9 : 0))
            }
        }

        let related = TransactionID(text()) ?? .none
        let own: (original: UInt64, maximum: UInt64, until: BusinessDay) = (number(), number(), id())
        let hold: UInt16 = number()
        let amount: UInt64 = number()
        let payee: UInt64 = number()
        let provider: UInt64 = number()
        record.bill = TransactionID(text())
        switch record.kind {
        case .notice: record.relatedID = related
        case .refund:
            record.relatedID = related
            record.agreement = own.original
        case .sign:
            record.relatedID.parties = own.maximum
            record.relatedID.dayAndSequence = UInt64(own.until.rawValue)
        case .note: record.relatedID = related
        case .claim:
            record.relatedID = related
            record.purpose = hold
        case .payout where related != .none:
            record.debtorAccount = related.parties
            record.reference = related.dayAndSequence
        case .gatewayPayment where amount != 0:
            record.merchant = payee | provider << 32
            record.reference = amount
        default: break
        }
        return PaymentNotification(decision, record)
    }
}
