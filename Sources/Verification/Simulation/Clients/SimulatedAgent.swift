import ClearingModel
import Client
import Ledger
import Wire

/// The program of the settlement agent. Like `suanpan settle`, it looks at the state and does the next step. It often
/// does a step twice. It may end after each step, and stay away for many windows. Then only the books of the central
/// bank are left.
///
/// ```
///   directory: which windows? ──▶ each shard: its report ──▶ central bank settles ──▶ directory: it is settled
/// ```
struct SimulatedAgent {
    typealias PaymentRequest = SimulatedWorkload.PaymentRequest

    /// What the running program knows.
    private struct Memory {
        /// The windows, as the directory reported them last; `nil` = it has to query them.
        var windows: WindowState?
        /// The reports of the next window, one shard after the other.
        var hashes: [UInt64] = []
        var rows: [SettlementRow] = []
        /// The rows of the next report are known up to this participant.
        var page = ParticipantID.none
        var pending: [UInt64: PaymentRequest] = [:]
        /// The orders that were sent, and are not decided.
        var sent: Set<TransactionID> = []
        /// Orders of days that the cluster has forgotten. The participant's position tells whether they were accepted.
        var forgotten: [Instruction] = []
        /// The same, by the token of the query.
        var authorisations: [UInt64: Instruction] = [:]
        /// What the program does once more.
        var again: [PaymentRequest.Kind] = []
        /// It collects the reports also of a window that the central bank has settled.
        var isThorough = false
    }

    /// Limit for its requests without a reply (`SimulatedWorkload.maximumPending`).
    static let maximumPending = 30

    var bank: CentralBank
    private let shards: Int
    private let key: SipHash
    private var random: SeededRandom
    private var memory = Memory()
    private var nextToken: UInt64 = 1
    /// When the program starts again.
    private var startsAt: UInt64 = 0
    /// When it does the next step; `.max` = it waits for a reply.
    private var stepsAt: UInt64 = 0
    private var sendsOrdersAt: UInt64 = 0
    private var hasDoneStep = false
    /// True in the liveness phase: the program runs all the time.
    private var isPrompt = false
    /// Why the next window cannot be settled yet, for the report of a violation.
    private var obstacle = ""

    init(_ parameters: WorldParameters, cluster: ClusterID, seed: UInt64) {
        shards = parameters.shards
        key = SipHash(cluster: cluster)
        random = SeededRandom(seed: seed ^ 0xA6E7)
        bank = CentralBank(parameters, seed: seed)
    }

    mutating func beginLiveness() {
        isPrompt = true
        bank.beginLiveness()
    }

    /// What keeps the windows up to this one from being settled, for the report of a violation. `nil` = they are
    /// settled.
    func delay(of last: WindowID) -> String? {
        if let windows = memory.windows, windows.settled >= last { return nil }
        return "window \(bank.settled.next) of \(last) is not settled\(obstacle)"
    }

    /// Whether the program ends now. It then starts again, and knows nothing.
    mutating func ends(_ now: UInt64) -> Bool {
        guard hasDoneStep else { return false }
        hasDoneStep = false
        guard !isPrompt, random.oneIn(20) else { return false }
        startsAt = now + (random.oneIn(6) ? 5_000_000 + random.below(30_000_000) : random.below(1_000_000))
        memory = Memory()
        memory.isThorough = random.oneIn(2)
        (stepsAt, sendsOrdersAt) = (0, 0)
        return true
    }

    // MARK: Requests

    /// The next request; `nil` if there is nothing to do now.
    mutating func next(_ now: UInt64, day: BusinessDay) -> PaymentRequest? {
        bank.serve(on: day)
        guard isPrompt || now >= startsAt, memory.pending.count < Self.maximumPending else { return nil }
        if let kind = memory.again.popLast() { return intent(kind, now) }
        if let order = memory.forgotten.popLast() {
            let authorisation = intent(.position(order.id.debtor), now)
            memory.authorisations[authorisation.token] = order
            return authorisation
        }
        if now >= stepsAt {
            stepsAt = .max
            return intent(nextStep, now)
        }
        guard now >= sendsOrdersAt else { return nil }
        let orders = bank.accounts.compactMap(\.order)
        guard let order = orders.first(where: { !memory.sent.contains($0.id) }) else { return nil }
        memory.sent.insert(order.id)
        return intent(.submit(order), now)
    }

    private mutating func intent(_ kind: PaymentRequest.Kind, _ now: UInt64) -> PaymentRequest {
        let intent = PaymentRequest(token: nextToken, kind: kind, at: now, timeout: 1_000_000 + random.below(4_000_000))
        nextToken += 1
        memory.pending[intent.token] = intent
        return intent
    }

    /// The next step towards the settlement of the next window.
    private var nextStep: PaymentRequest.Kind {
        guard let windows = memory.windows, windows.settled.next < windows.open else { return .windows(nil) }
        let window = windows.settled.next
        if let digest = bank.digest(of: window), !memory.isThorough || memory.hashes.count == shards {
            return .windows(.settled(window, digest: digest))
        }
        let shard = ShardID(UInt16(memory.hashes.count + 1))
        return .report(ReportRequest(shard: shard, window: window, after: memory.page))
    }

