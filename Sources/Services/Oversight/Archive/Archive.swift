import FoundationEssentials
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanText

/// The exported files, for reading. SQL sees the views of `cluster/oversight/views/duckdb.sql`. They show the files
/// that were in the scope, and undamaged, when this value was made.
package struct Archive: Sendable {
    package enum Scope: Hashable, Sendable {
        case complete
        /// Also the windows that are not compared with their reports yet. Their outcomes are provisional.
        case all
        /// Like `all`, but only the parts that the exporter has written since this time.
        case written(since: WallTime)
    }

    /// What the view `outcomes` has. The times are ledger times, and `nil` if there is no such outcome.
    package struct Extent: Decodable, Sendable {
        package let outcomes, provisional: Int
        package let firstProvisional, last: WallTime?
        /// The shards whose last outcome is more than a minute before `last`.
        package let silentShards: [ShardID]
    }

    /// The tables that are stored with each window.
    package static let tables = ["reports", "positions", "participants", "merchants"]
    static let directoryTables = ["participants", "merchants"]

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
    private var parts: [String] = []
    private var merged: MergedParts?
    private let lostParts: [String]
    /// The outcomes of later windows are provisional.
    let checked: WindowID
    let scope: Scope
    package let cluster: ClusterID?

    /// - Parameter hashesAll: otherwise only files are hashed that were touched after their manifest.
    package init(folder path: String, scope: Scope = .complete, hashesAll: Bool = false) throws {
        let files = ArchiveFolder(path)
        guard let progress = try files.load(ExportProgress.self, from: "cursor") else {
            throw Failure(.notFound, "no archive in \(path): run 'suanpan oversight export --once', or give --archive")
        }
        folder = files.path
        checked = progress.checked
        self.scope = scope
        duckDB = try DuckDB().working(in: files)
        cluster = ClusterID(String(progress.cursor.prefix(32)))
        lostParts = try files.numbered(Epoch.self, in: "lost").flatMap { _, epoch in
            try files.names(in: epoch).filter { $0.hasSuffix(".parquet") }.map { "\(epoch)/\($0)" }
        }
        gaps = try files.load([Gap].self, from: "gaps") ?? []
        let known = gaps
        func isInScope(_ file: String) -> Bool {
            guard case .written(let since) = scope else { return true }
            return files.status(file)?.changed ?? .zero >= .microseconds(since.rawValue)
        }
        for window in WindowID(1).through(progress.checked) where isInScope(ArchiveFolder.manifest(window)) {
            guard let manifest = try files.intactManifest(of: window) else {
                let isKnown = known.contains { ($0.first...$0.last).contains(window) }
                if !isKnown { gaps.add(window, "the manifest is missing or damaged") }
                continue
            }
            if let damage = try manifest.damage(in: files, hashesAll: hashesAll) {
                gaps.add(window, damage)
            } else {
                parts += manifest.files.map(\.path).filter { $0.hasPrefix("payments/") && isInScope($0) }
                completeWindows.append(window)
                outcomeCount += manifest.outcomes
            }
        }
        if scope != .complete { parts += try files.uncheckedParts(at: progress).confirmed.filter(isInScope) }
    }

    /// The relative paths of the files behind a view: `outcomes`, `lost`, or one of `tables`. Participants and
    /// merchants are the newest in the scope. The first file is empty, and gives the columns their types.
    package func files(of view: String) -> [String] {
        if view == "lost" { return ["schema/outcomes.parquet"] + lostParts }
        var paths = view == "outcomes" ? parts : completeWindows.map { "\(ArchiveFolder.tables($0))/\(view).parquet" }
        if Self.directoryTables.contains(view) {
            let present = ArchiveFolder.directory(view)
            paths = scope != .complete && ArchiveFolder(folder).status(present) != nil ? [present] : paths.suffix(1)
        }
        return ["schema/\(view).parquet"] + paths
    }

    /// The same archive, for a caller with many queries: its small parts are read once, now.
    package func mergingSmallParts() async throws -> Archive {
        var copy: Archive = self
        // If the copy fails, the queries read the parts themselves, and report any that is unreadable.
        copy.merged = try? await MergedParts(parts, in: ArchiveFolder(folder), with: duckDB)
        try Task.checkCancellation()
        return copy
    }

    /// Makes the views, if DuckDB runs in the folder. Then SQL reaches only the archive, and cannot change a setting.
    package var preamble: String {
        let copies: [String] = merged.map { [$0.path] } ?? []
        let lists: [String] = (["outcomes", "lost"] + Self.tables).map { view in
            var paths: [String] = files(of: view)
            if view == "outcomes", let merged { paths = copies + paths.filter { !merged.parts.contains($0) } }
            return "SET VARIABLE \(view) = \(DuckDB.list(paths));\n"
        }
        let spill = FileManager.default.temporaryDirectory.path + "/suanpan-duckdb-\(UUID())"
        let views = Embedded.text("oversight/views/duckdb.sql") + Embedded.text("oversight/views/verified.sql")
        // DuckDB would take its time zone and its calendar from the host.
        return lists.joined() + views + """
            SET TimeZone = 'UTC';
            SET Calendar = 'gregorian';
            SET memory_limit = \(DuckDB.literal(memoryLimit));
            SET temp_directory = \(DuckDB.literal(spill));
            SET allowed_directories = ['.'];
            SET allowed_paths = \(DuckDB.list(copies));
            .safe_mode

            """
    }

    /// Runs statements, of which only the last may return rows. The keys of a row are the names of its columns.
    ///
    /// `HUGEINT`, `DECIMAL` and `UBIGINT` come as strings, so cast a sum to `BIGINT`. A list comes as an array.
    package func query<Row: Decodable>(_ sql: String, as type: Row.Type = Row.self) async throws -> [Row] {
        var output: [UInt8] = []
        try await run(sql, arguments: ["-json"]) { output += $0 }
        return output.isEmpty ? [] : try JSON.decode([Row].self, from: output)
    }

    package func extent() async throws -> Extent {
        let sql = """
            SELECT count(*) AS outcomes, count(*) FILTER (settlement_window > \(checked)) AS provisional,
                epoch_us(min(time) FILTER (settlement_window > \(checked))) AS firstProvisional,
                epoch_us(max(time)) AS last,
                ARRAY(SELECT shard FROM outcomes GROUP BY shard
                    QUALIFY max(time) < max(max(time)) OVER () - INTERVAL 1 MINUTE ORDER BY shard) AS silentShards
            FROM outcomes
            """
        return try await query(sql, as: Extent.self)[0]
    }

    /// A query for the rows with these ids. It makes the ids anew, because the view would make one for every row.
    static func rows(of view: String, with ids: [TransactionID]) -> String {
        let sequences = ids.map { "\($0.sequence)" }.joined(separator: " ")
        let texts = ids.map { "\($0)" }.joined(separator: " ")
        return """
            FROM (SELECT * REPLACE (concat_ws('-', debtor, instructing, strftime(day, '%Y%m%d'), sequence) AS id)
                FROM \(view) WHERE sequence IN (SELECT TRY_CAST(unnest(string_split('\(sequences)', ' ')) AS BIGINT)))
            WHERE id IN (SELECT unnest(string_split('\(texts)', ' ')))
            """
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
        defer { withExtendedLifetime(merged) {} }
        try await duckDB.run(arguments, input: [Array((preamble + sql).utf8)], receive: receive)
    }
}
