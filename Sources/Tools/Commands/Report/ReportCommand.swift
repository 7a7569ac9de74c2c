import ArgumentParser
import CommandSupport
import Experiments
import Glibc
import LocalCluster

/// Renders earlier measurements again, without a cluster.
struct ReportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Render the HTML report of an earlier run, or compare two runs.",
        discussion: """
            A run is a directory of 'suanpan chaos run', or a file with the output of 'suanpan bench --json'. Name \
            two runs to compare them.

            Examples:
              suanpan chaos run --seed 19 --duration 10s --rate 2000 --out run-19
              suanpan report run-19 --output report.html
            """)
    @Argument(help: "One run, or two of the same kind: first the old one, then the new one.", completion: .file())
    var runs: [String]
    @Option(
        name: .shortAndLong, help: "The HTML file to write; '-' = standard output.",
        completion: .file(extensions: ["html"]))
    var output = "report.html"

    func run() throws {
        guard runs.count <= 2 else { throw FlagError("\(runs.count) runs: name one, or two to compare them") }
        if output != "-" { try LoadSetup.requireWritable(output, flag: "output") }
        let page = try page()
        if output == "-" { return Terminal.out(page) }
        try LoadSetup.write(page, to: output)
        Terminal.note("written: \(output)")
    }

    private func page() throws -> String {
        let directories = runs.filter { FileStore.names($0) != nil }
        if directories.isEmpty {
            let files = try runs.map { try Self.file($0) }
            return files.count == 1 ? BenchPage.html(files[0]) : BenchPage.html(old: files[0], new: files[1])
        }
        guard directories.count == runs.count else {
            throw FlagError(
                "\(directories[0]) is a directory, and the other run is a file: compare two directories of "
                    + "'suanpan chaos run', or two results of 'suanpan bench --json'")
        }
        let records = try runs.map { try RunFolder(path: $0).read() }
        let evaluations = records.map { Evaluation($0) }
        return records.count == 1
            ? ReportPage.html(records[0], evaluations[0]) : ComparisonPage.html(evaluations[0], evaluations[1])
    }

    private static func file(_ path: String) throws -> BenchFile {
        guard let text = FileStore.read(path) else {
            throw FlagError(
                "\(path) cannot be read: \(String(cString: strerror(errno))). Name a directory of 'suanpan chaos run', "
                    + "or a result of 'suanpan bench --json'")
        }
        return try BenchFile(text, path: path)
    }
}
