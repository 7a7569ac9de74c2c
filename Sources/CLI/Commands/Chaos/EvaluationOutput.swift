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

    /// Writes the results of earlier runs, and those of one more.
    func write(_ earlier: JUnit, adding evaluation: Evaluation, named name: String) throws {
        var results = earlier
        results.add(evaluation, named: name)
        try write(results)
    }

    /// Prints the evaluation.
    ///
    /// - Parameter flag: what a repetition needs to find the cluster.
    func show(_ evaluation: Evaluation, in directory: String, flag: String = "") {
        format.render(evaluation.result(in: directory), text: evaluation.text(in: directory, flag: flag))
    }
}
