import SuanpanReports
import SuanpanText
import SuanpanVerdicts

/// Compares runs with the first one, figure by figure. If a file has several runs, those with the same name are
/// compared. Of a series of runs, the median of each figure counts.
package struct RunComparison: Sendable {
    /// A file, or the files of a series, with the name that tables give it.
    package typealias Side = (label: String, files: [RunFile])

    /// A key of the scenarios, or a condition, with its value on each side. `nil` = that side has none.
    typealias Setting = (key: String, values: [String?])

    /// The runs that stand side by side. There are at least two.
    struct Group {
        let runs: [ComparedRun]

        var name: String {
            let names: [String] = runs.map(\.name).reduce(into: []) { if !$0.contains($1) { $0.append($1) } }
            return names.joined(separator: " and ")
        }

        /// The figures that any run has, as the last of them has measured them.
        var figures: [RunFigure] {
            var seen: Set<String> = []
            return runs.flatMap(\.figures).filter { seen.insert($0.name).inserted }.compactMap { first in
                runs.compactMap { $0[figure: first.name] }.last
            }
        }

        /// The figures that payers feel, and any that must be 0 and is not. A plan has only others.
        var mainFigures: [RunFigure] {
            let main: [RunFigure] = figures.filter { figure in
                RegressionLimit.figures.contains { $0.name == figure.name }
                    || figure.aim == .zero && runs.contains { $0[figure: figure.name]?.value ?? 0 > 0 }
            }
            return runs[0].title == nil ? figures : main
        }

        var conditions: [Setting] { settings(\.conditions) }
        var differentKeys: [Setting] { settings(\.keys).filter { Set($0.values).count > 1 } }

        private func settings(_ part: KeyPath<ComparedRun, [String: String]>) -> [Setting] {
            // The keys of fault 10 come after those of fault 9.
            func rank(_ key: String) -> (Int, String) {
                (key.split(separator: ".").compactMap { Int($0) }.first ?? 0, key)
            }
            return Set(runs.flatMap { $0[keyPath: part].keys }).sorted { rank($0) < rank($1) }.map { key in
                (key, runs.map { $0[keyPath: part][key] })
            }
        }

        /// Says of how many runs the figures are; `nil` = of one on each side.
        var medians: String? {
            guard runs.contains(where: { $0.count > 1 }) else { return nil }
            let counts: String = runs.map { "\($0.count.counted("run")) of \($0.label)" }.joined(separator: " and ")
            return "medians of \(counts); of the figures that must be 0, the highest"
        }

        /// What has become of a figure in a later run. A series has its own measure of the noise.
        func change(of figure: RunFigure, in run: ComparedRun) -> Change? {
            guard let old = runs[0][figure: figure.name], let new = run[figure: figure.name] else { return nil }
            let isNoise: Bool? = run.overlaps(runs[0], in: figure.name)
            // Availability hardly varies from run to run.
            let isExact: Bool = figure.name == "availability"
            return Change(from: old.value, to: new.value, aim: figure.aim, isNoise: isNoise ?? (isExact ? false : nil))
        }
    }

    let groups: [Group]
    /// Why the figures may say little. Each is one line.
    package private(set) var warnings: [String] = []

    package init(old: RunFile, new: RunFile) { self.init([("old", [old]), ("new", [new])]) }

    package init(_ sides: [Side]) {
        let all: [[ComparedRun]] = sides.map { ComparedRun.all(in: $0.files, label: $0.label) }
        let isSingle: Bool = all.allSatisfy { $0.count == 1 }
        groups = all[all.count - 1].map { run in all.compactMap { $0.first { isSingle || $0.name == run.name } } }
            .filter { $0.count == all.count }.map(Group.init)
        for run in all.joined() {
            if !isSingle, !groups.contains(where: { $0.name == run.name }) {
                warnings.append("\(run.name) of \(run.label) is not in every result")
            } else if run.verdict != .valid {
                warnings.append("\(run.name) is \(run.verdict.rawValue) in \(run.label)")
            } else if let exclusion = run.exclusions.first {
                warnings.append("\(run.name) is valid in \(run.label), with exclusions: \(exclusion)")
            }
            if run.hasPartialLatency { warnings.append("the latencies of \(run.label) lack a failed bank's payments") }
        }
        // Two commits are what a comparison is usually about. Of more than two runs, the layouts are.
        for (key, values) in groups.flatMap(\.conditions)
        where Set(values.compactMap { $0 }).count > 1 && key != "commit" && (values.count == 2 || key == "machine") {
            let list: [String] = zip(values, sides).map { "\($0 ?? "unknown") in \($1.label)" }
            let warning: String = "not under the same conditions: \(key): \(list.joined(separator: "; "))"
            if !warnings.contains(warning) { warnings.append(warning) }
        }
        for group in groups where !group.differentKeys.isEmpty {
            let count: String = group.differentKeys.count.counted("key")
            warnings.append("\(isSingle ? "" : "\(group.name): ")the scenarios differ in \(count)")
        }
    }

    /// The comparison as JSON, for scripts. It pairs the first run with each later one.
    package struct Result: Encodable, Sendable {
        struct Difference: Encodable {
            let key: String
            let old, new: String?
        }

        struct Figure: Encodable {
            let name: String
            /// In the unit of the figure: milliseconds for latencies, outages and failovers, and seconds for other
            /// times. The texts have it.
            let old, new: Double
            let oldText, newText: String
            /// `better`, `worse`, or `same` within the noise.
            let change: String
            /// The lowest and the highest value of a series.
            let oldSpread, newSpread: ClosedRange<Double>?
        }

        struct Side: Encodable {
            let name, label: String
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
        package var gate: RegressionGate?
    }

    package var result: Result {
        func side(_ run: ComparedRun) -> Result.Side {
            Result.Side(name: run.name, label: run.label, verdict: run.verdict, runs: run.count)
        }
        let pairs: [Group] = groups.flatMap { group in group.runs.dropFirst().map { Group(runs: [group.runs[0], $0]) } }
        let comparisons: [Result.Pair] = pairs.map { pair in
            let (old, new): (ComparedRun, ComparedRun) = (pair.runs[0], pair.runs[1])
            let figures: [Result.Figure] = pair.figures.compactMap { figure in
                guard let before = old[figure: figure.name]?.value, let change = pair.change(of: figure, in: new) else {
                    return nil
                }
                return Result.Figure(
                    name: figure.name, old: before, new: figure.value, oldText: figure.text(before),
                    newText: figure.text(figure.value), change: "\(change.effect)",
                    oldSpread: old.spreads[figure.name], newSpread: new.spreads[figure.name])
            }
            let others: [Setting] = pair.conditions.map { ($0.key, $0.values.map { $0 ?? "unknown" }) }
            let differences: [Result.Difference] = (pair.differentKeys + others).filter { $0.values[0] != $0.values[1] }
                .map { Result.Difference(key: $0.key, old: $0.values[0], new: $0.values[1]) }
            return Result.Pair(old: side(old), new: side(new), figures: figures, differences: differences)
        }
        return Result(warnings: warnings, comparisons: comparisons)
    }

    /// A table for each group of runs.
    ///
    /// - Parameter all: whether it has more than the figures that payers feel.
    package func text(all: Bool) -> String {
        let tables: [String] = groups.map { group in
            let isPair: Bool = group.runs.count == 2
            let labels: [String] = group.runs.map { $0.label.shortened(to: max(8, 40 / group.runs.count - 2)) }
            let rows: [[String]] = (all ? group.figures : group.mainFigures).map { figure in
                let values: [Double?] = group.runs.map { $0[figure: figure.name]?.value }
                let ratio: Double = (values[1] ?? .nan) / (values[0] ?? 0)
                let mark: String = group.runs[1].overlaps(group.runs[0], in: figure.name) == true ? "~ " : ""
                return [figure.name] + values.map { $0.map(figure.text) ?? "-" }
                    + (isPair ? [mark + (ratio.isFinite ? "\(Fixed(ratio, 2))" : "-")] : [])
            }
            let heading: [String] = [group.name.shortened(to: 30)] + labels + (isPair ? ["ratio"] : [])
            // Random runs differ in hundreds of keys.
            var keys: [[String]] = group.differentKeys.prefix(all ? .max : 10).map {
                Self.cells($0, width: 52 / group.runs.count - 1)
            }
            if case let more = group.differentKeys.count - keys.count, more > 0 {
                keys.append(["and \(more.grouped) more"] + labels.map { _ in "" })
            }
            let titles: [String] = isPair ? [] : group.runs.map { "\($0.label): \($0.title ?? $0.name)\n" }
            let spread: String = isPair ? "; ~ = within the spread of the runs" : ""
            let differences: String = Table(["key"] + labels, rows: keys, left: Array(1...labels.count)).text
            return titles.joined().wrapped(columns: 80) + (keys.isEmpty ? "" : differences + "\n")
                + (group.medians.map { "\($0)\(spread)\n".wrapped(columns: 80) } ?? "")
                + Table(heading, rows: rows, right: Array(1..<heading.count)).text
        }
        let more: String =
            all || groups.allSatisfy { $0.mainFigures.count == $0.figures.count } ? "" : "--all shows every figure\n"
        return warnings.map { "\($0)\n" }.joined().wrapped(columns: 80) + tables.joined(separator: "\n") + more
    }

    static func cells(_ setting: Setting, width: Int) -> [String] {
        [setting.key.shortened(to: max(width, 25))]
            + setting.values.map {
                $0?.split(whereSeparator: \.isNewline).joined(separator: " ").shortened(to: width) ?? "-"
            }
    }
}
