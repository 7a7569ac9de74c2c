import DequeModule
import SuanpanAudit
import SuanpanClearingModel
import SuanpanClientCore

/// Judges payments while the faults are on. `LedgerModel` checks that a valid and funded payment is accepted when it is
/// decided. So it is enough here that each is decided soon, and that no prompt bank is blamed.
struct ServedDuringFaults: Invariant {
    static let rule =
        "while a quorum votes with whole data and right clocks, and the clients reach the nodes, a payment is decided "
        + "within 5 s, and does not time out at a prompt bank; its credit arrives as soon, also if one link is cut; "
        + "and a leader whose links are all slow is replaced as soon"
    /// In simulated microseconds: the time for a payment, and the time that the cluster gets after each change.
    static let limit: UInt64 = 5_000_000
    private static let settling: UInt64 = 3_000_000

    private(set) var tally = Tally()
    private(set) var disturbedAt: UInt64 = 0
    private var open = Deque<(id: TransactionID, shard: ShardID, hasPromptBank: Bool, at: UInt64, due: UInt64)>()
    private var undecided: Set<TransactionID> = []
    /// The last closed batch of each stream of credits, at moments in the last seconds.
    private var owed = Deque<(source: ShardID, destination: ShardID, batch: UInt64, at: UInt64)>()

    /// A fault has begun or ended, or the conditions of the rule do not hold.
    ///
    /// - Parameter delay: the delay of a slow link that has just healed. Its packets on the way are still that late.
    mutating func disturb(at now: UInt64, delay: UInt64 = 0) {
        disturbedAt = max(disturbedAt, now + delay)
        open = []
        undecided = []
        owed = []
    }

    /// The conditions of the rule have changed for one shard.
    mutating func excuse(_ shard: ShardID) {
        open.removeAll { $0.shard == shard }
        owed.removeAll { $0.source == shard || $0.destination == shard }
    }

    /// - Parameter time: how long the payment may take, in microseconds.
    mutating func sent(
        _ id: TransactionID, to shard: ShardID, hasPromptBank: Bool, at now: UInt64, time: UInt64 = limit
    ) {
        guard now >= disturbedAt + Self.settling else { return }
        open.append((id, shard, hasPromptBank, now, now + time))
        undecided.insert(id)
    }

    /// Expects all credits that are in closed batches now. With no shards, it expects no earlier credits either.
    mutating func expectCredits(among shards: [ShardID], at now: UInt64, _ replay: LiveReplay) {
        guard !shards.isEmpty, now >= disturbedAt + Self.settling else { return owed = [] }
        for source in shards {
            for destination in shards where destination != source {
                let (closed, applied, _) = replay.stream(from: source, to: destination)
                if closed > applied { owed.append((source, destination, closed, now)) }
            }
        }
    }

    mutating func ended(_ id: TransactionID, _ result: RecordResult) {
        switch result {
        case .unknown: break
        case .refused(let code) where code.isTransient: break
        default: undecided.remove(id)
        }
    }

    /// - Parameter shard: a shard whose leader has only slow links, although its other voters could do without it.
    func judge(slowLeaderOf shard: ShardID?, at now: UInt64) -> String? {
        guard let shard, now >= disturbedAt + Self.limit else { return nil }
        return "shard \(shard) has a leader whose links have been slow since \(disturbedAt) µs"
    }

    mutating func judge(at now: UInt64, _ replay: LiveReplay) -> String? {
        defer { open.removeAll { $0.due <= now } }
        for (id, shard, hasPromptBank, at, due) in open where due <= now {
            tally.checks += 1
            let payment = "\(id) of shard \(shard), sent at \(at) µs,"
            if undecided.contains(id) { return "\(payment) has no decision" }
            guard hasPromptBank, let outcome = replay.decision(of: id, in: shard)?.outcome else { continue }
            if outcome == .reserved || outcome.blamesBank { return "\(payment) is \(outcome.name)" }
        }
        while let (source, destination, batch, at) = owed.first, at + Self.limit <= now {
            owed.removeFirst()
            tally.checks += 1
            guard replay.stream(from: source, to: destination).applied < batch else { continue }
            return "credit batch \(batch) from shard \(source) to \(destination), closed by \(at) µs, is not applied"
        }
        return nil
    }
}
