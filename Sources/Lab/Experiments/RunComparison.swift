import SuanpanCapacity
import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload

/// Compares the runs of two files, figure by figure. If a file has several runs, those with the same name are compared.
/// Of a series of runs, the median of each figure counts.
package struct RunComparison: Sendable {
    /// A run, a series of runs, or a plan.
    private struct Subject {
        let name: String
        let verdict: Verdict
        let reasons: [String]
        let figures: [RunFigure]
        let conditions: [String: String]
        /// See `Scenario.keys`.
        var keys: [String: String] = [:]
        let run: RunRecord?
        var count = 1

        /// The subjects of one file, or the one subject of a series.
        static func all(in files: [RunFile]) -> [Subject] {
            let runs = files.flatMap(all)
            guard files.count > 1 else { return runs }
            /// What differs between the runs has all its values.
            func values(_ part: KeyPath<Subject, [String: String]>) -> [String: String] {
                Dictionary(grouping: runs.flatMap { $0[keyPath: part] }, by: \.key).mapValues {
                    Set($0.map(\.value)).sorted().joined(separator: " or ")
                }
            }
            let figures = runs.flatMap(\.figures)
            var seen = Set<String>()
            let medians = figures.filter { seen.insert($0.name).inserted }.compactMap { first in
                let values = figures.filter { $0.name == first.name }.map(\.value)
                // One lost payment must not hide behind the runs that have lost none.
                let value = first.aim == .zero ? values.max() : Evaluation.Outages([values]).median
                return RunFigure(first.name, value, first.aim, first.text)
            }
            let names = Set(runs.map(\.name))
            return [
                Subject(
                    name: names.count == 1 ? runs[0].name : "series", verdict: .worst(of: runs.map(\.verdict)),
                    reasons: Set(runs.flatMap(\.reasons)).sorted(), figures: medians, conditions: values(\.conditions),
                    keys: values(\.keys), run: nil, count: runs.count)
            ]
        }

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
                    conditions: run.allConditions, keys: run.scenario.keys, run: run)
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

        /// The keys of the scenarios that differ. `nil` = the scenario does not have the key.
        var keys: [Result.Difference] {
            // The keys of fault 10 come after those of fault 9.
            func rank(_ key: String) -> (Int, String) {
                (key.split(separator: ".").compactMap { Int($0) }.first ?? 0, key)
            }
            return Set(old.keys.keys).union(new.keys.keys).filter { old.keys[$0] != new.keys[$0] }
                .sorted { rank($0) < rank($1) }.map { .init(key: $0, old: old.keys[$0], new: new.keys[$0]) }
        }

        /// Says of how many runs the figures are; `nil` = of one on each side.
        var medians: String? {
            guard max(old.count, new.count) > 1 else { return nil }
            return
                "medians of \(old.count.counted("old run")) and \(new.count.counted("new run")); of the figures that "
                + "must be 0, the highest"
        }
    }

    private let pairs: [Pair]
    /// Why the figures may say little. Each is one line.
    package private(set) var warnings: [String] = []

    package init(old: RunFile, new: RunFile) { self.init(old: [old], new: [new]) }

    /// Each side has one file, or the files of a series.
    package init(old: [RunFile], new: [RunFile]) {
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
        for pair in pairs where !pair.keys.isEmpty {
            let count = pair.keys.count.counted("key")
            warnings.append("\(isSingle ? "" : "\(pair.name): ")the scenarios differ in \(count)")
        }
    }

    /// The comparison as JSON, for scripts.
    package struct Result: Encodable, Sendable {
        struct Difference: Encodable {
            let key: String
            let old, new: String?

            var cells: [String] {
                [key] + [old, new].map { $0?.split(whereSeparator: \.isNewline).joined(separator: " ") ?? "-" }
            }
        }

        struct Figure: Encodable {
            let name: String
            /// In the unit of the figure: milliseconds for latencies, outages and failovers, and seconds for other
            /// times. The texts have it.
            let old, new: Double
            let oldText, newText: String
            /// `better`, `worse`, or `same` within the noise.
            let change: String
        }

        struct Side: Encodable {
            let name: String
            let verdict: Verdict
            let runs: Int
        }

        struct Pair: Encodable {
            let old, new: Side
            let figures: [Figure]
            /// Of the scenarios, and then of the other conditions.
            let differences: [Difference]
        }

        let warnings: [String]
        let comparisons: [Pair]
    }

    package var result: Result {
        func side(_ subject: Subject) -> Result.Side {
            Result.Side(name: subject.name, verdict: subject.verdict, runs: subject.count)
        }
        let comparisons = pairs.map { pair in
            let figures = pair.figures.map { old, new in
                Result.Figure(
                    name: new.name, old: old, new: new.value, oldText: new.text(old), newText: new.text(new.value),
                    change: "\(Change(from: old, to: new.value, aim: new.aim).effect)")
            }
            let others = pair.conditions.filter { $0.old != $0.new }.map {
                Result.Difference(key: $0.name, old: $0.old, new: $0.new)
            }
            return Result.Pair(
                old: side(pair.old), new: side(pair.new), figures: figures, differences: pair.keys + others)
        }
        return Result(warnings: warnings, comparisons: comparisons)
    }

    /// A table for each pair of runs.
    package var text: String {
        let tables = pairs.map { pair in
            let rows = pair.figures.map { old, new in
                let ratio = new.value / old
                return [new.name, new.text(old), new.text(new.value), ratio.isFinite ? "\(Fixed(ratio, 2))" : "-"]
            }
            let keys = pair.keys.map { $0.cells.map { $0.shortened(to: 25) } }
            let differences = keys.isEmpty ? "" : Table(["key", "old", "new"], rows: keys, left: [1, 2]).text + "\n"
            return differences + (pair.medians.map { "\($0)\n".wrapped(columns: 80) } ?? "")
                + Table([pair.name, "old", "new", "new/old"], rows: rows, right: [1, 2, 3]).text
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
        for cells in pair.keys.map({ $0.cells.map { $0.shortened(to: 200) } }) {
            rows += row(cells[0], "\(cells[1])", "\(cells[2])", change: Mark.doubt.around("not the same"))
        }
        let medians: Markup = pair.medians.map { "<p class='soft'>\($0.sentence).</p>\n" } ?? ""
        // The samples of colour explain the bars.
        return """
            <h2>\(pair.name)</h2>
            \(medians)<table>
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
    /// What must be the same besides the scenario, so that figures can be compared.
    fileprivate var allConditions: [String: String] {
        // A scenario without a cluster does not say on which one it ran.
        conditions.merging(["nodes": nodes.count.grouped, "shards": shards.grouped]) { _, own in own }
    }
}
