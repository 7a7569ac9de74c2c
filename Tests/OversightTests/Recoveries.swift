import SuanpanClearingModel
import SuanpanWire

/// Finds out how many purchases were paid after all, although their first payment had failed.
///
/// ```
///   fails at bank 17 ──note──▶ fails at bank 18 ──note──▶ accepted      bank 17: 1 failed, 1 resumed, 1 recovered
/// ```
///
/// A purchase counts once, for the bank and the reason of its first failure. Failures that nobody can repair do not
/// count.
package struct Recoveries: Sendable {
    /// The purchases whose first failure was at the same bank, and for the same reason.
    package struct Row: Hashable, Sendable {
        package var bank: ParticipantID
        package var reason: Outcome
        package var failed = 0
        /// Those for which another payment was tried.
        package var resumed = 0
        /// Those that were paid.
        package var recovered = 0
    }

    /// The shards and business days of all received records that were not accepted, each as `shard << 16 | day`.
    package private(set) var shardDays: Set<Int> = []
    private var failures: [(id: TransactionID, reason: Outcome)] = []
    /// The payment that has replaced each of these.
    private var successors: [TransactionID: TransactionID] = [:]
    private var named: Set<TransactionID> = []
    /// Nobody tries a purchase so often. Wrong notes may form a cycle.
    private static let longestChain = 1_000

    package init() {}

    /// Takes a regulator's notifications of all payments, in any order of the shards.
    package mutating func receive(_ lines: [FeedLine]) {
        for line in lines where line.decision.outcomeCode != Outcome.accepted.rawValue {
            shardDays.insert(Int(line.decision.shard.rawValue) << 16 | Int(line.payment.id.day.rawValue))
            guard let outcome = line.decision.outcome else { continue }
            if outcome == .noted, let resumption = line.payment.resumption {
                successors[resumption.failed] = resumption.successor
                named.insert(resumption.successor)
            } else if outcome.row.guidance != .none, line.payment.isPurchase {
                failures.append((line.payment.id, outcome))
            }
        }
    }

    /// The last payment for each purchase that was resumed. The caller queries their outcomes.
    package var lastPayments: [TransactionID] {
        failures.filter { !named.contains($0.id) && successors[$0.id] != nil }.map { lastPayment(after: $0.id) }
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
    /// - Parameter accepted: those of `lastPayments` that are accepted.
    package func rows(accepted: Set<TransactionID>) -> [Row] {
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
