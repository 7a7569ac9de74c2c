import Foundation
import SuanpanClearingModel
import SuanpanOversight
import SuanpanText
import SuanpanWire
import Testing

/// Payments between numbered accounts. Account N is at participant 100 + N % 7.
private struct Story {
    static let firstDay = BusinessDay(year: 2026, month: 3, day: 1)!
    var firstSequence = 0
    var lines: [PaymentNotification] = []

    /// The directory has 24 with another acquirer than its bank, and has suspended 25.
    static let directory = NetworkState(
        merchants: [24, 25, 26, 60, 1_099].map { (account: Int) in
            Merchant(
                id: MerchantID(UInt64(account)), acquirer: bank(account == 24 ? 0 : account), account: UInt64(account),
                category: 5_462, status: account == 25 ? .suspended : .active, name: "Shop", city: "Xi'an")
        })

    static func bank(_ account: Int) -> ParticipantID { ParticipantID(UInt32(100 + account % 7)) }

    @discardableResult
    mutating func pay(
        _ from: Int, _ to: Int, _ amount: UInt64 = 10_000, day: Int = 1, second: Int? = nil, merchant: Bool = false,
        kind: InstructionKind = .gatewayPayment, _ outcome: Outcome = .accepted
    ) -> Instruction {
        var payment = Instruction(
            id: newID(from, day: day), kind: kind, amount: amount, currency: 156, creditor: Self.bank(to))
        (payment.debtorAccount, payment.creditorAccount) = (UInt64(from), UInt64(to))
        payment.merchant = merchant ? UInt64(to) : 0
        lines.append(PaymentNotification(payment, outcome, second: Double(second ?? lines.count)))
        return payment
    }

    mutating func refund(_ amount: UInt64, of original: Instruction, window: UInt32 = 1) {
        let id = newID(Int(original.creditorAccount), day: 2)
        lines.append(
            PaymentNotification(.refund(amount, of: original, id: id), second: Double(lines.count), window: window))
    }

    private func newID(_ payer: Int, day: Int) -> TransactionID {
        TransactionID(
            debtor: Self.bank(payer), instructing: Self.bank(payer), day: BusinessDay(year: 2026, month: 3, day: day)!,
            sequence: UInt64(firstSequence + lines.count))
    }

