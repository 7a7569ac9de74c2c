import FoundationEssentials
import Glibc
import SuanpanCommandSupport
import Subprocess
import SystemPackage

extension Failure {
    static let duckDBPrefix = "DuckDB: "

    /// DuckDB has refused a statement, or has failed. The text is its own.
    static func duckDB(_ message: String) -> Failure { Failure(.query, duckDBPrefix + message) }
}

/// DuckDB's command-line program. Each call starts one child process, which takes about 50 ms.
package struct DuckDB: Sendable {
    package let path: String
    private var workingDirectory: FilePath?
    /// The user's own settings must not change what a program reads.
    static let plain = ["-no-init", "-batch", "-bail"]
    private static let leastVersion: Int = 2
    private static let remedy: String =
        "run scripts/build/duckdb.sh in the source tree, or pip install 'duckdb-cli>=\(leastVersion)'"

    /// Looks on the PATH, and then for `duckdb/duckdb` in the `.build` folder that has this executable.
    package init(searchPath: String? = ProcessInfo.processInfo.environment["PATH"]) throws {
        var folders = (searchPath ?? "").split(separator: ":").map(String.init)
        if let own = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe"),
            let build = own.ranges(of: "/.build/").last
        {
            folders.append(own[..<build.upperBound] + "duckdb")
        }
        guard let found = folders.map({ "\($0)/duckdb" }).first(where: Self.isProgram) else {
            throw Failure.configuration("no 'duckdb' on the PATH: \(Self.remedy)")
        }
        path = FilePath(FileManager.default.currentDirectoryPath).pushing(FilePath(found)).string
    }

    /// SQL names files by their paths from this folder. In the folder's own path, DuckDB would take `[1]` or `*` for a
    /// pattern, and `day=1` for a column.
    func working(in folder: ArchiveFolder) -> DuckDB {
        var copy = self
        copy.workingDirectory = FilePath(folder.path)
        return copy
    }

    private static func isProgram(_ path: String) -> Bool { access(path, X_OK) == 0 && access(path + "/", F_OK) != 0 }

    /// A string literal of SQL.
    package static func literal(_ text: String) -> String { "'" + text.replacing("'", with: "''") + "'" }

    /// A list of string literals.
    static func list(_ texts: [String]) -> String { "[\(texts.map(literal).joined(separator: ", "))]" }

    /// Runs a script, and returns its output. The script may read and write any file.
    ///
    /// - Parameter format: DuckDB's flag for it, such as `-json` or `-csv`.
    package func run(_ script: String, format: String = "-csv") async throws -> [UInt8] {
        var output: [UInt8] = []
        try await run([format], input: [Array(script.utf8)]) { output += $0 }
        return output
    }

    /// Passes the output to `receive` as it comes. DuckDB must take all input before it writes much.
    func run(_ arguments: [String], input: [[UInt8]], receive: ([UInt8]) throws -> Void) async throws {
        var isSent = true
        let result = try await Subprocess.run(
            .path(FilePath(path)), arguments: Arguments(Self.plain + arguments),
            environment: .inherit.updating(["DUCKDB_AGENT_MODE": "0"]), workingDirectory: workingDirectory,
            input: .inputWriter, output: .sequence, error: .string(limit: 1 << 20)
        ) { process in
            // A write fails if DuckDB has ended early. Then its status and message say why.
            for chunk in input where isSent {
                isSent = (try? await process.standardInputWriter.write(chunk)) == chunk.count
            }
            try await process.standardInputWriter.finish()
            for try await buffer in process.standardOutput { try receive(buffer.withUnsafeBytes { Array($0) }) }
        }
        try Task.checkCancellation()
        guard !result.terminationStatus.isSuccess || !isSent else { return }
        let message = result.standardError.split(separator: "\n").joined(separator: "\n")
        let reason: String = message.isEmpty ? "\(path) has ended: \(result.terminationStatus)" : message
        throw await Failure.duckDB(reason + versionAdvice())
    }

    /// A further line for an error; empty unless the program is too old. Older versions can run some queries.
    private func versionAdvice() async -> String {
        let result = try? await Subprocess.run(
            .path(FilePath(path)), arguments: ["-version"], output: .string(limit: 999))
        guard let version = (result?.standardOutput as String?)?.prefixMatch(of: /v([0-9]+)[0-9.]*/),
            Int(version.1) ?? .max < Self.leastVersion
        else { return "" }
        return "\n\(path) is \(version.0), and Suanpan needs version \(Self.leastVersion) or newer: \(Self.remedy)"
    }
}
