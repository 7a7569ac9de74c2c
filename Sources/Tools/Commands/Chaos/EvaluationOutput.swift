import ArgumentParser
import Experiments
import LocalCluster

/// Where the evaluation of a run goes.
struct EvaluationOutput: ParsableArguments {
    @Option(help: "Also write the report, a page of HTML, to this file.", completion: .file(extensions: ["html"]))
    var report: String?
    @Option(help: "Write the verdict to this file as JUnit, for CI.", completion: .file(extensions: ["xml"]))
    var junit: String?
    @OptionGroup var format: OutputOptions

    var hasFiles: Bool { report != nil || junit != nil }

    /// Finds files that cannot be written before the work begins.
    func check() throws(FlagError) {
        for (path, flag) in [(report, "report"), (junit, "junit")] {
            try LoadSetup.requireWritable(path, flag: flag)
        }
    }

    /// - Parameter flag: what a repetition needs to find the cluster.
    func write(_ run: RunRecord, in directory: String, flag: String = "") throws {
        let evaluation = Evaluation(run)
        if let report { try LoadSetup.write(ReportPage.html(run, evaluation), to: report) }
        if let junit { try LoadSetup.write(evaluation.junit, to: junit) }
        format.render(evaluation.result(in: directory), text: evaluation.text(in: directory, flag: flag))
    }
}