    /// For each rule, accounts that it must find, and accounts that just miss one of its conditions.
    static let all: Story = {
        var story = Story()
        for _ in 0..<2 { story.pay(1, 2, 25_000_000) }
        for day in 1...2 { story.pay(3, 4, 49_999_999, day: day) }
        story.pay(5, 6, 90_000_000, .voided)

        for amount: UInt64 in [4_500_000, 4_999_999, 4_700_000] { story.pay(10, 11, amount) }
        for amount: UInt64 in [4_499_999, 5_000_000, 4_700_000, 4_700_000] { story.pay(12, 11, amount) }

        // 20 is a mule. 21 keeps the money, 22 has too few payers, and those of 23 are too far apart.
        for n in 0..<8 {
            story.pay(1_000 + n, 20, day: 1 + n / 2)
            story.pay(1_010 + n, 21)
            story.pay(1_020 + n % 7, 22)
            story.pay(1_030 + n, 23, day: 1 + n)
        }
        for (mule, day) in [(20, 5), (22, 1), (23, 8)] { story.pay(mule, 29, 70_000, day: day) }

        for n in 0..<10 {
            story.pay(30, 1_100 + n, day: 1 + n / 2)
            story.pay(31, 1_099 + n)
            story.pay(32, 1_100 + n, day: 1 + n)
        }

        // 41 also pays another similar amount. The second ring loses too much, and the third takes too long.
        for (from, to, amount) in [(40, 41, 10_000), (41, 49, 8_000), (41, 42, 9_500), (42, 40, 9_000)] {
            story.pay(from, to, UInt64(amount))
        }
        for (from, to, amount) in [(43, 44, 10_000), (44, 45, 7_000), (45, 43, 5_000)] {
            story.pay(from, to, UInt64(amount))
        }
        for (from, to, day) in [(46, 47, 1), (47, 48, 4), (48, 46, 7)] { story.pay(from, to, day: day) }

        for n in 0..<20 {
            story.pay(50, 59, second: 500 + n * 30)
            story.pay(51, 59, second: n * 32)
        }

        // 80 passes its money on after a small purchase. 81 keeps too much, 82 waits, and for 83 the amount is usual.
        story.pay(1_300, 83, 30_000)
        for (relay, amount, day) in [(80, 47_500, 6), (81, 47_499, 2), (82, 50_000, 7), (83, 50_000, 2)] {
            story.pay(1_300, relay, 50_000, day: 2)
            story.pay(relay, 89, 500, day: 2)
            story.pay(relay, 89, UInt64(amount), day: day)
        }

        // 60 has a sudden hour, 61 is always busy, and 62 is new with large purchases. 63 sets the average.
        story.pay(1_200, 60, second: 0, merchant: true)
        for n in 0..<10 {
            story.pay(1_200 + n, 60, 200_000, second: 3_600 + n, merchant: true)
            for hour in 0..<2 { story.pay(1_200 + n, 61, 200_000, second: 3_600 * hour + n, merchant: true) }
            story.pay(1_200 + n, 62, 2_000_000, second: n, merchant: true)
        }
        for n in 0..<400 { story.pay(2_000 + n, 63, 1_000, merchant: true) }

        // 70 gets its money back, 71 gets more, 72 has never paid, and 74 gets the refund of 73.
        story.refund(10_000, of: story.pay(70, 79))
        let twice = story.pay(71, 79)
        for _ in 0..<2 { story.refund(6_000, of: twice) }
        story.refund(500, of: story.pay(72, 79, 500, .voided))
        var diverted = story.pay(73, 79)
        diverted.debtorAccount = 74
        story.refund(300, of: diverted)
        // A shop refunds a payment from abroad.
        var source = Instruction.sourceLeg(
            story.newID(75, day: 1), paying: 130, currency: 978, to: bank(76),
            for: ExchangeOrder(amount: 1_000, payee: bank(79), provider: bank(77)), timeout: .seconds(5))
        source.creditorAccount = 79
        let delivery = source.destinationLeg(in: 156)!
        story.lines.append(PaymentNotification(delivery, second: Double(story.lines.count)))
        story.refund(400, of: delivery)
        return story
    }()

    /// Offenders who choose the fields of their payments.
    static let disguised: Story = {
        var story = Story(firstSequence: 10_000)
        // All credits name a merchant, but only 26 is one. The payers of 27 name no account.
        for mule in 23...27 {
            for n in 0..<8 { story.pay(mule == 27 ? 0 : 1_000 + n, mule, merchant: true) }
            story.pay(mule, 29, 70_000)
        }
        // 50 is emptied by payouts, 51 by refunds to a stranger, and 52 by refunds of a cent. 53 really refunds.
        var diverted = story.pay(58, 51, 1_000_000)
        diverted.debtorAccount = 65
        let (cent, sale) = (story.pay(58, 52, 1), story.pay(58, 53, 1_000_000))
        for _ in 0..<20 {
            story.pay(50, 59, kind: .payout)
            for original in [diverted, cent, sale] { story.refund(100, of: original) }
        }
        // The ids have two business days, but the payments are made at the same time.
        for day in [1, 2, 2] { story.pay(10, 11, 4_900_000, day: day, second: day == 1 ? 86_400 : 0) }
        // The takings of merchant 60 name no merchant.
        story.pay(1_200, 60, second: 0)
        for n in 0..<10 { story.pay(1_200 + n, 60, 200_000, second: 3_600) }
        return story
    }()
}

private func summary(_ result: Result<[Alert], RuleError>) throws -> [String] {
    try result.get().map { alert in
        let account = try #require(UInt64(tokenText: alert.account))
        return "\(account) on \(alert.day.suffix(2)): \(alert.figure) by \(alert.paymentCount)"
    }.sorted()
}

private func summary(of rule: String, in archive: Archive) async throws -> [String] {
    try summary(try await archive.run(Rule.builtIn.filter { $0.name == rule })[0])
}

