import ArgumentParser
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanGatewayModel
import SuanpanOversight
import SuanpanText

struct OversightReport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "report", abstract: "Write the regulator's reports, as CSV files and as one HTML page.",
        discussion: """
            The open cases come first. They and the trace may be provisional; all else is from complete windows.

            The reports show reserves, large values, cross-border flows, the success rate, rejections, recovered \
            purchases and signed agreements. Payment institutions declare what they owe their customers in CSV \
            files, with the columns participant, day, currency and owedDecimal. Put these into the archive's folder \
            'declarations'.

            Exit code 4: the report is written, but lacks a window, or a declaration that has an error.

            Example:
              suanpan oversight report --out report
            """)
    @OptionGroup var archive: ArchiveOptions
    @Option(help: "The folder for the files.", completion: .directory) var out = "report"
    @Option(help: "Only this business day, as YYYYMMDD (default: all).") var day: BusinessDay?
    @Option(help: ArgumentHelp("Draw the trace of this stolen payment. Repeat it for more.", valueName: "id"))
    var trace: [PaymentID] = []
    @OptionGroup(title: "Trace") var bounds: TraceOptions
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        let page: String
        let completeUntil: WallTime?
        let gaps: [Gap]
        let declarationErrors: [String]
        /// The number of rows, keyed by the name of the CSV file.
        let rows: [String: Int]
    }

    func run() async throws {
        let archive = try archive.openQuietly()
        let isTraced = !trace.isEmpty || bounds.caseNumber != nil
        let trace = isTraced ? try await bounds.trace(trace, in: Archive(folder: archive.folder, scope: .all)) : nil
        try FileStore.makeDirectory(out)
        let report = try await Report(of: archive.mergingSmallParts(), day: day)
        for (name, csv) in report.csvFiles { try OutputFile.write(csv, to: "\(out)/\(name)") }
        let result = Result(
            page: "\(out)/report.html", completeUntil: report.completeUntil, gaps: report.gaps,
            declarationErrors: report.declarations.errors.map(\.description),
            rows: Dictionary(uniqueKeysWithValues: report.sections.map { ("\($0.name).csv", $0.rows.count) }))
        try OutputFile.write(report.html(trace: trace), to: result.page)
        let figures = Table(rows: report.figures.map { [$0.name, $0.value] }, right: [1])
        let notes = report.warnings.map { "incomplete: \($0)" } + ["written: \(result.page), and CSV files beside it"]
        output.render(result, text: "\(report.coverage)\n\n\(figures.text)\n" + notes.joined(separator: "\n"))
        if !report.warnings.isEmpty { throw ExitCode(ExitStatus.degraded) }
    }
}
