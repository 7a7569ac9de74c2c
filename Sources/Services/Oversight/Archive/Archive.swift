import FoundationEssentials
import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanText

/// The exported files, for reading. SQL sees the views of `cluster/oversight/views/duckdb.sql`. They show the windows
/// that were complete and undamaged when this value was made.
package struct Archive: Sendable {
    /// The tables that are stored with each window.
    package static let tables = ["reports", "positions", "participants", "merchants"]

    /// An absolute path.
    package let folder: String
    package let duckDB: DuckDB
    /// Ascending.
    package private(set) var completeWindows: [WindowID] = []
    /// The gaps of the archive. Every result that is shown must mention them.
    package private(set) var gaps: [Gap]
    /// The number of outcomes in the complete windows.
    package private(set) var outcomeCount = 0
    /// DuckDB writes to temporary files what does not fit.
    package var memoryLimit = "1500MB"
    private var manifests: [Manifest] = []
    private let lostParts: [String]
    package let cluster: ClusterID?

    /// - Parameter hashesAll: otherwise only files are hashed that were touched after their manifest.
    package init(folder path: String, hashesAll: Bool = false) throws {
        let files = ArchiveFolder(path)
        guard let progress = try files.load(ExportProgress.self, from: "cursor") else {
            throw Failure(.notFound, "no archive in \(path): run 'suanpan oversight export --once', or give --archive")
        }
        folder = files.path
        duckDB = try DuckDB()
        cluster = ClusterID(String(progress.cursor.prefix(32)))
        lostParts = try files.numbered(Epoch.self, in: "lost").flatMap { _, epoch in
            try files.names(in: epoch).filter { $0.hasSuffix(".parquet") }.map { "\(epoch)/\($0)" }
        }
        gaps = try files.load([Gap].self, from: "gaps") ?? []
        let known = gaps
        for window in WindowID(1).through(progress.checked) {
            guard let manifest = try? files.load(Manifest.self, from: ArchiveFolder.manifest(window)) else {
                let isKnown = known.contains { ($0.first...$0.last).contains(window) }
                if !isKnown { gaps.add(window, "the manifest is missing or damaged") }
                continue
            }
            if let damage = manifest.damage(in: files, hashesAll: hashesAll) {
                gaps.add(window, damage)
            } else {
                manifests.append(manifest)
                completeWindows.append(window)
                outcomeCount += manifest.outcomes
            }
        }
    }

    /// The absolute paths of the files behind a view: `outcomes`, `lost`, or one of `tables`. Participants and
    /// merchants are those of the newest window. The first file is empty, and gives the columns their types.
    package func files(of view: String) -> [String] {
        if view == "lost" { return (["schema/outcomes.parquet"] + lostParts).map { "\(folder)/\($0)" } }
        let shown = view == "participants" || view == "merchants" ? manifests.suffix(1) : manifests[...]
        let paths = shown.flatMap(\.files).map(\.path)
            .filter { view == "outcomes" ? $0.hasPrefix("payments/") : $0.hasSuffix("/\(view).parquet") }
        return (["schema/\(view).parquet"] + paths).map { "\(folder)/\($0)" }
    }

    /// Makes the views. After it, SQL reaches no file outside the folder, and cannot change a setting.
    package var preamble: String {
        let lists = (["outcomes", "lost"] + Self.tables).map {
            "SET VARIABLE \($0) = [\(files(of: $0).map(DuckDB.literal).joined(separator: ", "))];\n"
        }
        let spill = FileManager.default.temporaryDirectory.path + "/suanpan-duckdb-\(UUID())"
        return lists.joined() + Embedded.text("oversight/views/duckdb.sql") + """
            SET memory_limit = \(DuckDB.literal(memoryLimit));
            SET temp_directory = \(DuckDB.literal(spill));
            SET allowed_directories = [\(DuckDB.literal(folder))];
            .safe_mode

            """
    }

    /// Runs statements, of which only the last may return rows. The keys of a row are the names of its columns.
    ///
    /// `HUGEINT`, `DECIMAL` and `UBIGINT` come as strings, so cast a sum to `BIGINT`. A list comes as an array.
    package func query<Row: Decodable>(_ sql: String, as type: Row.Type = Row.self) async throws -> [Row] {
        let output = try await duckDB.run(preamble + sql, format: "-json")
        return output.isEmpty ? [] : try JSON.decode([Row].self, from: output)
    }

    /// The ledger time of the last outcome in a complete window. The archive says nothing about later payments.
    package func completeUntil() async throws -> WallTime? {
        try await query("SELECT epoch_us(max(time)) AS time FROM outcomes", as: [String: WallTime?].self)
            .first?["time"] ?? nil
    }

    /// CSV with a header. NULL is an empty field.
    package func csv(_ sql: String) async throws -> String {
        var output: [UInt8] = []
        try await run(sql, arguments: ["-csv", "-nullvalue", ""]) { output += $0 }
        return String(decoding: output, as: UTF8.self)
    }

    /// Passes DuckDB's output to `receive` as it comes.
    ///
    /// - Parameter arguments: DuckDB's flags for the format.
    package func run(_ sql: String, arguments: [String], receive: ([UInt8]) throws -> Void) async throws {
        try await duckDB.run(arguments, input: [Array((preamble + sql).utf8)], receive: receive)
    }
}
