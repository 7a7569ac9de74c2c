import SuanpanClearingModel
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanText
import Testing

struct BatchTests {
    private static let header = "date,reference,creditor,account,name,amountDecimal,text"
    private let key = AccountKey()
    private let today = BusinessDay(compactText: "20261123")!

    private func read(_ text: String, debtor: UInt32 = 104) throws -> Batch {
        try Batch(
            TextEncoding.utf8(Array(text.utf8)), debtor: ParticipantID(debtor), currency: CurrencyCode(letters: "CNY")!,
            key: key
        ) {
            ["2": 2, "EXMPCNBJ": 2, "3": 3, "104": 104][$0].map { ParticipantID($0) }
        }
    }

    private func batch(_ rows: String..., header: String = header) throws -> Batch {
        try read(([header] + rows).joined(separator: "\n"))
    }

    private func decision(_ outcome: Outcome, _ status: SubmitStatus = .decided) -> Decision {
        Decision(
            outcome: outcome, status: status, slot: 0, window: WindowID(7), index: .zero, shard: ShardID(1),
            ledgerTime: .zero)
    }

    private func views(_ batch: Batch, _ outcomes: [Outcome?]) -> [PaymentView] {
        zip(batch.rows, outcomes).map { PaymentView($0.submission, $1.map { decision($0) }) }
    }

    /// The review of a row, after an earlier upload of another.
    private func review(_ row: String, after earlier: String, _ decision: Decision) throws -> Batch.Review {
        let header = Self.header + ",attempt"
        let (old, new) = (try batch(earlier, header: header).rows[0], try batch(row, header: header))
        var trace = Batch.Trace(decision: decision, record: decision.status == .decided ? old.submission.record : nil)
        trace.messages = [old.submission.message]
        return new.review([old.id.sequence: [old.id.day: trace]], open: today...today.next)
    }

    /// What Excel makes of a file: it takes all that it can for a number or a date, and drops needless quotes.
    private func savedByASpreadsheet(_ file: String) -> String {
        file.split(separator: "\n").map { line in
            line.split(separator: ",", omittingEmptySubsequences: false).map { field in
                if field.hasPrefix("DEC-") || field == "1-2" { return "46357" }
                guard let number = Double(field) else { return String(field) }
                if number >= 1e11 { return "6,2E+18" }
                return number == number.rounded() ? "\(Int(number))" : "\(number)".replacing(".", with: ",")
            }.joined(separator: ";")
        }.joined(separator: "\r\n")
    }

