import SuanpanAudit
import SuanpanClearingModel
import SuanpanScenarios
import SuanpanSettlement
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import Testing

@Suite("The verdict on the main path")
struct BookTests {
    private static let (bank, shop, window) = (ParticipantID(17), ParticipantID(1), WindowID(1))
    /// What the shards report of two purchases, of CNY 5.00 and 7.00.
    private static let report = [
        SettlementRow(participant: shop, currency: 156, credits: 1_200, creditCount: 2),
        SettlementRow(participant: bank, currency: 156, debits: 1_200, debitCount: 2),
    ]

    private func line(_ amount: UInt64, _ outcome: Outcome = .accepted, in window: WindowID = window)
        -> PaymentNotification
    {
        let id = TransactionID(debtor: Self.bank, instructing: Self.shop, day: .none, sequence: amount)
        let payment = Instruction(id: id, kind: .gatewayPayment, amount: amount, currency: 156, creditor: Self.shop)
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: window, index: LogIndex(amount), shard: ShardID(1),
            ledgerTime: WallTime(5))
        return PaymentNotification(decision, payment.accepting)
    }

    /// The shop's bureau gets everything. The bank's gets these lines.
    private func books(_ lines: [PaymentNotification]) -> BankBooks {
        var books = BankBooks()
        books.book([line(500), line(700), line(900, .debitDeclined)], for: [Self.shop])
        books.book(lines, for: [Self.bank])
        return books
    }

    private func evaluated(_ check: BookCheck) -> Evaluation { EvaluationSample.evaluated { $0.books = check } }

    @Test func booksThatDifferFromTheLedgerFail() {
        let right = books([line(500), line(700)])
        #expect(right.difference(from: Self.report, in: Self.window) == nil && right.authorised == 2)
        let wrong = [[line(500)], [line(500), line(700), line(700)], [line(500), line(700, in: WindowID(2))], []]
        for lines in wrong { #expect(books(lines).difference(from: Self.report, in: Self.window) != nil) }
        #expect(right.difference(from: [Self.report[1]], in: Self.window)?.hasPrefix("participant 1 ") == true)

        var check = BookCheck()
        check.errors[.statement] = books([line(500)]).difference(from: Self.report, in: Self.window)
        #expect(evaluated(check).verdict == .failed)
        #expect(
            evaluated(check).reasons == [
                "statements: participant 17 has booked debits of CNY 5.00 and credits of CNY 0.00 in window 1, but the "
                    + "ledger has debits of CNY 12.00 and credits of CNY 0.00"
            ])
    }

    @Test func aLossTakesBookingsBack() {
        var books = books([line(500), line(700)])
        books.lose(ShardID(1), after: WallTime(5), for: [Self.bank, Self.shop])
        books.lose(ShardID(2), after: .zero, for: [Self.bank, Self.shop])
        #expect(books.difference(from: Self.report, in: Self.window) == nil)
        // The shop's report keeps the credits, and the next one takes them back.
        let rows = [Self.report[0], SettlementRow(participant: Self.shop, currency: 156, debits: 1_200)]
        books.lose(ShardID(1), after: WallTime(4), for: [Self.bank])
        #expect(books.authorised == 0 && books.difference(from: rows, in: 1...2) != nil)
        books.lose(ShardID(1), after: WallTime(4), for: [Self.shop])
        #expect(books.difference(from: rows, in: 1...2) == nil)
    }

    @Test func anAccountAtTheCentralBankThatDiffersFails() {
        func evaluated(settled: Int128) -> Evaluation {
            var position = PositionReply.blank
            (position.participant, position.currency) = (Self.bank, 156)
            (position.prefunded, position.settled) = (300, settled)
            var check = BookCheck()
            check.compare(CentralBank(), with: [position])
            return self.evaluated(check)
        }
        #expect(evaluated(settled: -300).verdict == .valid && evaluated(settled: -299).verdict == .failed)
        #expect(
            evaluated(settled: -299).reasons == [
                "settlements: participant 17 has CNY 0.00 at the central bank, but CNY 0.01 in the ledger"
            ])
    }

    @Test func aWindowThatDoesNotSettleFails() {
        var check = BookCheck()
        let slow = EvaluationSample.evaluated {
            ($0.books, $0.scenario.windows, $0.windows) = (check, 2, .init(seconds: 20, settled: 3, open: 11))
        }
        #expect(slow.verdict == .valid, "windows may be late, if they settle in the end")
        check.errors[.settlement] = "window 11 was not settled in time"
        #expect(evaluated(check).verdict == .failed)
    }

    @Test func aLostOrDuplicatedNotificationFails() {
        let lost = EvaluationSample.evaluated { $0.audit?.missingNotifications = 1 }
        #expect(lost.verdict == .failed && lost.reasons == ["notifications: 1 lost, 0 duplicated or wrong"])
        #expect(EvaluationSample.evaluated { $0.audit?.wrongNotifications = 1 }.verdict == .failed)
    }

    @Test func aRefundBeyondItsCapFails() {
        func evaluated(_ cluster: Scenario.Cluster?) -> Evaluation {
            EvaluationSample.evaluated {
                $0.scenario.cluster = cluster
                $0.audit?.overRefunds = ["participant 1 has refunded too much"]
            }
        }
        #expect(evaluated(.init()).verdict == .failed)
        #expect(evaluated(.init()).reasons == ["refunds: participant 1 has refunded too much"])
        #expect(evaluated(nil).verdict == .valid, "in a cluster that ran before, it may be somebody else's")
    }

    @Test func whatNeverHappenedIsNotClaimed() {
        var run = EvaluationSample.run([EvaluationSample.fault()])
        (run.books, run.rejected) = (BookCheck(), 3)
        run.books?.counts = [.authorisation: 70, .refund: 0, .settlement: 1]
        let (text, page) = (Evaluation(run).text(in: "RUN"), ReportPage.html(run, Evaluation(run)))
        #expect(text.contains("checked       70 authorisations, 3 rejections, 1 settlement\n"))
        #expect(text.contains("unchecked     refunds, notifications, statements\n"))
        #expect(page.contains("Each window settles") && page.contains("<li>Refunds.</li>"))
        #expect(!page.contains("No payment is refunded beyond"))
    }
}
