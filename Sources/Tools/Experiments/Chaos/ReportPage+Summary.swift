import ClearingModel
import Reports
import Text

extension ReportPage {
    /// The first screen: the verdict, and how to repeat the run.
    static func summary(_ run: RunRecord, _ evaluation: Evaluation) -> Markup {
        let conclusions =
            evaluation.verdict == .valid ? [conclusion(run)] : evaluation.reasons.map { "\($0.sentence)." }
        let lead: [Markup] = conclusions.map { "<p class='lead'>\($0)</p>\n" }
        let about: Markup = run.scenario.about.isEmpty ? "" : "<p class='soft'>\(run.scenario.about)</p>\n"
        let numbers: [Markup] = figures(run, evaluation).map { "<div><b>\($0.value)</b>\($0.name)</div>\n" }
        let setting = [evaluation.title, WallTime(milliseconds: run.started).minute, run.conditions["machine"]]
        return """
            <h1>\(Mark.verdict(evaluation.verdict.rawValue)) \(run.name)</h1>
            \(lead)\(about)<code class='command'>\(run.command)</code>
            <p class='soft'>\(setting.compactMap { $0 }.joined(separator: " · "))</p>
            <div class='figures'>
            \(numbers)</div>

            """
    }

    private static func conclusion(_ run: RunRecord) -> String {
        let text = "No payment was lost or duplicated."
        return run.lastingOutage == nil ? "\(text) In the end, every shard accepted payments again." : text
    }

    private static func figures(_ run: RunRecord, _ evaluation: Evaluation) -> [(value: String, name: String)] {
        let lost = run.audit?.missing.grouped ?? "?"
        let duplicated = run.audit?.duplicated.grouped ?? "?"
        let late = run.tenths.reduce(0) { $0 + $1.overdue }
        let longest = evaluation.rows.compactMap(\.figures.longest).max()
        let affected = evaluation.rows.filter(\.isEffective).count
        return [
            (value: run.accepted.grouped, name: "accepted of \(run.load.sent.grouped) payments"),
            (value: lost, name: "lost"), (value: duplicated, name: "duplicated"),
            (value: run.unknown.grouped, name: "outcome unknown"),
            (value: late.grouped, name: "slower than \(Readable.milliseconds(run.lateLimitMs))"),
            (value: longest.map(Readable.milliseconds) ?? "–", name: "longest outage of a shard"),
            (value: "\(affected) of \(run.faults.count)", name: "faults affected payments"),
        ]
    }
}
