import SuanpanClearingModel
import SuanpanWire
import Synchronization

/// What the cluster knows of a payment.
public struct PaymentStatus: Hashable, Sendable {
    /// The outcome, which may still be `reserved`, with its time and settlement window.
    public var decision: Decision
    /// The last record with this id: the payment, the authoriser's response with the same body, or the record that has
    /// voided the id. `nil` for a creditor, unless it was paid or is the authoriser.
    public var instruction: Instruction?

    package init(decision: Decision, instruction: Instruction?) {
        self.decision = decision
        self.instruction = instruction
    }
}

extension SuanpanClient {
    private static let sequences = Mutex(SequenceSource())

    /// Makes an id for a new payment, on the present business day. Store it before you pay, so that you can retry
    /// after a crash.
    ///
    /// The sequence comes from the clock, and from a random number of this process. Two processes can make the same id
    /// only if they have drawn the same number, which has a chance of one in a million. The call costs a request. A
    /// busy system makes its own ids with `TransactionID(debtor:instructing:day:sequence:)`.
    ///
    /// - Parameters:
    ///   - debtor: the participant that pays.
    ///   - instructing: the participant that sends the payment. The certificate must name it.
    /// - Throws: ``ClientError`` if the debtor's shard does not say which day is open. Nothing was paid.
    public func newID(debtor: ParticipantID, instructing: ParticipantID) async throws(ClientError) -> TransactionID {
        let day = try await payableDay(of: topology.slots.home(of: debtor))
        let sequence = Self.sequences.withLock {
            $0.next(now: Clocks.wall(), dayStart: topology.calendar.start(of: day))
        }
        return TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence)
    }

    /// Pays, and waits for the final outcome: through authorisation, lost connections and failovers.
    ///
    /// The id is the idempotency key. The client retries under it, and so may you: the same payment gets the same
    /// outcome, and moves money once.
    ///
    /// - Parameters:
    ///   - payment: its amount is in minor units of its currency.
    ///   - time: how long to wait in all; `nil` = ``timeout``.
    /// - Returns: a final decision. Its `outcome` is `accepted`, or the reason of the rejection.
    /// - Throws: ``ClientError/outcomeUnknown(_:)`` if the payment may still be accepted,
    ///   ``ClientError/refused(_:)`` if this call has decided nothing, or ``ClientError/idConflict(_:)``.
    public func pay(_ payment: Instruction, within time: Duration? = nil) async throws(ClientError) -> Decision {
        let end = ContinuousClock.now + (time ?? timeout)
        let first = try await submit(payment, within: time)
        if first.isFinal { return first }
        guard first.outcome == .reserved else { throw .outcomeUnknown(.notFinal(first)) }
        return try await finalOutcome(of: payment.id, until: end, known: first)
    }

    /// Submits a record, and returns the first decision about it. Unlike with ``pay(_:within:)``, the outcome may be
    /// `reserved` or `dayNotOpen`, which are not final.
    ///
    /// - Parameter time: how long to retry; `nil` = ``timeout``.
    /// - Throws: ``ClientError``, as ``pay(_:within:)`` does.
    public func submit(_ record: Instruction, within time: Duration? = nil) async throws(ClientError) -> Decision {
        switch try await submit([record], within: time)[0].result {
        case .decided(let decision): return decision
        case .conflict(let decision): throw .idConflict(decision)
        case .refused(let code): throw .refused(Refusal(code, shard: topology.slots.route(record.id)))
        case .unknown: throw .outcomeUnknown(.noReply(""))
        case .expired: throw .outcomeUnknown(.expired)
        }
    }

    /// Ends the doubt about an id: if it has no final outcome, it becomes `voided`, and can never be paid.
    ///
    /// - Returns: the final decision. It is `accepted` if the payment came first.
    /// - Throws: ``ClientError``, as ``pay(_:within:)`` does.
    public func void(_ id: TransactionID) async throws(ClientError) -> Decision { try await pay(.queryOrVoid(id)) }

    /// Looks up a payment. Its debtor, instructing participant and creditor may, and so may operators and regulators.
    ///
    /// - Returns: `nil` if the id has no outcome, or belongs to others. That is not final: the payment may be on its
    ///   way. ``void(_:)`` makes it final.
    /// - Throws: ``ClientError/Cause/expired`` if the cluster no longer keeps the day. No ``ClientError`` says anything
    ///   about the payment.
    public func payment(_ id: TransactionID) async throws(ClientError) -> PaymentStatus? {
        let reply = try await send(FetchRequest(id))
        return try reply.decision.found().map { PaymentStatus(decision: $0, instruction: reply.payment) }
    }

    /// Waits until a payment has a final outcome, also if somebody else sends it, or has not sent it yet.
    ///
    /// - Parameter time: how long to wait; `nil` = ``timeout``.
    /// - Throws: ``ClientError/outcomeUnknown(_:)``, whatever goes wrong.
    public func finalOutcome(
        of id: TransactionID, within time: Duration? = nil
    ) async throws(ClientError) -> Decision {
        try await finalOutcome(of: id, until: .now + (time ?? timeout), known: nil)
    }

    /// The leader holds a query while the payment is reserved, and replies as soon as it is decided. If the leader does
    /// not hold it, because the id is unknown or too many wait, the pauses between queries grow with the time waited.
    private func finalOutcome(
        of id: TransactionID, until end: ContinuousClock.Instant, known: Decision?
    ) async throws(ClientError) -> Decision {
        let start = ContinuousClock.now
        var cause = known.map { ClientError.Cause.notFinal($0) } ?? .noReply("")
        let query = Query(shard: topology.slots.route(id), ids: [id], waits: true)
        var sentAt: ContinuousClock.Instant?
        while .now < end {
            if let sentAt, sentAt.duration(to: .now) < .nanoseconds(Query.longestWait.nanoseconds / 2) {
                let pause = min(max(start.duration(to: .now) / 2, .milliseconds(5)), .milliseconds(250))
                try? await Task.sleep(for: min(pause, ContinuousClock.now.duration(to: end) / 2))
            }
            sentAt = .now
            do {
                let reply = try await send(query, within: ContinuousClock.now.duration(to: end)).decisions[0]
                guard let decision = try reply.found() else { continue }
                if decision.isFinal { return decision }
                cause = .notFinal(decision)
            } catch {
                // A refused query says nothing about the payment. So it must never reach the caller as a refusal.
                if error.isTransient { continue }
                if case .outcomeUnknown = error { throw error }
                throw .outcomeUnknown(.noReply("\(error)"))
            }
        }
        throw .outcomeUnknown(cause)
    }

    // MARK: - A bank's side

    /// Approves an authorisation request. Hold the payer's funds first.
    ///
    /// - Parameter request: a payment from ``EventBatch/authorisationRequests(to:)``. A signing needs the number of its
    ///   agreement: `pay(request.accepting(agreement:))`.
    /// - Returns: the final decision. Release the funds unless it is `accepted`. Book the payment from its event.
    /// - Throws: ``ClientError``. Keep the funds held, and approve again.
    public func approve(_ request: Instruction) async throws(ClientError) -> Decision {
        try await pay(request.accepting)
    }

    /// Declines an authorisation request.
    ///
    /// - Parameter reason: one of `Outcome.declineReasons`.
    /// - Returns: the final decision: the reason, unless the payment was decided before.
    /// - Throws: ``ClientError``. Without a response, the payment times out.
    @discardableResult
    public func decline(_ request: Instruction, reason: Outcome) async throws(ClientError) -> Decision {
        try await pay(request.rejecting(reason))
    }

    // MARK: - Positions and windows

    /// Returns a participant's position: what it can still pay, and its debits and credits in each window that is not
    /// settled. Amounts are in minor units of its currency.
    ///
    /// - Throws: ``ClientError/refused(_:)`` with `unauthorised` for another participant's position, or another
    ///   ``ClientError`` if its shard does not reply.
    public func position(of participant: ParticipantID) async throws(ClientError) -> PositionReply {
        try await send(PositionRequest(participant: participant))
    }

    /// Returns the settlement window that is open, and the last one that is settled.
    ///
    /// - Throws: ``ClientError`` if the directory does not reply.
    public func windows() async throws(ClientError) -> WindowState { try await send(WindowRequest()).windows }
}

extension Decision {
    /// Whether no try of this id can get another outcome. An outcome of a later version may not be final.
    package var isFinal: Bool { outcome != nil && outcome != .reserved && outcome != .dayNotOpen }

    /// The reply to a query; `nil` = the id has no outcome.
    fileprivate func found() throws(ClientError) -> Decision? {
        if status == .expired { throw .outcomeUnknown(.expired) }
        return status == .decided ? self : nil
    }
}
