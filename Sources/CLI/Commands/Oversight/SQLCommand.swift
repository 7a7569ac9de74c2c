import ArgumentParser
import Glibc
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanText

struct SQLCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sql", abstract: "Query the archive with SQL, or open DuckDB's shell on it.",
        discussion: """
            The views are outcomes, payments, reports, positions, participants and merchants. They show the complete \
            windows. Amounts are in minor units. SQL reaches no file outside the archive. A query is one SELECT, and \
            changes nothing. In the shell, COPY can overwrite the archive's files.

            Examples:
              suanpan oversight export --once
              suanpan oversight sql 'SELECT outcome, count(*) FROM outcomes GROUP BY ALL'
              suanpan oversight sql 'DESCRIBE payments'
            """)
    @Argument(help: "The query. Without one, the shell opens.") var query: String?
    @Flag(help: "Print CSV.") var csv = false
    @Flag(help: "Also read the windows that are not complete yet, as rules and traces do.") var provisional = false
    @Flag(help: "Check the SHA-256 of all files first, and not only of those that were touched.") var verify = false
    @OptionGroup var options: ArchiveOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        guard !csv || !output.json else { throw Failure.usage("give --csv or --json, not both") }
        let archive = try options.open(provisional ? .all : .complete, hashesAll: verify)
        if archive.completeWindows.isEmpty, !provisional {
            Terminal.note("no window is complete yet: give --provisional, or wait for a cut-off and export")
        }
        let format = csv ? ["-csv", "-nullvalue", ""] : output.json ? ["-json"] : []
        guard let query else { try openShell(on: archive, format) }
        let sql = Archive.readOnly(query)
        var formulas = CSVFormulaFilter()
        try await archive.run(sql, arguments: format.isEmpty ? ["-box"] : format) {
            Terminal.out(lines: csv ? formulas.filtered($0) : $0)
        }
    }

    /// DuckDB replaces this process, so that it has the terminal and Ctrl-C for itself.
    private func openShell(on archive: Archive, _ format: [String]) throws -> Never {
        guard let script = tmpfile(), fputs(archive.preamble, script) >= 0, fflush(script) == 0 else {
            throw Failure.file(path: "a temporary file", action: "write", code: errno)
        }
        guard chdir(archive.folder) == 0 else { throw Failure.file(path: archive.folder, action: "open", code: errno) }
        var none = sigset_t()
        pthread_sigmask(SIG_SETMASK, &none, nil)
        setenv("DUCKDB_AGENT_MODE", "0", 1)
        // The program from pip is a wrapper, whose child does not inherit the descriptor.
        let arguments = [archive.duckDB.path, "-init", "/proc/\(getpid())/fd/\(fileno(script))"] + format
        execv(archive.duckDB.path, arguments.map { strdup($0) } + [nil])
        throw Failure.file(path: archive.duckDB.path, action: "run", code: errno)
    }
}
