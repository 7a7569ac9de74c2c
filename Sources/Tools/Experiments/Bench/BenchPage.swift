import Reports

/// Results of `suanpan bench` on one page: one HTML file, for people.
package enum BenchPage {
    /// From the quickest payments to the slowest one.
    private static let latencies = ["p50Ms", "p90Ms", "p99Ms", "p999Ms", "p9999Ms", "maxMs"]

    package static func html(_ file: BenchFile) -> String {
        let title = "Benchmark of \(file.commit)"
        let valid = file.cases.count { $0.verdict == "valid" }
        let conditions = file.conditions.map { "\($0.name) \($0.text)" }.joined(separator: " · ")
        let body: Markup = """
            <h1>\(title)</h1>
            <p class='lead'>\(valid) of \(file.cases.count) cases are valid.</p>
            <p class='soft'>\(conditions)</p>
            \(table(file.cases))\(chart(file.cases))
            """
        return Page(title: title, body: body).html
    }

    private static func table(_ cases: [BenchFile.Case]) -> Markup {
        let highest = cases.compactMap { $0.figures["acceptedPerSecond"] }.max() ?? 0
        let rows = cases.map { one -> Markup in
            let accepted = one.figures["acceptedPerSecond"] ?? 0
            let bar = Bars([(value: accepted, look: .blue)], to: highest)
            let cost = one.figures["cpuMicrosPerTransaction"].map(micros) ?? "–"
            return """
                <tr><td>\(one.name)</td><td>\(Mark.verdict(one.verdict))</td><td>\(Readable.whole(accepted))</td>\
                <td>\(bar.markup)</td><td>\(cost)</td></tr>

                """
        }
        return """
            <table>
            <tr><th>case</th><th>verdict</th><th>throughput, TPS</th><th></th><th>CPU time per payment</th></tr>
            \(rows)</table>

            """
    }

    private static func chart(_ cases: [BenchFile.Case]) -> Markup {
        let rows = cases.compactMap { one -> DotChart.Row? in
            guard let median = one.figures["p50Ms"], median > 0 else { return nil }
            return DotChart.Row(one.name, latencies.compactMap { one.figures[$0] }, median: median)
        }
        guard !rows.isEmpty else { return "" }
        return """
            <h2>Latency</h2>
            <p class='soft'>The dots of a case are p50, p90, p99, p99.9, p99.99, and the slowest payment.</p>
            <div class='plot'>
            \(DotChart("From p50 to the slowest payment", rows, text: Readable.milliseconds).markup)
            </div>

            """
    }

    static func micros(_ value: Double) -> String { "\(Figure.text(value)) µs" }
}
