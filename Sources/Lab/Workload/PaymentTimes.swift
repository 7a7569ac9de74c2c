import SuanpanClearingModel
import SuanpanClientCore

/// The steps of a payment, in microseconds from the moment when it was due. 0 = the step did not happen.
struct PaymentTimes {
    var due: WallTime = .zero
    /// The payer has got the reply `reserved`.
    var reserved: UInt32 = 0
    /// The leader has taken the bank's response into its log.
    var answered: UInt32 = 0
    /// The payer has got the outcome, or has given up.
    var final: UInt32 = 0
}

extension PaymentTimes {
    /// - Parameters:
    ///   - origin: the wall clock at the start of the load.
    ///   - ended: in nanoseconds from that start.
    @inline(__always)
    init(_ payment: OpenPayment, _ result: RecordResult, origin: WallTime, ended: UInt64) {
        due = WallTime(origin.rawValue + payment.intended / 1_000)
        reserved = payment.reserved
        final = UInt32(LoadStatistics.microseconds(from: payment.intended, to: ended))
        guard payment.isAnswered, case .decided(let decision) = result else { return }
        // Only the leader's clock has this time, and it may be wrong.
        let recorded: UInt64 = max(decision.ledgerTime.rawValue, due.rawValue + 1) - due.rawValue
        answered = UInt32(min(recorded, UInt64(final)))
    }
}

/// One of the slowest payments of a load, with the steps of `PaymentTimes`.
package struct SlowPayment: Codable, Hashable, Sendable {
    package var id: String
    package var shard: ShardID
    /// As in the journal.
    package var outcome: String
    /// In seconds from the end of the warm-up.
    package var due: Double
    package var reservedMs, answeredMs: Double?
    package var finalMs: Double

    /// When it was under way, in seconds from the end of the warm-up.
    package var time: ClosedRange<Double> { due...due + finalMs / 1_000 }
}

/// The slowest payments of a load. Of those that waited in one shard at the same time, it keeps one: otherwise a single
/// outage would fill the list.
struct SlowestPayments {
    private static let count: Int = 10

    /// The slowest first.
    private(set) var all: [SlowPayment] = []
    /// The slowest payment of each shard in this interval.
    private var candidates: [(id: TransactionID, result: RecordResult, due: UInt64, times: PaymentTimes)]

    init(shards: Int) { candidates = Array(repeating: (.none, .unknown, 0, PaymentTimes()), count: shards) }

    /// - Parameter due: in nanoseconds from the end of the warm-up.
    @inline(__always)
    mutating func ended(_ id: TransactionID, _ result: RecordResult, _ times: PaymentTimes, shard: Int, due: UInt64) {
        if times.final > candidates[shard].times.final { candidates[shard] = (id, result, due, times) }
    }

    mutating func endInterval() {
        func milliseconds(_ microseconds: UInt32) -> Double? { microseconds == 0 ? nil : Double(microseconds) / 1_000 }
        for (shard, (id, result, due, times)) in candidates.enumerated() {
            candidates[shard].times = PaymentTimes()
            guard let final = milliseconds(times.final), all.count < Self.count || final > all[all.count - 1].finalMs
            else { continue }
            let new: SlowPayment = SlowPayment(
                id: id.description, shard: ShardID(UInt16(shard)), outcome: result.name, due: Double(due / 1_000) / 1e6,
                reservedMs: milliseconds(times.reserved), answeredMs: milliseconds(times.answered), finalMs: final)
            func isBeside(_ other: SlowPayment) -> Bool { other.shard == new.shard && other.time.overlaps(new.time) }
            guard !all.contains(where: { isBeside($0) && $0.finalMs >= final }) else { continue }
            all = Array((all.filter { !isBeside($0) } + [new]).sorted { $0.finalMs > $1.finalMs }.prefix(Self.count))
        }
    }
}

extension RecordResult {
    fileprivate var name: String {
        switch self {
        case .decided(let decision): Outcome.name(of: decision.outcomeCode)
        case .conflict: "idConflict"
        case .refused(let code): code.name
        case .unknown, .expired: "unknown"
        }
    }
}
