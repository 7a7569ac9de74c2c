import SuanpanClearingModel
import SuanpanText
import SuanpanWire

/// Writes outcomes as CSV for `Columns.outcomes`. A plain payment needs no allocation.
package struct OutcomeRows {
    static let sides = ["nobody", "debtor", "creditor"]
    /// The maximum size of a row, in bytes.
    private static let longest = 768
    static let outcomes = (0...UInt8.max).map { Array(Outcome.name(of: $0).utf8) }
    static let kinds = (0...UInt8.max).map { code in
        var record = Instruction.queryOrVoid(.none)
        record.kindCode = code
        return Array("\(record.kind.map { "\($0)" } ?? "\(code)"),\(record.act.map { "\($0)" } ?? "")".utf8)
    }
    private static let sideNames = sides.map { Array($0.utf8) }
    private static let currencies = (0..<1_000).map { $0 == 0 ? [] : Array(Money.letters($0).utf8) }

    private var end: UnsafeMutablePointer<UInt8>

    static func csv(_ lines: ArraySlice<PaymentNotification>) -> [UInt8] {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: lines.count * longest + 1) { buffer in
            let start = buffer.baseAddress!
            var rows = OutcomeRows(end: start)
            for line in lines { rows.append(line.decision, line.payment) }
            return Array(buffer[..<(rows.end - start)])
        }
    }

    private mutating func append(_ decision: Decision, _ record: Instruction) {
        // A product uses fields of a payment for its own. Their columns get zeros.
        var plain = record
        let product = record.product
        switch product {
        case .refund: plain.agreement = 0
        case .claim: plain.purpose = 0
        case .sourceLeg:
            plain.merchant = 0
            plain.reference = 0
        case .destinationLeg:
            plain.debtorAccount = 0
            plain.reference = 0
        default: break
        }
        number(decision.window.rawValue)
        number(decision.shard.rawValue)
        number(decision.index)
        number(decision.slot)
        number(decision.ledgerTime.rawValue)
        text(Self.outcomes[Int(decision.outcomeCode)])
        text(Self.kinds[Int(record.kindCode)])
        text(Self.sideNames[Int(record.authorisedBy.rawValue)])
        if record.currency < 1_000 { text(Self.currencies[Int(record.currency)]) } else { number(record.currency) }
        number(record.id.debtor.rawValue)
        number(record.id.instructing.rawValue)
        number(record.id.day.rawValue)
        number(record.id.sequence)
        number(record.creditor.rawValue)
        number(record.amount)
        number(plain.debtorAccount)
        number(plain.creditorAccount)
        number(plain.merchant)
        number(plain.reference)
        number(plain.agreement)
        number(plain.purpose)
        number(record.acceptBy)
        // A decline has its reason there, which is the outcome.
        if record.act == .reject { skip(1) } else { number(record.timeoutOrReason) }
        if record.digest != (0, 0, 0, 0) { withUnsafeBytes(of: record.digest) { hex($0) } }
        skip(1)
        append(product)
        if let bill = record.bill { text(Array(bill.description.utf8)) } else { skip(1) }
        end[-1] = UInt8(ascii: "\n")
    }

    /// The eight columns from `related_id` on.
    private mutating func append(_ product: Product?) {
        switch product {
        case .refund(let refund):
            text(Array(refund.original.description.utf8))
            number(refund.originalAmount)
            skip(6)
        case .destinationLeg(let id): related(id)
        case .resumption(let resumption): related(resumption.successor)
        case .notice(let notice): if let id = notice.about { related(id) } else { skip(8) }
        case .signing(let signing):
            skip(2)
            number(signing.maximumAmount)
            number(signing.validUntil.rawValue)
            skip(4)
        case .claim(let claim) where claim != .closing:
            text(Array(claim.payment.description.utf8))
            skip(3)
            number(claim.hold)
            skip(3)
        case .sourceLeg(let order):
            skip(5)
            number(order.amount)
            number(order.payee.rawValue)
            number(order.provider.rawValue)
        default: skip(8)
        }
    }

    private mutating func related(_ id: TransactionID) {
        text(Array(id.description.utf8))
        skip(7)
    }

    private mutating func put(_ byte: UInt8) {
        end.pointee = byte
        end += 1
    }

    /// Ends this many fields.
    private mutating func skip(_ fields: Int) { for _ in 0..<fields { put(UInt8(ascii: ",")) } }

    private mutating func text(_ bytes: [UInt8]) {
        end.update(from: bytes, count: bytes.count)
        end += bytes.count
        skip(1)
    }

    private mutating func hex(_ bytes: UnsafeRawBufferPointer) {
        func digit(_ value: UInt8) -> UInt8 { value &+ (value < 10 ? 48 : 87) }
        for byte in bytes {
            put(digit(byte >> 4))
            put(digit(byte & 15))
        }
    }

    /// Numbers from 2⁶³ on become negative, because other engines have no unsigned ones.
    private mutating func number(_ value: some UnsignedInteger) {
        let signed = Int64(truncatingIfNeeded: value)
        if signed < 0 { put(UInt8(ascii: "-")) }
        var rest = signed.magnitude
        var first = end
        repeat {
            put(48 &+ UInt8(truncatingIfNeeded: rest % 10))
            rest /= 10
        } while rest > 0
        var last = end - 1
        while first < last {
            (first.pointee, last.pointee) = (last.pointee, first.pointee)
            first += 1
            last -= 1
        }
        skip(1)
    }
}
