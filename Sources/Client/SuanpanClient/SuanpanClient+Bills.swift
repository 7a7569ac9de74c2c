import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

extension SuanpanClient {
    // MARK: - The acquirer's side

    /// Registers a bill. The same id and terms give the same bill again, with the same token.
    ///
    /// - Throws: `BillRefusal.wrongDay`, or ``ClientError``: `idConflict` if the id has other terms.
    package func register(_ terms: BillTerms, as id: TransactionID) async throws -> Bill {
        let record = Instruction.registration(terms, BillToken(bill: id, secret: .random(in: 1 ... .max)))
        do {
            let decision = try await submit(record)
            guard decision.outcome == .noted,
                let bill = Bill(record, registeredAt: decision.ledgerTime, in: topology.calendar)
            else { throw BillRefusal.wrongDay }
            return bill
        } catch ClientError.idConflict(let decision) {
            guard let first = try await bill(id) else { throw ClientError.outcomeUnknown(.expired) }
            // The merchant may have got another account since the first try.
            var repeated = terms
            repeated.account = first.terms.account
            guard repeated == first.terms else { throw ClientError.idConflict(decision) }
            return first
        }
    }

    /// One of the acquirer's own bills; `nil` = it is not registered.
    package func bill(_ id: TransactionID) async throws(ClientError) -> Bill? { try await bill(FetchRequest(id)) }

    /// The state of one of the acquirer's bills. A bill that has expired is closed, because only that makes it final.
    ///
    /// - Parameter waiting: how long to wait for a final state.
    package func state(of bill: Bill, waiting: Duration = .zero) async throws -> BillState {
        let end = ContinuousClock.now + waiting
        let ending = try await walk(bill, writing: nil, until: end) {
            $0.state == .pending || $0 == .open && Clocks.wall() <= bill.expiry
        }
        guard let state = ending.state else { throw ClientError.outcomeUnknown(.expired) }
        return state == .open && Clocks.wall() > bill.expiry ? try await close(bill, waiting: end - .now) : state
    }

    /// Closes one of the acquirer's bills, unless it is paid. After `pending`, nothing is closed: call it again.
    ///
    /// - Parameter waiting: how long to wait for a claimed payment to end.
    package func close(_ bill: Bill, waiting: Duration = .zero) async throws -> BillState {
        let ending = try await walk(bill, writing: .closing, until: .now + waiting) { $0.state == .pending }
        guard let state = ending.state else { throw ClientError.outcomeUnknown(.expired) }
        return state
    }

    // MARK: - The wallet's side

    /// How long a wallet has to send its payment, and a bank to begin with its response. A wallet that dies blocks the
    /// bill for so long.
    private static let billHold: UInt16 = 1_200

    /// The bill as it is registered; `nil` = no bill has this token.
    package func bill(_ token: BillToken) async throws(ClientError) -> Bill? {
        // The acquirer and overseers get the record whatever the secret is.
        try await bill(FetchRequest(token.bill, secret: token.secret)).flatMap { $0.token == token ? $0 : nil }
    }

    /// Claims a bill for a payment. The same payment may claim it again, and gets the same deadline.
    ///
    /// - Parameter timeout: how long to wait for another wallet's payment to end.
    /// - Returns: the payment with the bill's id and the claim's deadline. Send exactly this one.
    /// - Throws: `BillRefusal` if the payment has no outcome and must not be sent, or ``ClientError``.
    package func claim(_ bill: Bill, for payment: Instruction, timeout: Duration) async throws -> Instruction {
        var claimed = payment
        claimed.bill = bill.id
        // An id with an outcome can pay nothing more, so it must not hold a bill. Sending it only gets that outcome.
        if let earlier = try await self.payment(payment.id)?.instruction {
            claimed.acceptBy = earlier.bill == bill.id ? earlier.acceptBy : 1
            return claimed
        }
        let credit = payment.destinationLeg(in: bill.terms.currency) ?? payment
        let inquiry = Instruction.inquiry(about: credit.id, for: bill, acceptBy: 1, from: bill.acquirer)
        guard claimed.paysBill, inquiry.isSatisfied(by: credit) else { throw BillRefusal.otherTerms }

        let hold = min(Self.billHold + min(payment.timeoutOrReason, Limits.longestTimeout), Limits.longestTimeout)
        // At midnight, the wallet's clock may be a little ahead of the shard's.
        let isOfToday = payment.id.day == topology.calendar.day(at: Clocks.wall())
        let ending = try await walk(bill, writing: Claim(for: payment, hold: hold), until: .now + timeout) {
            $0.state == .pending || $0 == .refuse(.wrongDay) && isOfToday
        }
        switch ending {
        case .pay(let acceptBy): claimed.acceptBy = acceptBy
        case .refuse(let refusal): throw refusal
        case .open, .forgotten: throw ClientError.outcomeUnknown(.expired)
        }
        return claimed
    }

    // MARK: - Both sides

    private func bill(_ request: FetchRequest) async throws(ClientError) -> Bill? {
        let reply = try await send(request)
        if reply.decision.status == .expired { throw .outcomeUnknown(.expired) }
        return reply.payment.flatMap { Bill($0, registeredAt: reply.decision.ledgerTime, in: topology.calendar) }
    }

    private func walk(
        _ bill: Bill, writing claim: Claim?, until end: ContinuousClock.Instant, waitsAfter: (BillWalk.Ending) -> Bool
    ) async throws -> BillWalk.Ending {
        var walk = BillWalk(bill, writing: claim, calendar: topology.calendar)
        var pause = Duration.milliseconds(20)
        while true {
            switch walk.step {
            case .submit(let record):
                switch try await submit([record])[0].result {
                case .unknown: throw ClientError.outcomeUnknown(.noReply("the bill's claim is not confirmed"))
                case .refused(let code) where code != .chooseAnotherSequence:
                    throw ClientError.refused(Refusal(code, shard: topology.slots.route(record.id)))
                case let result: walk.submitted(result)
                }
            case .fetch(let request): walk.fetched(try await send(request))
            case .end(let ending):
                guard waitsAfter(ending), .now < end else { return ending }
                try await Task.sleep(until: min(.now + pause, end))
                pause = min(pause * 2, .milliseconds(250))
                walk.retry()
            }
        }
    }
}
