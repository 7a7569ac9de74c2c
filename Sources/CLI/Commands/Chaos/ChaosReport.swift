import ArgumentParser
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFiles
import SuanpanText
import SuanpanVerdicts

/// Evaluates earlier measurements again, without a cluster.
struct ChaosReport: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Evaluate an earlier run again, or compare runs.",
        discussion: """
            A run is a directory of 'suanpan chaos run'. Name several runs to compare them with the first. These may \
            also be results of 'suanpan plan' or 'suanpan bench --json', or the folders of 'chaos run --count', whose \
            medians are compared. A comparison names the keys in which the scenarios differ. No cluster is needed.

            With --within, two runs are a gate: it fails if the new one is worse than the limits allow, or is not valid.

            Exit codes for one run, and for a gate: 0 valid, 1 failed, 2 unknown, 3 inconclusive.

            Examples:
              suanpan chaos run --seed 19 --for 10s --rate 2000 --out run-19
              suanpan chaos report run-19 --junit chaos.xml --out report.html
              suanpan chaos run run-19 --out again
              suanpan chaos report run-19 again --within p99=20% --within outage=200ms
            """)
    @Argument(help: "One run, or several: first the old one, then the new ones.", completion: .file())
    var runs: [String]
    @Option(help: "Also write the report to this file, as HTML.", completion: .file(extensions: ["html"]))
    var out: String?
    @Option(
        help: ArgumentHelp(
            """
            How much worse a figure may be in the new run, as in p99=20%, outage=200ms or outage=20%+50ms. Repeat \
            the option for more of \(RegressionLimit.keys.joined(separator: ", ")).
            """, valueName: "figure=limit"))
    var within: [String] = []
    @Flag(help: "Compare all figures, and not only those that payers feel.") var all: Bool = false
    @OptionGroup var output: EvaluationOutput

    func run() throws {
        let limits: [RegressionLimit] = try within.map { try RegressionLimit($0) }
        guard limits.isEmpty || runs.count == 2 else {
            throw Failure.usage("--within judges a new run by an old one: name two runs")
        }
        guard runs.count == 1 || output.junit == nil || !limits.isEmpty else {
            throw Failure.usage("a comparison has no verdict: add --within, leave out --junit, or name one run")
        }
        try OutputFile.requireWritable(out, flag: "out")
        try output.check()
        let sides = try runs.map { try RunFile.series(at: $0) ?? [RunFile(path: $0)] }
        if sides.count > 1 { return try compare(RunComparison(Array(zip(labels, sides))), limits) }
        guard FileStore.names(runs[0]) == nil || FileStore.exists("\(runs[0])/run.json") else {
            throw Failure.usage("\(runs[0]) has a series of runs: name one of them, or a second series to compare")
        }
        let files = sides[0]
        guard files[0].plan == nil else {
            throw Failure.usage("\(runs[0]) is a plan: 'suanpan plan --from \(runs[0].shellWord)' evaluates it")
        }
        guard files[0].runs.count == 1, let record = files[0].runs.first else {
            throw Failure.usage("a benchmark has no report of its own: name a second result to compare it with")
        }
        let evaluation = Evaluation(record)
        try output.write(JUnit(), adding: evaluation, named: record.name)
        output.show(evaluation, in: runs[0])
        try write(ReportPage.html(record, evaluation))
        try evaluation.verdict.exit()
    }

    /// The last parts of the runs' paths, or the whole paths if those do not tell them apart.
    private var labels: [String] {
        let names: [String] = runs.map { $0.split(separator: "/").last { $0 != "run.json" }.map(String.init) ?? $0 }
        // The folders of `chaos run` begin with the same date, and end with the same name.
        let times: [String] = names.map { $0.wholeMatch(of: #/\d{4}-(\d\d-\d\d-\d{6})-.+/#).map { String($0.1) } ?? $0 }
        let parents: [String] = runs.map { $0.split(separator: "/").dropLast().last.map(String.init) ?? $0 }
        return [times, names, parents, runs].first { Set($0).count == runs.count } ?? runs
    }

    private func compare(_ comparison: RunComparison, _ limits: [RegressionLimit]) throws {
        var result: RunComparison.Result = comparison.result
        result.gate = limits.isEmpty ? nil : RegressionGate(comparison, limits: limits)
        if let gate = result.gate { try output.write(gate.junit) }
        output.format.render(result, text: comparison.text(all: all) + (result.gate.map { "\n\($0.text)" } ?? ""))
        try write(comparison.html)
        try result.gate?.verdict.exit()
    }

    private func write(_ page: @autoclosure () -> String) throws {
        guard let out else { return }
        try OutputFile.write(page(), to: out, isPublic: true)
        Terminal.note("written: \(out)")
    }
}
