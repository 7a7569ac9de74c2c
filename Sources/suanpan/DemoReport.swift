import Audit
import Bench
import ClearingModel
import CommandSupport
import Glibc
import Text

extension DemoLoad {
    /// Stops the cluster, audits its disks, and prints the result. Returns the exit code of the audit.
    func finish() throws -> Int32 {
        try subscribers.finish()
        let killed = try cluster.launcher.drain { false }
        Terminal.out(
            killed.isEmpty
                ? "\nAll nodes stopped in order. Auditing their disks against the load's journal …"
                : "\nKilled, because they did not stop: \(killed.named). Auditing the disks …")
        let report = try AuditSetup.run(cluster.directory, journal: cluster.journal, heard: cluster.heard) { _ in }

        for balance in report.balances {
            let holds = balance.debits == balance.credits + balance.inFlight
            Terminal.out(
                "  Σ debits \(balance.debits.money) \(holds ? "=" : "≠") Σ credits \(balance.credits.money) "
                    + "+ in flight \(balance.inFlight.money)   (currency \(balance.currency), window \(balance.window))"
            )
        }
        let failovers = failover.failovers
        var rows = [
            ["acknowledged", "\(report.acknowledged)"], ["lost", "\(report.missing)"],
            ["duplicated", "\(report.duplicated)"],
            ["unknown to the load", "\(result.unknown)"],
            [
                "offered / accepted / rejected a second",
                "\(Int(result.offeredRate)) / \(Int(result.acceptedPerSecond)) / "
                    + "\(Int(decidedPerSecond - result.acceptedPerSecond))",
            ],
            ["p50 / p99 from intended send time, ms", "\(Int(result.p50Ms)) / \(Int(result.p99Ms))"],
            ["longest gap of a shard, ms", "\(Int(result.longestGapMs))"],
            ["CPU per payment, all processes, µs", "\(result.cpuMicrosPerTransaction.rounded(places: 1))"],
        ]
        if !failovers.isEmpty {
            let text = failovers.map { "\($0.shard): \(Int($0.milliseconds))" }.joined(separator: ", ")
            rows.append(["kill to the next accepted payment by shard, ms", text])
        }
        rows.append(["audit of six disks", "\(report.verdict)"])
        for line in Table(rows: rows).text.split(separator: "\n") { Terminal.out("  \(line)") }
        Terminal.out(Self.told(report))
        for text in (report.problems + report.unchecked).prefix(10) { Terminal.out("  ! \(text)") }
        if let shortfall { Terminal.out("  \(shortfall)") }
        // This journal is large, and only useful to find out what went wrong.
        if report.verdict == .valid { unlink(cluster.heard) }
        return report.verdict.exitCode
    }

    /// Whether everybody has heard of every payment.
    private static func told(_ report: AuditReport) -> String {
        let isRight = report.wrongNotifications + report.missingNotifications + UInt64(report.uncheckedCount) == 0
        return "  \(report.payments) payments, "
            + (isRight ? "each" : "not each (\(report.missingNotifications) missing, \(report.wrongNotifications) wrong)")
            + " told to payer, payee and institution"
    }

    private var decidedPerSecond: Double { Double(result.decidedInTime) / max(result.seconds, 1e-3) }

    /// Explains why the cluster decided fewer payments than planned; `nil` if it reached the rate.
    private var shortfall: String? {
        guard decidedPerSecond < result.offeredRate * 0.98 || result.notSent > 0 || result.generatorLimited else {
            return nil
        }
        let busy = Int(machineBusy * 100)
        let reason =
            if result.generatorLimited {
                "the generator was busy (\(Int(result.generatorBusy * 100))% of its thread)"
            } else if busy >= 90 {
                "all \(Host.processors) cores were busy (\(busy)%) with six nodes, the load and the failover"
            } else {
                "the cores were \(busy)% busy: the disk or other work on this machine held it back"
            }
        return "Below the \(Int(result.offeredRate))/s offered: \(Int(decidedPerSecond))/s, because \(reason)."
    }
}
