import SuanpanClearingModel
import SuanpanWire

/// Operators who cut off settlement windows: by hand, or by giving the cluster a schedule. They look at the state, and
/// request the next step.
struct SimulatedCutOffs {
    private let parameters: WorldParameters
    private var random: SeededRandom
    /// The windows, as the directory reported them last; `nil` = query them first.
    private var known: WindowReply?
    /// The token of the request that waits for its reply.
    private(set) var token: UInt64?
    private var last: WindowOperation?
    /// Whether the regular cut-offs have ended: see `end`.
    private var isEnding = false
    /// After the last payments, everything up to this window has to be settled.
    private(set) var lastWindow: WindowID?

    init(parameters: WorldParameters, seed: UInt64) {
        self.parameters = parameters
        random = SeededRandom(seed: seed)
    }

    /// New windows are opened again and again, as at the start.
    mutating func begin() {
        isEnding = false
        lastWindow = nil
        forget()
    }

    /// Ends the regular cut-offs. Only the present window is still cut off.
    mutating func end() {
        isEnding = true
        forget()
    }

    private mutating func forget() {
        known = nil
        token = nil
        last = nil
    }

    /// The next request, five times in a simulated second; `nil` if there is nothing to do now.
    mutating func next(token new: UInt64) -> WindowRequest? {
        guard token == nil else { return nil }
        guard let known else {
            token = new
            return WindowRequest()
        }
        guard let next = nextOrder(known) else { return nil }
        // Each operation is idempotent.
        let order = random.oneIn(10) ? last ?? next : next
        token = new
        last = order
        return WindowRequest(order)
    }

    private mutating func nextOrder(_ known: WindowReply) -> WindowOperation? {
        let schedule = isEnding ? 0 : parameters.schedule
        if known.scheduleSeconds != schedule { return .schedule(seconds: schedule) }
        if isEnding {
            let last = lastWindow ?? known.windows.open
            lastWindow = last
            return known.windows.open == last ? .cutOff(last.next) : nil
        }
        return schedule == 0 && random.oneIn(parameters.cutOffPace) ? .cutOff(known.windows.open.next) : nil
    }

    /// - Parameter reply: `nil` = nobody knows what became of the request.
    mutating func observed(_ reply: WindowReply?) {
        known = reply
        token = nil
        if reply?.result == .backlog { RareEvent.settlementBacklog.happened() }
    }
}

extension World {
    /// Runs five times in a simulated second.
    func orderCutOff() {
        guard parameters.hasSettlement, let request = cutOffs.next(token: simulatedOperator.nextToken) else { return }
        order(request)
    }

    /// The settlement agent is the last client. `nil` if nobody settles in this world.
    private var agent: SimulatedAgent? { clients.last?.agent }

    /// What is not settled although no payment is made any more, for reports. Empty if there is nothing.
    var unsettled: [String] {
        guard let agent else { return [] }
        guard let last = cutOffs.lastWindow else { return ["the last window is not cut off"] }
        if agent.bank.awaitsDifference { return ["the difference is not booked\(agent.obstacle)"] }
        if agent.settled >= last { return openOrders }
        return openOrders + ["window \(agent.settled.next) of \(last) is not settled\(agent.obstacle)"]
    }

    /// Deposits and withdrawals that are not decided, for reports.
    var openOrders: [String] {
        guard let agent else { return [] }
        return agent.bank.openTransfers.map { "\($0.record.id) of the central bank is not decided" }
            + agent.depositors.savings.map { "participant \($0.owner) waits to prefund \($0.amount)" }
    }

    /// Compares the accounts at the central bank with the ledger.
    func checkMoney() {
        // After a loss, the books agree again when the difference is booked.
        guard let agent, !agent.bank.awaitsDifference, disaster.imageEpoch == nil else { return }
        let bank = agent.bank
        let open = agent.bank.openTransfers
        for owner in agent.depositors.owners {
            // The central bank has a deposit before the ledger, and pays a withdrawal after it.
            let underWay = -Int128(open.first { $0.participant == owner }?.amount ?? 0)
            let sponsored = parameters.indirect.direct == owner ? [parameters.indirect] : []
            checker.account(
                of: [owner] + sponsored, has: bank.balance(of: owner), underWay: underWay,
                settled: bank.lastWindow)
        }
    }
}
