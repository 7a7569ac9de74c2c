import SuanpanClearingModel
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanGatewayStore

extension Traps {
    /// An older authorisation request might time out before its bank has had the time for a retry.
    private static let freshMilliseconds: UInt64 = 1_500
    /// What consecutive polls get in the traps for failed polls. `nil` = it is served, which ends a bank's backoff.
    private static let failedPolls: [Effect?] = [
        .refusal(503), .lost(.closed), .refusal(429), nil, .lost(.cutInBody), .proxy(502), nil, .lost(.reset),
        .lost(.cutInHead),
    ]
    /// What the answers of the trap `failedAnswers` get. Only the last of them reaches the cluster.
    private static let failedAnswers: [Effect] = [
        .problem(503), .lost(.closed), .unknown, .proxy(502), .lost(.cutInBody),
    ]

    func note(_ events: [Event], in request: TrappedRequest) {
        if next(for: .eventPoll) != nil { request.credits += events.filter { $0.type == .credit } }
    }

    /// Sets the next trap if the page has a credit. So whatever a bank skips or books again there is money.
    func page(_ page: Events.Page, after cursor: EventCursor?, in request: TrappedRequest) async -> Events.Page {
        guard request.kind == .eventPoll, let trap = next(for: .eventPoll), request.isConnected(),
            let first = request.credits.first, let last = request.credits.last
        else { return page }
        let earlier = credits ?? (first, last)
        var page = page
        switch trap {
        case .failedEventPolls:
            failPoll(request, as: trap)
            return page
        case .crashInPage, .crashAfterPage:
            // The crash cancels the task of this poll.
            guard await Task(operation: { [owner] in await owner.perform(trap, with: nil) }).value else { return page }
            request.effects[.none] = .lost(.closed)
            hit(trap, nil, in: request)
            return page
        case .emptyPage:
            guard let cursor else { return page }
            hit(trap, nil, in: request)
            return ([], cursor)
        case .repeatInPage:
            page.events.append(JSONWriter.bytes(last))
            hit(trap, last.payment.record.id, in: request)
        case .repeatInNextPage, .lateRepeat:
            let repeated = trap == .lateRepeat ? earlier.first.withoutMessage : earlier.last
            page.events.insert(JSONWriter.bytes(repeated), at: 0)
            hit(trap, repeated.payment.record.id, in: request)
        default: hit(trap, nil, in: request)
        }
        credits = (earlier.first, last)
        return page
    }

    func failPoll(_ request: TrappedRequest, as trap: Trap) {
        request.effects[.none] = Self.failedPolls[hits[trap, default: 0]]
        hit(trap, request.credits.first?.payment.record.id, in: request)
    }

    /// Called before an answer is sent to the cluster. Returns the result that it gets instead; `nil` = it is sent.
    func result(of answer: Instruction, to asked: PaymentView, in request: TrappedRequest) async -> PaymentResult? {
        guard answer.authoriser == plan.participant, answer.authorisedBy == .creditor else { return nil }
        request.kind = .answer
        // A bank that backs off after a failed poll lets requests time out without a mistake.
        let isPolling = [Trap.backlog, .failedAuthorisationPolls].contains {
            hits[$0] != nil && next(for: $0.request) != nil
        }
        guard next(for: .answer) != nil, seenAnswers.insert(answer.id).inserted, !isPolling else { return nil }
        await takeTurn { await self.setTrap(for: answer, to: asked, in: request) }
        let unknown = PaymentView(answer, nil, message: asked.message, id: asked.id)
        return request.effects[answer.id]?.result(unknown: unknown)
    }

    private func setTrap(for answer: Instruction, to asked: PaymentView, in request: TrappedRequest) async {
        guard let trap = next(for: .answer), !request.hasSetTrap, request.isConnected(),
            plan.senders.contains(answer.id.instructing), let reserved = asked.decision?.ledgerTime
        else { return }
        if request.gateway.context.clock().milliseconds > reserved.milliseconds + Self.freshMilliseconds {
            // A bank that is always so slow gets its traps all the same.
            slowAnswers += 1
            guard slowAnswers > 75 else { return }
        }
        request.hasSetTrap = trap != .failedApproval || answer.act == .accept
        switch trap {
        case .failedAnswers: request.effects[answer.id] = Self.failedAnswers[hits[trap, default: 0]]
        case .vanishedRequest: guard await owner.perform(trap, with: .queryOrVoid(answer.id)) else { return }
        default: guard answer.act == .accept, await owner.perform(trap, with: asked.record.cancelling) else { return }
        }
        hit(trap, answer.id, in: request)
    }
}
