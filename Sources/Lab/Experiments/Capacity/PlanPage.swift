import SuanpanClearingModel
import SuanpanReports
import SuanpanText

/// The report of `suanpan plan`: one HTML file with the advice, the forecast, every trial and the conditions.
package enum PlanPage {
    package static func html(_ record: PlanRecord, _ requirements: PlanRequirements) -> String {
        let forecast = Forecast(record, requirements)
        let leads = Page.paragraphs(forecast.conclusion.dropFirst(), look: "lead")
        let warnings: [Markup] = forecast.warnings.map { "<p>\(Mark.doubt.around($0))</p>\n" }
        let tables: [Markup] = forecast.sections.map { "<h2>\($0.title)</h2>\n\(table($0.header, $0.rows))" }
        let commands: [Markup] = forecast.commands.map { "<code class='command'>\($0)</code>\n" }
        let end: Markup = forecast.commandsTitle.map { "<h2>Commands</h2>\n<p>\($0)</p>\n\(commands)" } ?? ""
        let body: Markup = """
            <h1>\(forecast.conclusion[0])</h1>
            \(leads)<code class='command'>\(record.command)</code>
            \(warnings)\(growth(forecast))\(tables)\(latencies(record))\(trials(record))\(conditions(record))\(end)
            """
        return Page(title: forecast.conclusion[0], body: body).html
    }

    private static func trials(_ record: PlanRecord) -> Markup {
        let rows = record.trials.map { trial in
            [
                trial.loss.name, trial.rate.rate, Readable.seconds(trial.seconds),
                Readable.milliseconds(trial.latencyMs), Readable.milliseconds(trial.p50Ms),
                Readable.milliseconds(trial.p99Ms), trial.availability.text, Readable.seconds(trial.nodeSeconds),
                Readable.seconds(trial.throttledSeconds), trial.text(record.slo),
            ]
        }
        guard !rows.isEmpty else { return "" }
        let header = [
            "cluster", "TPS", "measured for", "latency", "p50", "p99", "availability", "CPU time", "throttled",
            "result",
        ]
        return "<h2>All trials</h2>\n\(table(header, rows))"
    }

    private static func conditions(_ record: PlanRecord) -> Markup {
        let rows = record.allConditions.sorted(by: <).map { [$0.key, $0.value] }
        let references = record.references.map(\.rate).joined(separator: ", ")
        let more = [
            ["begun", WallTime(milliseconds: record.started).minute],
            ["maximum throughput", references.isEmpty ? "not measured" : "\(references) TPS"],
        ]
        return "<h2>Conditions</h2>\n\(table(["condition", "value"], rows + more))"
    }

    private static func table(_ header: [String], _ rows: [[String]]) -> Markup {
        // A figure and its unit stay on one line.
        func cell(_ text: String) -> Markup { "\(text.count > 8 ? text : text.replacing(" ", with: "\u{A0}"))" }
        return Page.table(header, rows.map { $0.map(cell) })
    }
}
