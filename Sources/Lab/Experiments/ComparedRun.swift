import SuanpanCapacity
import SuanpanFaults
import SuanpanReports
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts

/// One side of a comparison: a run, a series of runs, or a plan.
struct ComparedRun: Sendable {
    /// The name of the scenario.
    let name: String
    /// What tables call it, such as the name of its folder.
    let label: String
    let verdict: Verdict
    let reasons: [String]
    /// Of a series, the medians.
    let figures: [RunFigure]
    /// The lowest and the highest value of each figure in a series, by the figure's name.
    var spreads: [String: ClosedRange<Double>] = [:]
    let conditions: [String: String]
    /// See `Scenario.keys`.
    var keys: [String: String] = [:]
    /// See `Evaluation.title`. `nil` for a plan.
    var title: String?
    /// Empty for a plan.
    var records: [RunRecord] = []
    /// See `Evaluation.exclusions`.
    var exclusions: [String] = []
    var count: Int = 1

    /// `valid, with exclusions` must not look like `valid`.
    var hasExclusions: Bool { verdict == .valid && !exclusions.isEmpty }
    /// Release 0.1.0 left the payments of a failed bank out of its percentiles.
    var hasPartialLatency: Bool { records.contains { $0.load.slowest == nil && !$0.load.apart.isEmpty } }

    subscript(figure name: String) -> RunFigure? { figures.first { $0.name == name } }

    /// The runs of one file, or a series as one.
    static func all(in files: [RunFile], label: String) -> [ComparedRun] {
        let runs: [ComparedRun] = files.flatMap { all(in: $0, label: label) }
        guard files.count > 1 else { return runs }
        /// What differs between the runs has all its values.
        func values(_ part: KeyPath<ComparedRun, [String: String]>) -> [String: String] {
            Dictionary(grouping: runs.flatMap { $0[keyPath: part] }, by: \.key).mapValues {
                Set($0.map(\.value)).sorted().joined(separator: " or ")
            }
        }
        let figures: [RunFigure] = runs.flatMap(\.figures)
        var spreads: [String: ClosedRange<Double>] = [:]
        var medians: [RunFigure?] = []
        for first in figures where spreads[first.name] == nil {
            let values: [Double] = figures.filter { $0.name == first.name }.map(\.value).sorted()
            spreads[first.name] = values[0]...values[values.count - 1]
            // One lost payment must not hide behind the runs that have lost none.
            let value: Double? = first.aim == .zero ? values.last : Evaluation.Outages([values]).median
            medians.append(RunFigure(first.name, value, first.aim, first.text))
        }
        return [
            ComparedRun(
                name: Set(runs.map(\.name)).count == 1 ? runs[0].name : "series", label: label,
                verdict: .worst(of: runs.map(\.verdict)), reasons: Set(runs.flatMap(\.reasons)).sorted(),
                figures: medians.compactMap { $0 }, spreads: spreads, conditions: values(\.conditions),
                keys: values(\.keys), title: runs[0].title, records: runs.flatMap(\.records),
                exclusions: runs.flatMap(\.exclusions), count: runs.count)
        ]
    }

    private static func all(in file: RunFile, label: String) -> [ComparedRun] {
        if let plan = file.plan {
            let forecast: Forecast = Forecast(plan, plan.requirements)
            return [
                ComparedRun(
                    name: "plan", label: label, verdict: forecast.verdict, reasons: forecast.conclusion,
                    figures: plan.figures, conditions: plan.allConditions)
            ]
        }
        return file.runs.map { run in
            let evaluation: Evaluation = Evaluation(run)
            return ComparedRun(
                name: run.name, label: label, verdict: evaluation.verdict, reasons: evaluation.reasons,
                figures: run.figures, conditions: run.allConditions, keys: run.scenario.keys, title: evaluation.title,
                records: [run], exclusions: evaluation.exclusions)
        }
    }

    /// Whether a figure's values in the runs of this side and of another one overlap. `nil` = neither is a series.
    func overlaps(_ other: ComparedRun, in name: String) -> Bool? {
        guard max(count, other.count) > 1, let own = self[figure: name], let theirs = other[figure: name] else {
            return nil
        }
        return (spreads[name] ?? own.value...own.value).overlaps(other.spreads[name] ?? theirs.value...theirs.value)
    }
}

extension RunRecord {
    /// What must be the same besides the scenario, so that figures can be compared.
    fileprivate var allConditions: [String: String] {
        // A scenario without a cluster does not say on which one it ran.
        var all: [String: String] = layout?.conditions ?? [:]
        (all["nodes"], all["shards"], all["table of banks"]) = (
            nodes.count.grouped, shards.grouped, scenario.bankTable?.summary
        )
        return all.merging(conditions) { _, own in own }
    }
}
