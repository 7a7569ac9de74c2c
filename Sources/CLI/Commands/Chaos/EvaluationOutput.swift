import ArgumentParser
import SuanpanCommandSupport
import SuanpanExperiments

/// Where the evaluation of a run goes.
struct EvaluationOutput: ParsableArguments {
    @Option(help: "Write the verdicts to this file as JUnit, for CI.", completion: .file(extensions: ["xml"]))
    var junit: String?
    @OptionGroup var format: OutputOptions

    /// Whether the user asks for neither JUnit nor JSON.
    var isDefault: Bool { junit == nil && !format.json }

    /// Finds a file that cannot be written before the work begins.
    func check() throws(Failure) { try OutputFile.requireWritable(junit, flag: "junit") }

    func write(_ results: JUnit) throws {
        if let junit { try OutputFile.write(results.xml, to: junit) }
    }

    /// - Parameter flag: what a repetition needs to find the cluster.
    func write(_ run: RunRecord, in directory: String, flag: String = "") throws {
        let evaluation = Evaluation(run)
        var results = JUnit()
        results.add(evaluation, named: run.name)
        try write(results)
        format.render(evaluation.result(in: directory), text: evaluation.text(in: directory, flag: flag))
    }
}
