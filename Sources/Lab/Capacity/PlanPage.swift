import SuanpanClearingModel
import SuanpanReports
import SuanpanText

/// The report of `suanpan plan`: one HTML file with the advice, the curve, the self-check and every trial.
package enum PlanPage {
    package static func html(_ record: PlanRecord, _ requirements: PlanRequirements) -> String {
        let forecast = Forecast(record, requirements)
        let command: Markup = forecast.command.map { "<code class='command'>\($0)</code>\n" } ?? ""
        let check: Markup = forecast.check.map { table($0.table.header, $0.table.rows) } ?? ""
        let sizes: Markup = forecast.sizes.map { table($0.header, $0.rows) } ?? ""
        let trials = record.trials.map {
            [$0.purpose.isCheck ? "self-check" : "measurement"] + $0.cells(requirements.slo)
        }
        let conditions = record.allConditions.sorted(by: <).map { [$0.key, $0.value] }
        let begun = ["begun", WallTime(milliseconds: record.requirements.date).minute]
        let body: Markup = """
            <h1>Capacity plan</h1>
            <h2>Advice</h2>
            \(Page.paragraphs(forecast.conclusion.prefix(1), look: "lead"))\
            \(Page.paragraphs((forecast.answer + forecast.needs).dropFirst()))\(sizes)\
            \(Page.paragraphs(forecast.remarks + forecast.assumptions))\(command)\
            \(curves(record, requirements.slo))<h2>Self-check</h2>
            \(Page.paragraphs(forecast.findings))\(check)<h2>Model</h2>
            \(table([], record.figures.map { [$0.name, $0.text($0.value)] }))<h2>All trials</h2>
            \(table(["part"] + Trial.columns, trials))<h2>Conditions</h2>
            \(table([], conditions + [begun]))<code class='command'>\(record.command)</code>

            """
        return Page(title: forecast.conclusion[0], body: body).html
    }

    /// Served load, latency and availability, one above the other, against the offered load.
    private static func curves(_ record: PlanRecord, _ slo: ServiceLevelObjective) -> Markup {
        let curves = Trial.Loss.allCases.map { record.curve($0, slo) }.filter { !$0.trials.isEmpty }
        let trials = curves.flatMap(\.trials)
        guard let highest = trials.map(\.rate).max() else { return "" }
        let offered = Axis(.linear(to: 1.05 * highest, parts: 10), text: Readable.whole)
        func series(_ value: (Trial) -> Double?) -> [Series] {
            curves.map { curve in
                let points = curve.trials.map { Series.Point($0.rate, value($0)) }
                return Series(curve.loss.name, curve.loss == .nothing ? .blue : .orange, points)
            }
        }
        let served = Chart(
            "Served, TPS", series(\.served), on: offered, scale: .linear(to: 1.05 * highest), text: Readable.whole)
        let latencies = ServiceLevelObjective.Quantile.allCases.filter([.p50, .p99, slo.quantile].contains).map { one in
            let scale = Scale.logarithmic(for: trials.map { $0.latency(one) } + [slo.milliseconds])
            var chart = Chart(
                "Latency, \(one.rawValue)", series { $0.latency(one) }, on: offered, scale: scale,
                text: Readable.milliseconds)
            if one == slo.quantile { chart.limit = (slo.milliseconds, "SLO: \(slo.name)") }
            return chart
        }
        let availability = Chart(
            "Availability", series(\.availability.share), on: offered, scale: .linear(to: 1), text: \.percent)
        let note = ["The offered load grows from left to right, in TPS."] + curves.map(\.text)
        let charts = ([served] + latencies + [availability]).map(\.markup)
        return Page.plot("The measured curve", note: note.joined(separator: " "), charts + [offered.labels])
    }

    private static func table(_ header: [String], _ rows: [[String]]) -> Markup {
        // A figure and its unit stay on one line.
        func cell(_ text: String) -> Markup { "\(text.count > 8 ? text : text.replacing(" ", with: "\u{A0}"))" }
        return Page.table(header, rows.map { $0.map(cell) })
    }
}
