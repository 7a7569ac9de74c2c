import SuanpanClearingModel
import SuanpanCodes
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanText
import Testing

/// The expected digests and tokens come from Python's hashlib and hmac. If one of them changes, a retry at a newer
/// gateway is another payment.
struct RequestTests {
    private let key = AccountKey(text: (0..<32).map { $0.zeroPadded(2, radix: 16) }.joined())!
    private let id = PaymentID("104-104-20261123-order-1234")!
    private static let body = #"""
        {"currency": "CNY", "amount": "5200", "text": "\ud83e\udd50 <b>",
         "debtor": {"name": "Zoë \"Z\" a\/b\\c", "account": "de89 3704-0044 0532 0130 00"},
         "creditor": {"participant": 2, "account": "0012345678", "name": "王小明"}}
        """#

    private func submission(_ json: String = body, id: PaymentID? = nil) throws -> Submission {
        try PaymentOrder(json: Array(json.utf8)).submission(id ?? self.id, key: key)
    }

    private func pointers(_ work: () throws -> some Any) -> [String]? {
        do { _ = try work() } catch { return (error as? Problem)?.errors.compactMap(\.pointer) }
        return nil
    }

    @Test func aCardNumberIsNoToken() {
        let numbers = [
            "4111", "4111111111111111D2512", "VISA 4111 1111-1111 1", "x41111111111111112512", "x4111.1111.1111.1111",
        ]
        for text in numbers { #expect(text.isCardNumber, "\(text)") }
        for text in ["tok_visitor", "tok_1", "tok_123456789012_3"] { #expect(!text.isCardNumber, "\(text)") }
    }

    @Test(
        arguments: [
            ("42", 42, nil), ("0", 0, nil), ("140737488355327", (1 << 47) - 1, nil),
            ("order-1234", 111_907_594_998_936, 4_189_903_331_996_806_075),
            ("0042", 59_855_688_286_713, 11_905_941_946_002_344_265),
            ("140737488355328", 13_218_822_620_793, 17_287_008_127_967_674_897),
        ] as [(String, UInt64, UInt64?)])
    func aReferenceGivesTheSequence(reference: String, sequence: UInt64, check: UInt64?) throws {
        let id = try #require(PaymentID("104-7-20261123-\(reference)"))
        #expect(id.transaction.sequence == sequence && id.check == check && !id.transaction.isNote)
        #expect(id.description == "104-7-20261123-\(reference)")
    }

    @Test(arguments: [
        "", "104-7-20261123", "104-7-20261123-", "0-7-20261123-1", "104-0-20261123-1", "0104-7-20261123-1",
        "+104-7-20261123-1", "104-7-20261131-1", "104-7-261123-1", "4294967296-7-20261123-1", "104-7-20261123- a",
        "104-7-20261123-a ", "104-7-20261123-é", "104-7-20261123-a\n",
        "104-7-20261123-" + String(repeating: "x", count: 37),
    ])
    func thisIsNoID(text: String) { #expect(PaymentID(text) == nil) }

    @Test func recordAndMessageFollowFromTheRequest() throws {
        let made = try submission()
        #expect(made.digest.description == "fcaba3f2c90b4f31beebf20b56c581b27efb011fb5258e9954f90438ce8f2847")
        var expected = Instruction(id: id.transaction, kind: .payout, amount: 5_200, currency: 156, creditor: .init(2))
        (expected.debtorAccount, expected.creditorAccount) = (7_789_831_257_542_781_331, 7_722_467_527_463_454_311)
        expected.reference = 4_189_903_331_996_806_075
        expected.messageDigest = made.digest
        #expect(made.record == expected)
        #expect(Message(bytes: made.bytes, of: made.record, key: key) == made.message)

        let spelledOut = Self.body.replacing(
            #""debtor": {"#, with: #""authorisedBy": "nobody", "debtor": {"participant": 104, "#)
        #expect(try submission(spelledOut).record == expected)
        #expect(key.token(of: "12345678", at: .init(2)) != expected.creditorAccount, "leading zeros count")
        #expect(key.token(of: "0012345678", at: .init(3)) != expected.creditorAccount)
    }

    @Test func anInstitutionAsksTheDebtorUnlessItSaysOtherwise() throws {
        let record = try submission(id: PaymentID("104-7-20261123-1")).record
        #expect(record.kind == .gatewayPayment && record.authorisedBy == .debtor && record.reference == 0)
    }

    /// The sender of a record may give it any digest.
    @Test func aMessageMustFitItsRecord() throws {
        let made = try submission()
        let changes: [(inout Instruction) -> Void] = [
            { $0.amount -= 1 }, { $0.currency = 392 }, { $0.creditor = .init(3) }, { $0.debtorAccount += 1 },
            { $0.creditorAccount += 1 }, { $0.reference += 1 }, { $0.id.dayAndSequence += 1 }, { $0.digest.0 += 1 },
            { $0.id.debtor = .init(105) }, { $0.merchant = 5_001 },
        ]
        for change in changes {
            var record = made.record
            change(&record)
            #expect(Message(bytes: made.bytes, of: record, key: key) == nil)
        }
        #expect(Message(bytes: made.bytes + [32], of: made.record, key: key) == nil)
    }

    @Test func aMessageNamesTheBillThatItsRecordPays() throws {
        var record = Instruction(
            id: id.transaction, kind: .qrMerchantPresented, amount: 5_200, currency: 156, creditor: ParticipantID(2))
        record.bill = BillName("42")?.id(at: record.creditor, on: record.id.day)
        for bill in ["42", "43", "INV-42"] {
            let order = try PaymentOrder(json: Array(Self.body.utf8))
            let made = try order.submission(id, completing: record, bill: bill, key: key)
            #expect((Message(bytes: made.bytes, of: made.record, key: key) != nil) == (bill == "42"))
        }
    }

    @Test func aCollisionIsNoRetry() throws {
        var other = try submission().record
        #expect(id.names(other) && id.names(.queryOrVoid(id.transaction)))
        other.reference += 1
        #expect(!id.names(other) && PaymentID(id.transaction).names(other))
    }

    @Test func aRetryIsTheSameRequest() throws {
        let authorised = Self.body.replacing(#""currency""#, with: #""authorisedBy": "creditor", "currency""#)
        let first = try submission(authorised)
        #expect(first.isRetry(of: first.record.accepting) && first.isRetry(of: first.record.rejecting(.accountBlocked)))
        for (old, new) in [
            ("5200", "5201"), ("CNY", "EUR"), ("0012345678", "12345678"), (": 2,", ": 3,"), ("王", "李"),
            (#""creditor", "#, #""debtor", "#), (#""amount""#, #""agreement": "7", "amount""#),
        ] {
            #expect(try !submission(authorised.replacing(old, with: new)).isRetry(of: first.record), "\(new)")
        }
    }

    @Test(arguments: [
        "5200", "52.00", #""52.00""#, #""52.5""#, #""0""#, #""-1""#, #""+1""#, #""01""#, #""1e3""#, #"" 1""#, #""""#,
        #""1000000000001""#, #""18446744073709551616""#, "null", "true", "[]",
    ])
    func anAmountIsAStringOfWholeMinorUnits(amount: String) {
        #expect(pointers { try submission(Self.body.replacing(#""5200""#, with: amount)) } == ["#/amount"])
    }

    @Test func eachWrongFieldIsNamedAndNoValueIsQuoted() throws {
        let body = #"""
            {"ammount": "1", "currency": "cny", "debtor": [], "text": "secret\u0007", "a/b~": 1,
             "creditor": {"participant": 0, "account": "密secret", "name": "secret\u202E", "iban": "secret"}}
            """#
        let problem = try #require(throws: Problem.self) { try submission(body) }
        #expect(
            Set(problem.errors.compactMap(\.pointer)) == [
                "#/amount", "#/ammount", "#/currency", "#/debtor", "#/text", "#/a~1b~0", "#/creditor/participant",
                "#/creditor/account", "#/creditor/name", "#/creditor/iban",
            ])
        let text = JSONWriter.text(problem)
        #expect(problem.status == 422 && text.contains("did you mean 'amount'") && !text.contains("secret"))
    }

    @Test(arguments: ["", "{", "[]", "null", #"{"amount": "1",}x"#, String(repeating: "[", count: 9_000)])
    func brokenJSONIsMalformed(body: String) {
        #expect(#expect(throws: Problem.self) { try submission(body) }?.status == 400)
    }

    @Test func damagedRequestsAreRefusedOrReadWhole() throws {
        var random = SeededRandom(seed: 1)
        var read = 0
        for _ in 0..<5_000 {
            var bytes = Array(Self.body.utf8)
            for _ in 0...random.below(3) {
                let position = Int(random.below(UInt64(bytes.count)))
                if random.below(3) == 0 {
                    bytes.remove(at: position)
                } else {
                    bytes[position] = UInt8(random.below(256))
                }
            }
            do {
                let made = try PaymentOrder(json: bytes).submission(id, key: key)
                #expect(Message(bytes: made.bytes, of: made.record, key: key) == made.message)
                read += 1
            } catch is Problem {}
        }
        #expect(read > 50)
    }

    @Test func aRefundFitsItsOriginal() throws {
        let original = try submission().record
        func refund(_ fields: String, of known: Instruction?) throws -> Submission {
            try RefundOrder(json: Array(#"{"original": "\#(id)", \#(fields)}"#.utf8))
                .submission(PaymentID("2-2-20261124-back")!, of: known, key: key)
        }
        let fields = #""originalAmount": "5200", "amount": "1000", "currency": "CNY""#
        let made = try refund(fields, of: original)
        #expect(made.record.creditor.rawValue == 104 && made.record.creditorAccount == original.debtorAccount)
        #expect(made.record.refund?.original == id.transaction && made.record.refund?.originalAmount == 5_200)
        #expect(Message(bytes: made.bytes, of: made.record, key: key)?.original == id)
        #expect(try refund(fields, of: nil).isRetry(of: made.record), "another gateway has forgotten the original")
        for (body, known, pointer) in [
            (fields, original, nil), (fields.replacing("5200", with: "5201"), original, "#/originalAmount"),
            (fields.replacing("CNY", with: "EUR"), original, "#/currency"),
            (fields + #", "debtor": {"account": "7"}"#, original, "#/debtor/account"),
            (fields + #", "creditor": {"account": "7"}"#, original, "#/creditor/account"),
            (fields, nil, "#/confirmUnverified"), (fields + #", "confirmUnverified": true"#, nil, nil),
        ] as [(String, Instruction?, String?)] {
            let submission = try refund(body, of: known)
            #expect(submission.objection?.errors.first?.pointer == pointer)
            #expect(submission.record.isUnverifiedRefund == (known == nil))
        }
        #expect(pointers { try refund(fields.replacing("1000", with: "5201"), of: nil) } == ["#/amount"])
    }

    @Test func allJSONPassesTheStrictReader() throws {
        let trap = #"{"authorisationTimeout":0.\#(String(repeating: "0", count: 130))1e148}"#
        #expect(pointers { try submission(trap) }?.contains("#/authorisationTimeout") == true)
        #expect(throws: JSONError.self) { try JSON.decode([String: Int].self, from: trap.utf8) }
        for text in [
            #"{"a":1,"a":2}"#, #"{"a":1,"\u0061":2}"#, #"{"b":{"a":1,"a":null}}"#, #"{"a":1,}"#, #"{"a":1e999}"#,
            #"{"a":01}"#, #"{"a":"\ud800"}"#, "{\"a\":1\0}", "{\0}\0", "{}\u{FEFF}", "{}{}",
            String(repeating: "[", count: 9_000),
        ] {
            let problem = #expect(throws: Problem.self) { try Message(json: text.utf8) }
            #expect(problem?.code == .malformed, "\(text)")
            #expect(throws: JSONError.self) { try JSON.decode([String: Int].self, from: text.utf8) }
        }
        #expect(try JSON.decode([UInt64].self, from: "[18446744073709551615]".utf8) == [.max])
    }

    @Test func nullIsAbsent() throws {
        let bare = #"{"amount": "1", "currency": "CNY", "creditor": {"participant": 2"#
        let full = bare + #", "name": null}, "text": null, "code": null, "debtor": null}"#
        #expect(try submission(full).record == submission(bare + "}}").record)
    }

    @Test(arguments: ["0012.345.678", "0012/345_678", "'0012345678", "(0012) 345,678"])
    func punctuationMakesNoOtherAccount(account: String) {
        #expect(key.token(of: account, at: ParticipantID(2)) == key.token(of: "0012345678", at: ParticipantID(2)))
    }
}