    @Test(arguments: ["1001.0,2,7", "a,2,#N/A", "a,2,nan", "a,2,87654321.0"])
    func aSpoiltIdentifierIsRefusedUnlessItsRowWasSent(fields: String) throws {
        let row = "20261123,\(fields),Ann,1.00,"
        #expect(try batch(row).review([:], open: today...today).mistakes.map(\.line) == [2])
        #expect(try review(row + ",", after: row + ",", decision(.accepted)).mistakes.isEmpty)
        let meant = try batch(row.replacing(/,(1001\.0|#N\/A|nan|87654321\.0)/) { ",'\($0.1)" })
        #expect(meant.review([:], open: today...today).mistakes.isEmpty)
        #expect(try meant.rows[0].submission.record == batch(row).rows[0].submission.record)
        let again = try read(meant.file(of: views(meant, [.accepted])))
        #expect(again.review([:], open: today...today).mistakes.isEmpty)
    }

    @Test func aRowIsThePaymentThatJSONWouldMake() throws {
        let row = try #require(
            try batch(
                "2026/11/23,order-1,EXMPCNBJ,0012 345,王芳,52.5,Rent,007,Hill Co",
                header: "Date,reference,creditor,account,name,decimalAmount,text,debtor account,debtorName"
            ).rows.first)
        let json = """
            {"amount":"5250","currency":"CNY","text":"Rent","debtor":{"account":"007","name":"Hill Co"},
             "creditor":{"participant":2,"account":"0012 345","name":"王芳"}}
            """
        let single = try PaymentOrder(json: json.utf8).submission(PaymentID("104-104-20261123-order-1")!, key: key)
        #expect(row.submission.record == single.record)
        #expect(!row.submission.record.needsAuthorisation)
    }

    @Test func eachMistakeHasItsPlace() throws {
        let batch = try batch(
            "20261123,a,2,1,Ann,1.00,", "11/12/2026,b,9,6.2E+18,,1.005,", "20261123,a,104,6222021234567890,Bob,0,",
            "20261123,c,2", "20261123,1E+20,2,'6222021234567890123,Cy,-1,\"x\u{202E}\"")
        let places = batch.review([:], open: today...today).mistakes.map { "\($0.line) \($0.field ?? "")" }
        #expect(
            places == [
                "3 date", "3 creditor", "3 account", "3 name", "3 amountDecimal", "4 reference", "4 creditor",
                "4 account", "4 amountDecimal", "5 ", "6 reference", "6 amountDecimal", "6 text",
            ])
        #expect(batch.mistakes.first { $0.field == "creditor" }?.column == 14)
        #expect(!"\(batch.mistakes)".contains("62220"))
    }

    @Test(arguments: [
        "", header, header + ",currency\n20261123,a,2,1,Ann,1.00,,USD", header + ",decimalAmount",
        "20261123,a,2,12345,Ann,1.00,",
    ])
    func aFileWithoutTheRightColumnsOrRowsIsRefused(text: String) throws {
        let batch = try read(text)
        #expect(batch.rows.isEmpty && !batch.mistakes.isEmpty && !"\(batch.mistakes)".contains("Ann"))
    }

    @Test func aBatchHasAtMostTenThousandRows() throws {
        let file = Self.header + (1...10_000).map { "\n20261123,\($0),2,1,A,1," }.joined()
        #expect(try read(file).rows.count == 10_000)
        #expect(#expect(throws: Problem.self) { try read(file + "\n20261123,x,2,1,A,1,") }?.code == .tooLarge)
    }

    @Test func theOutcomesGiveTheSameRecordsAfterASpreadsheet() throws {
        let first = try batch(
            "2026-11-23,0042,EXMPCNBJ,0012345678,=1+1,52.00,DEC-26",
            "20261123,1-2,2,'6222021234567890123,'t Hart,0.50,@x",
            "20261123,123456789012,3,6222 0212 3456 7890 123,\" Ann \",1000.10,''5", "20261123,42,3,'42,B,1,-5")
        let file = first.file(of: views(first, [.accepted, .insufficientFunds, nil, .accepted]))
        #expect(
            file.contains("'0042,2,'0012345678,'=1+1,52.00,'DEC-26,,,1,104-104-20261123-0042,accepted,accepted,,7\n"))
        #expect(first.rows[1].submission.message.creditor?.name == "'t Hart")
        for text in [file, savedByASpreadsheet(file)] {
            let again = try read(text)
            #expect(again.mistakes == [])
            #expect(again.rows.map(\.submission.record) == first.rows.map(\.submission.record))
        }
        // These would be other payments.
        #expect(try read(file.replacing("'0042", with: "43")).mistakes.map(\.field) == ["id"])
        #expect(try read(file, debtor: 105).mistakes.count == 4)
    }

    @Test func onlyRejectedRowsGetAnotherAttempt() throws {
        let uuid = "f81d4fae-7dec-11d0-a765-00a0c91e6bf6"
        let first = try read(
            Self.header + ["a", "b", "c", "d", "e", uuid].map { "\n20261123,\($0),2,1,A,1," }.joined())
        let outcomes: [Outcome?] = [.accepted, .insufficientFunds, nil, .dayNotOpen, .reserved, .voided]
        let second = try read(savedByASpreadsheet(first.rejectedFile(of: views(first, outcomes))))
        #expect(second.rows.map(\.submission.id.reference) == ["b~2", "\(first.rows[5].id.sequence)~2"])
        // The next attempt is looked up only after one that has left a trace.
        let history = [first.rows[1].id.sequence: [today: Batch.Trace()]]
        #expect(first.sequences(ofAttempt: 2, after: history) == [second.rows[0].id.sequence])
        #expect(second.sequences(ofAttempt: 1, after: [:]) == [1, 5].map { first.rows[$0].id.sequence })
    }

