import SuanpanClearingModel

/// An FX payment, as its provider knows it: the source leg pays the provider, and the destination leg pays the payee.
package struct Exchange: Sendable {
    /// The states that need attention come first. The provider's file has the raw values.
    package enum State: UInt8, Sendable, CaseIterable {
        /// The provider has got money, and the payee has nothing for it.
        case owed
        /// The payee has got money, and the provider has nothing for it.
        case unpaid
        /// The provider cannot find out who has what.
        case inDoubt
        /// Money is reserved, and nobody has paid.
        case reserved
        /// Both payments are made, and nobody owes anything.
        case done
        /// Nothing was paid, or everything was refunded.
        case failed

        package var needsAttention: Bool { rawValue <= State.inDoubt.rawValue }
    }

    /// Why the provider sends nothing more until an operator has decided.
    package enum Blocker: UInt8, Sendable {
        /// The cluster has forgotten the business day of a record. A new id might pay twice.
        case expired = 1
        /// Another payment has the id of a record.
        case idTaken
        /// This is no exchange: somebody has refunded a payment that the provider does not know.
        case unknownPayment
        /// This is no exchange: the cluster has forgotten events before the provider has read them.
        case missedEvents
        /// The cluster has lost a payment of an exchange that has refunds, or one of these refunds.
        case lost
    }

    /// One of the two payments.
    package struct Leg: Sendable {
        package let payment: Instruction
        /// `nil` = not decided, as far as the provider knows.
        package internal(set) var outcome: Outcome?
        var decidedAt = WallTime.zero
        /// How much of it was refunded.
        package internal(set) var refunded: UInt64 = 0
        /// The store's position of the last refund that `refunded` counts, and the latest business day of them all.
        var counted: UInt64 = 0
        var refundDay = BusinessDay.none

        /// How much of it the creditor has.
        var rest: UInt64 { outcome == .accepted ? payment.amount - min(refunded, payment.amount) : 0 }
        var isOpen: Bool { outcome == nil || outcome == .reserved }

        /// When the provider declines at the latest. After a timeout, it would count as offline.
        var deadline: WallTime {
            // Eight tenths of the timeout. Nobody may give a participant less than its response timeout.
            let tenths = UInt64(max(payment.timeoutOrReason, Participant.defaultResponseTimeout))
            return WallTime(rawValue: decidedAt.rawValue + tenths * 80_000)
        }
    }

    /// The id of the source leg.
    package let id: TransactionID
    /// `nil` = the provider was not notified of the source leg, which happens only after its file was lost.
    package internal(set) var sourceLeg: Leg?
    package internal(set) var destinationLeg: Leg?
    /// The provider's verdict, which never changes to the payer's favour. `nil` = it takes the price.
    package internal(set) var declineReason: Outcome?
    package internal(set) var blocker: Blocker?
    /// The last try to give the payer money back, until it is accepted.
    var repayment: Repayment?
    /// The payee's refunds for which nothing is owed any more: the store's position of the last, and their sum.
    var passedOn: (position: UInt64, sum: UInt64) = (0, 0)
    /// What operators have closed, in the payer's currency: positive if the provider has owed it.
    var closed: Int64 = 0
    /// The next step comes no earlier. `nil` = only a notification leads to one.
    package internal(set) var due: WallTime?
    /// How many steps were sent since the last notification.
    var tries: UInt8 = 0
    /// Since when the state needs attention.
    package internal(set) var since: WallTime?

    init(_ id: TransactionID) { self.id = id }

    // MARK: - What is owed

    /// Who owes whom. `nil` = nobody owes anything.
    package var debt: ExchangeDebt? { debt(delivered: destinationLeg?.rest ?? 0) }

    func debt(delivered: UInt64) -> ExchangeDebt? {
        guard let sourceLeg else { return nil }
        let paid = UInt64(clamping: Int64(sourceLeg.rest) - closed)
        return ExchangeDebt(sourceLeg: sourceLeg.payment, paid: paid, delivered: delivered)
    }

    package var state: State {
        if let debt { return debt.debtor == sourceLeg?.payment.creditor ? .owed : .unpaid }
        if blocker != nil || sourceLeg == nil && destinationLeg?.outcome == .accepted { return .inDoubt }
        if sourceLeg?.outcome == .reserved || destinationLeg?.outcome == .reserved { return .reserved }
        return (destinationLeg?.rest ?? 0) > 0 ? .done : .failed
    }

    /// Why the provider's last refund was rejected, unless it has sent the next one.
    package var rejection: Outcome? { repayment?.rejection }

    // MARK: - Steps of the provider

    /// The record to send now; `nil` = none. It follows from outcomes that never change, so it is idempotent.
    ///
    mutating func takeStep(at time: WallTime, store: any ExchangeStore) throws -> Instruction? {
        let record = blocker == nil ? try step(at: time, store) : nil
        // The backoff grows to about a minute: a suspended payer may get no refund for days.
        let retry = record.map { _ in WallTime(rawValue: time.rawValue + 1_000_000 << min(tries, 6)) }
        let deadline = (sourceLeg ?? destinationLeg).flatMap { $0.outcome == .reserved ? $0.deadline : nil }
        due = [retry, deadline].compactMap { $0 }.filter { $0 > time }.min()
        tries = min(tries, 6) + 1
        return record
    }

    private mutating func step(at time: WallTime, _ store: any ExchangeStore) throws -> Instruction? {
        guard let destination = destinationLeg else { return nil }
        guard let source = sourceLeg else {
            let isLate = destination.outcome == .reserved && time >= destination.deadline
            return isLate ? destination.payment.rejecting(.debitDeclined) : nil
        }
        switch (source.outcome, destination.outcome) {
        case (.reserved, nil):
            if declineReason == nil, time < source.deadline { return destination.payment }
            return source.payment.rejecting(declineReason ?? .debitDeclined)
        case (.reserved, .reserved), (.reserved, .accepted): return source.payment.accepting
        case (.reserved, _): return source.payment.rejecting(.debitDeclined)
        // Somebody else has approved it with the provider's certificate, or the provider's file is older than the leg.
        case (.accepted, nil): return declineReason == nil ? destination.payment : nil
        case (.accepted, .reserved): return destination.payment.accepting
        case (_, .reserved): return destination.payment.rejecting(.debitDeclined)
        case (.accepted, .accepted):
            while let (position, refund) = try store.refund(of: destination.payment, after: passedOn.position) {
                let sum = min(passedOn.sum + refund.amount, destination.payment.amount)
                if let record = repay(because: refund.id, delivered: destination.payment.amount - sum) { return record }
                passedOn = (position, sum)
            }
            return nil
        case (.accepted, _): return repay(because: destination.payment.id, delivered: 0)
        default: return nil
        }
    }

    /// - Parameter cause: the payee's refund, or the destination leg that has failed.
    private mutating func repay(because cause: TransactionID, delivered: UInt64) -> Instruction? {
        // The last repayment may still be accepted, so it is sent again instead of a new one.
        if let repayment, repayment.rejection == nil { return repayment.record }
        guard let source = sourceLeg?.payment, let debt = debt(delivered: delivered), debt.debtor == source.creditor
        else { return nil }
        // The payee's refund may have waited for days behind the provider's last one.
        let day = sourceLeg?.refundDay ?? .none
        repayment = Repayment(debt.amount, of: source, because: cause, from: day, after: repayment)
        return repayment?.record
    }
}