    // MARK: Replies

    /// The request with this token has ended. `nil` if an earlier run of the program has sent it.
    mutating func ended(_ token: UInt64) -> PaymentRequest? {
        guard let intent = memory.pending.removeValue(forKey: token) else { return nil }
        hasDoneStep = true
        if case .position = intent.kind { return intent }
        if !isPrompt, random.oneIn(5) { memory.again.append(intent.kind) }
        return intent
    }

    /// No reply has come. The program looks at the state again.
    mutating func receivedNothing(of intent: PaymentRequest, at now: UInt64) {
        if let order = memory.authorisations.removeValue(forKey: intent.token) { return memory.forgotten.append(order) }
        memory.windows = nil
        stepsAt = now + 100_000
    }

    mutating func observed(_ reply: WindowReply, at now: UInt64) {
        if reply.windows.settled != memory.windows?.settled {
            (memory.hashes, memory.rows, memory.page) = ([], [], .none)
        }
        memory.windows = reply.windows
        let isWaiting = reply.windows.settled.next == reply.windows.open
        stepsAt = isWaiting ? now + pause() : now
    }

    private mutating func pause() -> UInt64 { isPrompt ? 50_000 : random.below(1_000_000) }

    /// - Returns: the digest and the rows of the window, once the reports of all shards are there.
    mutating func observed(
        _ reply: ReportReply, to request: ReportRequest, at now: UInt64
    ) -> (digest: UInt64, rows: [SettlementRow])? {
        // The same page may come twice.
        guard case .report(let expected) = nextStep, expected == request else { return nil }
        stepsAt = now
        switch reply.result {
        case .found: break
        case .notClosed:
            obstacle = ": shard \(reply.shard) has closed \(reply.closed), and waits for shards \(reply.waitsFor)"
            stepsAt = now + pause()
            return nil
        case .forgotten:
            // It was settled long ago, so this program knows old windows.
            memory.windows = nil
            return nil
        }
        memory.rows += reply.rows
        memory.page = reply.hasMore ? reply.rows.last?.participant ?? .none : .none
        if !reply.hasMore { memory.hashes.append(reply.hash) }
        guard memory.hashes.count == shards else { return nil }
        obstacle = ""
        var writer = WireWriter()
        for hash in memory.hashes { writer.u64(hash) }
        return (writer.bytes.withUnsafeBytes { key.hash($0) }, memory.rows)
    }

    mutating func learned(_ result: RecordResult, of order: Instruction, at now: UInt64, on day: BusinessDay) {
        switch result {
        case .decided(let decision) where decision.outcome == .dayClosed: bank.rename(order, on: day)
        case .refused(.chooseAnotherSequence): bank.rename(order, on: day)
        case .decided(let decision) where decision.outcome != .dayNotOpen:
            bank.decided(order, isAccepted: decision.outcome == .accepted)
        case .expired: return memory.forgotten.append(order)
        case .decided, .conflict, .refused, .unknown: sendsOrdersAt = now + 100_000
        }
        memory.sent.remove(order.id)
    }

    /// The position of a participant tells whether an order was accepted before its day was forgotten.
    mutating func observed(_ position: PositionReply, to intent: PaymentRequest, on day: BusinessDay) {
        guard let order = memory.authorisations.removeValue(forKey: intent.token) else { return }
        if position.prefunded == bank[position.participant].prefunded {
            bank.rename(order, on: day)
        } else {
            bank.decided(order, isAccepted: true)
        }
        memory.sent.remove(order.id)
    }
}

extension SimulatedClient {
    /// In each tick, the program of the settlement agent may end.
    func mayEnd(in world: World) {
        guard agent!.ends(world.now) else { return }
        world.trace.add(.notice, at: world.now, node: 0, 0, "the settlement agent's program ends")
        restart(in: world)
    }

    /// A request of the settlement agent has ended.
    func agentEnded(_ intent: SimulatedWorkload.PaymentRequest, _ result: CallResult, in world: World) {
        switch (intent.kind, result) {
        case (.windows, .reply(.windowReply, let body)):
            guard let reply = body.withUnsafeBytes({ try? WindowReply.decode($0) }) else {
                return world.fail("ReplyIsWellFormed", "a reply can be read", "windows")
            }
            world.checker.observed(reply)
            agent!.observed(reply, at: world.now)
        case (.report(let request), .reply(.reportReply, let body)):
            guard let reply = body.withUnsafeBytes({ try? ReportReply.decode($0) }) else {
                return world.fail("ReplyIsWellFormed", "a reply can be read", "report of window \(request.window)")
            }
            world.checker.observed(reply, to: request)
            guard let file = agent!.observed(reply, to: request, at: world.now) else { return }
            world.checker.settles(request.window, digest: file.digest)
            world.trace.add(
                .notice, at: world.now, node: 0, 0, "the central bank is asked to settle window \(request.window)")
            agent!.bank.settle(request.window, digest: file.digest, file.rows)
        default: agent!.receivedNothing(of: intent, at: world.now)
        }
    }
}
