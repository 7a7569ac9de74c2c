import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// The requests of a simulated client, and their replies.
extension SimulatedClient {
    /// The longest delay between a deadline and the moment when the caller learns of it: a tick, a step of the timer
    /// wheel and a loop iteration.
    private static let grace: UInt64 = 50_000

    /// Sends what the workload, the bank or the settlement agent wants to send in this tick.
    func submitMore(in world: World) {
        let sendsBatches = role == .payer && world.parameters.sendsBatches
        // Of the ticks, which are 10 ms apart, only every twentieth sends batches.
        if sendsBatches, world.now / 10_000 % 20 != 0 { return }
        // The token of a record in a batch is that of the first one, plus its position.
        var batch: (token: UInt64, records: [Instruction]) = (0, [])
        func sendBatch() {
            let now = monotonic(world)
            let taken = batch.records.withUnsafeBufferPointer {
                core.submit($0, deadline: now + .seconds(5), token: batch.token, now: now, &out)
            }
            precondition(taken == batch.records.count, "the core has far more room than the workload needs")
        }
        defer { sendBatch() }
        while core.hasRoom, let intent = nextRequest(in: world) {
            world.trace.add(.submitted, at: world.now, node: number, intent.token)
            switch intent.kind {
            case .submit(let instruction):
                let deadline = monotonic(world) + MonotonicTime.Span(nanoseconds: intent.timeout * 1_000)
                world.checker.sent(instruction)
                // A payment that needs authorisation may end without anybody's fault.
                if world.isHealing, role == .payer, !instruction.needsAuthorisation,
                    instruction.kind != .bill, instruction.kind != .claim, instruction.kind != .inquiry,
                    world.checker.refusalIsFinal.attempts(instruction.id) == 1
                {
                    world.newWork.sent(to: world.topology.slots.route(instruction.id))
                }
                let isPatient = intent.timeout >= ServedDuringFaults.limit
                if role == .payer, isPatient {
                    world.expectService(
                        of: instruction, within: sendsBatches ? ServedDuringFaults.limit : intent.timeout)
                }
                if sendsBatches, isPatient {
                    if intent.token != batch.token + UInt64(batch.records.count) || batch.records.count == 16 {
                        sendBatch()
                        batch = (intent.token, [])
                    }
                    batch.records.append(instruction)
                    continue
                }
                let taken = core.submit(
                    instruction, deadline: deadline, token: intent.token, now: monotonic(world), &out)
                precondition(taken, "the core said it has room")
            case .query(let id):
                let query = Query(shard: world.topology.slots.route(id), ids: [id], waits: id.sequence % 2 == 0)
                call(query, token: intent.token, timeout: intent.timeout, in: world)
            case .fetch(let id): call(FetchRequest(id), token: intent.token, timeout: intent.timeout, in: world)
            case .position(let participant):
                readsAfter[intent.token] = world.checker.observed(of: world.topology.slots.home(of: participant))
                call(PositionRequest(participant: participant), token: intent.token, timeout: intent.timeout, in: world)
            case .windows(let order):
                call(WindowRequest(order), token: intent.token, timeout: intent.timeout, in: world)
            case .change(let changes):
                call(DirectoryChangeRequest(changes: changes), token: intent.token, timeout: intent.timeout, in: world)
            case .report(let request): call(request, token: intent.token, timeout: intent.timeout, in: world)
            case .operate(let request): call(request, token: intent.token, timeout: intent.timeout, in: world)
            }
        }
    }

    private func nextRequest(in world: World) -> SimulatedWorkload.PaymentRequest? {
        if bank != nil { return bank!.next(world.now) }
        if agent != nil { return agent!.next(world.now, day: world.day, time: world.wallNow) }
        if hostile != nil {
            guard world.simulatedOperator.isChanging, workload.pendingCount < HostileParticipant.maximumPending,
                let request = hostile!.next(world.now, day: world.day, &workload)
            else { return nil }
            return workload.keep(request, world.now, 5_000_000)
        }
        return workload.next(world.now, day: world.day, clock: world.clock)
    }

    /// The wish whose request has this token; `nil` if the program has ended since.
    private func ended(_ token: UInt64) -> SimulatedWorkload.PaymentRequest? {
        if bank != nil { return bank!.ended(token) }
        if agent != nil { return agent!.ended(token) }
        return workload.ended(token)
    }

