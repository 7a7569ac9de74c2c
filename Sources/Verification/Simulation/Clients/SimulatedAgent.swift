import SuanpanClearingModel
import SuanpanClientCore
import SuanpanSettlement
import SuanpanWire

/// The program of the settlement agent: it drives the real `SettlementAgent` and `CentralBank`, as `suanpan settle` and
/// the cash commands do. It often does a step twice. It may end after each step, and stay away for many windows. Then
/// only the books of the central bank are left.
struct SimulatedAgent {
    typealias PaymentRequest = SimulatedWorkload.PaymentRequest

    /// What the running program knows.
    fileprivate struct Memory {
        var agent: SettlementAgent
        /// The token of the request for the agent's step; `nil` = none is under way.
        var step: UInt64?
        /// The records of the step `submit` that are under way, by their tokens.
        var resent: [UInt64: TransactionID] = [:]
        var pending: [UInt64: PaymentRequest] = [:]
        /// The transfers as they were when the program sent them.
        var transfers: [TransactionID: CentralBank.Transfer] = [:]
        /// The ids of the transfers that are not to be sent again now.
        var sent: Set<TransactionID> = []
        /// Transfers of days that the cluster has forgotten.
        var expired: [CentralBank.Transfer] = []
        /// Expired transfers, by the token of the query for their participant's position.
        var inquiries: [UInt64: CentralBank.Transfer] = [:]
        /// What the program does once more.
        var again: [PaymentRequest.Kind] = []
    }

    /// Limit for its requests without a reply (`SimulatedWorkload.maximumPending`).
    static let maximumPending = 30
    /// In a world with fingerprints of 12 bits, a day may have no free id left. A transfer is given up after so many.
    private static let maximumIDs = 1_000

    fileprivate(set) var bank = CentralBank()
    var depositors: SimulatedDepositors
    /// The last window that the directory has called settled.
    fileprivate(set) var settled = WindowID.zero
    /// Why the next window cannot be settled yet, for the report of a violation.
    private(set) var obstacle = ""
    /// The agent of a program that has just started.
    private let newAgent: SettlementAgent
    fileprivate var random: SeededRandom
    fileprivate var memory: Memory
    /// How often each transfer has got another id.
    private var moves: [UInt64: Int] = [:]
    private var nextToken: UInt64 = 1
    /// When the program does the next step, and when it sends transfers again.
    private var stepsAt: UInt64 = 0
    private var sendsAt: UInt64 = 0
    private var hasDoneStep = false
    private var isAway = false
    /// True in the liveness phase: the program runs all the time.
    private var isPrompt = false

    init(_ parameters: WorldParameters, _ topology: ClusterTopology, seed: UInt64) {
        newAgent = SettlementAgent(topology)
        random = SeededRandom(seed: seed ^ 0xA6E7)
        depositors = SimulatedDepositors(parameters, seed: seed)
        memory = Memory(agent: newAgent)
        bank.behaviour.lostReplies = 20
    }

    mutating func beginLiveness() {
        isPrompt = true
        stepsAt = 0
        sendsAt = 0
        depositors.beginLiveness(&bank)
    }

    /// A disaster recovery records its epoch at the central bank.
    mutating func record(_ epoch: Epoch) { bank.record(epoch) }

    /// A disaster recovery has ended, and runs the repair of the transfers at once.
    mutating func wake() { stepsAt = 0 }

    /// A participant orders a deposit or a withdrawal.
    mutating func order(_ amount: UInt64, of owner: ParticipantID, isWithdrawal: Bool, in world: World) {
        let participant = Participant(
            id: owner, kind: .bank, currency: world.parameters.currency(of: owner), netDebitCap: 0)
        _ = try? bank.open(
            amount, of: participant, by: world.parameters.agent, isWithdrawal: isWithdrawal, on: world.day,
            at: world.wallNow)
    }

    private var isRepairing: Bool { !memory.agent.unrepaired.isEmpty }

    /// Whether the program ends now. It then starts again, and knows nothing.
    fileprivate mutating func ends(_ now: UInt64) -> Bool {
        defer { hasDoneStep = false }
        guard hasDoneStep, !isPrompt, random.oneIn(isRepairing ? 100 : 20) else { return false }
        stepsAt = now + (random.oneIn(6) ? 5_000_000 + random.below(30_000_000) : random.below(1_000_000))
        sendsAt = stepsAt
        forget()
        isAway = true
        return true
    }

    /// Whether the program that has ended starts again now.
    fileprivate mutating func returns(_ now: UInt64) -> Bool {
        guard isAway, now >= stepsAt else { return false }
        isAway = false
        return true
    }

    fileprivate mutating func forget() { memory = Memory(agent: newAgent) }