    @Test(arguments: [
        ("20261101,a,2,12-x,Other name,1.00,Other text,", Outcome.accepted, SubmitStatus.decided, true),
        ("20261122,a,2,12X,A,1,,", .reserved, .decided, true),
        ("20261122,a,2,12X,A,1,,", .insufficientFunds, .decided, false),
        ("20261122,a,2,12X,A,2,,", .accepted, .decided, false),
        ("20261122,a,2,13X,A,1,,", .accepted, .decided, true),
        ("20261122,a,3,12X,A,1,,", .accepted, .decided, false),
        // Only its message is known: the day is open, not yet open, forgotten, and closed.
        ("20261124,a,2,12X,A,1,,", .unsupported, .notFound, true),
        ("20261125,a,2,12X,A,1,,", .unsupported, .notFound, true),
        ("20261101,a,2,12X,A,1,,", .unsupported, .expired, true),
        ("20261101,a,2,12X,A,2,,", .unsupported, .expired, false),
        ("20261122,a,2,12X,A,1,,", .unsupported, .notFound, false),
        // It is the row itself, in doubt.
        ("20261123,a,2,12X,A,1,,", .unsupported, .notFound, false),
    ])
    func aRowThatMayBePaidUnderAnotherDate(earlier: String, outcome: Outcome, status: SubmitStatus, warns: Bool) throws
    {
        let review = try review("20261123,a,2,12X,A,1,,", after: earlier, decision(outcome, status))
        #expect(review.mistakes == [])
        #expect(review.repeats.map(\.line) == (warns ? [2] : []))
    }

    @Test func attemptsOfARowArePaidOnce() throws {
        let (first, second) = ("20261123,a,2,1,A,1,,", "20261123,a,2,1,A,1,,2")
        #expect(try review(second, after: first, decision(.accepted)).repeats.count == 1)
        #expect(try review(second, after: first, decision(.insufficientFunds)).repeats == [])
        #expect(try review("20261123,a,2,1,A,1,,3", after: first, decision(.voided)).mistakes.count == 1)
        // The first attempt is rejected, the second is paid, and then the clerk changes the date of the first file.
        var history = Batch.History()
        for (row, outcome) in [(first, Outcome.insufficientFunds), (second, .accepted)] {
            let row = try batch(row, header: Self.header + ",attempt").rows[0]
            history[row.id.sequence] = [today: .init(decision: decision(outcome), record: row.submission.record)]
        }
        let warnings = try batch("20261124,a,2,1,A,1,").review(history, open: today...today.next).repeats
        #expect(warnings.map(\.reason) == ["the same reference, bank and amount were paid as 104-104-20261123-a~2"])
    }

    @Test func aDateThatIsNotOpenNeedsAnEarlierOutcome() throws {
        let (closed, future) = ("20261122,a,2,1,A,1,,", "20261125,a,2,1,A,1,,")
        let decided = try review(closed, after: closed, decision(.accepted))
        #expect(decided.mistakes == [] && decided.decisions == [decision(.accepted)])
        for row in [closed, future] {
            #expect(try review(row, after: row, decision(.unsupported, .notFound)).mistakes.map(\.field) == ["date"])
        }
    }

    @Test(arguments: [(Outcome.accepted, "its own reference"), (.creditorUnknown, "write 2 as 'attempt'")])
    func aUsedIDWithOtherDetailsIsAMistake(outcome: Outcome, advice: String) throws {
        let review = try review("20261123,a,2,1,A,1,,", after: "20261123,a,2,1,A,2,,", decision(outcome))
        #expect(review.mistakes.map { $0.reason.hasSuffix(advice) } == [true])
    }
}
