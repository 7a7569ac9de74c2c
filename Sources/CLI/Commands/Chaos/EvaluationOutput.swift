import ArgumentParser
import SuanpanExperiments
import SuanpanLocalCluster

/// Where the evaluation of a run goes.
struct EvaluationOutput: ParsableArguments {
    @Option(help: "Write the verdict to this file as JUnit, for CI.", completion: .file(extensions: ["xml"]))
    var junit: String?
    @OptionGroup var format: OutputOptions

    /// Finds a file that cannot be written before the work begins.
    func check() throws(FlagError) { try OutputFile.requireWritable(junit, flag: "junit") }

    /// - Parameter flag: what a repetition needs to find the cluster.
    func write(_ run: RunRecord, in directory: String, flag: String = "") throws {
        let evaluation = Evaluation(run)
        if let junit { try OutputFile.write(evaluation.junit, to: junit) }
        format.render(evaluation.result(in: directory), text: evaluation.text(in: directory, flag: flag))
    }
}
