import SuanpanFaults
import SuanpanReports

extension ReportPage {
    /// The table of the faults. All rows together take about `room` bytes.
    static func faults(_ run: RunRecord, _ evaluation: Evaluation, room: Int) -> Markup {
        guard !run.faults.isEmpty else { return "<h2>Faults</h2>\n<p>This run had no faults.</p>\n" }
        let share = room / run.faults.count
        let rows: [Markup] = evaluation.rows.map { row -> Markup in
            let numbers: [Markup] = (run.scenario.hasLoad ? row.cells : []).map { "<span>\($0)</span>" }
            let summary: Markup = """
                <summary class='row\(row.isInjected ? "" : " doubt")'><span>\(row.number)</span>\
                <span>\(row.text)</span>\(numbers)</summary>
                """
            let story = details(row, run, room: share - summary.size)
            return "<details id='\(id(of: row.fault))'>\(summary)\n<div class='more plot'>\n\(story)</div></details>\n"
        }
        let columns: [Markup] = Evaluation.Row.headings.map { "<span>\($0) \($1)</span>" }
        let heading: Markup = "<div class='row head'><span></span><span>fault</span>\(columns)</div>\n"
        let overlap: Markup = evaluation.overlap.map { "<p class='soft'>\($0)</p>\n" } ?? ""
        return """
            <h2>Faults</h2>
            <p class='soft'>A click on a fault shows the seconds around it, and what the nodes logged.</p>
            \(run.scenario.hasLoad ? heading : "")\(rows)\(overlap)
            """
    }

    /// The failover times and the outages of each kind of fault.
    ///
    /// - Parameter runs: if there are several, each needs a name.
    package static func outages(_ runs: [(name: String, evaluation: Evaluation)]) -> Markup {
        func chart(_ title: String, _ times: KeyPath<Evaluation.Row, Evaluation.Outages>) -> Markup? {
            let rows = Fault.Kind.allCases.flatMap { kind -> [DotChart.Row] in
                runs.compactMap { run -> DotChart.Row? in
                    let affected = run.evaluation.rows.filter { $0.kind == kind && $0.isInjected }
                    let all = Evaluation.Outages(affected.map { $0[keyPath: times].values })
                    guard let median = all.median else { return nil }
                    let name = runs.count == 1 ? kind.noun : "\(kind.noun), \(run.name)"
                    var row = DotChart.Row(name, all.values, median: median)
                    row.interval = all.medianInterval
                    if times == \.figures {
                        row.limit = run.evaluation.run.scenario.limits[kind]?.outage.map { $0 * 1_000 }
                    }
                    return row
                }
            }
            return rows.isEmpty ? nil : DotChart(title, rows).markup
        }
        let charts = [
            chart("Failover time: until a new leader decided payments", \.failoverTimes),
            chart("Outage: until payments were served again", \.figures),
        ].compactMap { $0 }
        let note = """
            A dot is one shard, or HTTPS, after one fault. The black line is the median. After six faults, a grey band \
            shows the 95% confidence interval of the median. A dashed line is a limit of the scenario.
            """
        return charts.isEmpty ? "" : Page.plot("Failovers and outages", note: note, charts)
    }
}
