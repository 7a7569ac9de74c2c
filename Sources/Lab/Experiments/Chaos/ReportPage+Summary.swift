import SuanpanClearingModel
import SuanpanReports
import SuanpanText

extension ReportPage {
    /// The first screen: the verdict, and how to repeat the run.
    static func summary(_ run: RunRecord, _ evaluation: Evaluation) -> Markup {
        let recovery = run.lastingOutage == nil ? " In the end, every shard accepted payments again." : ""
        let reasons = evaluation.reasons.map { "\($0.sentence)." }
        let harm = run.confirmation == nil ? "lost or duplicated" : "lost"
        let lead = (evaluation.verdict == .valid ? ["No payment was \(harm).\(recovery)"] : []) + reasons
        let about: Markup = run.scenario.about.isEmpty ? "" : "<p class='soft'>\(run.scenario.about)</p>\n"
        let numbers: [Markup] = figures(run, evaluation).map { "<div><b>\($0.value)</b>\($0.name)</div>\n" }
        let setting = [evaluation.title, WallTime(milliseconds: run.started).minute, run.conditions["machine"]]
        return """
            <h1>\(Mark.verdict(evaluation.verdict.rawValue)) \(run.name)</h1>
            \(Page.paragraphs(lead, look: "lead"))\(about)<code class='command'>\(run.command)</code>
            <p class='soft'>\(setting.compactMap { $0 }.joined(separator: " · "))</p>
            <div class='figures'>
            \(numbers)</div>

            """
    }

    private static func figures(_ run: RunRecord, _ evaluation: Evaluation) -> [(value: String, name: String)] {
        let late = run.tenths.reduce(0) { $0 + $1.overdue }
        let longest = evaluation.rows.compactMap(\.figures.longest).max()
        let affected = evaluation.rows.filter(\.isEffective).count
        return [
            (run.accepted.grouped, "accepted of \(run.load.sent.grouped) payments"),
            (run.lost?.grouped ?? "?", "lost"), (run.audit?.duplicated.grouped ?? "?", "duplicated"),
            (run.unknown.grouped, "outcome unknown"),
            (late.grouped, "slower than \(Readable.milliseconds(run.lateLimitMs))"),
            (longest.map(Readable.milliseconds) ?? "–", "longest outage of a shard"),
            ("\(affected) of \(run.faults.count)", "faults affected payments"),
        ]
    }
}
