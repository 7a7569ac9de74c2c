import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanText

/// Compares the runs of two files, figure by figure. If a file has several runs, those with the same name are compared.
package struct RunComparison: Sendable {
    /// A run, or a plan.
    private struct Subject {
        let name: String
        let verdict: Verdict
        let reasons: [String]
        let figures: [RunFigure]
        let conditions: [String: String]
        let run: RunRecord?

        static func all(in file: RunFile) -> [Subject] {
            if let plan = file.plan {
                let forecast = Forecast(plan, plan.requirements)
                return [
                    Subject(
                        name: "plan", verdict: forecast.verdict, reasons: forecast.conclusion, figures: plan.figures,
                        conditions: plan.allConditions, run: nil)
                ]
            }
            return file.runs.map { run in
                let evaluation = Evaluation(run)
                return Subject(
                    name: run.name, verdict: evaluation.verdict, reasons: evaluation.reasons, figures: run.figures,
                    conditions: run.allConditions, run: run)
            }
        }
    }

    private struct Pair {
        let old: Subject
        let new: Subject

        var name: String { old.name == new.name ? old.name : "\(old.name) and \(new.name)" }

        /// The figures that both runs have.
        var figures: [(old: Double, new: RunFigure)] {
            let earlier = old.figures
            return new.figures.compactMap { one in earlier.first { $0.name == one.name }.map { ($0.value, one) } }
        }

        var conditions: [(name: String, old: String, new: String)] {
            let one = old.conditions
            let other = new.conditions
            return Set(one.keys).union(other.keys).sorted().map { ($0, one[$0] ?? "unknown", other[$0] ?? "unknown") }
        }
    }

    private let pairs: [Pair]
    /// Why the figures may say little. Each is one line.
    package private(set) var warnings: [String] = []

    package init(old: RunFile, new: RunFile) {
        let old = Subject.all(in: old)
        let new = Subject.all(in: new)
        let isSingle = old.count == 1 && new.count == 1
        pairs = new.compactMap { run in
            old.first { isSingle || $0.name == run.name }.map { Pair(old: $0, new: run) }
        }
        for (file, other, age) in [(old, new, "old"), (new, old, "new")] {
            for run in file {
                if !isSingle, !other.contains(where: { $0.name == run.name }) {
                    warnings.append("\(run.name) is only in the \(age) result")
                } else if run.verdict != .valid {
                    warnings.append("\(run.name) is \(run.verdict.rawValue) in the \(age) result")
                }
            }
        }
        // Two commits are what a comparison is usually about.
        for (name, old, new) in pairs.flatMap(\.conditions) where old != new && name != "commit" {
            let warning = "not under the same conditions: \(name): \(old) then, \(new) now"
            if !warnings.contains(warning) { warnings.append(warning) }
        }
    }

    /// A table for each pair of runs.
    package var text: String {
        let tables = pairs.map { pair in
            let rows = pair.figures.map { old, new in
                let ratio = new.value / old
                return [new.name, new.text(old), new.text(new.value), ratio.isFinite ? "\(Fixed(ratio, 2))" : "-"]
            }
            return Table([pair.name, "old", "new", "new/old"], rows: rows, right: [1, 2, 3]).text
        }
        return warnings.map { "\($0)\n" }.joined().wrapped(columns: 80) + tables.joined(separator: "\n")
    }

    /// One page, for people. A single pair of runs also gets its timelines, on axes with the same ends, and its
    /// outages.
    package var html: String {
        let title = pairs.count == 1 ? "Comparison of \(pairs[0].name)" : "Comparison of \(pairs.count) runs"
        let figures = pairs.flatMap(\.figures)
        let changed = figures.count { Change(from: $0.old, to: $0.new.value, aim: $0.new.aim).effect != .same }
        let doubts: [Markup] = warnings.map { "<p>\(Mark.doubt.around($0))</p>\n" }
        var body: Markup = """
            <h1>\(title)</h1>
            <p class='lead'>\(changed) of \(figures.count) figures changed.</p>
            <p class='soft'>Runs of the same program differ by up to a third, so such figures count as the same. \
            Repeat both runs before you trust a difference.</p>
            \(doubts)\(pairs.map(Self.table))
            """
        if pairs.count == 1, let old = pairs[0].old.run, let new = pairs[0].new.run {
            let frame = ReportPage.Frame([old, new])
            body += "\(Self.timeline("Old run", old, frame))\(Self.timeline("New run", new, frame))"
            body += ReportPage.outages([("old", Evaluation(old)), ("new", Evaluation(new))])
        }
        return Page(title: title, body: body).html
    }

    private static func table(_ pair: Pair) -> Markup {
        func row(_ name: String, _ old: Markup, _ new: Markup, bars: Markup = "", change: Markup = "") -> Markup {
            "<tr><td>\(name)</td><td>\(old)</td><td>\(new)</td><td>\(bars)</td><td>\(change)</td></tr>\n"
        }
        var rows = row("verdict", verdict(pair.old), verdict(pair.new))
        for (old, new) in pair.figures {
            // An infinite value has a longer bar than the other one.
            let end = max(old, new.value).isFinite ? max(old, new.value) : 2 * min(old, new.value)
            let bars = Bars([(value: old, look: .quiet), (value: new.value, look: .blue)], to: end)
            let change = Change(from: old, to: new.value, aim: new.aim)
            rows += row(
                new.name, "\(new.text(old))", "\(new.text(new.value))", bars: bars.markup, change: change.markup)
        }
        for (name, old, new) in pair.conditions {
            rows += row(name, "\(old)", "\(new)", change: old == new ? "" : Mark.doubt.around("not the same"))
        }
        // The samples of colour explain the bars.
        return """
            <h2>\(pair.name)</h2>
            <table>
            <tr><th></th><th><span class='key quiet'>old</span></th><th><span class='key blue'>new</span></th>\
            <th></th><th>change</th></tr>
            \(rows)</table>

            """
    }

    private static func verdict(_ subject: Subject) -> Markup {
        let reasons: [Markup] = subject.reasons.map { "<p class='soft'>\($0)</p>" }
        return "\(Mark.verdict(subject.verdict.rawValue))\(reasons)"
    }

    private static func timeline(_ name: String, _ run: RunRecord, _ frame: ReportPage.Frame) -> Markup {
        let axis = ReportPage.axis(run, frame, hasRows: false)
        return """
            <h2>\(name)</h2>
            <p>\(run.name), \(WallTime(milliseconds: run.started).minute)</p>
            <code class='command'>\(run.command)</code>
            \(axis.texts)<div class='plot'>
            \(axis.names)
            \(ReportPage.charts(run, frame, axis))
            \(axis.labels)
            </div>

            """
    }
}

extension RunRecord {
    /// What must be the same, so that figures can be compared.
    fileprivate var allConditions: [String: String] {
        let load = scenario.load
        let own = [
            "nodes": nodes.count.grouped, "shards": shards.grouped, "faults": faults.count.grouped,
            "load": "\(load.rate?.grouped ?? "maximum") TPS, \(load.mix), seed \(load.seed)",
            "duration": load.seconds?.timeText ?? "open",
        ]
        return conditions.merging(own) { _, own in own }
    }
}
