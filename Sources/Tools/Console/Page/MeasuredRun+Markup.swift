import ClearingModel
import Reports
import Text

extension [MeasuredRun] {
    /// A button for each run, with its name in `data-run`. It opens the report.
    package var markup: Markup {
        guard !isEmpty else {
            return "<p class='soft'>There is no run yet: 'suanpan chaos run' makes one, and writes a report.</p>\n"
        }
        let rows = map { run -> Markup in
            let began = WallTime(milliseconds: run.started).minute
            return """
                <tr><td><button type='button' data-run='\(run.name)'>\(run.name)</button></td>\
                <td>\(Mark.verdict(run.verdict))</td><td>\(began)</td></tr>

                """
        }
        return "<table>\n<tr><th>run</th><th>verdict</th><th>started</th></tr>\n\(rows)</table>\n"
    }
}
