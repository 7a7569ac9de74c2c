import SuanpanClearingModel
import SuanpanText

/// The result of a load.
///
/// Numbers and latencies cover the payments whose intended time was in the measured time, even if they ended later. The
/// accepted rate and the CPU time cover everything that ended in the measured time.
package struct LoadResult: Codable, Hashable, Sendable {
    package var offeredRate = 0.0
    package var sent: UInt64 = 0
    /// The sent payments that need authorisation.
    package var withAuthorisation: UInt64 = 0
    package var notSent: UInt64 = 0
    package var late: UInt64 = 0
    package var accepted: UInt64 = 0
    package var acceptedPerSecond = 0.0
    /// Payments that the ledger rejected, or that had a conflicting id, by reason.
    package var rejected: [String: UInt64] = [:]
    /// Payments that the cluster refused and did not decide, by reason.
    package var refused: [String: UInt64] = [:]
    package var unknown: UInt64 = 0
    /// Of all payments that were sent. One that was refused, or has no outcome, counts with its wait.
    package var p50Ms = 0.0
    package var p90Ms = 0.0
    package var p99Ms = 0.0
    package var p999Ms = 0.0
    package var p9999Ms = 0.0
    package var maxMs = 0.0
    /// `nil` in a result of release 0.1.0.
    package var slowest: [SlowPayment]?
    /// `nil` = the load had no table of banks.
    package var banks: [BankFigures]?
    /// The p99 latency of each `LoadConfiguration.section`; `nil` = the load had no sections.
    package var sectionP99Ms: [String: Double]?
    /// `nil` = the load has only one rate.
    package var steps: [StepFigures]?
    /// When the load's process stood still, in seconds from the end of the warm-up. The payments that were due then
    /// were not offered. `nil` = never.
    package var standstills: [ClosedRange<Double>]?
    package var availability = Availability()
    /// The p99 without the payments of a bank that a fault has touched.
    package var p99WaitMs = 0.0
    /// The same two, of the payments whose shard had its quorum all the time, as far as `Excuses` has said, and that
    /// met no overload that the plan meant.
    package var availabilityWithQuorum = Availability()
    package var p99WithQuorumMs = 0.0
    /// At a low rate, this is only the latency of a slow payment.
    package var longestOutageMs = 0.0
    /// The generator's own thread was the bottleneck, not the cluster.
    package var generatorLimited = false
    package var cpuMicrosPerTransaction = 0.0
    /// `nil` = no payer of this load resumes after a failure.
    package var payers: PayerFigures?
    /// The length of the measured time: from the end of the warm-up to the end of the plan.
    package var seconds = 0.0
    /// Payments that the ledger decided, and accepted, in the measured time. Some of them may have been sent earlier.
    package var decidedInTime: UInt64 = 0
    package var acceptedInTime: UInt64 = 0
    /// The largest share of time in which the generator's thread was busy, measured over half a second or more.
    package var generatorBusy = 0.0
    package var interrupted = false
    /// How the payments of `LoadConfiguration.apart` ended, by the name of the outcome.
    package var apart: [String: OutcomeFigures] = [:]
    /// The payments that make up `unknown`. They may be millions, so the JSON does not have them.
    package var unanswered: [TransactionID] = []
    /// `nil` = the load has planted nothing. The JSON does not have it.
    package var key: PlantedKey?
    /// Problems with connections, as text.
    package var errors: [String] = []
    /// Why connections with one of the certificates were refused at the end. `nil` = none was.
    package var refusal: String?

    private enum CodingKeys: CodingKey {
        case offeredRate, sent, withAuthorisation, notSent, late, accepted, acceptedPerSecond, rejected, refused
        case unknown, p50Ms, p90Ms, p99Ms, p999Ms, p9999Ms, maxMs, longestOutageMs, generatorLimited
        case cpuMicrosPerTransaction, payers, seconds, decidedInTime, acceptedInTime
        case generatorBusy, interrupted, apart, errors, refusal, sectionP99Ms, steps, standstills
        case availability, p99WaitMs, availabilityWithQuorum, p99WithQuorumMs, slowest, banks
    }

    /// The payments with the same outcome.
    package struct OutcomeFigures: Codable, Hashable, Sendable {
        package var count: UInt64
        package var p99Ms: Double
        package init(count: UInt64, p99Ms: Double) {
            self.count = count
            self.p99Ms = p99Ms
        }
    }

    package init() {}

    /// Corrects a result of release 0.1.0, whose percentiles have only the decided payments. Only the p99 of the others
    /// was kept, so it is the least that the higher percentiles can have been.
    package mutating func includeWaits() {
        guard slowest == nil else { return }
        for latency in [\Self.p99Ms, \.p999Ms, \.p9999Ms, \.maxMs] {
            self[keyPath: latency] = max(self[keyPath: latency], p99WaitMs)
        }
    }

    package var decidedPerSecond: Double { Double(decidedInTime) / max(seconds, 1e-3) }
    /// The same without the bank time-outs. They are quick, and would make an overloaded cluster look good.
    package var servedPerSecond: Double {
        Double(decidedInTime - min(decidedInTime, availability.unserved[.bankTimeout] ?? 0)) / max(seconds, 1e-3)
    }
    package var rejectedCount: UInt64 { rejected.values.reduce(0, +) }
    package var refusedCount: UInt64 { refused.values.reduce(0, +) }

    /// The result for people.
    package var text: String {
        var rows = [
            ["offered load, TPS", "\(UInt64(offeredRate.rounded()))"],
            ["throughput, TPS", "\(UInt64(acceptedPerSecond.rounded()))"],
            ["availability", availability.percent], ["sent", "\(sent)"],
        ]
        if withAuthorisation > 0 { rows.append(["with authorisation", "\(withAuthorisation)"]) }
        rows += [
            ["not sent", "\(notSent)"], ["sent late", "\(late)"], ["accepted", "\(accepted)"],
            ["unknown", "\(unknown)"],
        ]
        for (reason, count) in rejected.sorted(by: <) { rows.append(["rejected: \(reason)", "\(count)"]) }
        for (reason, count) in refused.sorted(by: <) { rows.append(["refused: \(reason)", "\(count)"]) }
        if let payers { rows += payers.rows }
        let milliseconds = [
            ("latency p50", p50Ms), ("latency p90", p90Ms), ("latency p99", p99Ms), ("latency p99.9", p999Ms),
            ("latency p99.99", p9999Ms), ("latency max", maxMs), ("longest outage", longestOutageMs),
        ]
        // A load without decisions has no latency and no cost of a payment.
        let figure = { (value: Double) in value > 0 ? "\(value.rounded(places: 2))" : "-" }
        rows += milliseconds.map { ["\($0.0), ms", figure($0.1)] }
        rows.append(["CPU per payment, µs", figure(cpuMicrosPerTransaction)])
        rows.append(["generator busy at most", "\(Int(generatorBusy * 100))%"])
        return Table(["load", ""], rows: rows).text
            + [steps?.text, banks?.text].compactMap { $0.map { "\n\($0)" } }.joined()
    }

    /// Says from when to when the load stood still. `nil` if it never did.
    package var standstill: String? {
        guard let standstills else { return nil }
        let times = standstills.prefix(3).map {
            $0.upperBound < 0.1
                ? "at the end of its warm-up" : "from \(Fixed($0.lowerBound, 1)) s to \(Fixed($0.upperBound, 1)) s"
        }
        let more = standstills.count > 3 ? [(standstills.count - 3).counted("more time")] : []
        return "the run stood still \((times + more).joined(separator: ", and ")), as after Ctrl-Z or a sleep of this "
            + "machine"
    }

    /// Says that debtors lacked the liquidity for over 1% of the payments. `nil` if they did not.
    package var lackOfLiquidity: String? {
        guard let count = rejected[Outcome.insufficientFunds.name], count * 100 > sent else { return nil }
        return "\(Int(count * 100 / max(sent, 1)))% of the payments were rejected for lack of liquidity, which is less "
            + "work for the cluster: raise the debtors' net debit caps, or settle more often"
    }

    /// The payments that have failed at a bank that was stopped, or too slow by itself. They count as served.
    package var failedAtBanks: UInt64 {
        let all: UInt64 = Outcome.allCases.filter(\.blamesBank).reduce(0) {
            $0 + (rejected[$1.name] ?? 0) + (apart[$1.name]?.count ?? 0)
        }
        return all - min(all, availability.unserved[.bankTimeout] ?? 0)
    }

    /// How many payments were not served, and why. `nil` if all were.
    package var unserved: String? {
        let codes = RefusalCode.allCases.filter { refused[$0.name] != nil }
        let reasons = codes.isEmpty ? "" : " (refusals: \(Set(codes.map(\.reason)).sorted().joined(separator: ", ")))"
        return availability.causes.map { "not served: \($0)\(reasons)" }
    }
}
