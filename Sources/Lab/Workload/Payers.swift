import DequeModule
import SuanpanClearingModel

/// The payers of a load whose payments have failed. Some of them resume, and pay for the same purchase again.
///
/// ```
///   payment fails ──▶ the payer repairs the cause ──▶ note ──noted──▶ next payment ──▶ accepted: recovered
///        ▲                                             │                   │
///        └──────────────────── fails too ──────────────┼───────────────────┘
///                                                      └──another payment was first──▶ nothing
/// ```
package struct Payers: Sendable {
    /// A purchase that is resumed.
    package struct Purchase: Sendable {
        /// The last record of the failed payment.
        package var failed: Instruction
        /// The certificate that has sent it.
        package var identity: Int
        /// Whether the payer now pays from an account at another bank.
        package var changesBank: Bool
    }

    /// Payers who repair the same kind of cause. All of them need the same time, so they stand in the order of time.
    private struct Queue: Sendable {
        let repair: PayerBehaviour.Repair
        var waiting: Deque<(due: UInt64, purchase: Purchase)> = []

        mutating func join(_ purchase: Purchase, at time: UInt64) {
            waiting.append((time + UInt64(repair.seconds * 1e9), purchase))
        }

        mutating func next(at time: UInt64) -> Purchase? {
            guard let first = waiting.first, first.due <= time else { return nil }
            return waiting.removeFirst().purchase
        }
    }

    private var queues: [Queue]
    private var random: SeededRandom
    /// Payments that wait for the reply to their note, by its token.
    private var named: [UInt64: (payment: Instruction, identity: Int)] = [:]
    private var lastToken: UInt64 = 0
    /// Payments that have replaced failed ones, and have not ended.
    private var successors: Set<TransactionID> = []
    package private(set) var figures = PayerFigures()

    package init(_ behaviour: PayerBehaviour, seed: UInt64) {
        queues = behaviour.repairs.map { Queue(repair: $0) }
        random = SeededRandom(seed: seed)
    }

    /// Begins a new measurement. Purchases that have failed before do not count, so their payers give up.
    package mutating func begin() {
        queues = queues.map { Queue(repair: $0.repair) }
        named = [:]
        successors = []
        figures = PayerFigures()
    }

    /// A payment with authorisation has ended.
    ///
    /// - Parameters:
    ///   - payment: its last record.
    ///   - time: in nanoseconds from the start of the load.
    package mutating func ended(_ payment: Instruction, _ outcome: Outcome, identity: Int, at time: UInt64) {
        let isSuccessor = !successors.isEmpty && successors.remove(payment.id) != nil
        if outcome == .accepted {
            if isSuccessor { figures.recovered += 1 }
            return
        }
        let guidance = outcome.row.guidance
        guard guidance != .none else { return }
        // A purchase counts once, however often it fails.
        if !isSuccessor { figures.failed += 1 }
        guard let queue = queues.firstIndex(where: { $0.repair.guidance == guidance }) else { return }
        let repair = queues[queue].repair
        guard random.fraction() < repair.share else { return }
        queues[queue].join(Purchase(failed: payment, identity: identity, changesBank: repair.changesBank), at: time)
    }

    /// The next purchase that can be resumed at this time.
    package mutating func next(at time: UInt64) -> Purchase? {
        for queue in queues.indices {
            if let purchase = queues[queue].next(at: time) { return purchase }
        }
        return nil
    }

    /// Keeps a payment until there is a reply to the note that names it. Returns the token for the note.
    package mutating func name(_ payment: Instruction, identity: Int) -> UInt64 {
        lastToken += 1
        named[lastToken] = (payment, identity)
        return lastToken
    }

    /// Returns the payment that may be sent now. `nil` = another payment has replaced the failed one, or nobody knows.
    ///
    /// - Parameter isFirst: whether the note is the first one about its payment.
    package mutating func noted(_ token: UInt64, isFirst: Bool) -> (payment: Instruction, identity: Int)? {
        guard let next = named.removeValue(forKey: token), isFirst else { return nil }
        successors.insert(next.payment.id)
        figures.resumed += 1
        return next
    }
}

/// What became of the purchases of a load whose first payment has failed for a reason that somebody can repair.
package struct PayerFigures: Codable, Hashable, Sendable {
    package var failed: UInt64 = 0
    /// Payments that have replaced failed ones. A purchase may need several.
    package var resumed: UInt64 = 0
    /// Purchases that were paid after all.
    package var recovered: UInt64 = 0

    package init() {}

    var rows: [[String]] {
        [
            ["failed purchases", "\(failed)"], ["resumed payments", "\(resumed)"],
            ["recovered purchases", "\(recovered)"],
        ]
    }
}
