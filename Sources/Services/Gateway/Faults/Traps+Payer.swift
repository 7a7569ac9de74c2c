import NIOHTTP1
import SuanpanClearingModel
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanTestAccounts

/// An order that a trap has hit.
struct TrappedOrder {
    /// What becomes of its first request.
    enum Fate { case paid, rejected, late, lost }

    /// What one request about the order gets, be it the payment, a look-up or a cancellation.
    struct Step {
        let effect: Traps.Effect
        var followUp: Trap?
        /// After this time, the step is left out.
        var end: ContinuousClock.Instant?
    }

    let submission: Submission
    let fate: Fate
    /// After the last one, the requests are served as usual.
    var steps: [Step]

    /// - Parameter earlierHits: of this trap.
    init(_ submission: Submission, in trap: Trap, earlierHits: Int, request: HTTPRequest) {
        self.submission = submission
        // A CSV file that comes again shows the outcome of each paid row, unless the whole request fails.
        let error = request.path == "/v1/batches" ? Traps.Effect.refusal : Traps.Effect.problem
        let effects: [Traps.Effect]
        let repeated: Traps.Effect?
        (fate, effects, repeated) =
            switch trap {
            case .crashInRequest: (.late, [.lost(.closed)], nil)
            case .lostResponse: (.paid, Self.losses[earlierHits], nil)
            case .rejection: (.rejected, [], nil)
            case .lostRejection: (.rejected, [.lost(.cutInBody), .lost(.cutInHead)], nil)
            case .unknownThenRejected: (.rejected, [.pending, .pending], nil)
            case .unknownThenAccepted: (.paid, [.unknown, .pending], .pending)
            case .lostRequest: (.lost, [.lost(.closed), .problem(503), .problem(429)], nil)
            case .lateRequest: earlierHits == 0 ? (.late, [.lost(.closed)], .lost(.closed)) : (.late, [.unknown], nil)
            case .unavailable: (.paid, [.problem(503), .refusal(503)], error(503))
            case .lateResponse: (.paid, [.late], nil)
            default: (.paid, [.lost(.closed)], nil)
            }
        steps = effects.map { Step(effect: $0) }
        // This catches a payer that gives up after some tries. The end keeps a long backoff out of the run's time.
        if let repeated { steps += repeatElement(Step(effect: repeated, end: .now + .seconds(6)), count: 10) }
        // A payer that has waited for most of the late response has no time for a second wait.
        if trap == .lateResponse { steps.append(Step(effect: .lost(.stalledInBody), end: .now + .seconds(18))) }
        guard trap == .lostResponse, earlierHits == 0 else { return }
        // A request that gets 429 has no effect, so only the retry of a paid order can get it.
        steps.append(Step(effect: error(429), followUp: .tooManyRequests))
        if request.head.method == .POST { steps.append(Step(effect: .refusal(429))) }
    }

    /// The first try and the retry of each order of `lostResponse`. A program may handle the two in different places.
    private static let losses: [[Traps.Effect]] = [
        [.lost(.closed)], [.lost(.cutInBody), .proxy(504)], [.proxy(502), .lost(.cutInBody)],
        [.lost(.reset), .lost(.cutInHead)], [.lost(.cutInHead), .lost(.reset)],
    ]

    var nextStep: Step? { steps.first.flatMap { $0.end.map { $0 < .now } == true ? nil : $0 } }
}

extension Traps {
    /// Takes the place of `Submitter.submit`. A request sets at most one trap, and none if it has a trapped order.
    func submit(_ submissions: [Submission], wait: Duration, in request: TrappedRequest) async -> [PaymentResult] {
        let payments = submissions.filter { $0.record.kind?.isPayment == true && $0.record.amount > 0 }
        if !payments.isEmpty { request.kind = .payment }
        takeSteps(of: payments.map(\.record.id), in: request)
        if next(for: .payment) != nil {
            // A test account has chosen its outcome already.
            let new = payments.filter {
                seenOrders.insert($0.record.id).inserted
                    && request.gateway.context.testAccounts?.account(in: $0.record) == nil
            }
            if !new.isEmpty { await takeTurn { await self.setTrap(among: new, wait: wait, in: request) } }
        }

        var results = [PaymentResult](awaiting: submissions.count)
        if case .refusal = request.effectOnAll?.value { return results }
        var usual = Positioned<Submission>()
        for (position, submission) in submissions.enumerated() {
            if let result = request.effects[submission.record.id]?.result(unknown: PaymentView(submission, nil)) {
                results[position] = result
            } else {
                usual.append(submission, at: position)
            }
        }
        results.place(await request.gateway.payments.submitter.send(usual.values, wait: wait), at: usual.positions)
        return results
    }

