import SuanpanText
import SuanpanVerdicts

/// The results of the benchmark, for a terminal.
package enum BenchText {
    /// One line with the most important figures. The user sees it as soon as the case is over.
    package static func line(_ run: RunRecord) -> String {
        let load = run.load
        return
            "\(run.name): \(Int(load.acceptedPerSecond)) TPS, p50 \(load.p50Ms.short) ms, p99 \(load.p99Ms.short) ms, "
            + "\(load.cpuMicrosPerTransaction.short) µs CPU a payment: \(Evaluation(run).verdict.rawValue)"
    }

    /// Tables of at most 80 columns, and then remarks about single cases.
    package static func report(_ runs: [RunRecord]) -> String {
        guard !runs.isEmpty else { return "no case was run to its end" }
        let tables: [(headings: [String], cells: (RunRecord) -> [String])] = [
            (["TPS", "p50 ms", "p90", "p99", "p99.9", "p99.99", "max"], latency),
            (["CPU µs", "load", "banks", "nodes", "user", "system", "machine", "other"], cpu),
            (["bytes/payment", "payments/sync", "nodes MB", "load MB"], storage),
            (["generator", "availability", "safety", "service"], verdict),
        ]
        let parts = tables.map { headings, cells in
            Table(["case"] + headings, rows: runs.map { [$0.name] + cells($0) }).text
        }
        let figures = runs.flatMap { run in
            (run.faultFigures + run.caseFigures).compactMap { $0 }.map { [run.name, $0.name, $0.text($0.value)] }
        }
        let remarks = runs.flatMap { run in (Evaluation(run).reasons + notes(run)).map { "\(run.name): \($0)\n" } }
        let steps = runs.compactMap { run in run.load.steps.map { "\(run.name):\n\($0.text)" } }
        return (parts + steps + [Table(rows: figures, right: [2]).text, remarks.joined().wrapped(columns: 80)])
            .filter { !$0.isEmpty }.joined(separator: "\n")
    }

    private static func latency(_ run: RunRecord) -> [String] {
        [Int(run.load.acceptedPerSecond).grouped] + run.latencies.map(\.short)
    }

    private static func cpu(_ run: RunRecord) -> [String] {
        let times = ["", "load", "bank", "node"].map { run.sum(\.cpu.total, of: $0) }
        return (times + [run.sum(\.cpu.user), run.sum(\.cpu.system), run.host.busy, run.otherCPU]).map {
            $0 == 0 ? "-" : (run.perPayment($0) / 1_000).short
        }
    }

    private static func storage(_ run: RunRecord) -> [String] {
        let syncs = run.perPayment(run.sum(\.syncs, of: "node"))
        return ["\(Int(run.perPayment(run.sum(\.writtenBytes, of: "node"))))", syncs == 0 ? "-" : (1 / syncs).short]
            + ["node", "load"].map { "\(run.sum(\.residentBytes, of: $0) >> 20)" }
    }

    private static func verdict(_ run: RunRecord) -> [String] {
        let evaluation = Evaluation(run)
        return [
            "\(Int(run.load.generatorBusy * 100))%", run.availability.percent, evaluation.safety.rawValue,
            evaluation.service.rawValue,
        ]
    }

    /// What helps to interpret the figures.
    private static func notes(_ run: RunRecord) -> [String] {
        var texts: [String] = []
        let kills = run.faults.count { $0.kind == .kill }
        if (1..<Benchmark.fullKills).contains(kills) {
            texts.append("only \(kills.counted("kill")): \(Benchmark.fullKills) are the standard")
        }
        if let seconds = run.scenario.load.length, seconds < Benchmark.fullSeconds {
            texts.append("measured for \(seconds.short) s only: \(Int(Benchmark.fullSeconds)) s are the standard")
        }
        let percent = { (time: UInt64) in time * 100 / max(run.host.total, 1) }
        let other = percent(run.otherCPU)
        let stolen = percent(run.host.stolen)
        if other >= 10 { texts.append("\(other)% of all cores went to the kernel and other processes: was it quiet?") }
        if stolen >= 2 { texts.append("\(stolen)% of all cores went to other guests of the host") }
        if let windows = run.windows { texts.append("\(windows.settled) windows settled in \(Int(windows.seconds)) s") }
        texts += run.load.rejected.sorted(by: <).map { "\($0.value) payments were rejected: \($0.key)" }
        if let unserved = run.load.unserved { texts.append(unserved) }
        // Faults break connections on purpose.
        return texts + (run.faults.isEmpty ? run.load.errors.suffix(3).map { "connection: \($0)" } : [])
    }
}
