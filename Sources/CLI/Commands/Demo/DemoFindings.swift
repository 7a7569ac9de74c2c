import SuanpanAudit
import SuanpanReports
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload

/// What the steps of the demo have measured, as lines of at most 67 columns.
package enum DemoFindings {
    package static func machine(reached: Double, peak: Int, wanted: Int) -> [String] {
        let trial = "\(Readable.whole(reached)) TPS in a short trial"
        guard peak < wanted else { return ["\(trial): enough for the peak"] }
        if reached >= Double(wanted) { return ["\(trial): headroom for a fault only at \(peak.grouped)"] }
        return ["only \(trial): the peak is \(peak.grouped), not \(wanted.grouped)"]
    }

    package static func failover(_ run: RunRecord) -> [String] {
        guard let fault = run.faults.first, let node = run.nodes.first(where: { fault.nodes.contains($0.id) }),
            let end = fault.end, let row = Evaluation(run).rows.first, let catchUp = row.catchUpTime, catchUp.isFinite
        else { return ["no city lost power and came back"] }
        let failover = row.longestFailover.map {
            $0.isFinite ? "failover in \(Readable.milliseconds($0))" : "a shard has stopped"
        }
        return [
            "\(node.city) had no power for \(Readable.seconds(end - fault.begin)): \(failover ?? "it led no shard")",
            "it was in sync again \(Readable.seconds(catchUp)) after its restart",
            "availability \(run.load.availability.text)",
        ]
    }

    package static func surge(_ load: LoadResult, peak: Int) -> [String] {
        let percent = { (count: UInt64) in "\(Fixed(Double(count) * 100 / Double(max(load.sent, 1)), 1))%" }
        let hasKeptUp = load.servedPerSecond >= Double(peak) * 0.98
        let rate = "\(Readable.whole(load.servedPerSecond)) TPS for \(Readable.seconds(load.seconds))"
        return [
            hasKeptUp
                ? "\(rate), of \(peak.grouped) offered" : "\(rate): this machine fell behind \(peak.grouped) offered",
            "\(percent(load.withAuthorisation)) needed authorisation, \(percent(load.rejectedCount)) were rejected",
            "latency p50 \(Readable.milliseconds(load.p50Ms)), p99 \(Readable.milliseconds(load.p99Ms)), "
                + "with the time that banks take",
        ]
    }

    package static func audit(_ report: AuditReport) -> [String] {
        let losses = "\(report.missing.grouped) lost, \(report.duplicated.grouped) duplicated"
        return ["\(report.verdict): \(report.payments.grouped) accepted payments, \(losses)"]
    }
}