    /// A request whose turn comes very late meets no trap.
    nonisolated func takeTurn(_ work: @Sendable () async -> Void) async { try? await turns.run(for: nil, work) }

    /// Gives a request the next step of each trapped order in it. A step that hits the whole request would hide the
    /// others, so those wait.
    private func takeSteps(of ids: [TransactionID], in request: TrappedRequest) {
        let due = ids.filter { orders[$0]?.nextStep != nil && request.effects[$0] == nil }
        let hidingOthers = due.filter { orders[$0]?.nextStep?.effect.hitsAllItems == true }
        for id in hidingOthers + due where request.effectOnAll == nil && request.effects[id] == nil {
            guard let step = orders[id]?.steps.removeFirst() else { continue }
            request.effects[id] = step.effect
            if let trap = step.followUp { hit(trap, id, in: request) }
        }
    }

    /// If the order does not end as the trap needs, or its sender has hung up, the trap waits for the next order.
    private func setTrap(among new: [Submission], wait: Duration, in request: TrappedRequest) async {
        guard let trap = next(for: .payment), request.effects.isEmpty, !request.hasSetTrap, request.isConnected()
        else { return }
        // A payer may look only at the first or the last result.
        let submission = new[new.count / 2]
        let id = submission.record.id
        let order = TrappedOrder(submission, in: trap, earlierHits: hits[trap, default: 0], request: request.http)
        guard await bring(submission, to: order.fate, for: trap, wait: wait, in: request), request.isConnected() else {
            return
        }
        // The day can change only once. With a crash, it catches also a payer that asks for the day when it starts.
        if trap == .crashInPayment, isLeft(.newDay), await owner.perform(.newDay, with: nil) {
            hit(.newDay, id, in: request)
        }
        if trap.isCrash || trap == .newDay, await !owner.perform(trap, with: nil) { return }
        request.hasSetTrap = true
        orders[id] = order
        hit(trap, id, in: request)
        takeSteps(of: [id], in: request)
    }

    /// Returns whether the order has this fate.
    private func bring(
        _ submission: Submission, to fate: TrappedOrder.Fate, for trap: Trap, wait: Duration, in request: TrappedRequest
    ) async -> Bool {
        let submitter = request.gateway.payments.submitter
        guard fate == .paid else {
            let (checked, failure) = await submitter.store([submission])
            guard failure == nil, checked[0].objection == nil else { return false }
            return fate == .lost ? true : await owner.perform(trap, with: submission.record)
        }
        // A payment that is still reserved after this time waits for the program's own approval.
        let view = try? await submitter.send([submission], wait: max(wait, .milliseconds(500)))[0].get()
        return view?.outcome == .accepted || view?.outcome == .reserved
    }

    /// Serves a look-up or a cancellation.
    func followUp(_ request: TrappedRequest, _ serve: @Sendable () async -> FaultyResponse) async -> FaultyResponse {
        guard let (_, parameters) = try? Gateway.routes.match(request.http), let name = PaymentID(parameters[0]),
            case let id = name.transaction, let order = orders[id], request.caller.mayInstruct(id.instructing)
        else { return await serve() }
        if request.kind == .cancellation, order.fate == .paid, isLeft(.lateCancellation) {
            orders[id]?.steps[..<0] = [
                .init(effect: .unknown, followUp: .lateCancellation), .init(effect: .problem(503)),
            ]
        }
        var unknown = PaymentView(.queryOrVoid(id), nil, message: nil, id: name)
        if request.kind == .lookUp {
            // A look-up is never `unknown`.
            unknown = PaymentView(order.submission, nil)
            orders[id]?.steps.removeAll {
                $0.effect == .unknown || $0.effect == .pending && !unknown.record.needsAuthorisation
            }
        }
        if order.fate != .late { takeSteps(of: [id], in: request) }
        switch request.effects[id]?.result(unknown: unknown) {
        case .success(let view): return (HTTPResponse(view), nil)
        case .failure(let problem): return (HTTPResponse(problem), nil)
        case nil:
            let served = await serve()
            if order.fate == .late, served.response.status == .notFound, isLeft(.earlyLookUp) {
                hit(.earlyLookUp, id, in: request)
            }
            return served
        }
    }
}
