import SuanpanClearingModel
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanHTTP

/// The chaos run that has asked for traps.
package protocol TrapOwner: Sendable {
    func note(_ note: TrapNote)

    /// Lets the run do the part of a trap that no gateway can, as the operator or as another bank. Returns whether it
    /// has done so.
    func perform(_ trap: Trap, with record: Instruction?) async -> Bool
}

/// Sets the traps for one user's program, by the count of its requests (docs/internals/tools.md#a-users-program).
///
/// A trap withholds, delays or repeats what is true. It never reports a final outcome that the ledger does not have.
package actor Traps {
    typealias Effect = TrappedRequest.Effect

    /// Longer than the usual time-outs of HTTP clients.
    private static let lateMilliseconds: UInt32 = 31_000

    let plan: TrapPlan
    let owner: any TrapOwner
    /// How many requests each trap has hit.
    var hits: [Trap: Int]
    /// The orders and answers that are not new any more.
    var seenOrders: Set<TransactionID> = []
    var seenAnswers: Set<TransactionID> = []
    /// How many answers have come too late for a trap.
    var slowAnswers = 0
    var orders: [TransactionID: TrappedOrder] = [:]
    /// The first and the newest credit that the program has got.
    var credits: (first: Event, last: Event)?
    /// One trap is set at a time, so that concurrent requests meet the same traps as consecutive ones.
    let turns = Turns()

    /// - Parameter earlier: what the gateway has noted before its restart.
    package init(_ plan: TrapPlan, for owner: any TrapOwner, after earlier: [TrapNote] = []) {
        self.plan = plan
        self.owner = owner
        hits = [:]
        for case .hit(let trap, _, _) in earlier { hits[trap, default: 0] += 1 }
    }

    func isLeft(_ trap: Trap) -> Bool { plan.traps.contains(trap) && hits[trap, default: 0] < trap.hits }

    func next(for kind: ProgramRequest.Kind) -> Trap? {
        plan.traps.first { $0.request == kind && !$0.isFollowUp && isLeft($0) }
    }

    func hit(_ trap: Trap, _ payment: TransactionID?, in request: TrappedRequest) {
        hits[trap, default: 0] += 1
        // The run begins its faults after the last hit, and would cut the delay short. So that hit is noted at its end.
        guard trap != .lateResponse else { return }
        owner.note(.hit(trap, payment: payment?.description, at: request.gateway.context.clock()))
    }

    /// - Parameter serve: serves the request as usual. It comes back here with its payments, answers or events.
    func respond(to request: TrappedRequest, _ serve: @Sendable () async -> FaultyResponse) async -> FaultyResponse {
        let clock = request.gateway.context.clock
        let begin = clock()
        var (response, fault) = await route(request, serve)
        switch request.effectOnAll {
        case (_, .refusal(let status))?: response = HTTPResponse(refusing: request.http, with: status)
        case (_, .proxy(let status))?: response = HTTPResponse(fromProxy: status)
        case (_, .lost(let loss))?: fault = .lost(loss)
        case (let id, .late)?:
            fault = .late(milliseconds: Self.lateMilliseconds) { [owner] in
                owner.note(.hit(.lateResponse, payment: "\(id)", at: clock()))
            }
        default: break
        }
        let note: @Sendable (_ isSent: Bool) -> Void = { [owner, kind = request.kind, code = response.status.code] in
            let status = $0 && request.isConnected() ? code : nil
            owner.note(.request(ProgramRequest(kind, begin: begin, end: clock(), status: status)))
        }
        switch fault {
        case nil: note(true)
        case .lost: note(false)
        case .late(let milliseconds, let released):
            fault = .late(milliseconds: milliseconds) {
                note(true)
                released()
            }
        }
        return (response, fault)
    }

    private func route(_ request: TrappedRequest, _ serve: @Sendable () async -> FaultyResponse) async -> FaultyResponse
    {
        let isBank = request.caller.mayInstruct(plan.participant)
        switch Gateway.routes.route(of: request.http.head)?.key {
        case "GET /v1/payments/*":
            request.kind = .lookUp
            return await followUp(request, serve)
        case "PUT /v1/payments/*/cancellation":
            request.kind = .cancellation
            return await followUp(request, serve)
        case "GET /v1/events" where isBank:
            request.kind = .eventPoll
            // A bank that begins at the newest event must miss the whole backlog.
            if isLeft(.backlog) { try? await request.gateway.feeds.awaitInbox(of: plan.participant) }
        case "GET /v1/authorisations" where isBank:
            request.kind = .authorisationPoll
            if isLeft(.failedAuthorisationPolls) {
                failPoll(request, as: .failedAuthorisationPolls)
                if request.effectOnAll?.value.needsResponse == false { return (HTTPResponse(Problem.noReply), nil) }
            }
        // A status request or a preview keeps this kind, because it submits nothing.
        case ISO20022Requests.route, "POST /v1/batches": request.kind = .lookUp
        default: break
        }
        return await serve()
    }
}
