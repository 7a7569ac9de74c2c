import SuanpanClearingModel
import SuanpanClientCore

/// Payers who resume after a failed payment. Their purchase is paid once, because a note says first which payment
/// replaces the failed one.
extension LoadEngine {
    /// Sends the notes of the payers who have repaired the cause by now. When the plan is over, the others give up.
    func resumePurchases(_ now: MonotonicTime) {
        let elapsed = (now - start).nanoseconds
        while let purchase = payers?.next(at: elapsed) {
            let payment = generator.resume(purchase.failed, changesBank: purchase.changesBank)
            guard let token = payers?.name(payment, identity: purchase.identity) else { return }
            let isTaken = driver.submit(
                .note(purchase.failed.id, resumedBy: payment.id), identity: purchase.identity, deadline: now + timeout,
                token: token, now: now)
            if isTaken { queriesInFlight += 1 } else { _ = payers?.noted(token, isFirst: false) }
        }
    }

    /// The reply to a note has come.
    func noted(_ note: Completion, _ now: MonotonicTime) {
        queriesInFlight -= 1
        guard let next = payers?.noted(note.token, isFirst: note.result.finalOutcome == .noted) else { return }
        let elapsed = (now - start).nanoseconds
        // This payment counts in the rate: a new purchase is left out for it.
        schedule.taken()
        pay(next.payment, identity: next.identity, elapsed, elapsed, now, &tally)
        // After the end of the plan, no request becomes full any more.
        if case .draining = phase { sendLanes(now, all: true) }
    }
}
