import Faults
import Reports
import Text

extension ReportPage {
    /// The table of the faults. All rows together take about `room` bytes.
    static func faults(_ run: RunRecord, _ evaluation: Evaluation, room: Int) -> Markup {
        guard !run.faults.isEmpty else { return "<h2>Faults</h2>\n<p>This run had no faults.</p>\n" }
        let share = room / run.faults.count
        let rows: [Markup] = evaluation.rows.map { row -> Markup in
            let summary = cells(row)
            let story = details(row, run, room: share - summary.size)
            return """
                <details id='\(id(of: row.fault))'><summary class='row'>\(summary)</summary>
                <div class='more plot'>
                \(story)</div></details>

                """
        }
        let overlap: Markup = evaluation.overlap.map { "<p class='soft'>\($0)</p>\n" } ?? ""
        return """
            <h2>Faults</h2>
            <p class='soft'>A click on a fault shows the five seconds around it, and what the nodes logged.</p>
            <div class='row head'><span></span><span>fault</span><span>effect</span><span>shards</span>\
            <span>median outage</span><span>longest outage</span><span>recovery time</span>\
            <span>recovery after heal</span><span>late payments</span></div>
            \(rows)\(overlap)
            """
    }

    private static func cells(_ row: Evaluation.Row) -> Markup {
        let numbers: [Markup] = figures(of: row).map { "<span>\($0)</span>" }
        return """
            <span>\(row.number)</span><span>\(row.text) <span class='soft'>\(row.fault.mechanism)</span></span>\
            <span>\(effect(of: row))</span>\(numbers)
            """
    }

    private static func effect(of row: Evaluation.Row) -> Markup {
        switch row.effect {
        case .effective: "yes"
        case .ineffective: "<b class='doubt'>NO</b>"
        case .notInjected: "<b class='bad'>not injected</b>"
        }
    }

    private static func figures(of row: Evaluation.Row) -> [String] {
        guard row.isEffective else { return ["–", "–", "–", "–", "–", "–"] }
        let healing = row.neverRecoversAfterHealing ? "never" : row.recoveryTimeAfterHealing.map(Readable.seconds)
        return [
            row.figures.values.count.grouped, row.figures.median.map(Readable.milliseconds) ?? "–",
            row.figures.longest.map(Readable.milliseconds) ?? "–", row.recoveryTime.map(Readable.seconds) ?? "never",
            healing ?? "–", row.late.grouped,
        ]
    }

    /// The outages of each kind of fault.
    ///
    /// - Parameter runs: if there are several, each needs a name.
    static func outages(_ runs: [(name: String, evaluation: Evaluation)]) -> Markup {
        let rows = Fault.Kind.allCases.flatMap { kind -> [DotChart.Row] in
            runs.compactMap { run -> DotChart.Row? in
                let affected = run.evaluation.rows.filter { $0.kind == kind && $0.isEffective }
                let outages = Evaluation.Outages(affected.map(\.figures.values))
                guard let median = outages.median else { return nil }
                let name = runs.count == 1 ? kind.rawValue : "\(kind.rawValue), \(run.name)"
                var row = DotChart.Row(name, outages.values, median: median)
                row.interval = outages.medianInterval.map { $0.lower...$0.upper }
                row.limit = run.evaluation.run.scenario.limits[kind]?.outage.map { $0 * 1_000 }
                return row
            }
        }
        guard !rows.isEmpty else { return "" }
        let chart = DotChart("Time until a shard accepted payments again", rows, text: Readable.milliseconds)
        let note = """
            A dot is the outage of one shard after one fault. The black line is the median. After six faults, a grey \
            band shows the 95% confidence interval of the median. A dashed line is a limit of the scenario.
            """
        return Page.plot("Outages", note: note, [chart.markup])
    }
}
