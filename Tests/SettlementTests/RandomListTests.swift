import SuanpanClearingModel
import SuanpanSettlement
import Testing

/// Random lists with all sorts of mistakes. The findings must be those of a model that looks at one line after the
/// other.
struct RandomListTests {
    private static let bank = ParticipantID(104)

    private struct Payment {
        var id: TransactionID
        var amount: UInt64
    }

    @Test func theModelFindsTheSame() throws {
        for seed: UInt64 in 1...500 {
            var random = SeededRandom(seed: seed)
            let booked = Self.payments(&random)
            let own = Self.list(of: booked, &random)
            var collector = StatementCollector(participant: Self.bank, window: WindowID(7))
            collector.receive(booked.map { feedLine($0.id, $0.amount, to: Self.bank) })
            let text = "note,amountMinorUnits,id\n" + own.map { "\"a, b\",\($0.amount),\($0.id)\n" }.joined()
            let list = try OwnPayments(text)
            if own.isEmpty, !booked.isEmpty { continue }
            let findings = Array(try Reconciliation(list, collector.take()))
            let texts = findings.map { Self.text($0.kind, $0.id, $0.line, $0.ownAmount, $0.bookedAmount) }
            #expect(texts.sorted() == Self.model(own, booked).sorted(), "seed \(seed)")
            let order = findings.map { ($0.id.debtor, $0.id.instructing, $0.id.day, $0.id.sequence) }
            #expect(zip(order, order.dropFirst()).allSatisfy { $0 <= $1 }, "seed \(seed)")
        }
    }

    /// Up to 40 payments in any order. Their ids differ in every part, and have the smallest and largest values.
    private static func payments(_ random: inout SeededRandom) -> [Payment] {
        var known: Set<TransactionID> = []
        return (0..<random.below(41)).map { _ in
            var id = randomID(&random)
            while !known.insert(id).inserted { id = randomID(&random) }
            return Payment(id: id, amount: 1 + random.below(3))
        }
    }

    private static func randomID(_ random: inout SeededRandom) -> TransactionID {
        let sequence = random.below(10)
        return TransactionID(
            debtor: random.below(2) == 0 ? bank : ParticipantID(UInt32.max - UInt32(random.below(3))),
            instructing: ParticipantID(1 + UInt32(random.below(3))), day: BusinessDay(20_780 + UInt16(random.below(3))),
            sequence: random.below(2) == 0 ? sequence : (1 << 47) - 1 - sequence)
    }

    /// The bank's own list: payments are missing, are duplicated, have other amounts, or were never booked.
    private static func list(of booked: [Payment], _ random: inout SeededRandom) -> [Payment] {
        var own: [Payment] = []
        for payment in booked {
            let other = Payment(id: payment.id, amount: payment.amount + 1)
            switch random.below(12) {
            case 0: break
            case 1: own += [other]
            case 2: own += [payment, payment]
            case 3: own += [payment, other]
            default: own += [payment]
            }
        }
        for _ in 0..<random.below(4) { own.append(Payment(id: randomID(&random), amount: 2)) }
        return random.below(4) == 0 ? own : own.shuffled(using: &random)
    }

    /// The differences as texts, in no order.
    private static func model(_ own: [Payment], _ booked: [Payment]) -> [String] {
        var amounts: [TransactionID: UInt64] = [:]
        for payment in booked { amounts[payment.id] = payment.amount }
        var open = amounts
        var texts: [String] = []
        for (index, payment) in own.enumerated() {
            // The first line has the names of the columns.
            let line = UInt32(index + 2)
            let amount = amounts[payment.id]
            let isFirst = open.removeValue(forKey: payment.id) != nil
            if amount == nil {
                texts.append(text(.extra, payment.id, line, payment.amount, nil))
            } else if !isFirst {
                texts.append(text(.duplicate, payment.id, line, payment.amount, amount))
            } else if amount != payment.amount {
                texts.append(text(.wrongAmount, payment.id, line, payment.amount, amount))
            }
        }
        return texts + open.map { text(.missing, $0.key, nil, nil, $0.value) }
    }

    private static func text(
        _ kind: Reconciliation.Finding.Kind, _ id: TransactionID, _ line: UInt32?, _ own: UInt64?, _ booked: UInt64?
    ) -> String {
        "\(kind) \(id), line \(line ?? 0): \(own ?? 0) and not \(booked ?? 0)"
    }
}
