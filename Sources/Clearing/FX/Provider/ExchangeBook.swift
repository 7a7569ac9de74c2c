import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// All that an FX provider remembers.
package protocol ExchangeStore {
    func exchange(_ id: TransactionID) throws -> Exchange?
    /// The exchange whose destination leg has this id, and is reserved or accepted.
    func exchange(deliveredBy id: TransactionID) throws -> Exchange?
    /// Some of the exchanges whose next step is due.
    func exchanges(dueAt time: WallTime) throws -> [Exchange]
    func save(_ exchange: Exchange) throws
    func remove(_ id: TransactionID) throws
    /// The next refund, in the order in which they were added. Positions begin at 1.
    ///
    /// Anybody may call a payment a refund. Only those of the payment's creditor count.
    func refund(of payment: Instruction, after position: UInt64) throws -> (position: UInt64, record: Instruction)?
    /// Returns `false` if it has this refund already.
    func add(_ refund: Instruction, of payment: TransactionID) throws -> Bool
}

/// The rules of an FX provider:
///
/// ```
///   source leg        payer ──▶ provider, in EUR    reserved ───────▶ approve ──▶ accepted
///   destination leg   provider ──▶ payee, in CNY        └──▶ reserved ───┘            └──▶ approve ──▶ accepted
/// ```
/// So the payer pays only when the money for the payee is reserved. The book has no state beside its store. Its caller
/// makes the store durable before it sends a step.
package struct ExchangeBook {
    package struct Step: Hashable, Sendable {
        package let exchange: TransactionID
        package let record: Instruction
    }

    private let store: any ExchangeStore
    /// The currencies of the provider's participants.
    private let currencies: [ParticipantID: UInt16]
    private let rates: RateTable
    private let now: WallTime

    /// An operator's book needs neither currencies nor rates.
    package init(
        _ store: any ExchangeStore, currencies: [ParticipantID: UInt16] = [:], rates: RateTable = RateTable(),
        at now: WallTime
    ) {
        self.store = store
        self.currencies = currencies
        self.rates = rates
        self.now = now
    }

    /// The steps that are due. Each comes again until the book has its result.
    package func takeSteps() throws -> [Step] {
        try store.exchanges(dueAt: now).compactMap { exchange in
            var exchange = exchange
            let record = try exchange.takeStep(at: now, store: store)
            try store.save(exchange)
            return record.map { Step(exchange: exchange.id, record: $0) }
        }
    }

    // MARK: - Notifications

    /// Subscriptions and replies may report the same outcome, and the shards report in any order.
    ///
    /// - Returns: a decline, if the line is an authorisation request that belongs to no exchange. A provider that does
    ///   not respond counts as offline.
    @discardableResult
    package func receive(_ line: PaymentNotification) throws -> Step? {
        let payment = line.payment
        // A newer version may have outcomes that this one does not know. And the day may still open.
        guard let outcome = line.decision.outcome, outcome != .dayNotOpen else { return nil }
        if let order = payment.order, currencies[payment.creditor] != nil, let currency = currencies[order.provider] {
            var exchange = try store.exchange(payment.id) ?? Exchange(payment.id)
            if exchange.sourceLeg == nil {
                let refusal = rates.refusal(
                    ofPrice: payment.amount, amount: order.amount, from: payment.currency, to: currency,
                    at: line.decision.ledgerTime)
                exchange.declineReason = refusal?.declineReason
                exchange.destinationLeg =
                    exchange.destinationLeg ?? payment.destinationLeg(in: currency).map { Exchange.Leg(payment: $0) }
            }
            try receive(line, as: \.sourceLeg, of: exchange)
        } else if let id = payment.sourceLegID, currencies[payment.id.debtor] != nil {
            // A refund of this destination leg may have arrived before the leg itself.
            if outcome == .accepted { try store.remove(payment.id) }
            try receive(line, as: \.destinationLeg, of: store.exchange(id) ?? Exchange(id))
        } else if outcome == .reserved, currencies[payment.authoriser ?? .none] != nil {
            return Step(exchange: .none, record: payment.rejecting(.debitDeclined))
        } else if outcome == .accepted, let original = payment.repaid {
            try receive(refund: payment, of: original)
        }
        return nil
    }

    /// No subscription reports that a business day is over, nor under cluster version 1 that a source leg is voided.
    package func receive(_ result: RecordResult, of step: Step) throws {
        let record = step.record
        let isResponse = record.act?.isEnd == true
        switch result {
        case .decided(let decision) where record.repaid == nil || decision.outcome == .accepted,
            .conflict(let decision) where isResponse:
            try receive(PaymentNotification(decision, record))
        case .decided(let decision): try fail(step, decision.outcome, isNews: decision.status == .decided)
        case .conflict(let decision): try fail(step, decision.outcome == .reserved ? .accepted : decision.outcome)
        case .refused(.chooseAnotherSequence): try fail(step, .voided)
        case .expired:
            guard var exchange = try waiting(for: step) else { return }
            exchange.blocker = .expired
            try save(exchange)
        case .refused, .unknown: break
        }
    }

    /// The cluster has forgotten a business day before the provider has read all of its events.
    package func noteGap(of provider: ParticipantID, on day: BusinessDay) throws {
        try flag(TransactionID(debtor: provider, instructing: .none, day: day, sequence: 0), .missedEvents)
    }

    private func receive(
        _ line: PaymentNotification, as key: WritableKeyPath<Exchange, Exchange.Leg?>, of known: Exchange
    ) throws {
        var exchange = known
        var leg = exchange[keyPath: key] ?? Exchange.Leg(payment: line.payment.with(.payment))
        // A final outcome never changes, unless it is lost.
        guard leg.isOpen, leg.outcome != line.decision.outcome else { return }
        leg.outcome = line.decision.outcome
        leg.decidedAt = line.decision.ledgerTime
        exchange[keyPath: key] = leg
        if exchange.blocker != .lost { exchange.blocker = nil }
        try save(exchange)
    }

    private func receive(refund: Instruction, of original: TransactionID) throws {
        let isOwn = currencies[refund.id.debtor] != nil && currencies[refund.creditor] == nil
        guard isOwn || refund.kind == .refund && currencies[refund.creditor] != nil, try store.add(refund, of: original)
        else { return }
        guard var exchange = try isOwn ? store.exchange(original) : store.exchange(deliveredBy: original) else {
            if !isOwn { try flag(original, .unknownPayment) }
            return
        }
        if exchange.repayment?.record.id == refund.id {
            exchange.repayment = nil
            if exchange.blocker != .lost { exchange.blocker = nil }
        }
        try save(exchange)
    }

    /// The step's record will never be accepted.
    ///
    /// - Parameters:
    ///   - outcome: the outcome of the record's id. If it is `accepted`, another record has the id.
    ///   - isNews: `false` if the id was decided before. A provider with an older file goes through all its old tries.
    private func fail(_ step: Step, _ outcome: Outcome?, isNews: Bool = false) throws {
        guard let outcome, outcome != .dayNotOpen, var exchange = try waiting(for: step) else { return }
        if step.record.repaid != nil, outcome != .accepted {
            exchange.repayment?.rejection = outcome
            if outcome == .dayClosed { exchange.repayment?.nextDay = step.record.id.day.next }
            // After any other rejection, the next try would fail too.
            if !isNews || outcome == .dayClosed || outcome == .notRefundable { exchange.due = now }
            return try store.save(exchange)
        } else if exchange.sourceLeg?.outcome == .reserved {
            // A payer can choose its id so that two exchanges have the same destination leg.
            exchange.declineReason = .debitDeclined
        } else if exchange.sourceLeg?.outcome == .accepted {
            exchange.blocker = .idTaken
        }
        try save(exchange)
    }

    /// The step's exchange, unless it knows the result already. A reply may come late.
    private func waiting(for step: Step) throws -> Exchange? {
        guard let exchange = try store.exchange(step.exchange) else { return nil }
        let open = [exchange.sourceLeg, exchange.destinationLeg].compactMap { $0?.isOpen == true ? $0?.payment : nil }
        let isRepayment = exchange.repayment?.record == step.record && exchange.rejection == nil
        return isRepayment || open.contains { $0.id == step.record.id } ? exchange : nil
    }

    private func flag(_ id: TransactionID, _ blocker: Exchange.Blocker) throws {
        var entry = try store.exchange(id) ?? Exchange(id)
        entry.blocker = entry.sourceLeg == nil ? blocker : entry.blocker
        try save(entry)
    }

    /// Something has changed, so the exchange may need a step at once.
    private func save(_ changed: Exchange) throws {
        var exchange = changed
        for key in [\Exchange.sourceLeg, \.destinationLeg] {
            guard var leg = exchange[keyPath: key], leg.outcome == .accepted else { continue }
            while let (position, refund) = try store.refund(of: leg.payment, after: leg.counted) {
                leg.refunded += refund.amount
                leg.counted = position
                leg.refundDay = max(leg.refundDay, refund.id.day)
            }
            exchange[keyPath: key] = leg
        }
        exchange.due = now
        exchange.tries = 0
        exchange.since = exchange.state.needsAttention ? exchange.since ?? now : nil
        try store.save(exchange)
    }

    // MARK: - Losses

    /// Forgets the outcomes that the cluster has lost. The provider then sends a lost destination leg again, under the
    /// same id. A lost source leg leaves the exchange `unpaid`, until its sender repeats it.
    ///
    /// - Parameter forks: of all shards together, so that no step relies on a leg that is lost too.
    package func forget(_ known: Exchange, after forks: [Fork], in slots: SlotMap) throws {
        var exchange = known
        var isLost = false
        for key in [\Exchange.sourceLeg, \.destinationLeg] {
            guard let leg = exchange[keyPath: key], leg.outcome != nil,
                forks.contains(where: { $0.shard == slots.route(leg.payment.id) && $0.time < leg.decidedAt })
            else { continue }
            exchange[keyPath: key]?.outcome = nil
            isLost = true
        }
        guard isLost else { return }
        // A payer who has got money back must not have its payee paid too.
        let refunded = (known.sourceLeg?.refunded ?? 0) + (known.destinationLeg?.refunded ?? 0)
        if refunded > 0 || known.repayment != nil || known.closed != 0 { exchange.blocker = .lost }
        try save(exchange)
    }

    /// The cluster has lost a refund of this leg. It may have been passed on already, so an operator decides.
    package func noteLostRefund(of leg: TransactionID) throws {
        guard var exchange = try store.exchange(leg) ?? store.exchange(deliveredBy: leg) else { return }
        exchange.blocker = .lost
        try save(exchange)
    }

    // MARK: - Operators

    package struct Refusal: Error, CustomStringConvertible {
        package let description: String
    }

    /// The payer has paid, and no record in doubt has arrived. So the provider refunds what it owes, under a new id.
    package func repay(_ id: TransactionID, on day: BusinessDay) throws {
        guard var exchange = try stopped(id) else { return }
        guard let source = exchange.sourceLeg, source.isOpen || exchange.state == .owed else {
            throw Refusal(description: "the provider knows no payer to whom it owes anything for \(id)")
        }
        exchange.sourceLeg?.outcome = .accepted
        if exchange.destinationLeg?.isOpen == true { exchange.destinationLeg?.outcome = .voided }
        if exchange.repayment == nil, let leg = exchange.destinationLeg?.payment {
            // The leg's own business day may be forgotten.
            exchange.repayment = Repayment(record: source.payment, cause: leg.id, attempt: 0, nextDay: day)
        }
        exchange.repayment?.rejection = .voided
        exchange.repayment?.nextDay = day
        exchange.blocker = nil
        try save(exchange)
    }

    /// Nobody owes anything any more. The payee's later refunds are still passed on.
    package func close(_ id: TransactionID) throws {
        guard var exchange = try stopped(id) else { return }
        guard let source = exchange.sourceLeg else { return try store.remove(id) }
        if source.isOpen { exchange.sourceLeg?.outcome = .voided }
        if exchange.destinationLeg?.isOpen == true {
            exchange.destinationLeg?.outcome = source.outcome == .accepted ? .accepted : .voided
        }
        if let debt = exchange.debt { exchange.closed += Int64(debt.amount) * (exchange.state == .owed ? 1 : -1) }
        exchange.repayment = nil
        exchange.blocker = nil
        try save(exchange)
    }

    /// An exchange that needs attention, and of which no record may still be accepted. `nil` = it needs none.
    private func stopped(_ id: TransactionID) throws -> Exchange? {
        guard let exchange = try store.exchange(id) else {
            throw Refusal(description: "the provider has no exchange \(id)")
        }
        guard exchange.state.needsAttention else { return nil }
        let leg = exchange.destinationLeg
        let isDelivering = leg?.outcome == .reserved || leg?.outcome == nil && exchange.declineReason == nil
        guard exchange.blocker != nil || !isDelivering && (exchange.repayment == nil || exchange.rejection != nil)
        else {
            throw Refusal(description: "a payment of exchange \(id) may still be accepted: let the provider end it")
        }
        return exchange
    }
}

extension QuoteError {
    /// The reason with which the provider declines. A quote is what payer and provider agree on.
    package var declineReason: Outcome {
        switch self {
        case .noRate, .wrongPrice: .agreementMissing
        case .expired: .agreementExpired
        case .tooLarge: .accountLimitExceeded
        }
    }
}
