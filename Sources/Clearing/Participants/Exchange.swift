import ClearingModel

/// An FX payment: the source leg pays the FX provider, and the destination leg pays the payee.
package struct Exchange: Sendable {
    package enum State: String, Sendable, CaseIterable {
        /// The provider has got money, and the payee has nothing for it.
        case owed
        /// The payee has got money, and the provider has nothing for it.
        case unpaid
        /// Money is reserved, and nobody has paid.
        case reserved
        /// Both payments are made, and nobody owes anything.
        case done
        /// Nothing was paid, or everything was refunded.
        case failed
    }

    /// One of the two payments.
    package struct Leg: Sendable {
        /// The last record of the payment.
        package let payment: Instruction
        package let outcome: Outcome
        let decidedAt: WallTime
        /// How much of it was refunded.
        package internal(set) var refunded: UInt64

        /// How much of it the creditor has.
        package var rest: UInt64 { outcome == .accepted ? payment.amount - min(refunded, payment.amount) : 0 }

        /// Whether the provider must respond now. After a timeout, the provider would count as offline, and get fewer
        /// authorisation requests.
        func isUrgent(at time: WallTime) -> Bool {
            // Nine tenths of the time, in units of 100 ms. Nobody may give a participant less than its response
            // timeout.
            let timeout = UInt64(max(payment.timeoutOrReason, Participant.defaultResponseTimeout)) * 90_000
            return outcome == .reserved && time.rawValue >= decidedAt.rawValue + timeout
        }
    }

    /// `nil` = the provider was not notified of it. That is so if the payer has cancelled it.
    package internal(set) var sourceLeg: Leg?
    /// `nil` = the provider has not sent it.
    package internal(set) var destinationLeg: Leg?
    /// The next step comes no earlier.
    private(set) var nextStep = WallTime.zero
    /// The backoff before a step is retried, in microseconds.
    private var backoff = Exchange.firstBackoff
    private static let firstBackoff: UInt64 = 1_000_000
    private static let longestBackoff: UInt64 = 60_000_000

    init() {}

    // MARK: - What is owed

    /// Who owes whom. `nil` = nobody owes anything.
    package var debt: ExchangeDebt? {
        sourceLeg.flatMap { ExchangeDebt(sourceLeg: $0.payment, paid: $0.rest, delivered: destinationLeg?.rest ?? 0) }
    }

    package var state: State {
        let isDelivered = (destinationLeg?.rest ?? 0) > 0
        if let debt { return debt.debtor == sourceLeg?.payment.creditor ? .owed : .unpaid }
        if isDelivered { return sourceLeg == nil ? .unpaid : .done }
        return sourceLeg?.outcome == .reserved || destinationLeg?.outcome == .reserved ? .reserved : .failed
    }

    // MARK: - Steps of the provider

    /// A new notification has arrived. So the next step may be possible at once.
    mutating func changed() { (nextStep, backoff) = (.zero, Self.firstBackoff) }

    /// The provider has tried the step. It retries with exponential backoff until a new notification arrives. For
    /// example, a suspended payer may get no refund for days.
    mutating func tried(at time: WallTime) {
        nextStep = WallTime(rawValue: time.rawValue + backoff)
        backoff = min(backoff * 2, Self.longestBackoff)
    }

    /// What the provider has to do now. `nil` = nothing.
    ///
    /// Each step follows from outcomes that never change. So it is idempotent, also across programs.
    ///
    /// - Parameter currencies: those of the provider's participants.
    func step(at time: WallTime, _ currencies: [ParticipantID: UInt16]) -> ExchangeBook.Step? {
        guard let sourceLeg else {
            guard let destinationLeg, destinationLeg.isUrgent(at: time) else { return nil }
            return .send(destinationLeg.payment.rejecting(.debitDeclined))
        }
        guard let destinationLeg else {
            if sourceLeg.isUrgent(at: time) { return .send(sourceLeg.payment.rejecting(.debitDeclined)) }
            guard sourceLeg.outcome == .reserved || sourceLeg.outcome == .accepted, let order = sourceLeg.payment.order,
                let currency = currencies[order.provider]
            else { return nil }
            return sourceLeg.payment.destinationLeg(in: currency).map { ExchangeBook.Step.send($0) }
        }
        switch (sourceLeg.outcome, destinationLeg.outcome) {
        case (.reserved, .reserved), (.reserved, .accepted): return .send(sourceLeg.payment.accepting)
        case (.reserved, _): return .send(sourceLeg.payment.rejecting(.debitDeclined))
        case (.accepted, .reserved): return .send(destinationLeg.payment.accepting)
        case (_, .reserved): return .send(destinationLeg.payment.rejecting(.debitDeclined))
        // If the payee has kept a part, a person must decide what to refund: this program may have sent a refund
        // that is still on its way. Only the refund of everything can be sent twice.
        default:
            return destinationLeg.rest == 0 && sourceLeg.rest > 0 ? .refund(sourceLeg.rest, of: sourceLeg.payment) : nil
        }
    }
}
