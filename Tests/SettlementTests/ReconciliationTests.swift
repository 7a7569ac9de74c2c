import SuanpanClearingModel
import SuanpanSettlement
import SuanpanText
import SuanpanWire
import Testing

/// A participant's statement, and its own list beside it.
struct ReconciliationTests {
    private static let day = BusinessDay(20_780)
    private static let bank = ParticipantID(104)

    /// The notification of a payment.
    private static func line(
        _ debtor: UInt32, _ creditor: UInt32, _ amount: UInt64, sequence: UInt64, window: UInt32 = 7,
        _ outcome: Outcome = .accepted, kind: InstructionKind = .agreementDebit
    ) -> PaymentNotification {
        let id = TransactionID(
            debtor: ParticipantID(debtor), instructing: ParticipantID(2), day: day, sequence: sequence)
        return feedLine(id, amount, to: ParticipantID(creditor), window: WindowID(window), outcome, kind: kind)
    }

    private static func collector(_ lines: [PaymentNotification]) -> StatementCollector {
        var collector = StatementCollector(participant: bank, window: WindowID(7))
        collector.receive(lines)
        return collector
    }

    @Test func aStatementHasThePaymentsOfItsWindow() throws {
        var collector = Self.collector([
            Self.line(104, 9, 30, sequence: 12), Self.line(9, 104, 7, sequence: 3),
            Self.line(104, 9, 1_000, sequence: 13, window: 8), Self.line(104, 9, 1_000, sequence: 14, .debtorTimeout),
            Self.line(104, 0, 1_000, sequence: 15, kind: .deposit), Self.line(104, 9, 0, sequence: 16, kind: .sign),
        ])
        #expect(!collector.isComplete(nil))
        #expect(!collector.isComplete(row(104, debits: 50, credits: 7)))
        var bill = Self.line(104, 5, 20, sequence: 2)
        bill.payment.reference = 42
        bill.decision.ledgerTime = WallTime(milliseconds: 1_795_424_701_007)
        collector.receive([bill])
        var report = row(104, debits: 50, credits: 7)
        report.debitCount = 2
        #expect(collector.isComplete(report))
        let statement = collector.take()
        let day = Self.day.compactText
        let csv = """
            id,type,amountMinorUnits,currency,counterparty,reference,time,window
            9-2-\(day)-3,credit,7,CNY,9,,1970-01-01T00:00:00.000Z,7
            104-2-\(day)-2,debit,20,CNY,5,42,2026-11-23T09:05:01.007Z,7
            104-2-\(day)-12,debit,30,CNY,9,,1970-01-01T00:00:00.000Z,7

            """
        #expect(statement.text() == csv)
        let json = """
            {"id": "9-2-\(day)-3", "type": "credit", "amount": 7, "currency": "CNY", "counterparty": 9, \
            "reference": null, "time": "1970-01-01T00:00:00.000Z", "window": 7}
            {"id": "104-2-\(day)-2", "type": "debit", "amount": 20, "currency": "CNY", "counterparty": 5, \
            "reference": 42, "time": "2026-11-23T09:05:01.007Z", "window": 7}
            """
        #expect(statement.text(asJSON: true).hasPrefix(json))
        #expect(try Array(Reconciliation(OwnPayments(csv), statement)).isEmpty)
        #expect(MemoryLayout<BookedPayment>.stride == 48 && MemoryLayout<OwnPayments.Line>.stride == 40)
        #expect(Self.collector([]).isComplete(nil))
    }

    @Test func everyDifferenceIsFound() throws {
        let statement = {
            var collector = Self.collector((1...6).map { Self.line(104, 9, $0 * 10, sequence: $0) })
            return collector.take()
        }()
        let text = statement.text()
        #expect(try Array(Reconciliation(OwnPayments(text), statement)).isEmpty)

        let day = Self.day.compactText
        var lines = text.split(separator: "\n").map { $0.split(separator: ",").prefix(3).joined(separator: ",") }
        lines[2] = "104-2-\(day)-2,debit,21"
        lines.remove(at: 4)
        lines += ["104-2-\(day)-6,debit,60", "104-2-\(day)-99,debit,5"]
        lines[4] = "104-2-\(day)-5,credit,50"
        let result = try Reconciliation(OwnPayments(lines.joined(separator: "\n")), statement)
        let findings = Array(result)
        #expect(findings.map(\.kind) == [.wrongAmount, .missing, .wrongDirection, .duplicate, .extra])
        #expect(findings.map(\.id.sequence) == [2, 4, 5, 6, 99])
        #expect(findings.map(\.ownAmount) == [21, nil, 50, 60, 5])
        #expect(findings.map(\.bookedAmount) == [20, 40, 50, 60, nil])
        #expect(findings.map(\.line) == [3, nil, 5, 7, 8])
        #expect(result.counts.map(\.count) == [1, 1, 1, 1, 1, 0, 0, 0, 0])
    }

