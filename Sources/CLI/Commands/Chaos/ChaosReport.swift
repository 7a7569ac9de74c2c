import ArgumentParser
import SuanpanCommandSupport
import SuanpanExperiments

/// Renders earlier measurements again, without a cluster.
struct ChaosReport: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Render the HTML report of an earlier run, or compare two runs.",
        discussion: """
            A run is a directory of 'suanpan chaos run', or a result of 'suanpan plan'. Name two runs to compare \
            them. These may also be results of 'suanpan bench --json'.

            Examples:
              suanpan chaos run --seed 19 --for 10s --rate 2000 --out run-19
              suanpan chaos report run-19 --out report.html
            """)
    @Argument(help: "One run, or two: first the old one, then the new one.", completion: .file())
    var runs: [String]
    @Option(
        name: .shortAndLong, help: "The HTML file to write; '-' = standard output.",
        completion: .file(extensions: ["html"]))
    var output = "report.html"

    func run() throws {
        guard runs.count <= 2 else { throw Failure.usage("\(runs.count) runs: name one, or two to compare them") }
        if output != "-" { try OutputFile.requireWritable(output, flag: "output") }
        let page = try page()
        if output == "-" { return Terminal.out(page) }
        try OutputFile.write(page, to: output)
        Terminal.note("written: \(output)")
    }

    private func page() throws -> String {
        let files = try runs.map { try RunFile(path: $0) }
        if files.count == 2 {
            let comparison = RunComparison(old: files[0], new: files[1])
            if output != "-" { Terminal.out(comparison.text) }
            return comparison.html
        }
        if let plan = files[0].plan { return PlanPage.html(plan, plan.requirements) }
        let runs = files[0].runs
        guard runs.count == 1 else {
            throw Failure.usage("a benchmark has no report of its own: name a second result to compare it with")
        }
        return ReportPage.html(runs[0], Evaluation(runs[0]))
    }
}
