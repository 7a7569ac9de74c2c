import ArgumentParser
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanService
import SuanpanSupervisor
import SuanpanText

struct ExportCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export", abstract: "Export all outcomes to Parquet files, until Ctrl-C.",
        discussion: """
            It goes on where it has stopped, also after a crash. Reports see a window when it is closed, and its sums \
            equal the ledger's report. The lag is the time from the oldest outcome of a write until it is on disk.

            Exit codes: 0 done, 1 failed, 4 done, but the archive has gaps.

            Examples:
              suanpan window cut-off
              suanpan oversight export --once
            """)
    @Flag(help: "End when all outcomes so far are exported.") var once = false
    @Option(help: "End when this window is exported.") var untilWindow: WindowID?
    @OptionGroup var options: ArchiveOptions
    @OptionGroup var metrics: MetricsOption
    @OptionGroup var output: OutputOptions

    private struct Line: Encodable {
        let event: String
        var window: WindowID?
        var outcomes: Int?
        var lagSeconds: Double?
        var gap: Gap?
    }

    func run() async throws {
        guard !once || untilWindow == nil else { throw Failure.usage("give --once or --until-window, not both") }
        let client = try options.workspace.admin.asRegulator()
        defer { client.close() }
        try await untilInterrupted {
            let exporter = try await Exporter(client, folder: options.folder, emit: show)
            if !once { Terminal.note("exporting to \(options.folder); Ctrl-C ends it") }
            do {
                let goal: Exporter.Goal? = once ? .present : untilWindow.map { .window($0) }
                try await metrics.serving(
                    { exporter.metrics },
                    while: {
                        ServiceManager.notifyReady()
                        try await exporter.run(until: goal)
                    })
            } catch let error as Failure {
                // Ctrl-C also ends DuckDB.
                if Task.isShuttingDownGracefully { throw CancellationError() }
                if error.code == .archive { throw error }
                throw Failure(
                    error.code,
                    "\(error)\nremove the cause, and export again: it goes on where it stopped")
            }
        }
        // This also finds the files that were lost or damaged after their export.
        guard try options.open().gaps.isEmpty else { throw ExitCode(ExitStatus.degraded) }
        if once { Terminal.note("the archive in \(options.folder) is up to date") }
    }

    private func show(_ event: Exporter.Event) {
        switch event {
        case .written(let outcomes, let lag):
            let seconds = (lag / .seconds(1)).rounded(places: 1)
            output.render(
                Line(event: "written", outcomes: outcomes, lagSeconds: seconds),
                text: "wrote \(outcomes.counted("outcome")), lag \(seconds) s")
        case .complete(let window, let outcomes):
            output.render(
                Line(event: "complete", window: window, outcomes: outcomes),
                text: "window \(window) is complete: \(outcomes.counted("outcome"))")
        case .gap(let gap): output.render(Line(event: "gap", gap: gap), text: "gap in the archive: \(gap)")
        case .lost(let outcomes):
            output.render(
                Line(event: "lost", outcomes: outcomes),
                text: "the cluster was recovered, and has lost \(outcomes.counted("outcome")) of the archive: see the "
                    + "view 'lost'")
        case .waiting(let problem): Terminal.note("waiting for the cluster: \(problem)")
        }
    }
}
