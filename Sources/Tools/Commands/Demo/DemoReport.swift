import Audit
import CommandSupport
import Experiments
import Glibc
import LocalCluster
import Text

extension Demo {
    /// Stops the cluster, audits its logs, and prints the result. Returns the exit code of the audit.
    func audit(_ run: RunRecord) async throws -> Int32 {
        try await subscribers.finish()
        let killed = try await testbed.stop()
        Terminal.out(
            killed.isEmpty
                ? "\nAll nodes shut down cleanly. Auditing their logs against the load's journal …"
                : "\nKilled, because they did not stop: \(killed.named). Auditing the logs …")
        let report = try await workspace.audit(journal: testbed.journal, notifications: subscribers.path)
        try Task.checkCancellation()
        for balance in report.balances {
            let holds = balance.debits == balance.credits + balance.inFlight
            let amounts = [balance.debits, balance.credits, balance.inFlight].map {
                Money($0, currency: balance.currency)
            }
            Terminal.out("  window \(balance.window): debits \(amounts[0])")
            Terminal.out("    \(holds ? "=" : "≠") credits \(amounts[1]) + in flight \(amounts[2])")
        }
        let (result, failovers) = (run.load, run.faults.flatMap(\.shards).compactMap(\.milliseconds))
        var rows = [
            ["acknowledged", report.acknowledged.grouped], ["lost", report.missing.grouped],
            ["duplicated", report.duplicated.grouped],
            ["outcome unknown", run.unknown.grouped],
            [
                "offered / accepted / rejected, TPS",
                "\(Int(result.offeredRate).grouped) / \(Int(result.acceptedPerSecond).grouped) / "
                    + "\(Int(result.decidedPerSecond - result.acceptedPerSecond).grouped)",
            ],
            ["latency p50 / p99, ms", "\(Int(result.p50Ms)) / \(Int(result.p99Ms))"],
            ["longest stall of a shard, ms", "\(Int(result.longestGapMs))"],
            ["CPU per payment, all processes, µs", "\(result.cpuMicrosPerTransaction.rounded(places: 1))"],
        ]
        if !failovers.isEmpty {
            let text = failovers.map { "\(Int($0))" }.joined(separator: ", ")
            rows.append(["failover time of each shard, ms", text])
        }
        rows.append(["audit of all replicas", "\(report.verdict)"])
        for line in Table(rows: rows).text.split(separator: "\n") { Terminal.out("  \(line)") }
        Terminal.out(Self.notifications(report))
        for text in (report.problems + report.unchecked).prefix(10) { Terminal.out("  ! \(text)") }
        if let shortfall = Self.shortfall(run) { Terminal.out("  \(shortfall)".wrapped(columns: 80)) }
        // This journal is large, and only useful to find out what went wrong.
        if report.verdict == .valid { unlink(subscribers.path) }
        return report.verdict.exitCode
    }

    /// Whether all parties were notified of every payment.
    private static func notifications(_ report: AuditReport) -> String {
        let isRight = report.wrongNotifications + report.missingNotifications + UInt64(report.uncheckedCount) == 0
        return "  \(report.payments.grouped) payments, "
            + (isRight
                ? "each" : "not each (\(report.missingNotifications) missing, \(report.wrongNotifications) wrong)")
            + " notified to debtor, creditor and institution"
    }

    /// Explains why the cluster decided fewer payments than planned; `nil` if it reached the rate.
    private static func shortfall(_ run: RunRecord) -> String? {
        let (result, decidedPerSecond) = (run.load, run.load.decidedPerSecond)
        guard decidedPerSecond < result.offeredRate * 0.98 || result.notSent > 0 || result.generatorLimited else {
            return nil
        }
        let busy = (run.host.busy + run.host.stolen) * 100 / max(run.host.total, 1)
        let reason =
            if result.generatorLimited {
                "the generator was busy (\(Int(result.generatorBusy * 100))% of its thread)"
            } else if busy >= 90 {
                "all \(Host.processors) cores were busy (\(busy)%) with six nodes, the load and the failover"
            } else {
                "the cores were \(busy)% busy: the disk or other work on this machine was the bottleneck"
            }
        return
            "Only \(Int(decidedPerSecond).grouped) TPS of the offered load were decided, because \(reason)."
    }
}
