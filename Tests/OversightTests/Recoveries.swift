import SuanpanClearingModel
import SuanpanWire

/// A model of the report `recoveries`: how many purchases were paid although their first payment had failed.
///
/// ```
///   fails at bank 17 ──note──▶ fails at bank 18 ──note──▶ accepted      bank 17: 1 failed, 1 resumed, 1 recovered
/// ```
///
/// A purchase counts once, for the bank and the reason of its first failure. Failures that nobody can repair do not
/// count.
struct Recoveries: Sendable {
    /// The purchases whose first failure was at the same bank, and for the same reason.
    struct Row: Hashable, Sendable {
        var bank: ParticipantID
        var reason: Outcome
        var failed = 0
        /// Those for which another payment was tried.
        var resumed = 0
        /// Those that were paid.
        var recovered = 0
    }

    private var failures: [(id: TransactionID, reason: Outcome)] = []
    /// The payment that has replaced each of these.
    private var successors: [TransactionID: TransactionID] = [:]
    private var named: Set<TransactionID> = []
    /// Nobody tries a purchase so often. Wrong notes may form a cycle.
    private static let longestChain = 1_000

    init() {}

    /// Takes a regulator's notifications of all payments, in any order of the shards.
    mutating func receive(_ lines: [PaymentNotification]) {
        for line in lines where line.decision.outcomeCode != Outcome.accepted.rawValue {
            guard let outcome = line.decision.outcome else { continue }
            if outcome == .noted, let resumption = line.payment.resumption {
                successors[resumption.failed] = resumption.successor
                named.insert(resumption.successor)
            } else if outcome.row.guidance != .none, line.payment.isPurchase {
                failures.append((line.payment.id, outcome))
            }
        }
    }

    private func lastPayment(after first: TransactionID) -> TransactionID {
        var last = first
        for _ in 0..<Self.longestChain {
            guard let next = successors[last] else { break }
            last = next
        }
        return last
    }

    /// The most frequent failures first.
    ///
    /// - Parameter accepted: the ids of all accepted payments.
    func rows(accepted: Set<TransactionID>) -> [Row] {
        var rows: [Row] = []
        var indices: [UInt64: Int] = [:]
        for failure in failures where !named.contains(failure.id) {
            let bank = failure.id.debtor
            let key = UInt64(bank.rawValue) << 8 | UInt64(failure.reason.rawValue)
            let index = indices[key] ?? rows.count
            if index == rows.count {
                indices[key] = index
                rows.append(Row(bank: bank, reason: failure.reason))
            }
            rows[index].failed += 1
            guard successors[failure.id] != nil else { continue }
            rows[index].resumed += 1
            if accepted.contains(lastPayment(after: failure.id)) { rows[index].recovered += 1 }
        }
        return rows.sorted { ($1.failed, $0.bank, $0.reason) < ($0.failed, $1.bank, $1.reason) }
    }
}

extension Instruction {
    /// Whether somebody pays for something. A refund is no purchase, and neither is the destination leg of an exchange.
    fileprivate var isPurchase: Bool { kind?.isPayment == true && kind != .refund && sourceLegID == nil }
}
