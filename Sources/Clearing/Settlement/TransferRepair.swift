import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Gives the ledger back the deposits and withdrawals that it has lost. The central bank's books are right.
///
/// ```
///   send every transfer again ──▶ read the positions ──▶ central bank: does `prefunded` equal the transfers?
///               ▲                                                      │ no
///               └───────────────────── a correction ◀──────────────────┘
/// ```
/// A transfer that is done never gets another id. Afterwards its id is *final*: the ledger has decided it, or never
/// will. So no late copy can change a position any more. If the position is still wrong, the reason does not matter:
/// the day is over or forgotten, a copy was rejected, or a refused transfer was accepted.
///
/// A correction is a transfer that moves nothing at the central bank. It is made only while all ids of the participant
/// are final, and its own is not. So two agents never make two.
///
/// It repairs one shard after the other, and then lets that shard pay again. A shard that is down, or that does not
/// take a transfer, holds up no other one.
struct TransferRepair: Sendable {
    private enum Phase {
        /// The shard has to say in which window it began the epoch.
        case asking
        case repairing
        case reopening
    }

    private static let batch = 1_024

    let epoch: Epoch
    private let settled: WindowID
    /// The difference must include this window.
    private(set) var window: WindowID
    private let slots: SlotMap
    /// The shards that are left. The first one is being repaired.
    private var shards: [ShardID]
    private var phase = Phase.asking
    /// The last one is sent first.
    private var unsent: [CentralBank.Transfer] = []
    private var replies: [(transfer: CentralBank.Transfer, result: RecordResult)] = []
    private var unread: [ParticipantID] = []
    /// The ledger's positions, read after all `replies` had arrived.
    private var positions: [PositionReply] = []
    private var final: Set<TransactionID> = []
    /// The participants whose positions are right.
    private var equal: Set<ParticipantID> = []
    /// The participants that have too little, and whose correction the ledger rejects: it may have lost them too. They
    /// hold up the difference, but not the payments of their shard.
    private var short: Set<ParticipantID> = []
    private var paying: Set<ShardID> = []

    init(_ directory: WindowReply, shards: [ShardID], slots: SlotMap) {
        epoch = directory.epoch
        settled = directory.windows.settled
        window = directory.windows.settled.next
        self.shards = shards
        self.slots = slots
    }

    /// The shards that were not told yet to pay again.
    var waiting: [ShardID] { shards.filter { !paying.contains($0) } }

    var step: SettlementAgent.Step {
        guard let shard = shards.first else { return .visit(window) }
        switch phase {
        case .asking: return .report(ReportRequest(shard: shard, window: .zero))
        case .repairing where !unsent.isEmpty: return .submit(unsent.suffix(Self.batch).reversed().map(\.repetition))
        case .repairing: return unread.last.map { .position($0) } ?? .visit(window)
        case .reopening: return .reopen(OperateRequest(.reopen(shard: shard, epoch: epoch, .transfersAreBack)))
        }
    }

    mutating func received(_ status: ReportReply) {
        phase = .repairing
        window = max(window, status.epochWindow)
    }

    /// The present shard waits for no transfers any more.
    mutating func reopened() {
        paying.insert(shards[0])
        guard unread.isEmpty else { return phase = .repairing }
        shards.removeFirst()
        phase = .asking
    }

    /// Turns to the next shard. The present one comes again after all others.
    mutating func postpone() {
        guard shards.count > 1 else { return }
        shards.append(shards.removeFirst())
        phase = .asking
        unsent = []
        replies = []
        unread = []
        positions = []
    }

    mutating func received(_ result: RecordResult, of id: TransactionID) {
        guard let index = unsent.lastIndex(where: { $0.record.id == id }) else {
            preconditionFailure("it was not sent")
        }
        replies.append((unsent.remove(at: index), result))
    }

    mutating func received(_ position: PositionReply) {
        unread.removeLast()
        positions.append(position)
    }