private let columns = "day, debtor AS participant, debtor_account AS account, currency, amount AS figure, id AS payment"

/// The engines would take parts of this path for a pattern, a column, or the end of a text.
private let oddFolder = "/day=1999-01-01/it's [1]*? {a,b} 算盘"

/// Only account 1 has a proper row.
private let oddRows = Rule(
    name: "odd",
    sql: """
        SELECT DATE '2026-03-01' AS day, 101 AS participant, 1 AS account, 'CNY' AS currency, 2.5e0 AS figure,
            'a' AS payment
        UNION ALL SELECT DATE '2026-03-01', -1, -1, 'CNY', 1e30, 'b'
        UNION ALL SELECT NULL, NULL, NULL, NULL, NULL, NULL
        """)

@Suite(.serialized, .needsDuckDB)
struct RuleTests {
    @Test func eachRuleFindsItsPatternAndNoNearMiss() async throws {
        let expected = [
            "cycle": ["40 on 01: 3 by 3", "41 on 01: 3 by 3", "42 on 01: 3 by 3"],
            "fan-in": ["20 on 05: 8 by 9"], "fan-out": ["30 on 05: 10 by 10"],
            "large-value": ["1 on 01: 50000000 by 2", "2 on 01: 50000000 by 2"],
            "merchant-anomaly": ["60 on 01: 2000000 by 10", "62 on 01: 20000000 by 10"],
            "pass-through": [
                "41 on 01: 10000 by 2", "47 on 04: 10000 by 2", "48 on 07: 10000 by 2", "80 on 06: 50000 by 2",
            ],
            "structuring": ["10 on 01: 3 by 3"], "velocity": ["50 on 01: 20 by 20"],
            "unmatched-refund": ["71 on 02: 2000 by 1", "72 on 02: 500 by 1", "74 on 02: 300 by 1"],
        ]
        try await withArchive(Story.all.lines, state: Story.directory, subfolder: oddFolder) { archive in
            let rules = try archive.rules()
            #expect(rules.map(\.name) == expected.keys.sorted())
            for (rule, result) in zip(rules, try await archive.run(rules)) {
                #expect(try summary(result) == expected[rule.name], "\(rule.name)")
                guard rule.name == "fan-in", let mule = try result.get().first else { continue }
                let payments: [Instruction] = Story.all.lines.map(\.payment)
                let own = payments.filter { [$0.debtorAccount, $0.creditorAccount].contains(20) }
                #expect(mule.payments == own.map { "\($0.id)" }.sorted())
                #expect(mule.participant == Story.bank(20) && mule.currency == "CNY")
            }
        }
    }

    @Test func noFieldThatASenderChoosesHidesAPayment() async throws {
        let expected = [
            "fan-in": ["23 on 01: 8 by 9", "24 on 01: 8 by 9", "25 on 01: 8 by 9", "27 on 01: 8 by 9"],
            "velocity": ["50 on 01: 20 by 20", "51 on 02: 20 by 20", "52 on 02: 20 by 20"],
            "unmatched-refund": ["58 on 02: 1999 by 20", "65 on 02: 2000 by 20"],
            "structuring": ["10 on 02: 3 by 3"], "merchant-anomaly": ["60 on 01: 2000000 by 10"],
        ]
        try await withArchive(Story.disguised.lines, state: Story.directory) { archive in
            for (rule, alerts) in expected {
                let found = try await summary(of: rule, in: archive)
                #expect(found == alerts, "\(rule)")
            }
        }
    }

    @Test func onlyTheFirstPayrollHasAlertsAndItHidesNoTheft() async throws {
        var story = Story()
        // Each week, three of thirty employees are new.
        for week in 0..<3 {
            for n in 0..<30 { story.pay(1, 100 + 3 * week + n, day: 1 + 7 * week, kind: .payout) }
        }
        // The thief comes twice, an hour apart.
        for n in 0..<50 { story.pay(1, 120, day: 25, second: n / 25 * 3_600 + n, kind: .payout) }
        try await withArchive(story.lines) { archive async throws in
            #expect(try await summary(of: "fan-out", in: archive) == ["1 on 01: 30 by 30"])
            #expect(try await summary(of: "velocity", in: archive) == ["1 on 01: 30 by 30", "1 on 25: 49 by 49"])
        }
    }