    @Test func listsOfOtherPrograms() throws {
        let day = Self.day.compactText
        let statement = {
            var collector = Self.collector([Self.line(104, 9, 10, sequence: 1), Self.line(104, 9, 20, sequence: 2)])
            return collector.take()
        }()
        for text in [
            "\u{FEFF}amountMinorUnits;name;id\r\n20;\"Li; Wang\";\"104-2-\(day)-2\"\r\n10;;104-2-\(day)-1\r\n;;\r\n",
            "name,id,amountMinorUnits\n\"a, b\", 104-2-\(day)-1 ,\"10\"\n\n,104-2-\(day)-2,20",
            "ID;AmountDecimal;Type\n104-2-\(day)-1;0.10;Debit\n104-2-\(day)-2;0.20;DEBIT\n",
        ] {
            let own = try OwnPayments(text)
            #expect(try own.payments.count == 2 && Array(Reconciliation(own, statement)).isEmpty, "\(text)")
        }
    }

    @Test func brokenLines() throws {
        let day = Self.day.compactText
        let text = """
            id,amountMinorUnits
            104-2-\(day)-1,5.00
            104-2-20261399-1,5
            104-2-\(day)-1
            104-2-\(day)-,x
            """
        let errors = #expect(throws: OwnPayments.Errors.self) { try OwnPayments(text) }
        #expect(
            errors?.list.map(\.description) == [
                "line 2 (amountMinorUnits): '5.00' is not a whole number of minor units",
                "line 3 (id): '104-2-20261399-1' is no payment id as in 104-7-20261123-42",
                "line 4, column 1: 1 fields where the header has 2",
                "line 5 (id): '104-2-\(day)-' is no payment id as in 104-7-20261123-42",
                "line 5 (amountMinorUnits): 'x' is not a whole number of minor units",
            ])
        for text in ["payment,amountDecimal\n1,2\n", "id,amountDecimal,amountMinorUnits\n"] {
            let errors = #expect(throws: OwnPayments.Errors.self) { try OwnPayments(text) }
            #expect(errors?.list.first?.reason.hasPrefix("the header needs the column 'id', and either") == true)
        }
        let twice = #expect(throws: OwnPayments.Errors.self) { try OwnPayments("id,amountDecimal,AmountDecimal\n") }
        #expect(twice?.list.map(\.description) == ["line 1 (amountDecimal): several columns have this name"])
        let card = #expect(throws: OwnPayments.Errors.self) {
            try OwnPayments("id,amountMinorUnits,type\n104-2-\(day)-1,5,card\n")
        }
        #expect(card?.list.map(\.description) == ["line 2 (type): 'card' is neither 'debit' nor 'credit'"])
        let many = "id,amountMinorUnits\n" + String(repeating: "x,1\n", count: 1_000)
        let all = #expect(throws: OwnPayments.Errors.self) { try OwnPayments(many) }
        #expect(all?.count == 1_000 && all?.list.count == 20)
    }

    @Test func anAmountColumnMustNameItsUnit() {
        let errors = #expect(throws: OwnPayments.Errors.self) { try OwnPayments("id,amount\n104-2-20261123-1,5200\n") }
        let choices = "'amountMinorUnits' (as in 5200) or 'amountDecimal' (as in 52.00)"
        #expect(
            errors?.list.map(\.description) == ["line 1 (amount): the name does not say the unit: call it \(choices)"])
    }

    @Test(
        arguments: [
            ("CNY", "52.00", 5_200), ("CNY", "52.5", 5_250), ("CNY", "52", 5_200), ("CNY", "52,50", 5_250),
            ("CNY", "1.234,56", nil), ("CNY", "1,234", nil), ("CNY", "-52.00", nil), ("CNY", "5.2E+3", nil),
            ("JPY", "5200", 5_200), ("JPY", "5.200", nil), ("KWD", "0.052", 52), ("KWD", "5.200", nil),
        ] as [(String, String, UInt64?)])
    func decimalAmountsInAFileWithSemicolons(letters: String, text: String, units: UInt64?) throws {
        let currency = try #require(CurrencyCode(letters: letters))
        let own = try? OwnPayments("id;amountDecimal\n104-2-20261123-1;\(text)\n", in: currency)
        #expect(own?.payments.first?.amount == units)
    }

    @Test func oneWrongLineAmongMany() throws {
        let count: UInt64 = 100_000
        var collector = Self.collector((1...count).reversed().map { Self.line(104, 9, $0, sequence: $0) })
        let statement = collector.take()
        let wrong = "104-2-\(Self.day.compactText)-77777,debit,77777,"
        let text = statement.text().replacing(wrong, with: wrong.replacing("77777,", with: "77778,"))
        let findings = Array(try Reconciliation(OwnPayments(text), statement))
        #expect(findings.count == 2 && findings.map(\.id.sequence) == [77_777, 77_778])
    }
}