    /// Brings the replies to the central bank, and fetches what is left to do. If nothing is, the bank notes it.
    mutating func visit(
        _ bank: inout CentralBank, as agent: ParticipantID, on today: BusinessDay, at time: WallTime
    ) throws(CentralBank.Refusal) -> SettlementAgent.Obstacle? {
        var obstacle: SettlementAgent.Obstacle?
        // The ledger's clock may be ahead of the agent's.
        var days: [ParticipantID: BusinessDay] = [:]
        for (transfer, result) in replies {
            let id = transfer.record.id
            if result.decision?.outcome == .dayClosed { days[id.debtor] = max(days[id.debtor] ?? today, id.day.next) }
            obstacle = try take(result, of: transfer, &bank, on: days[id.debtor] ?? today) ?? obstacle
        }
        let busy = Set(unfinished(bank).map(\.participant))
        let prefunded = bank.prefunded
        for position in positions where !busy.contains(position.participant) {
            let owner = position.participant
            let missing = prefunded[owner, default: 0] - position.prefunded
            if missing == 0 {
                equal.insert(owner)
            } else {
                bank.correct(missing, of: owner, by: agent, on: days[owner] ?? today, at: time)
            }
        }
        replies = []
        positions = []
        guard let shard = shards.first else {
            bank.agree(on: window, in: epoch, settled: settled)
            return nil
        }
        unsent = unfinished(bank).filter { slots.home(of: $0.participant) == shard }.reversed()
        unread = Set(bank.transfers.map(\.participant)).subtracting(equal).filter { slots.home(of: $0) == shard }
            .sorted()
        if unread.isEmpty || !paying.contains(shard) && short.isSuperset(of: unread) {
            phase = .reopening
        } else if obstacle != nil {
            postpone()
        }
        return obstacle
    }

    private func unfinished(_ bank: CentralBank) -> [CentralBank.Transfer] {
        bank.transfers.filter { !equal.contains($0.participant) && !final.contains($0.record.id) }
    }

    private mutating func take(
        _ result: RecordResult, of transfer: CentralBank.Transfer, _ bank: inout CentralBank, on day: BusinessDay
    ) throws(CentralBank.Refusal) -> SettlementAgent.Obstacle? {
        let id = transfer.record.id
        let outcome = result.decision?.outcome
        // An id whose sorted run was given up is never decided anew, like one of a forgotten day.
        let isGivenUp = result == .refused(.unavailableForGood)
        guard
            result == .expired || isGivenUp || result == .refused(.chooseAnotherSequence)
                || outcome ?? .dayNotOpen != .dayNotOpen
        else { return .transfer(id.debtor, result) }
        final.insert(id)
        // What a withdrawal without cover leaves missing becomes due when its window closes.
        if transfer.isWithdrawal, outcome == .accepted { window = max(window, result.decision?.window ?? window) }
        if transfer.state == .open {
            switch try bank.received(result, of: transfer, today: day) {
            case .ended, .moved: break
            // Nobody knows whether it was booked. The money stays where it is, and a correction does the rest.
            case .open, .expired: try bank.end(transfer.number, isAccepted: !transfer.isWithdrawal)
            }
        } else if transfer.isCorrection, outcome != .accepted, result != .expired {
            bank.transfers.removeAll { $0 == transfer }
            guard outcome?.isKept == true || isGivenUp else { return nil }
            if !transfer.isWithdrawal { short.insert(id.debtor) }
            return .transfer(id.debtor, result)
        }
        return nil
    }
}

extension CentralBank.Transfer {
    /// A refused transfer must never be booked, so its id is voided. So is that of an open withdrawal, unless the
    /// ledger has decided it: it cannot be decided anew before the position is right.
    fileprivate var repetition: Instruction {
        state == .refused || state == .open && isWithdrawal ? .queryOrVoid(record.id) : record
    }
}

extension RecordResult {
    fileprivate var decision: Decision? {
        switch self {
        case .decided(let decision), .conflict(let decision): decision
        case .refused, .unknown, .expired: nil
        }
    }
}