    @Test func anOddRowCostsARuleNoOtherAlert() async throws {
        var story = Story()
        story.pay(1, 2)
        try await withArchive(story.lines) { archive in
            let result = try await archive.run([oddRows])[0]
            #expect(try summary(result) == ["0 on 01: 0 by 0", "1 on 01: 3 by 1", "\(UInt64.max) on 01: 0 by 1"])
            #expect(try result.get().flatMap(\.payments).sorted() == ["a", "b"])
        }
    }

    /// Twelve accounts that all pay each other the same amount have billions of paths.
    @Test func aDenseGroupDoesNotMultiplyTheWorkOfCycle() async throws {
        var story = Story()
        for step in 1..<12 {
            for n in 0..<12 { story.pay(1 + n, 1 + (n + step) % 12) }
        }
        try await withArchive(story.lines) { archive in
            let alerts = try await archive.run(Rule.builtIn.filter { $0.name == "cycle" })[0].get()
            #expect(Set(alerts.map(\.account)) == Set((1...12).map { UInt64($0).tokenText }))
        }
    }

    @Test func anAnalystsFileIsARule() async throws {
        var story = Story()
        // As text, the id of the largest payment comes last.
        for n in 0...Alert.mostPayments { story.pay(1, 2, n == 999 ? 6 : 5) }
        story.pay(3, 2, 9)
        try await withArchive(story.lines) { archive in
            let folder = "\(archive.folder)/rules"
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            func check(_ condition: String) async throws -> [Alert] {
                try "SELECT \(columns) FROM payments WHERE \(condition); -- it's mine"
                    .write(toFile: "\(folder)/cycle.sql", atomically: true, encoding: .utf8)
                let rules = try archive.rules().filter { $0.name == "cycle" }
                #expect(rules.count == 1)
                return try await archive.run(rules)[0].get()
            }
            let first = try await check("amount < 9")
            #expect(first[0].payments.contains("\(story.lines[999].payment.id)"))
            #expect(first.map(\.paymentCount) == [1_001] && first[0].payments.count == 1_000)
            #expect(try await check("amount = 9").map(\.account) == ["0x0000000000000003"])
        }
    }

