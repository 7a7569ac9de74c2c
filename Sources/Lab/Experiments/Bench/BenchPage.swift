import SuanpanReports

/// Results of `suanpan bench` on one page: one HTML file, for people.
package enum BenchPage {
    package static func html(_ runs: [RunRecord]) -> String {
        let conditions = runs.first?.conditions ?? [:]
        let title = "Benchmark of \(conditions["commit"] ?? "an unknown version")"
        let body: Markup = """
            <h1>\(title)</h1>
            <p class='lead'>\(runs.count { Evaluation($0).verdict == .valid }) of \(runs.count) cases are valid.</p>
            <p class='soft'>\(conditions.sorted(by: <).map { "\($0.key): \($0.value)" }.joined(separator: " · "))</p>
            \(table(runs))\(chart(runs))
            """
        return Page(title: title, body: body).html
    }

    private static func table(_ runs: [RunRecord]) -> Markup {
        let highest = runs.map(\.load.acceptedPerSecond).max() ?? 0
        let rows = runs.map { run -> [Markup] in
            let rate = run.load.acceptedPerSecond
            return [
                "\(run.name)", Mark.verdict(Evaluation(run).verdict.rawValue), "\(Readable.whole(rate))",
                Bars([(rate, .blue)], to: highest).markup, "\(run.load.cpuMicrosPerTransaction.short) µs",
                "\(run.load.availability.percent)",
            ]
        }
        return Page.table(["case", "verdict", "throughput, TPS", "", "CPU time per payment", "availability"], rows)
    }

    private static func chart(_ runs: [RunRecord]) -> Markup {
        let rows = runs.filter { $0.load.p50Ms > 0 }.map { run in
            DotChart.Row(run.name, run.latencies, median: run.load.p50Ms)
        }
        guard !rows.isEmpty else { return "" }
        return Page.plot(
            "Latency", note: "The dots of a case are p50, p90, p99, p99.9, p99.99, and the slowest payment.",
            [DotChart("From p50 to the slowest payment", rows).markup])
    }
}
