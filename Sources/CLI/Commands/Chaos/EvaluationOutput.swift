import ArgumentParser
import Glibc
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanVerdicts

/// Where the evaluation of a run goes.
struct EvaluationOutput: ParsableArguments {
    @Option(help: "Write the verdicts to this file as JUnit, for CI.", completion: .file(extensions: ["xml"]))
    var junit: String?
    @OptionGroup var format: OutputOptions

    /// Finds a file that cannot be written before the work begins.
    func check() throws(Failure) { try OutputFile.requireWritable(junit, flag: "junit") }

    /// If this process is killed, CI must not find the results of an earlier one.
    func replaceEarlierResults() throws {
        if let junit, Self.isFile(junit) { try write(JUnit(Failure(.interrupted, "the run has not ended"))) }
    }

    /// False for a pipe or a terminal, which keep nothing.
    private static func isFile(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG
    }

    /// Writes an error as the result of a chaos command with `--junit`. It reads the arguments itself, because they may
    /// be what is wrong.
    static func write(_ failure: Failure, forCommand arguments: [String]) {
        let words = arguments.prefix { $0 != "--" }.flatMap {
            $0.hasPrefix("--junit=") ? ["--junit", String($0.dropFirst("--junit=".count))] : [$0]
        }
        guard words.first == "chaos", !words.contains("--dry-run"),
            let path = words.drop(while: { $0 != "--junit" }).dropFirst().first, !path.hasPrefix("-")
        else { return }
        // A slip such as `--junit scenario.yaml` must not cost the user a file.
        if isFile(path), let text = FileStore.read(path), !text.isEmpty, !text.contains("<testsuite") { return }
        try? OutputFile.write(JUnit(failure).xml, to: path, isPublic: true)
    }

    func write(_ results: JUnit) throws {
        if let junit { try OutputFile.write(results.xml, to: junit, isPublic: true) }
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