    // MARK: Requests

    /// The step of the agent that is due.
    fileprivate func step(_ now: UInt64) -> SettlementAgent.Step? {
        memory.step == nil && now >= stepsAt ? memory.agent.step : nil
    }

    /// The next request to the cluster; `nil` if there is nothing to do now.
    mutating func next(_ now: UInt64, day: BusinessDay, time: WallTime) -> PaymentRequest? {
        depositors.visit(&bank, on: day, at: time)
        guard memory.pending.count < Self.maximumPending else { return nil }
        if let kind = memory.again.popLast() { return intent(kind, now) }
        if let transfer = memory.expired.popLast() {
            memory.inquiries[nextToken] = transfer
            return intent(.position(transfer.record.id.debtor), now)
        }
        if case .submit(let records) = step(now),
            let record = records.first(where: { !memory.resent.values.contains($0.id) })
        {
            memory.resent[nextToken] = record.id
            return intent(.submit(record), now)
        }
        if let kind = step(now)?.request {
            memory.step = nextToken
            return intent(kind, now)
        }
        guard now >= sendsAt else { return nil }
        // A real cash command has a client of its own. Here a refused withdrawal would hold up the repair's records.
        let open = bank.openTransfers.filter { !(isPrompt && isRepairing && $0.isWithdrawal) }
        guard let transfer = open.first(where: { !memory.sent.contains($0.record.id) }) else { return nil }
        memory.sent.insert(transfer.record.id)
        memory.transfers[transfer.record.id] = transfer
        return intent(.submit(transfer.record), now)
    }

    private mutating func intent(_ kind: PaymentRequest.Kind, _ now: UInt64) -> PaymentRequest {
        let intent = PaymentRequest(token: nextToken, kind: kind, at: now, timeout: 1_000_000 + random.below(4_000_000))
        nextToken += 1
        memory.pending[intent.token] = intent
        return intent
    }

    // MARK: Replies

    /// The request with this token has ended. `nil` if an earlier boot of the program has sent it.
    mutating func ended(_ token: UInt64) -> PaymentRequest? {
        guard let intent = memory.pending.removeValue(forKey: token) else { return nil }
        // Hundreds of records are one step.
        if memory.resent[token] != nil { return intent }
        hasDoneStep = true
        // The agent repeats a default only after a look at the windows.
        if case .change = intent.kind { return intent }
        if !isPrompt, random.oneIn(5) { memory.again.append(intent.kind) }
        return intent
    }

    /// - Parameter progress: `nil` = no reply has come.
    fileprivate mutating func stepEnded(_ progress: SettlementAgent.Progress?, at now: UInt64) {
        memory.step = nil
        hasDoneStep = true
        obstacle = ""
        if case .waiting(_, let cause) = progress { obstacle = ": \(cause)" }
        switch progress {
        case nil:
            memory.agent.receivedNothing()
            stepsAt = now + 100_000
        case .unconfirmed(let difference): memory.agent.confirmed = difference.digestText
        case .idle, .waiting: stepsAt = now + (isPrompt || isRepairing ? 50_000 : random.below(1_000_000))
        case .advanced, .defaulted, .settled: break
        }
    }

    mutating func learned(
        _ result: RecordResult, of record: Instruction, token: UInt64, at now: UInt64, on day: BusinessDay
    ) {
        if let id = memory.resent.removeValue(forKey: token) { return memory.agent.received(result, of: id) }
        guard let transfer = memory.transfers[record.id],
            let progress = try? bank.received(result, of: transfer, today: day)
        else { preconditionFailure("the books keep every transfer") }
        switch progress {
        case .ended: break
        case .moved:
            // Only the first reply for an id counts. Then nobody has sent the new one.
            guard memory.sent.contains(record.id) else { return }
            moves[transfer.number, default: 0] += 1
            if moves[transfer.number] == Self.maximumIDs { try? bank.end(transfer.number, isAccepted: false) }
        case .open: sendsAt = now + 100_000
        case .expired: return memory.expired.append(transfer)
        }
        memory.sent.remove(record.id)
    }

    /// Does what the cash commands ask of a person: the position tells whether an expired transfer was booked.
    fileprivate mutating func inquiryEnded(_ token: UInt64, _ position: PositionReply?, on day: BusinessDay) {
        guard let transfer = memory.inquiries.removeValue(forKey: token), bank.openTransfers.contains(transfer)
        else { return }
        guard let position else { return memory.expired.append(transfer) }
        if position.prefunded == bank.prefunded[position.participant, default: 0] {
            _ = try? bank.move(transfer, to: day)
        } else {
            try? bank.end(transfer.number, isAccepted: true)
        }
    }
}