    /// Sends a request, and waits at most `timeout` microseconds for the reply. It repeats an operator's command too,
    /// because a person would.
    func call(_ request: some Request, token: UInt64, timeout: UInt64, in world: World) {
        let deadline = monotonic(world) + MonotonicTime.Span(nanoseconds: timeout * 1_000)
        let taken = core.call(request, repeatable: true, deadline: deadline, token: token, now: monotonic(world), &out)
        precondition(taken, "the core said it has room")
        scheduleIteration(in: world)
    }

    func ended(_ completion: Completion, in world: World) {
        guard let intent = ended(completion.token + UInt64(completion.position)),
            case .submit(let instruction) = intent.kind
        else { return }
        if role == .payer { world.service.ended(instruction.id, completion.result) }
        world.received?(
            ObservedReply(answer: .submit(instruction, completion.result), sentAt: intent.at, at: world.now))
        // Every instruction must end with a reply, or with "unknown" at its deadline.
        if world.now > intent.at + intent.timeout + Self.grace {
            world.fail(
                "DeadlineKept", "every instruction ends at the latest at its deadline",
                "\(instruction.id) ended \(world.now - intent.at) µs after it was sent; the caller waits "
                    + "\(intent.timeout)"
            )
        }
        switch completion.result {
        case .decided(let decision), .conflict(let decision):
            world.latencies.append(world.now - intent.at)
            if intent.at >= world.healingStart, agent == nil { world.newWork.answered(decision) }
            world.trace.add(
                .decided, at: world.now, node: number, UInt64(decision.index) << 8 | UInt64(decision.outcomeCode))
            world.checker.decided(instruction, decision, for: authority)
        case .refused(let code):
            world.trace.add(.refused, at: world.now, node: number, UInt64(code.rawValue))
            world.checker.refused(instruction, isCollision: code == .chooseAnotherSequence)
        case .expired: world.checker.expired(instruction)
        case .unknown: world.trace.add(.unknown, at: world.now, node: number)
        }
        if bank != nil {
            bank!.learned(completion.result, of: instruction, at: world.now)
        } else if agent != nil {
            agent!.learned(completion.result, of: instruction, token: intent.token, at: world.now, on: world.day)
        } else if hostile == nil, !continueScan(intent.token, in: world, { $0.submitted(completion.result) }) {
            workload.learned(completion.result, of: instruction, at: world.now)
        }
    }

    func ended(_ call: CallCompletion, in world: World) {
        if role == .office { return world.operatorCallEnded(call) }
        let after = readsAfter.removeValue(forKey: call.token)
        guard let intent = ended(call.token) else { return }
        switch (intent.kind, call.result) {
        case (.query(let id), .reply): observed(id, call.result.reply(as: QueryReply.self), intent, in: world)
        case (.fetch(let id), .reply):
            guard let reply = call.result.reply(as: FetchReply.self) else {
                return world.fail("ReplyIsWellFormed", "a reply can be read", "fetch of \(id)")
            }
            world.checker.fetched(id, reply, by: authority, sentAt: MonotonicTime(rawValue: intent.at * 1_000))
        case (.position(let participant), .reply):
            guard let reply = call.result.reply(as: PositionReply.self), let after else {
                return world.fail("ReplyIsWellFormed", "a reply can be read", "position of \(participant)")
            }
            world.checker.positionRead(participant, reply, after: after)
        case (.change(let changes), .reply) where call.result.reply(as: DirectoryChangeReply.self)?.failures == []:
            for case .ownMerchant(let one) in changes where one.id.rawValue != HostileParticipant.ownMerchant {
                world.fail(
                    "OnlyOwnMerchants", "an acquirer changes only its own merchants, and no suspended one",
                    "participant \(HostileParticipant.id) has changed merchant \(one.id)")
            }
        default: break
        }
        continueScan(intent.token, in: world) {
            if let reply = call.result.reply(as: FetchReply.self) { $0.fetched(reply) }
        }
        if agent != nil { agentEnded(intent, call.result, in: world) }
    }

    private func observed(
        _ id: TransactionID, _ reply: QueryReply?, _ intent: SimulatedWorkload.PaymentRequest, in world: World
    ) {
        guard let decision = reply?.decisions.first, reply?.decisions.count == 1 else {
            return world.fail("ReplyIsWellFormed", "a reply can be read", "query of \(id)")
        }
        let isFound = decision.status != .notFound
        world.received?(ObservedReply(answer: .query(id, isFound: isFound), sentAt: intent.at, at: world.now))
        world.checker.queried(id, decision, sentAt: MonotonicTime(rawValue: intent.at * 1_000))
        if isFound, decision.outcome != .reserved { workload.settled(id) }
    }
}
