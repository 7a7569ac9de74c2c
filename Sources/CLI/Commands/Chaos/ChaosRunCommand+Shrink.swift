import ArgumentParser
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFiles
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// `suanpan chaos run --shrink`.
extension ChaosRunCommand {
    private struct Shrunk: Encodable {
        /// The first reason of the run that has failed.
        let failure: String
        let candidates: [Shrinker.Candidate]
        /// The faults of the smallest scenario, and its file. `nil` = the failure has not returned.
        let faults: [Int]?
        let scenario: String?
        let isComplete: Bool

        var text: String {
            let rows: [[String]] = candidates.map {
                [Self.list($0.faults).shortened(to: 60), "\($0.runs)", "\($0.failures)"]
            }
            let table: String =
                rows.isEmpty ? "" : Table(["faults", "runs", "failed"], rows: rows, left: [0]).text + "\n"
            var lines: [String] = ["the failure: \(failure)"]
            if let faults, let scenario {
                lines += [
                    "the fewest faults that fail in this way: \(Self.list(faults))",
                    "repeat: suanpan chaos run \(scenario.shellWord)",
                ]
            } else {
                lines.append("it did not return in \(candidates.map(\.runs).reduce(0, +).counted("run"))")
            }
            if !isComplete { lines.append("the search was cut short: give --shrink more time") }
            return table + lines.joined(separator: "\n").wrapped(columns: 80)
        }

        static func list(_ faults: [Int]) -> String { faults.isEmpty ? "none" : faults.ranges.joined(separator: ", ") }
    }

    /// The saved run that the argument names, by its folder or by its scenario.
    var savedRun: RunRecord? {
        get throws {
            guard let file = scenarioPath, file.hasSuffix("scenario.yaml"),
                case let result = "\(file.dropLast("scenario.yaml".count))run.json", FileStore.exists(result)
            else { return nil }
            return try RunFile(path: result).runs.first
        }
    }

    /// Repeats a failed run with fewer faults. Without a saved one, it first runs the whole scenario.
    func shrink(_ scenario: Scenario, in directory: String, for budget: Duration) async throws {
        let saved: RunRecord? = try savedRun
        var (count, longest): (Int, Duration) = (0, .zero)
        func evaluate(_ candidate: Scenario) async throws -> Evaluation {
            count += 1
            let start: ContinuousClock.Instant = .now
            var run: ChaosRun = try await chaosRun(candidate, in: "\(directory)/run-\(count)") { _ in }
            run.keeps = keep ? [.failed] : []
            run.unlimited = run.unlimited ?? saved?.unlimited
            let evaluation: Evaluation = Evaluation(try await run.run(on: location.workspace))
            longest = max(longest, .now - start)
            Terminal.note("run \(count), faults \(Shrunk.list(candidate.steps.map(\.number))): \(evaluation.verdicts)")
            guard !evaluation.run.hasFailedUndo else {
                throw Failure(.experiment, "a fault was not undone: see \(run.directory)")
            }
            return evaluation
        }
        let end: ContinuousClock.Instant = .now + budget
        let first: Evaluation = if let saved { Evaluation(saved) } else { try await evaluate(scenario) }
        if Task.isShuttingDownGracefully { throw ExitCode(ExitStatus.interrupted) }
        guard let topic = first.failures.first else {
            let shrunk = Shrunk(failure: first.verdicts, candidates: [], faults: nil, scenario: nil, isComplete: true)
            output.format.render(shrunk, text: "there is no failure to shrink: \(first.verdicts)")
            return try first.verdict.exit()
        }
        // The scenario of a run names the nodes that were hit.
        var whole: Scenario = saved == nil ? first.run.scenario : scenario
        whole.load.seconds = max(whole.load.length ?? 0, first.run.load.seconds.rounded(.down), 1)
        var shrinker = Shrinker { faults in
            guard .now + longest <= end, !Task.isShuttingDownGracefully else { return .stopped }
            let candidate: Scenario = whole.selecting(only: Set(faults), without: [])
            // A step may need an earlier one, such as the addition of its node.
            guard candidate.hasPossibleSteps else { return .passed }
            let evaluation: Evaluation = try await evaluate(candidate)
            if evaluation.run.interrupted { return .stopped }
            return evaluation.failures.contains(topic) ? .failed(suspects: evaluation.suspects) : .passed
        }
        try await shrinker.shrink(whole.steps.map(\.number), suspects: first.suspects)
        let file: String? = try shrinker.smallest.map {
            try whole.selecting(only: Set($0), without: []).write(in: directory)
        }
        let shrunk = Shrunk(
            failure: first.reasons[0], candidates: shrinker.candidates, faults: shrinker.smallest, scenario: file,
            isComplete: shrinker.isComplete)
        output.format.render(shrunk, text: shrunk.text)
        if Task.isShuttingDownGracefully { throw ExitCode(ExitStatus.interrupted) }
        try (file == nil ? Verdict.inconclusive : .failed).exit()
    }
}
