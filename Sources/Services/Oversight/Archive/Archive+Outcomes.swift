import ClearingModel
import Text
import Wire

/// The archive in place of the feed, for the days that the cluster no longer keeps.
extension Archive {
    /// Passes outcomes to `receive` as the feed has sent them, in no particular order.
    ///
    /// - Parameter condition: SQL about the view `outcomes`.
    package func outcomes(where condition: String, receive: ([FeedLine]) -> Void) async throws {
        let encodings = ["DATE": "$ - DATE '1970-01-01'", "TIMESTAMP": "epoch_us($)", "BLOB": "hex($)"]
        let columns = Columns.outcomes.all.map { (encodings[$0.type] ?? "$").replacing("$", with: $0.name) }
        let sql = "SELECT \(columns.joined(separator: ", ")) FROM outcomes WHERE \(condition)"
        var text: [UInt8] = []
        try await run(sql, arguments: ["-csv", "-noheader", "-nullvalue", ""]) { more in
            text += more
            guard let end = text.lastIndex(of: UInt8(ascii: "\n")) else { return }
            receive(try text[..<end].split(separator: UInt8(ascii: "\n")).map(Self.line))
            text.removeSubrange(...end)
        }
    }

    package func outcome(of id: TransactionID) async throws -> FeedLine? {
        let condition = """
            day = DATE '1970-01-01' + \(id.day.rawValue) AND debtor = \(id.debtor)
            AND instructing = \(id.instructing) AND sequence = \(id.sequence)
            """
        var found: FeedLine?
        try await outcomes(where: condition) { found = $0.first ?? found }
        return found
    }

    private static let outcomeCodes = codes(OutcomeRows.outcomes)
    private static let kindCodes = codes(OutcomeRows.kinds)

    private static func codes(_ names: [[UInt8]]) -> [String: UInt8] {
        Dictionary(zip(names.map { String(decoding: $0, as: UTF8.self) }, 0...UInt8.max)) { first, _ in first }
    }

    /// The inverse of `OutcomeRows`. No field has a comma or a quote.
    private static func line(_ row: ArraySlice<UInt8>) throws -> FeedLine {
        var fields = row.split(separator: UInt8(ascii: ","), omittingEmptySubsequences: false)[...]
        func text() -> String { String(decoding: fields.popFirst() ?? [], as: UTF8.self) }
        func number<Value: FixedWidthInteger>() -> Value { Value(truncatingIfNeeded: Int64(text()) ?? 0) }
        func id<Value: Identifier>() -> Value { Value(rawValue: number()) }

        let place: (window: WindowID, shard: ShardID, index: LogIndex, slot: UInt16) = (id(), id(), id(), number())
        var decision = Decision(
            outcome: .accepted, status: .decided, slot: place.slot, window: place.window, index: place.index,
            shard: place.shard, ledgerTime: id())
        guard let outcome = outcomeCodes[text()], let kind = kindCodes["\(text()),\(text())"],
            let side = OutcomeRows.sides.firstIndex(of: text())
        else { throw OversightError.invalid("the archive has an outcome that this version does not know") }
        let currency = text()
        var record = Instruction.queryOrVoid(
            TransactionID(debtor: id(), instructing: id(), day: id(), sequence: number()))
        (decision.outcomeCode, record.kindCode) = (outcome, kind)
        record.authorisedBy = AuthorisingSide(rawValue: UInt8(side))
        record.currency = CurrencyCode(letters: currency)?.number ?? UInt16(currency) ?? 0
        (record.creditor, record.amount) = (id(), number())
        (record.debtorAccount, record.creditorAccount) = (number(), number())
        (record.merchant, record.reference, record.agreement) = (number(), number(), number())
        (record.purpose, record.acceptBy, record.timeoutOrReason) = (number(), number(), number())
        if record.act == .reject { record.timeoutOrReason = UInt16(outcome) }
        let digits = fields.popFirst() ?? []
        withUnsafeMutableBytes(of: &record.digest) { bytes in
            for (place, digit) in digits.prefix(64).enumerated() {
                bytes[place / 2] = bytes[place / 2] << 4 | (digit & 15 + (digit > 57 ? 9 : 0))
            }
        }

        let related = TransactionID(text()) ?? .none
        let own: (original: UInt64, maximum: UInt64, until: BusinessDay) = (number(), number(), id())
        let (hold, amount, payee, provider): (UInt16, UInt64, UInt64, UInt64) = (number(), number(), number(), number())
        switch record.kind {
        case .refund: (record.relatedID, record.agreement) = (related, own.original)
        case .sign:
            record.relatedID.parties = own.maximum
            record.relatedID.dayAndSequence = UInt64(own.until.rawValue)
        case .note: record.relatedID = related
        case .claim: (record.relatedID, record.purpose) = (related, hold)
        case .payout where related != .none:
            (record.debtorAccount, record.reference) = (related.parties, related.dayAndSequence)
        case .gatewayPayment where amount != 0: (record.merchant, record.reference) = (payee | provider << 32, amount)
        default: break
        }
        return FeedLine(decision, record)
    }
}
