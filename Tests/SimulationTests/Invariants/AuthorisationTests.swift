import SuanpanClearingModel
import SuanpanSimulation
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The checker, given payments that a bank authorises")
struct AuthorisationTests {
    private func authorisation(_ payments: CheckedPayments, _ number: UInt64) -> Instruction {
        var payment = payments.payment(number, from: 1, to: 7)
        payment.authorisedBy = .debtor
        payment.timeoutOrReason = 10
        return payment
    }

    @Test("finds nothing in answers, repeats, mistakes, cancelled payments and time-outs")
    func goodHistory() throws {
        let payments = try CheckedPayments()
        for number in UInt64(1)...20 {
            let payment = authorisation(payments, number)
            #expect(payments.decide(payment)?.outcome == .reserved)
            #expect(payments.decide(payment)?.status == .duplicate)
            var mistake = payment.accepting
            mistake.amount += 1
            #expect(payments.decide(mistake)?.status == .idConflict)
            let ends: [(record: Instruction, outcome: Outcome)] = [
                (payment.accepting, .accepted), (payment.rejecting(.accountBlocked), .accountBlocked),
                (.queryOrVoid(payment.id), .voided),
            ]
            let end = ends[Int(number % 3)]
            #expect(payments.decide(end.record)?.outcome == end.outcome)
            #expect(payments.decide(payment)?.outcome == end.outcome)
            #expect(payments.query(payment.id)?.outcome == end.outcome)
        }
        let unanswered = authorisation(payments, 21)
        #expect(payments.decide(unanswered)?.outcome == .reserved)
        payments.cluster.run(milliseconds: 3_000)
        #expect(payments.query(unanswered.id)?.outcome == .debtorTimeout)
        payments.checker.finished()
        #expect(payments.checker.violation == nil, "\(payments.checker.violation!)")
    }

    @Test("finds a query that still calls a payment reserved after its end was acknowledged")
    func staleQuery() throws {
        let history = try ForgedHistory()
        let payment = authorisation(history.payments, 100)
        let reserved = try #require(history.payments.decide(payment))
        #expect(history.payments.decide(payment.accepting)?.outcome == .accepted)
        let later = history.payments.cluster.now + .milliseconds(5)
        history.checker.queried(payment.id, reserved, sentAt: later)
        history.expect("RealTimeOrder", "found reserved")
    }

    @Test("finds an authorisation request that its bank does not hear, unless it is over", arguments: [false, true])
    func missingQuestion(isOver: Bool) throws {
        let payments = try CheckedPayments(shards: 1)
        let payment = authorisation(payments, 1)
        let decision = try #require(payments.decide(payment))
        if isOver { payments.decide(payment.rejecting(.debitDeclined)) }
        let bank = FeedInterest(filter: .authorisations, participants: [payment.id.debtor])
        func hear(_ lines: [PaymentNotification]) {
            payments.checker.observed(
                lines, of: ShardID(1), to: bank, from: .zero, next: Ordinal(1), isExpired: false)
        }
        hear([PaymentNotification(decision, payment)])
        #expect(payments.checker.violation == nil)
        hear([])
        #expect(payments.checker.violation?.invariant == (isOver ? nil : "NotifiedPayments"))
    }
}