    @Test func brokenAndHostileRulesAreNamedAndChangeNothing() async throws {
        var story = Story()
        story.pay(1, 2)
        try await withArchive(story.lines) { archive in
            let (good, target) = ("SELECT \(columns) FROM payments", "\(archive.folder)/written.csv")
            let copy = "WITH x AS (COPY (SELECT 1) TO '\(target)') "
            let broken: [(sql: String, line: Int?, reason: String)] = [
                ("-- 算盘算盘算盘算盘\nSELECT 1\nFRM a b\n\n\n\n\n\n", 3, "syntax error"),
                ("\(good)\n\nWHERE nothing_here", 3, "nothing_here"),
                ("SELECT day FROM payments", nil, "no column participant"),
                ("\(good), read_csv('/etc/passwd')", nil, "reads only the archive"),
                ("\(good); \(good)", nil, "single SELECT"),
                ("\(good);\n.shell touch \(target)\n", 2, "syntax error"),
                ("COPY payments TO '\(target)'", nil, "single SELECT"),
                (copy + good + ", x", 1, "COPY"),
                (
                    "\(good), json_execute_serialized_sql(json_serialize_sql(\(DuckDB.literal(copy + "FROM x"))))", nil,
                    "may not call json_execute_serialized_sql"
                ),
            ]
            let rules = broken.enumerated().map { Rule(name: "rule-\($0)", sql: $1.sql) }
            let results = try await archive.run(rules + [Rule(name: "it's", sql: good), Rule(name: "good", sql: good)])
            for (expected, result) in zip(broken + [(good, nil, "rename the file")], results) {
                let error = #expect(throws: RuleError.self, "\(expected.sql)") { try result.get() }
                #expect(error?.line == expected.line && error?.reason.contains(expected.reason) == true, "\(result)")
            }
            #expect(try results.last?.get().count == 1)
            // No rule is left, so Spark does not start.
            let refused = try await Spark(archive).run([rules[3], Rule(name: "text", sql: good + #" WHERE id <> '\'"#)])
            #expect("\(refused[0])".contains("only the archive") && "\(refused[1])".contains("backslash"))
            #expect(!FileManager.default.fileExists(atPath: target))
        }
    }

    /// Tests/Judges/spark-test.sh runs it.
    @Test(.enabled(if: ProcessInfo.processInfo.environment["SUANPAN_TEST_SPARK"] != nil))
    func sparkFindsTheSameAlerts() async throws {
        let lines = Story.all.lines + Story.disguised.lines
        try await withArchive(lines, state: Story.directory, subfolder: oddFolder) { archive in
            let foreign = Rule(name: "only-duckdb", sql: "SELECT \(columns) FROM payments WHERE epoch_ms(time) > 0")
            let text = "-- it's; \"quoted\"\nSELECT \(columns) FROM payments WHERE kind <> ';${x}''' AND amount = 500;"
            let rules = Rule.builtIn + [Rule(name: "quotes", sql: text), oddRows]
            var spark = try await Spark(archive).run(Rule.builtIn + [foreign] + rules.suffix(2))
            #expect("\(spark.remove(at: Rule.builtIn.count))".contains("epoch_ms"))
            let duckDB = try await archive.run(rules)
            for (index, rule) in rules.enumerated() {
                #expect(try !duckDB[index].get().isEmpty, "\(rule.name)")
                #expect(spark[index] == duckDB[index], "\(rule.name)")
            }
        }
    }

    @Test func aReplayedSetIsScoredByItsOwnTimes() async throws {
        // All are sent within a second. In the set, only `slow` does not pay ten payees within five days.
        var file = Replay.columns.joined(separator: ",") + "\n"
        for n in 0..<10 {
            file += "\(n * 3_600),quick,a\(n),1.50,,fan-out,1,1\n\(n * 86_400),slow,b\(n),2,,fan-out,2,\n"
            file += "\(n),honest,c\(n),3.00,,,,\n\(n),known,d\(n),3.00,shop,,4,\n"
        }
        // Attempt 3 has an account with an alert, which names only one of its payments. Attempt 4 is only an account.
        file += "5,quick,z,1.00,,stack,3,3\n"
        func read(_ text: String) throws -> Replay {
            let first = TransactionID(debtor: .none, instructing: ParticipantID(1), day: Story.firstDay, sequence: 7)
            return try Replay(
                Array(text.utf8), banks: (0..<7).map(Story.bank), currency: CurrencyCode(number: 156)!, first: first)
        }
        let replay = try read(file)
        #expect(replay.payments.prefix(2).map(\.amount) == [150, 200] && Set(replay.payments.map(\.id)).count == 41)
        let key = try Label.read(replay.key.bytes)
        #expect(key.count == 33)
        try await withArchive(replay.payments.map { PaymentNotification($0) }) { archive in
            let alerts = try await archive.run(Rule.builtIn.filter { $0.name == "fan-out" }, replayed: true)[0].get()
            let score = Score(alerts: ["fan-out": alerts, "cycle": []], key: key, payments: 41)
            let rules = score.rules.map { "\($0.name) \($0.labelled)/\($0.alerted) \($0.found)" }
            #expect(rules == ["cycle 0/0 0", "fan-out 2/3 2", "together 2/3 2"])
            #expect(score.rules[2].recall == 0.5 && score.rules[2].falsePerMillion == 50_000)
            #expect(score.patterns.map { "\($0.name) \($0.found)/\($0.attempts)" } == ["fan-out 1/2", "stack 0/1"])
        }
        let error = #expect(throws: FileError.self) { try read(file + "5,a,b,-1,,,,\n") }
        #expect(error?.line == 43 && error?.field == "amount")
        #expect(throws: FileError.self) { try Label.read(Array("attempt,pattern\n".utf8)) }
    }
}
