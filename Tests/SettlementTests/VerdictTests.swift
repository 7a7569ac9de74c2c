import SuanpanClearingModel
import SuanpanSettlement
import Testing

/// No column of a list contradicts the statement unnoticed, and no form of a list makes a difference.
struct VerdictTests {
    /// Bank 104 has paid 1999 to 9 (`OUT`), has got 500 from 9 (`IN`), and has paid 700 to 9 as `order-1234`.
    private static let ids = ["OUT": "104-2-20261123-1", "IN": "9-2-20261123-2", "TEXT": "104-2-20261123-order-1234"]

    private func statement(isEmpty: Bool = false) throws -> Statement {
        var collector = StatementCollector(participant: ParticipantID(104), window: WindowID(7))
        let payments: [(String, UInt64, UInt32)] = [
            ("104-2-20261123-1", 1_999, 9), ("9-2-20261123-2", 500, 104), ("104-2-20261123-1010", 700, 9),
        ]
        for (id, amount, creditor) in isEmpty ? [] : payments {
            collector.receive([feedLine(try #require(TransactionID(id)), amount, to: ParticipantID(creditor))])
        }
        return collector.take()
    }

    /// The kinds of the findings, or the errors.
    private func verdict(_ text: String, isPartial: Bool = true, isEmpty: Bool = false) throws -> String {
        let text = Self.ids.reduce(text) { $0.replacing($1.key, with: $1.value) }
        do {
            return try Reconciliation(OwnPayments(text), statement(isEmpty: isEmpty), isPartial: isPartial)
                .map(\.kind.rawValue).joined(separator: " ")
        } catch let errors as OwnPayments.Errors {
            return errors.list.map(\.description).joined(separator: " ")
        }
    }

    @Test(arguments: ["\r", "\r\n", "\n", "\r\r\n"])
    func lineEnds(end: String) throws {
        let lines = ["id,amountMinorUnits,memo", "OUT,1999,x", "IN,500,\"a\(end)b\"", "TEXT,700,", ""]
        #expect(try verdict(lines.joined(separator: end), isPartial: false) == "")
        #expect(try verdict("id,amount,memo\(end)OUT,1999,x\(end)").contains("the name does not say the unit"))
    }

    @Test(arguments: [
        ("currency", "OUT,1999,CNY", ""), ("Currency", "OUT,1999,156", ""),
        ("currency", "OUT,1999,USD", "line 2 (currency): 'USD' is not CNY"),
        ("CCY", "OUT,1999,840", "line 2 (ccy): '840' is not CNY"), ("currency", "OUT,1999,", "line 2 (currency)"),
        ("counterparty", "OUT,1999,9", ""), ("counterparty", "IN,500,9", ""),
        ("counterparty", "OUT,1999,8", "wrongParty"), ("counterparty", "IN,500,104", "wrongParty"),
        ("counterparty", "OUT,1999,Acme", "line 2 (counterparty): this is not the number of a participant"),
        ("creditor", "IN,500,104", ""), ("creditor", "IN,500,9", "wrongParty"),
        ("creditor", "OUT,1999,8", "wrongParty"),
        ("creditor,counterparty", "OUT,1999,9,8", "wrongParty"), ("creditor", "OUT,1999,0", "line 2 (creditor)"),
        ("debtor", "OUT,1999,104", ""), ("debtor", "OUT,1999,9", "wrongParty"),
        ("participant", "OUT,1999,104", ""), ("participant", "OUT,1999,9", "line 2 (participant): '9' is not 104"),
        ("type", "IN,500,debit", "wrongDirection"), ("direction", "OUT,1999,credit", "wrongDirection"),
        ("status", "OUT,1999,Accepted", ""), ("status", "OUT,1999,rejected", "wrongStatus"),
        ("status", "OUT,1999,refused\nOUT,2000,accepted", "wrongStatus wrongAmount"),
        ("status", "OUT,1999,pending", "undecided"), ("status", "OUT9,5,unknown", "undecided"),
        ("status", "OUT,1999,ok", "line 2 (status): 'ok' is not"), ("status", "OUT,1999,", "line 2 (status)"),
        ("status,currency,creditor", "OUT9,5,rejected,USD,x", ""), ("outcome", "OUT9,5,insufficientFunds", ""),
        ("outcome", "OUT,1999,insufficientFunds", "wrongStatus"), ("outcome", "OUT9,5,accepted", "extra"),
        ("status,outcome", "OUT,1999,accepted,voided", "undecided"),
        ("status,outcome", "OUT9,5,rejected,accepted", "undecided"),
        ("window", "OUT,1999,7.0\nIN,500,\nOUT9,5,8", ""), ("window", "OUT,1999,8\nIN,500,7", "wrongWindow"),
        ("window", "OUT9,5,8", "line 2 (window): no line is of window 7"),
        ("currency,ccy", "OUT,1999,CNY,USD", "line 1 (currency): several columns"),
        // A separator of thousands moves the fields.
        ("memo", "OUT,1,999,", "line 2, column 20: 4 fields"),
    ])
    func aColumnIsComparedOrRefused(columns: String, lines: String, expected: String) throws {
        let found = try verdict("id,amountMinorUnits,\(columns)\n\(lines)\n")
        #expect(expected.hasPrefix("line") ? found.hasPrefix(expected) : found == expected, "\(found)")
    }

    @Test func aListWithoutPaymentsFitsOnlyAnEmptyStatement() throws {
        #expect(try verdict("", isEmpty: true) == "line 1: the file is empty")
        #expect(try verdict("id,amountMinorUnits\n").hasPrefix("line 1: no line follows the header"))
        #expect(try verdict(statement(isEmpty: true).text(), isPartial: false, isEmpty: true) == "")
    }

    @Test func theResultOfABatch() throws {
        let text = """
            reference,creditor,decimalAmount,id,status,outcome,window
            order-1234,9,7.5,104-2-20261123-order-1234,accepted,accepted,7
            x,99999,1.00,104-2-20261123-x,rejected,creditorUnknown,
            01,9,19.99,104-2-20261123-01,accepted,accepted,7
            """
        let own = try OwnPayments(text)
        #expect(own.leftOut == 1 && own.otherColumns == ["reference"])
        // `01` is a text, and not the sequence 1.
        #expect(
            try Reconciliation(own, statement()).map { "\($0.kind) \($0.idText)" } == [
                "missing 9-2-20261123-2", "missing 104-2-20261123-1", "extra 104-2-20261123-01",
                "wrongAmount 104-2-20261123-order-1234",
            ])
    }
}
