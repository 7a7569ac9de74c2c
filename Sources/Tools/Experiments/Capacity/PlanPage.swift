import ClearingModel
import Reports
import Text

/// The report of `suanpan plan`: one HTML file, for people. Its parts, in the order of the page:
///
///     summary      the verdict, and the cluster's capacity
///     latencies    every trial as a dot, with everything, without a machine, and without a city
///     forecast     how payments grow, what runs out first, what to buy, and what a payment costs
///     assumptions  everything that nobody has measured, and how to change it
///     trials       the figures of every trial, and the conditions of the run
package enum PlanPage {
    package static func html(_ record: PlanRecord, _ requirements: PlanRequirements) -> String {
        let forecast = Forecast(record, requirements)
        let body: Markup = """
            \(summary(forecast))\(latencies("Latency", record))\(growth(forecast))\(purchases(forecast))\
            \(assumptions(forecast))\(trials(record))\(conditions(record))
            """
        return Page(title: forecast.conclusion[0], body: body).html
    }

    private static func summary(_ forecast: Forecast) -> Markup {
        let answers: [Markup] = forecast.conclusion.dropFirst().map { "<p class='lead'>\($0)</p>\n" }
        let remarks: [Markup] = forecast.remarks.map { "<p>\($0.sentence)</p>\n" }
        let rates = forecast.measured.map { [$0.name, $0.rate, $0.detail, "measured"] }
        let header = ["", "TPS", "within \(forecast.record.slo.name)", "source"]
        return """
            <h1>\(forecast.conclusion[0])</h1>
            \(answers)<code class='command'>\(forecast.record.command)</code>
            \(table(header, rates))\(remarks)
            """
    }

    private static func assumptions(_ forecast: Forecast) -> Markup {
        let rows = forecast.assumptions.map { [$0.name, $0.value, $0.flag.isEmpty ? "–" : $0.flag] }
        guard !rows.isEmpty else { return "" }
        return """
            <h2>What is assumed</h2>
            <p class='soft'>Nobody has measured these. 'suanpan plan --from FILE' changes them without a new \
            measurement. FILE has the result of the run.</p>
            \(table(["assumption", "value", "changed by"], rows))
            """
    }

    private static func trials(_ record: PlanRecord) -> Markup {
        let rows = record.trials.map { trial in
            [
                trial.loss.name(nodes: record.cluster.nodes), trial.rate.rate, Readable.seconds(trial.seconds),
                Readable.milliseconds(trial.latencyMs), Readable.milliseconds(trial.p50Ms),
                Readable.milliseconds(trial.p99Ms), Readable.seconds(trial.nodeSeconds),
                Readable.seconds(trial.throttledSeconds), trial.passes(record.slo).text,
            ]
        }
        guard !rows.isEmpty else { return "" }
        let header = [
            "cluster", "TPS", "measured for", "latency", "p50", "p99", "CPU time", "throttled",
            "result",
        ]
        return "<h2>All trials</h2>\n\(table(header, rows))"
    }

    private static func conditions(_ record: PlanRecord) -> Markup {
        let rows = PlanComparison.conditions(of: record).map { [$0.name, $0.text] }
        let references = record.references.map(\.rate).joined(separator: ", ")
        let more = [
            ["version", record.commit], ["begun", WallTime(milliseconds: record.started).minute],
            ["maximum throughput", references.isEmpty ? "not measured" : "\(references) TPS"],
        ]
        return "<h2>Conditions</h2>\n\(table(["condition", "value"], rows + more))"
    }

    /// - Parameter header: the names of the columns; empty = none.
    static func table(_ header: [String], _ rows: [[String]]) -> Markup {
        /// A figure and its unit stay on one line.
        func joined(_ text: String) -> String { text.count > 8 ? text : text.replacing(" ", with: "\u{A0}") }
        let names: [Markup] = header.map { "<th>\($0)</th>" }
        let lines: [Markup] = rows.map { row -> Markup in
            let cells: [Markup] = row.map { "<td>\(joined($0))</td>" }
            return "<tr>\(cells)</tr>\n"
        }
        let top: Markup = header.isEmpty ? "" : "<tr>\(names)</tr>\n"
        return "<table>\n\(top)\(lines)</table>\n"
    }
}
