import SuanpanClearingModel

/// Lines about decided payments in one buffer, for people or as JSON.
///
/// A subscriber may catch up with millions of payments. So a JSON line needs no new String and no encoder, and
/// texts that many lines share are kept.
package struct PaymentLines: Sendable {
    /// Every line ends with a line feed.
    package private(set) var bytes: [UInt8] = []

    private var ids = IDWriter()
    /// The second of the last ledger time, and its text: `HH:MM:SS.`.
    private var second: UInt64?
    private var secondText: [UInt8] = []

    // Text that is encoded in advance, indexed by outcome code or by kind code.
    private let outcomes: [[UInt8]] = (0...UInt8.max).map { Array(Outcome.name(of: $0).utf8) }
    private let outcomeFields: [[UInt8]] = (0...UInt8.max).map { code in
        PaymentLines.fields(["outcome": Outcome.name(of: code), "isoReason": Outcome(rawValue: code)?.isoReason])
    }
    private let kindFields: [[UInt8]] = (0...UInt8.max).map { code in
        var payment = Instruction.queryOrVoid(.none)
        payment.kindCode = code
        return PaymentLines.fields(["kind": payment.kind.map { "\($0)" }, "act": payment.act.map { "\($0)" }])
    }

    package init() {}

    /// Begins again with an empty buffer, in the same memory.
    package mutating func removeAll() { bytes.removeAll(keepingCapacity: true) }

    /// Appends a line for people: `20:05:11.177  17-1-20261218-42  CNY 52.00 to 2  accepted; approved by 17`.
    package mutating func appendText(_ payment: Instruction, _ decision: Decision) {
        append(timeOf: decision)
        append("  ")
        ids.append(payment.id, to: &bytes)
        switch payment.product {
        case .queryOrVoid, .inquiry: break
        case .resumption(let resumption):
            append("  resumed by ")
            ids.append(resumption.successor, to: &bytes)
        case .bill: append("  bill of \(payment.money)")
        case .claim(.closing): append("  bill closed")
        case .claim(let claim):
            append("  bill claimed for ")
            ids.append(claim.payment, to: &bytes)
        case .notice(let notice): append("  notice \(notice.subject) to \(notice.recipient)")
        case .deposit: append("  deposit of \(payment.money)")
        case .withdrawal: append("  withdrawal of \(payment.money)")
        default: append("  \(payment.money) to ", UInt64(payment.creditor.rawValue))
        }
        append("  ")
        bytes.append(contentsOf: outcomes[Int(decision.outcomeCode)])
        if let authoriser = payment.authoriser, let state = Self.authorisation(payment, decision.outcome) {
            append(state, UInt64(authoriser.rawValue))
        }
        append("\n")
    }

    /// Appends a JSON object. A field without a value is `null`.
    ///
    /// - Parameter cursor: where a subscriber continues after this line.
    package mutating func appendJSON(_ payment: Instruction, _ decision: Decision, cursor: String) {
        append("{\"id\": \"")
        ids.append(payment.id, to: &bytes)
        append("\", ")
        bytes.append(contentsOf: outcomeFields[Int(decision.outcomeCode)])
        append(", ")
        bytes.append(contentsOf: kindFields[Int(payment.kindCode)])
        if let authoriser = payment.authoriser {
            append(", \"authoriser\": ", UInt64(authoriser.rawValue))
        } else {
            append(", \"authoriser\": null")
        }
        append(", \"amount\": ", payment.amount)
        append(", \"currency\": ", UInt64(payment.currency))
        append(", \"creditor\": ", UInt64(payment.creditor.rawValue))
        append(", \"reference\": ", payment.reference)
        append(", \"agreement\": ", payment.agreement)
        if let related = payment.relatedPayment {
            append(", \"related\": \"")
            ids.append(related, to: &bytes)
            append("\"")
        } else {
            append(", \"related\": null")
        }
        append(", \"shard\": ", UInt64(decision.shard.rawValue))
        append(", \"index\": ", decision.index)
        append(", \"slot\": ", UInt64(decision.slot))
        append(", \"window\": ", UInt64(decision.window.rawValue))
        append(", \"ledgerTime\": ", decision.ledgerTime.rawValue)
        append(", \"cursor\": \"")
        append(cursor)
        append("\"}\n")
    }

    /// Appends the news that a shard has lost the payments that it had decided after a time.
    ///
    /// - Parameter cursor: with one, the line is JSON.
    package mutating func appendLoss(of shard: ShardID, after time: WallTime, cursor: String?) {
        if let cursor {
            append("{\"lostAfter\": \(time.rawValue), \"shard\": \(shard), \"cursor\": \"\(cursor)\"}\n")
        } else {
            append(
                "LOST: shard \(shard) has lost the payments that you have seen after \(time.date) \(time.timeOfDay). ")
            append("Those that are sent again come as new ones\n")
        }
    }

    /// Fields as a part of a JSON object. The values are names from this program, so nothing needs to be escaped.
    private static func fields(_ fields: KeyValuePairs<String, String?>) -> [UInt8] {
        let texts = fields.map { name, value in "\"\(name)\": " + (value.map { "\"\($0)\"" } ?? "null") }
        return Array(texts.joined(separator: ", ").utf8)
    }

    private mutating func append(_ text: String) { bytes.append(contentsOf: text.utf8) }

    private mutating func append(_ text: String, _ number: UInt64) {
        append(text)
        bytes.append(number: number)
    }

    private mutating func append(timeOf decision: Decision) {
        let (second, milliseconds) = decision.ledgerTime.milliseconds.quotientAndRemainder(dividingBy: 1_000)
        if second != self.second {
            self.second = second
            secondText = Array(decision.ledgerTime.timeOfDay.utf8.dropLast(3))
        }
        bytes.append(contentsOf: secondText)
        bytes.append(number: milliseconds, width: 3)
    }

    /// The state of the authorisation, as the words before the authoriser's number. `nil` = there is no response.
    private static func authorisation(_ payment: Instruction, _ outcome: Outcome?) -> String? {
        if outcome == .reserved { return "; awaiting " }
        // A payment that was rejected at once has requested no authorisation.
        // After a timeout, the outcome already says who has not responded.
        guard outcome != .debtorTimeout, outcome != .creditorTimeout else { return nil }
        return switch payment.act {
        case .accept: "; approved by "
        case .reject: "; declined by "
        default: nil
        }
    }
}

/// Writes the text form of transaction ids. Most ids have the same business day as the one before, so the text of the
/// day is kept.
package struct IDWriter: Sendable {
    private var day: BusinessDay?
    private var dayText: [UInt8] = []

    package init() {}

    package mutating func append(_ id: TransactionID, to bytes: inout [UInt8]) {
        if id.day != day {
            day = id.day
            dayText = Array(id.day.compactText.utf8)
        }
        bytes.append(number: UInt64(id.debtor.rawValue))
        bytes.append(UInt8(ascii: "-"))
        bytes.append(number: UInt64(id.instructing.rawValue))
        bytes.append(UInt8(ascii: "-"))
        bytes.append(contentsOf: dayText)
        bytes.append(UInt8(ascii: "-"))
        bytes.append(number: id.sequence)
    }
}
