import SuanpanClearingModel
import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("The checker, given refunds and of resumed payments")
struct ProductTests {
    /// A refund of a payment that number 5 has got from number 0.
    private func refund(
        _ amount: UInt64, _ number: UInt64, of payment: Instruction, _ payments: CheckedPayments
    ) -> Instruction {
        .refund(amount, of: payment, id: payments.payment(number, from: 5, to: 0).id)
    }

    @Test("finds nothing in a correct cluster")
    func goodHistory() throws {
        let payments = try CheckedPayments(shards: 3)
        let paid = payments.payment(1, from: 0, to: 5, amount: 100)
        #expect(payments.decide(paid)?.outcome == .accepted)
        #expect(payments.decide(refund(60, 2, of: paid, payments))?.outcome == .accepted)
        #expect(payments.decide(refund(60, 3, of: paid, payments))?.outcome == .refundExceeded)

        let failed = payments.payment(4, from: 1, to: 5, amount: 0)
        let (next, other) = (payments.payment(5, from: 2, to: 5), payments.payment(6, from: 3, to: 5))
        #expect(payments.decide(.note(failed.id, resumedBy: next.id))?.outcome == .notFailed)
        #expect(payments.decide(failed)?.outcome == .amountZero)
        #expect(payments.decide(.note(failed.id, resumedBy: next.id))?.outcome == .noted)
        #expect(payments.decide(.note(failed.id, resumedBy: next.id))?.status == .duplicate)
        #expect(payments.decide(.note(failed.id, resumedBy: other.id))?.status == .idConflict)
        #expect(payments.decide(next)?.outcome == .accepted)
        payments.cluster.run(milliseconds: 500)
        payments.checker.finished()
        #expect(payments.checker.violation == nil, "\(payments.checker.violation!)")
        let idle = payments.checker.coverage.idle
        #expect(!idle.contains("RefundsWithinPayment") && !idle.contains("PaidOnce"), "\(idle)")
    }

    @Test("finds nothing where a bank gives an agreement two numbers: only the first one counts")
    func twoNumbers() throws {
        let payments = try CheckedPayments()
        let signing = Instruction.sign(
            payments.payment(1, from: 1, to: 5).id, paying: 100, currency: 156, to: payments.participants[5],
            maximumAmount: 0, validUntil: .none, timeout: .tenths(50))
        #expect(payments.decide(signing)?.outcome == .reserved)
        let yes = signing.accepting(agreement: 77)
        #expect(payments.decide(yes)?.status == .decided && payments.decide(yes)?.status == .duplicate)
        let other = payments.decide(signing.accepting(agreement: 78))
        #expect(other?.outcome == .accepted && other?.status == .idConflict)
        #expect(payments.checker.violation == nil, "\(payments.checker.violation!)")
    }

    @Test("finds that more is given back than was paid")
    func tooMuch() throws {
        let payments = try CheckedPayments()
        var paid = payments.payment(1, from: 0, to: 5, amount: 100)
        payments.decide(paid)
        // The shard does not know the payment, so it believes this.
        paid.amount = 1_000
        payments.decide(refund(101, 2, of: paid, payments))
        #expect(payments.checker.violation?.invariant == "RefundsWithinPayment")
    }
}