extension SettlementAgent.Step {
    /// `nil` = the step is not for the cluster.
    fileprivate var request: SimulatedWorkload.PaymentRequest.Kind? {
        switch self {
        case .windows(let operation): .windows(operation)
        case .report(let request): .report(request)
        case .change(let changes): .change(changes)
        case .position(let participant): .position(participant)
        case .reopen(let request): .operate(request)
        case .book, .visit, .submit: nil
        }
    }
}

extension SimulatedClient {
    /// In each tick, the program of the settlement agent may end, or go to the central bank.
    func agentTick(in world: World) {
        if agent!.ends(world.now) {
            world.trace.add(.notice, at: world.now, node: 0, 0, "the settlement agent's program ends")
            return restart(in: world)
        }
        // If all nodes were replaced while the program was away, it starts with the workspace's new `topology.yaml`.
        if agent!.returns(world.now), !knowsNode(of: world) {
            agent!.forget()
            return restart(in: world, with: world.map.topology)
        }
        let due = agent!.step(world.now)
        if case .visit = due {
            var copy = agent!.memory.agent
            step(in: world) {
                defer { agent!.memory.agent = copy }
                return try copy.visit(&agent!.bank, as: world.parameters.agent, on: world.day, at: world.wallNow)
            }
        }
        guard case .book(let settlement) = due else { return }
        step(in: world) {
            // The request may be lost on its way, and so may the reply.
            if agent!.random.oneIn(10) { return agent!.memory.agent.received(nil) }
            if settlement.epoch >= agent!.bank.epoch {
                world.checker.settles(
                    settlement.window, digest: settlement.digest, isDifference: settlement.isCumulative)
            }
            world.trace.add(
                .notice, at: world.now, node: 0, 0, "the central bank is asked to settle window \(settlement.window)")
            let booking = try agent!.bank.settle(settlement, at: world.wallNow)
            let isLost = agent!.bank.losesReply()
            return agent!.memory.agent.received(isLost ? nil : booking)
        }
    }

    /// A request of the settlement agent has ended. The checker sees every reply, also those to repeated steps.
    func agentEnded(_ intent: SimulatedWorkload.PaymentRequest, _ result: CallResult, in world: World) {
        func read<Reply: ClientMessage>(_: Reply.Type) -> Reply? {
            let reply = result.reply(as: Reply.self)
            if case .reply = result, reply == nil {
                world.fail("ReplyIsWellFormed", "a reply can be read", "\(intent.kind)")
            }
            return reply
        }
        func advance<Reply>(_ reply: Reply?, _ take: (inout SettlementAgent, Reply) throws -> SettlementAgent.Progress)
        {
            guard intent.token == agent!.memory.step else { return }
            step(in: world) { try reply.map { try take(&agent!.memory.agent, $0) } }
        }
        switch intent.kind {
        case .windows:
            let reply = read(WindowReply.self)
            if let reply { observed(reply, in: world) }
            advance(reply) { try $0.received($1) }
        case .report(let request):
            let reply = read(ReportReply.self)
            if let reply, request.window > .zero, !request.isCumulative { world.checker.observed(reply, to: request) }
            advance(reply) { try $0.received($1) }
        case .change:
            let reply = read(DirectoryChangeReply.self)
            advance(reply?.failures.isEmpty == true ? reply : nil) { $0.received($1.version) }
        case .position:
            let reply = read(PositionReply.self)
            agent!.inquiryEnded(intent.token, reply, on: world.day)
            advance(reply) { $0.received($1) }
        case .operate: advance(read(OperateReply.self)) { $0.received($1) }
        case .submit, .query, .fetch: break
        }
    }

    private func step(in world: World, _ work: () throws -> SettlementAgent.Progress?) {
        do {
            let progress = try work()
            agent!.stepEnded(progress, at: world.now)
        } catch CentralBank.Refusal.oldEpoch {
            // A disaster recovery is under way.
            agent!.stepEnded(nil, at: world.now)
        } catch {
            world.fail("NoWindowRefused", "neither the agent nor the central bank refuses a window", "\(error)")
        }
    }

    /// Once a window is settled, the operator ends the defaults that it has caused.
    private func observed(_ reply: WindowReply, in world: World) {
        world.checker.observed(reply)
        let old = agent!.settled
        let new = reply.windows.settled
        guard new > old else { return }
        agent!.settled = reply.windows.settled
        for participant in agent!.bank.bookings.filter({ (old.next...new).contains($0.window) }).flatMap(\.inDefault) {
            world.trace.add(.notice, at: world.now, node: 0, 0, "participant \(participant) has defaulted")
            world.simulatedOperator.changes.append(.defaulted(participant, false))
        }
    }
}
