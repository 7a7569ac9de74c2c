import ArgumentParser
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFiles
import SuanpanText
import SuanpanVerdicts

/// Evaluates earlier measurements again, without a cluster.
struct ChaosReport: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Evaluate an earlier run again, or compare two runs.",
        discussion: """
            A run is a directory of 'suanpan chaos run'. Name two runs to compare them. These may also be results of \
            'suanpan plan' or 'suanpan bench --json', or the folders of 'chaos run --count', whose medians are \
            compared. A comparison names every key in which the scenarios differ. No cluster is needed.

            Exit codes for one run: 0 valid, 1 failed, 2 unknown, 3 inconclusive.

            Examples:
              suanpan chaos run --seed 19 --for 10s --rate 2000 --out run-19
              suanpan chaos report run-19 --junit chaos.xml --out report.html
            """)
    @Argument(help: "One run, or two: first the old one, then the new one.", completion: .file())
    var runs: [String]
    @Option(help: "Also write the report to this file, as HTML.", completion: .file(extensions: ["html"]))
    var out: String?
    @OptionGroup var output: EvaluationOutput

    func run() throws {
        guard runs.count <= 2 else { throw Failure.usage("\(runs.count) runs: name one, or two to compare them") }
        guard runs.count == 1 || output.junit == nil else {
            throw Failure.usage("a comparison has no verdict: leave out --junit, or name one run")
        }
        try OutputFile.requireWritable(out, flag: "out")
        try output.check()
        let sides = try runs.map { try RunFile.series(at: $0) ?? [RunFile(path: $0)] }
        if sides.count == 2 {
            let comparison = RunComparison(old: sides[0], new: sides[1])
            output.format.render(comparison.result, text: comparison.text)
            return try write(comparison.html)
        }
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

    private func write(_ page: @autoclosure () -> String) throws {
        guard let out else { return }
        try OutputFile.write(page(), to: out, isPublic: true)
        Terminal.note("written: \(out)")
    }
}
