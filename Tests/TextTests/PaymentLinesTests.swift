import SuanpanClearingModel
import SuanpanText
import Testing

struct PaymentLinesTests {
    private static let time = WallTime(milliseconds: 1_797_624_311_177)

    private func payment(kindCode: UInt8, flags: UInt8, number: UInt64 = 0) -> Instruction {
        // Some payments in a row have the same business day.
        let day = BusinessDay(20_805 + UInt16(number / 5))
        let id = TransactionID(
            debtor: ParticipantID(17), instructing: ParticipantID(1), day: day, sequence: 42 + number * number)
        var payment = Instruction(
            id: id, kind: .agreementDebit, amount: 5_200 * number, currency: 156, creditor: ParticipantID(2))
        payment.kindCode = kindCode
        payment.authorisedBy = AuthorisingSide(rawValue: flags)
        payment.reference = UInt64.max - number
        payment.agreement = number
        payment.relatedID = TransactionID(
            debtor: ParticipantID(2), instructing: ParticipantID(3), day: day, sequence: number)
        return payment
    }

    private func decision(_ outcomeCode: UInt8, number: UInt64 = 0) -> Decision {
        var decision = Decision(
            outcome: .accepted, status: .decided, slot: 3, window: WindowID(9), index: LogIndex(7 + number),
            shard: ShardID(2), ledgerTime: WallTime(Self.time.rawValue + number * 271_828))
        decision.outcomeCode = outcomeCode
        return decision
    }

    /// The lines that `append` has written.
    private func written(_ append: (inout PaymentLines) -> Void) -> String {
        var lines = PaymentLines()
        append(&lines)
        return String(decoding: lines.bytes, as: UTF8.self)
    }

    @Test func twoPayments() {
        let authorised = payment(kindCode: Act.accept.rawValue << 5 | 1, flags: 1, number: 1)
        let void = Instruction.queryOrVoid(authorised.id)
        let text = written {
            $0.appendText(authorised, decision(Outcome.accepted.rawValue))
            $0.appendText(void, decision(Outcome.voided.rawValue))
        }
        let expectedText = """
            20:05:11.177  17-1-20261218-43  CNY 52.00 to 2  accepted; approved by 17
            20:05:11.177  17-1-20261218-43  voided

            """
        #expect(text == expectedText)
        let json = written { $0.appendJSON(authorised, decision(Outcome.accepted.rawValue), cursor: "c:5.now") }
        let expectedJSON = """
            {"id": "17-1-20261218-43", "outcome": "accepted", "isoReason": null, "kind": "agreementDebit", \
            "act": "accept", "authoriser": 17, "amount": 5200, "currency": 156, "creditor": 2, \
            "reference": 18446744073709551614, "agreement": 1, "related": null, "shard": 2, "index": 7, "slot": 3, \
            "window": 9, "ledgerTime": 1797624311177000, "cursor": "c:5.now"}

            """
        #expect(json == expectedJSON)
    }

    @Test func linesAreTheSameAsThoseMadeOfStrings() {
        // The codes 0, 99 and 255 stand for no outcome. 0, 63 and 255 are no kinds, or have no act.
        let outcomes = Outcome.allCases.map(\.rawValue) + [0, 99, 255]
        let kinds: [UInt8] = [0, 1, 2, 3, 4, 5, 6, 7, 8, 32, 33, 63, 65, 72, 97, 129, 193, 255]
        var lines = PaymentLines()
        var number: UInt64 = 0
        for outcome in outcomes {
            for kind in kinds {
                for flags in UInt8(0)...3 {
                    let payment = payment(kindCode: kind, flags: flags, number: number)
                    let decision = decision(outcome, number: number)
                    lines.removeAll()
                    lines.appendText(payment, decision)
                    lines.appendJSON(payment, decision, cursor: "c:\(number)")
                    let expected = "\(text(payment, decision))\n\(json(payment, decision, cursor: "c:\(number)"))\n"
                    #expect(String(decoding: lines.bytes, as: UTF8.self) == expected)
                    number += 1
                }
            }
        }
    }

    // MARK: The simple way to make a line

    private func text(_ payment: Instruction, _ decision: Decision) -> String {
        let money =
            switch payment.kind {
            case .queryOrVoid, .inquiry: ""
            case .bill: "  bill of \(payment.money)"
            case .claim: "  bill claimed for \(payment.relatedID)"
            case .note: "  resumed by \(payment.relatedID)"
            case .deposit: "  deposit of \(payment.money)"
            case .withdrawal: "  withdrawal of \(payment.money)"
            default: "  \(payment.money) to \(payment.creditor)"
            }
        let name = decision.outcome?.name ?? "unknown outcome \(decision.outcomeCode)"
        return "\(decision.ledgerTime.timeOfDay)  \(payment.id)\(money)  \(name)\(authorisation(payment, decision))"
    }

    private func authorisation(_ payment: Instruction, _ decision: Decision) -> String {
        guard let authoriser = payment.authoriser else { return "" }
        if decision.outcome == .reserved { return "; awaiting \(authoriser)" }
        if [.debtorTimeout, .creditorTimeout].contains(decision.outcome) { return "" }
        return [Act.accept: "; approved by \(authoriser)", .reject: "; declined by \(authoriser)"][
            payment.act ?? .payment] ?? ""
    }

    private func json(_ payment: Instruction, _ decision: Decision, cursor: String) -> String {
        let name = decision.outcome?.name ?? "unknown outcome \(decision.outcomeCode)"
        let fields: KeyValuePairs<String, Any?> = [
            "id": "\(payment.id)", "outcome": name, "isoReason": decision.outcome?.isoReason,
            "kind": payment.kind.map { "\($0)" }, "act": payment.act.map { "\($0)" },
            "authoriser": payment.authoriser?.rawValue, "amount": payment.amount, "currency": payment.currency,
            "creditor": payment.creditor.rawValue, "reference": payment.reference, "agreement": payment.agreement,
            "related": payment.relatedPayment.map { "\($0)" }, "shard": decision.shard.rawValue,
            "index": decision.index, "slot": decision.slot, "window": decision.window.rawValue,
            "ledgerTime": decision.ledgerTime.rawValue, "cursor": cursor,
        ]
        let texts = fields.map { name, value -> String in
            guard let value else { return "\"\(name)\": null" }
            return value is String ? "\"\(name)\": \"\(value)\"" : "\"\(name)\": \(value)"
        }
        return "{\(texts.joined(separator: ", "))}"
    }
}