/// One try to give a payer money back.
///
/// Its id follows from its cause, and from the rejections of the earlier tries. So a provider with an older file sends
/// the same ids in the same order, and pays once.
struct Repayment: Sendable {
    let record: Instruction
    let cause: TransactionID
    /// The number of this try, counted from 0.
    let attempt: UInt64
    /// `nil` = it may still be accepted.
    var rejection: Outcome?
    /// The business day of the next try. Clocks have no say in it.
    var nextDay: BusinessDay
}

extension Repayment {
    fileprivate init(
        _ amount: UInt64, of source: Instruction, because cause: TransactionID, from day: BusinessDay,
        after last: Repayment?
    ) {
        let last = last?.cause == cause ? last : nil
        self.cause = cause
        attempt = last.map { $0.attempt + 1 } ?? 0
        nextDay = last?.nextDay ?? max(cause.day, day)
        let mixed = [cause.parties, cause.dayAndSequence, attempt].reduce(0 as UInt64) { sum, word in
            var random = SeededRandom(seed: sum ^ word)
            return random.next()
        }
        let provider = source.creditor
        let id = TransactionID(debtor: provider, instructing: provider, day: nextDay, sequence: mixed >> 17)
        let refund = Instruction.refund(amount, of: source, id: id)
        guard last?.rejection == .notRefundable else {
            record = refund
            return
        }
        // The source leg is 30 days old, or the shard tracks too many refunds. If the payout fails, a refund comes
        // again: a block of the provider's own account stops only the payout.
        var payout = Instruction(
            id: id, kind: .payout, amount: amount, currency: source.currency, creditor: refund.creditor)
        payout.creditorAccount = refund.creditorAccount
        payout.agreement = source.id.parties
        payout.reference = source.id.dayAndSequence
        record = payout
    }
}

extension Instruction {
    /// The payment that this one gives back: as a refund, or as the payout that a provider sends in its place.
    var repaid: TransactionID? {
        if let refund { return refund.original }
        var source = TransactionID.none
        source.parties = agreement
        source.dayAndSequence = reference
        return kind == .payout && !needsAuthorisation && source.debtor == creditor ? source : nil
    }
}
