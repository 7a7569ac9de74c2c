import SuanpanAudit
import SuanpanClearingModel
import SuanpanExperiments
import SuanpanReports
import SuanpanText
import SuanpanWorkload

/// What the steps of the demo have measured, as lines of at most 67 columns.
package enum DemoFindings {
    package static func machine(reached: Double, peak: Int, wanted: Int) -> [String] {
        let trial = "\(Readable.whole(reached)) TPS in a short trial"
        guard peak < wanted else { return ["\(trial): enough for the peak"] }
        return ["only \(trial): the peak is \(peak.grouped), not \(wanted.grouped)"]
    }

    package static func failover(_ run: RunRecord) -> [String] {
        guard let fault = run.faults.first, let node = run.nodes.first(where: { fault.nodes.contains($0.id) }),
            let end = fault.end, let caughtUp = fault.caughtUp
        else { return ["no node was killed and came back"] }
        let rate = Readable.whole(run.load.decidedPerSecond)
        return [
            "node \(node.id) (\(node.city)) killed at \(rate) TPS: \(failoverTime(fault))",
            "it was in sync again \(Readable.seconds(caughtUp - end)) after its restart",
        ] + trouble(run.load)
    }

    /// From the kill until the last of the node's shards accepted a payment again.
    static func failoverTime(_ fault: RunRecord.Fault) -> String {
        let longest = fault.shards.map { $0.milliseconds ?? .infinity }.max() ?? .infinity
        return longest.isFinite ? "failover in \(Readable.milliseconds(longest))" : "failover not measured"
    }

    package static func surge(_ load: LoadResult, peak: Int) -> [String] {
        let percent = { (count: UInt64) in "\(Fixed(Double(count) * 100 / Double(max(load.sent, 1)), 1))%" }
        // The mix has 5% rejections. If there are many more, payments have timed out at their banks.
        let hasKeptUp = load.decidedPerSecond >= Double(peak) * 0.98 && load.acceptedPerSecond >= Double(peak) * 0.9
        let rate = "\(Readable.whole(load.decidedPerSecond)) TPS for \(Readable.seconds(load.seconds))"
        return [
            hasKeptUp
                ? "\(rate), of \(peak.grouped) offered" : "\(rate): this machine fell behind \(peak.grouped) offered",
            "\(percent(load.withAuthorisation)) needed authorisation, \(percent(load.rejectedCount)) were rejected",
            "latency p50 \(Readable.milliseconds(load.p50Ms)), p99 \(Readable.milliseconds(load.p99Ms)), "
                + "with the time that banks take",
        ] + trouble(load)
    }

    package static func audit(_ report: AuditReport) -> [String] {
        let losses = "\(report.missing.grouped) lost, \(report.duplicated.grouped) duplicated"
        return ["\(report.verdict): \(report.payments.grouped) accepted payments, \(losses)"]
    }

    /// What the mix does not intend. A rate alone would hide it.
    private static func trouble(_ load: LoadResult) -> [String] {
        let counts = [(load.refusedCount, "refused"), (load.unknown, "timed out"), (load.notSent, "not sent")]
        let parts = counts.filter { $0.0 > 0 }.map { "\($0.0.grouped) \($0.1)" }
        return parts.isEmpty ? [] : [parts.joined(separator: ", ")]
    }
}
