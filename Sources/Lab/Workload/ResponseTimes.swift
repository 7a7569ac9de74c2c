import Glibc
import SuanpanClearingModel
import SuanpanFaults

/// How long each bank of a table takes to respond. The time follows from the payment's id, so the load knows which
/// time-outs are the bank's own, although the banks run in another process.
package struct ResponseTimes: Hashable, Sendable {
    private let ids: [ParticipantID]
    /// Of each bank's log-normal distribution.
    private let medians, spreads: [Double]

    package init(_ table: BankTable) {
        (ids, medians) = (table.banks.map(\.id), table.banks.map(\.p50Ms))
        spreads = table.banks.map { Self.spread(median: $0.p50Ms, p99: $0.p99Ms) }
    }

    /// The standard deviation of the times' logarithms. 99% of a normal distribution are below 2.326.
    package static func spread(median: Double, p99: Double) -> Double {
        median > 0 && p99 > median ? log(p99 / median) / 2.326 : 0
    }

    /// The position of a bank in the table; `nil` = it is not there.
    @inline(__always)
    package func position(of bank: ParticipantID) -> Int? {
        let position: Int = ids.partitionPoint { $0 < bank }
        return position < ids.count && ids[position] == bank ? position : nil
    }

    /// No payment waits longer than ten minutes, so no response does either.
    package func milliseconds(of position: Int, for id: TransactionID) -> Double {
        var random = SeededRandom(seed: ~id.dayAndSequence ^ UInt64(id.instructing.rawValue) << 32)
        var normal: NormalSource = NormalSource()
        return min(medians[position] * exp(spreads[position] * normal.draw(&random)), 600_000)
    }
}
