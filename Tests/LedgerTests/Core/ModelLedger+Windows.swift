import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Windows that close, and money at the settlement agent.
extension ModelLedger {
    /// The last window that the central bank has booked, among those that are closed.
    var settledThrough: UInt32 { min(closedThrough, windows.settled.rawValue) }

    /// What a participant has paid and received in a window.
    func row(_ id: ParticipantID, _ window: UInt32) -> SettlementRow {
        var row = SettlementRow(participant: id, currency: participants[id]!.currency)
        for posting in postings[id] ?? [] where posting.window == window {
            if posting.amount < 0 {
                row.debits += posting.amount.magnitude
                row.debitCount += posting.payments
            } else {
                row.credits += posting.amount.magnitude
                row.creditCount += posting.payments
            }
        }
        row.due = collected([id], in: window...window).magnitude
        return row
    }

    /// What these participants have at the settlement agent, once their positions up to a window are settled. What the
    /// central bank has not collected yet does not count.
    func money(_ group: [ParticipantID], through window: UInt32) -> Int128 {
        var money: Int128 = 0
        for id in group {
            money += prefunded[id, default: 0]
            for posting in postings[id] ?? [] where posting.window <= window { money += posting.amount }
        }
        return money + collected(group, in: 0...settledThrough)
    }

    /// The dues of these participants in some closed windows.
    private func collected(_ group: [ParticipantID], in windows: ClosedRange<UInt32>) -> Int128 {
        group.flatMap { dues[$0] ?? [] }.filter { windows.contains($0.window) }.reduce(0) { $0 + $1.amount }
    }

    // MARK: Applying

    /// Takes a batch of another shard. Returns `false` if the batch has to wait for its window.
    mutating func credit(_ batch: CreditBatch) -> Bool {
        guard batch.window <= windows.open else { return false }
        for line in batch.lines {
            postings[line.participant, default: []].append(
                Posting(window: batch.window.rawValue, amount: Int128(line.amount), payments: line.count))
        }
        complete[batch.source] = batch.completeThrough.rawValue
        return true
    }

    mutating func closeWindows() {
        while closedThrough + 1 < windows.open.rawValue, complete.values.allSatisfy({ $0 > closedThrough }) {
            let window = closedThrough + 1
            for id in participants.keys where id.sponsor == nil {
                let group = group(id)
                let uncollected = collected(group, in: 0...window) - collected(group, in: 0...settledThrough)
                let money = money(group, through: window) + uncollected
                if money < 0 { dues[id, default: []].append(Posting(window: window, amount: -money)) }
            }
            closedThrough = window
        }
    }

    /// The participants of this shard with payments or a due in a closed window.
    func report(of window: UInt32) -> [SettlementRow] {
        participants.keys.filter { slots.home(of: $0) == shard }.sorted().map { row($0, window) }
            .filter { $0.debitCount + $0.creditCount > 0 || $0.due > 0 }
    }

    // MARK: Deposits and withdrawals

    mutating func judgeCash(_ record: Instruction) -> Outcome {
        if record.amount == 0 { return .amountZero }
        if record.amount > Limits.maximumAmount { return .amountOverLimit }
        guard let owner = participants[record.id.debtor] else { return .debtorUnknown }
        guard let agent = participants[record.id.instructing] else { return .instructingUnknown }
        if !(agent.status.maySend && moves(agent)) || agent.isInDefault { return .instructingSuspended }
        if agent.kind != .settlementAgent { return .noPermission }
        if [.indirect, .regulator, .settlementAgent].contains(owner.kind) { return .unsupported }
        if owner.currency != record.currency { return .currencyNotAccepted }
        let amount = Int128(record.amount)
        let isStopped = owner.isInDefault || ![.active, .closing].contains(owner.status)
        if record.kind == .withdrawal, isStopped { return .debtorSuspended }
        if record.kind == .withdrawal, amount > withdrawable(owner) { return .insufficientFunds }
        prefunded[owner.id, default: 0] += record.kind == .deposit ? amount : -amount
        return .accepted
    }

    /// After each settlement that is still to come, the money must not be negative.
    private func withdrawable(_ owner: Participant) -> Int128 {
        let group = group(owner.id)
        let settlements = (settledThrough...windows.open.rawValue).map { money(group, through: $0) }
        return min(settlements.min() ?? 0, available(owner.id) - Int128(owner.netDebitCap))
    }
}
