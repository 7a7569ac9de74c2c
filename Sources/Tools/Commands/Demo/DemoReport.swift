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
        Terminal.out("\n\(report.text)\n\(Self.figures(run))")
        // This journal is large, and only useful to find out what went wrong.
        if report.verdict == .valid { unlink(subscribers.path) }
        return report.verdict.exitCode
    }

    private static func figures(_ run: RunRecord) -> String {
        let load = run.load
        let rates = [load.offeredRate, load.acceptedPerSecond, load.decidedPerSecond - load.acceptedPerSecond]
        let failovers = run.faults.flatMap(\.shards).compactMap(\.milliseconds)
        let rows = [
            ["offered / accepted / rejected, TPS", rates.map { Int($0).grouped }.joined(separator: " / ")],
            ["outcome unknown", run.unknown.grouped],
            ["latency p50 / p99, ms", "\(Int(load.p50Ms)) / \(Int(load.p99Ms))"],
            ["longest stall of a shard, ms", "\(Int(load.longestGapMs))"],
            ["failover time of each shard, ms", failovers.map { "\(Int($0))" }.joined(separator: ", ")],
            ["CPU per payment, all processes, µs", "\(load.cpuMicrosPerTransaction.rounded(places: 1))"],
        ]
        let isShort = load.decidedPerSecond < load.offeredRate * 0.98 || load.notSent > 0 || load.generatorLimited
        let busy = (run.host.busy + run.host.stolen) * 100 / max(run.host.total, 1)
        let shortfall = """
            This machine did not keep up with the offered load: its cores were \(busy)% busy, and the load \
            generator's thread \(Int(load.generatorBusy * 100))%.
            """
        return Table(rows: rows).text + (isShort ? shortfall.wrapped(columns: 80) : "")
    }
}
