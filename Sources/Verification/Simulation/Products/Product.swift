import DequeModule
import SuanpanClearingModel

/// Payments with rules of their own: refunds, signings, payments that resume failed ones, and those of bills.
extension SimulatedWorkload {
    /// Remembers how a payment has ended. If a note has named a payment of this client, the client sends it now.
    mutating func note(_ record: Instruction, _ outcome: Outcome?) {
        guard let outcome, outcome.isKept, outcome != .reserved else { return }
        if outcome == .noted, let resumption = record.resumption {
            if let successor = successors.removeValue(forKey: resumption.successor) { companions.append(successor) }
        } else if record.kind?.isPlain == true {
            if outcome == .accepted { recent.accepted.add(record) } else { recent.failed.add(record) }
            if outcome == .accepted, record.paysBill, let leg = record.destinationLeg(in: 156) {
                companions.append(leg)
            }
        }
    }

    /// Makes a signing of a payment that the debtor's bank authorises. Half of them pay nothing yet.
    mutating func sign(_ payment: inout Instruction) {
        payment.makeSigning(maximumAmount: random.below(1_000_000), validUntil: day.next)
        if random.oneIn(2) { payment.amount = 0 }
    }

    /// A record of a product that builds on an earlier payment; `nil` if the client remembers no such payment.
    ///
    /// - Parameter dice: 0 to 7.
    mutating func followUp(_ dice: UInt64) -> Instruction? { dice < 4 ? refund() : resumption() }
}

extension ProductLimits {
    init(_ draws: NamedDraws) {
        // With 1, a payment cannot be refunded any more when the next business day opens.
        self.init(refundDays: draws.pick("refundDays", [1, 2, Limits.refundDays]))
    }
}

/// The rest of the checker knows the invariants of products only through this.
struct ProductInvariants {
    fileprivate var recalledByPayer = RecalledByPayer()
    fileprivate var refundsWithinPayment = RefundsWithinPayment()
    fileprivate var paidOnce = PaidOnce()
    fileprivate var billPaidOnce = BillPaidOnce()

    /// The records are reported again after a loss.
    mutating func forget() {
        refundsWithinPayment.forget()
        paidOnce.forget()
        billPaidOnce.forget()
    }

    /// The claims of the bills up to this number may be lost.
    mutating func doubtBills(through number: UInt64) { billPaidOnce.doubtedThrough = number }

    var all: [any Invariant] { [recalledByPayer, refundsWithinPayment, paidOnce, billPaidOnce] }
}

extension Checker {
    /// A wallet or a till has found out the final state of a bill.
    func told(_ state: BillState, of bill: Bill) {
        if violation == nil { report(BillPaidOnce.self, products.billPaidOnce.told(state, of: bill)) }
    }

    /// The log has decided a record.
    func checkProduct(of record: Instruction, _ outcome: Outcome?) {
        if outcome == .noted, let resumption = record.resumption { products.paidOnce.noted(resumption) }
        if outcome == .noted, record.notice?.subject == .recall {
            report(RecalledByPayer.self, products.recalledByPayer.noted(record))
        }
        guard outcome == .accepted else { return }
        report(PaidOnce.self, products.paidOnce.accepted(record.id))
        if record.paysBill { report(BillPaidOnce.self, products.billPaidOnce.accepted(record)) }
        if let refund = record.refund {
            let original = acceptedPayment(refund.original)
            report(RefundsWithinPayment.self, products.refundsWithinPayment.accepted(record, of: original))
        }
    }
}
