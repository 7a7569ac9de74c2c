import Foundation
import SuanpanClearingModel
import SuanpanOversight
import SuanpanText
import SuanpanWire
import Testing

/// Payments between numbered accounts. Account N is at participant 100 + N % 7.
private struct Story {
    static let firstDay = BusinessDay(year: 2026, month: 3, day: 1)!
    var lines: [PaymentNotification] = []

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
            sequence: UInt64(lines.count))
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
            story.pay(31, 1_100 + n, merchant: n == 0)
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
            story.pay(52, 59, second: n, kind: .payout)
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
}

private func summary(_ result: Result<[Alert], RuleError>) throws -> [String] {
    try result.get().map { "\($0.account) on \($0.day.suffix(2)): \($0.figure) by \($0.paymentCount)" }.sorted()
}

private let columns = "day, debtor AS participant, debtor_account AS account, currency, amount AS figure, id AS payment"

@Suite(.serialized)
struct RuleTests {
    @Test func eachRuleFindsItsPatternAndNoNearMiss() async throws {
        let expected = [
            "cycle": ["40 on 01: 3 by 3", "41 on 01: 3 by 3", "42 on 01: 3 by 3"],
            "fan-in": ["20 on 05: 8 by 9"], "fan-out": ["30 on 05: 10 by 10"],
            "large-value": ["1 on 01: 50000000 by 2", "2 on 01: 50000000 by 2"],
            "merchant-anomaly": ["60 on 01: 2000000 by 10", "62 on 01: 20000000 by 10"],
            "structuring": ["10 on 01: 3 by 3"], "velocity": ["50 on 01: 20 by 20"],
            "unmatched-refund": ["71 on 02: 2000 by 2", "72 on 02: 500 by 1", "74 on 02: 300 by 1"],
        ]
        try await withArchive(Story.all.lines) { archive in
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

    /// Twelve accounts that all pay each other the same amount have billions of paths.
    @Test func aDenseGroupDoesNotMultiplyTheWorkOfCycle() async throws {
        var story = Story()
        for step in 1..<12 {
            for n in 0..<12 { story.pay(1 + n, 1 + (n + step) % 12) }
        }
        try await withArchive(story.lines) { archive in
            let alerts = try await archive.run(Rule.builtIn.filter { $0.name == "cycle" })[0].get()
            #expect(Set(alerts.map(\.account)) == Set((1...12).map { "\($0)" }))
        }
    }

    @Test func anAnalystsFileIsARuleAndItsAlertsAreStoredOnce() async throws {
        var story = Story()
        for _ in 0...Alert.mostPayments { story.pay(1, 2, 5) }
        story.pay(3, 2, 9)
        try await withArchive(story.lines) { archive in
            let folder = "\(archive.folder)/rules"
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            func check(_ condition: String) async throws -> [Alert] {
                try "SELECT \(columns) FROM payments WHERE \(condition); -- it's mine"
                    .write(toFile: "\(folder)/cycle.sql", atomically: true, encoding: .utf8)
                let rules = try archive.rules().filter { $0.name == "cycle" }
                #expect(rules.count == 1)
                return try archive.store(try await archive.run(rules)[0].get(), of: rules[0])
            }
            let first = try await check("amount = 5")
            #expect(first.map(\.paymentCount) == [1_001] && first[0].payments.count == 1_000)
            #expect(try await check("amount = 5").isEmpty)
            #expect(try await check("amount = 9").map(\.account) == ["3"])
            #expect(try archive.alerts().map(\.account) == ["3", "1"])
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
                ("SELECT * REPLACE (NULL::BIGINT AS account) FROM (\(good))", nil, "NULL"),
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
            let refused = try await Spark(archive).run([rules[4], Rule(name: "text", sql: good + #" WHERE id <> '\'"#)])
            #expect("\(refused[0])".contains("only the archive") && "\(refused[1])".contains("backslash"))
            #expect(!FileManager.default.fileExists(atPath: target))
        }
    }

    /// Tests/Judges/spark-test.sh runs it.
    @Test(.enabled(if: ProcessInfo.processInfo.environment["SUANPAN_TEST_SPARK"] != nil))
    func sparkFindsTheSameAlerts() async throws {
        try await withArchive(Story.all.lines) { archive in
            let foreign = Rule(name: "only-duckdb", sql: "SELECT \(columns) FROM payments WHERE epoch_ms(time) > 0")
            let text = "-- it's; \"quoted\"\nSELECT \(columns) FROM payments WHERE kind <> ';${x}''' AND amount = 500;"
            let rules = Rule.builtIn + [Rule(name: "quotes", sql: text)]
            var spark = try await Spark(archive).run(Rule.builtIn + [foreign] + rules.suffix(1))
            #expect("\(spark.remove(at: Rule.builtIn.count))".contains("epoch_ms"))
            let duckDB = try await archive.run(rules)
            for (index, rule) in rules.enumerated() {
                #expect(try !duckDB[index].get().isEmpty, "\(rule.name)")
                #expect(spark[index] == duckDB[index], "\(rule.name)")
            }
        }
    }

    @Test func aReplayedSetIsScoredByItsOwnTimes() async throws {
        // All are sent within a second. In the set, only `quick` and `honest` pay ten payees within five days.
        var file = Replay.columns.joined(separator: ",") + "\n"
        for n in 0..<10 {
            file += "\(n * 3_600),quick,a\(n),1.50,,fan-out,1,1\n\(n * 86_400),slow,b\(n),2,,fan-out,2,\n"
            file += "\(n),honest,c\(n),3.00,,,,\n\(n),shopper,d\(n),3.00,shop,,,\n"
        }
        file += "5,quick,z,1.00,,stack,3,3\n"
        func read(_ text: String) throws -> Replay {
            let first = TransactionID(debtor: .none, instructing: ParticipantID(1), day: Story.firstDay, sequence: 7)
            return try Replay(
                Array(text.utf8), banks: (0..<7).map(Story.bank), currency: CurrencyCode(number: 156)!, first: first)
        }
        let replay = try read(file)
        #expect(replay.payments.prefix(2).map(\.amount) == [150, 200] && Set(replay.payments.map(\.id)).count == 41)
        let key = try Label.read(replay.key.bytes)
        #expect(key.count == 14)
        try await withArchive(replay.payments.map { PaymentNotification($0) }) { archive in
            let alerts = try await archive.run(Rule.builtIn.filter { $0.name == "fan-out" }, replayed: true)[0].get()
            #expect(
                Score.table(alerts: ["fan-out": alerts, "cycle": []], key: key) == [
                    Score(name: "cycle", alerted: 0, labelled: 0, attempts: 0, found: 0),
                    Score(name: "fan-out", alerted: 2, labelled: 1, attempts: 2, found: 1),
                    Score(name: "total", alerted: 2, labelled: 1, attempts: 2, found: 1),
                    Score(name: "stack", alerted: 0, labelled: 0, attempts: 1, found: 1),
                ])
        }
        let error = #expect(throws: FileError.self) { try read(file + "5,a,b,-1,,,,\n") }
        #expect(error?.line == 43 && error?.field == "amount")
        #expect(throws: FileError.self) { try Label.read(Array("attempt,pattern\n".utf8)) }
    }
}
