import ClearingModel
import Client
import Glibc
import NIOPosix
import SystemPackage
import Text
import Wire

/// Outcomes that wait to be written.
package struct OutcomeBatch: Sendable {
    private(set) var chunks: [[UInt8]] = []
    private(set) var count = 0
    /// The earliest ledger time.
    private(set) var oldest: WallTime?
    /// Where the feed goes on after them.
    package var cursor: FeedCursor

    package init(cursor: FeedCursor) { self.cursor = cursor }

    package mutating func append(_ lines: [FeedLine]) {
        guard let time = lines.first?.decision.ledgerTime else { return }
        let rows = OutcomeRows.csv(lines)
        // Each chunk costs a system call.
        if chunks.last?.count ?? .max < 1 << 16 { chunks[chunks.count - 1] += rows } else { chunks.append(rows) }
        count += lines.count
        oldest = min(oldest ?? time, time)
    }
}

/// Writes an archive, and has its lock while it exists. After an error, make a new one: it undoes what is half done.
package final class ArchiveWriter {
    private let folder: ArchiveFolder
    private let duckDB: DuckDB
    private let lock: FileDescriptor
    /// DuckDB writes here. The child of a killed exporter may still run, so each writer has its own folder.
    private let staging = "staging/\(UInt64.random(in: .min ... .max))"
    /// All outcomes before it are in parts.
    package private(set) var cursor: FeedCursor
    /// Each window up to this one has a manifest or a gap.
    package private(set) var checked: UInt32
    package private(set) var gaps: [Gap] = []

    /// One thread, because the nodes may be on the same machine.
    private static let settings = "SET threads = 1; SET memory_limit = '1GB'; SET temp_directory = '';\n"
    private static let format = """
        FORMAT parquet, PARQUET_VERSION v2, COMPRESSION snappy, DICTIONARY_SIZE_LIMIT 2048, WRITE_BLOOM_FILTER false
        """

    /// Opens an archive, or makes a new one.
    ///
    /// - Parameter start: the cursor of a new archive. An old one must be of the same cluster.
    package init(folder path: String, start: FeedCursor, duckDB: DuckDB) async throws {
        let folder = ArchiveFolder(path)
        (self.folder, self.duckDB, cursor, checked) = (folder, duckDB, start, 0)
        try folder.makeFolder("")
        lock = FileDescriptor(rawValue: open(folder["lock"], O_RDWR | O_CREAT | O_CLOEXEC, 0o666))
        guard lock.rawValue >= 0 else { throw folder.failure("create", "lock", errno) }
        guard flock(lock.rawValue, LOCK_EX | LOCK_NB) == 0 else {
            throw OversightError.invalid("another exporter writes to \(path): stop it, or give another --archive")
        }
        try? folder.remove("staging")
        gaps = try folder.load([Gap].self, from: "gaps") ?? []
        guard let progress = try folder.load(ExportProgress.self, from: "cursor") else {
            try await create()
            return
        }
        guard let stored = FeedCursor(progress.cursor), stored.cluster == start.cluster else {
            throw OversightError.invalid(
                "\(path) is the archive of another cluster: move it, or give another --archive")
        }
        (cursor, checked) = (stored, progress.checked)
        try removeUnconfirmedParts()
    }

    deinit {
        try? folder.remove(staging)
        // A child that is just being started shares the descriptor, so closing alone may not release the lock.
        flock(lock.rawValue, LOCK_UN)
        try? lock.close()
    }

    private func create() async throws {
        guard try folder.names(in: "payments").isEmpty else {
            throw OversightError.invalid("\(folder["cursor"]) is missing: restore it, or give another --archive")
        }
        try folder.makeFolder(staging)
        var queries = Columns.tables.mapValues {
            "SELECT 0::BIGINT AS settlement_window, * FROM (\($0.reading("/dev/null")))"
        }
        queries["outcomes"] = Columns.outcomes.reading("/dev/null")
        _ = try await duckDB.run(Self.settings + queries.map { copy($1, to: "\($0).parquet") }.joined())
        try await publish(queries.keys.map { ("\($0).parquet", "schema/\($0).parquet") })
        try await store(cursor, checked: 0)
    }

    /// A crash came between these parts and their cursor. The feed sends their outcomes again.
    private func removeUnconfirmedParts() throws {
        for window in try folder.windows(in: "payments") where window > checked {
            let parts = ArchiveFolder.parts(window)
            for name in try folder.names(in: parts) {
                guard let match = name.wholeMatch(of: /shard-(\d+)-(\d+)\.parquet/), let shard = UInt16(match.1),
                    let first = UInt64(match.2), first >= cursor[ShardID(shard)].rawValue
                else { continue }
                try folder.remove("\(parts)/\(name)")
            }
            try folder.sync(parts)
        }
    }

    /// Writes a part for each shard and window, all with one process. Then it stores the cursor.
    package func write(_ batch: OutcomeBatch) async throws {
        if batch.count > 0 {
            try folder.makeFolder(staging)
            let sql = copy(Columns.outcomes.reading("/dev/stdin"), to: "parts", by: "settlement_window, shard")
            try await duckDB.run(["-csv", "-c", Self.settings + sql], input: batch.chunks) { _ in }
            var moves: [(String, String)] = []
            for (window, parts) in try partitions(of: "parts") {
                for (shard, part) in try partitions(of: parts) {
                    let first = cursor[ShardID(UInt16(shard))]
                    moves.append((try file(in: part), "\(ArchiveFolder.parts(window))/shard-\(shard)-\(first).parquet"))
                }
            }
            try await publish(moves)
        }
        if batch.cursor != cursor { try await store(batch.cursor, checked: checked) }
    }

    package func addGap(_ windows: ClosedRange<UInt32>, _ reason: String) async throws {
        for window in windows { gaps.add(window, reason) }
        try await onThread { [folder, gaps] in try folder.store(gaps, as: "gaps") }
    }

    /// Gives each of the next windows a manifest, or a gap if its parts differ from its report.
    ///
    /// - Parameter reports: the rows of all shards, for each window; `nil` = the cluster no longer keeps the report.
    /// - Precondition: all outcomes of these windows are written.
    package func check(_ reports: [[SettlementRow]?], state: NetworkState) async throws {
        let windows = Array(zip((checked + 1)..., reports))
        let found = try await compare(windows.compactMap { window, rows in rows.map { (window, $0) } }, state: state)
        for (window, _) in windows {
            if let comparison = found[window], comparison.differing.isEmpty {
                try await writeManifest(window, outcomes: comparison.outcomes)
            } else {
                let reason = found[window].map {
                    "the sums of \($0.differing.count.counted("participant")) differ from the closed report, first "
                        + "those of \($0.differing[0])"
                }
                try await addGap(window...window, reason ?? "the cluster no longer kept the closed report")
            }
        }
        try await store(cursor, checked: checked + UInt32(reports.count))
    }

    private struct Comparison: Decodable {
        var window: UInt32
        var outcomes: Int
        var differing: [UInt32]
    }

    /// Stages the tables of the windows, and adds up what their parts really contain.
    private func compare(
        _ reports: [(window: UInt32, rows: [SettlementRow])], state: NetworkState
    ) async throws -> [UInt32: Comparison] {
        guard !reports.isEmpty else { return [:] }
        try folder.makeFolder(staging)
        var sql = Self.settings
        for (name, rows) in state.tables { sql += try table(name, Columns.tables[name]!, rows) }
        var parts = ["schema/outcomes.parquet"]
        for (window, rows) in reports {
            let fields = rows.map { row -> [Any] in
                [
                    row.participant, Money.letters(row.currency), row.debits, row.credits, row.debitCount,
                    row.creditCount, row.due,
                ]
            }
            sql += try table("reports", Columns.tables["reports"]!, fields, file: "reports-\(window)")
            for name in Archive.tables {
                let query = "SELECT \(window)::BIGINT AS settlement_window, * FROM \(name)"
                sql += copy(query, to: "\(name)-\(window).parquet")
            }
            parts += try self.parts(of: window)
        }
        func list(_ paths: [String]) -> String {
            "read_parquet([\(paths.map { DuckDB.literal(folder[$0]) }.joined(separator: ", "))], hive_partitioning = false)"
        }
        sql += """
            WITH parts AS NOT MATERIALIZED (FROM \(list(parts))),
            pairs AS (SELECT settlement_window, debtor, creditor, sum(amount) AS amount, count(*) AS count FROM parts
                WHERE outcome = 'accepted' AND creditor <> 0 AND amount > 0 GROUP BY ALL),
            sides AS (SELECT settlement_window, participant, debits, credits, debit_count, credit_count
                FROM \(list(reports.map { "\(staging)/reports-\($0.window).parquet" }))
                UNION ALL SELECT settlement_window, debtor, -amount, 0, -count, 0 FROM pairs
                UNION ALL SELECT settlement_window, creditor, 0, -amount, 0, -count FROM pairs),
            differences AS (SELECT settlement_window, participant FROM sides GROUP BY ALL
                HAVING sum(debits) <> 0 OR sum(credits) <> 0 OR sum(debit_count) <> 0 OR sum(credit_count) <> 0)
            SELECT w AS window, (SELECT count(*) FROM parts WHERE settlement_window = w) AS outcomes,
                ARRAY(SELECT participant FROM differences WHERE settlement_window = w ORDER BY 1) AS differing
            FROM unnest(\(reports.map(\.window))) t(w);
            """
        let rows = try JSON.decode([Comparison].self, from: try await duckDB.run(sql, format: "-json"))
        return Dictionary(uniqueKeysWithValues: rows.map { ($0.window, $0) })
    }

    private func writeManifest(_ window: UInt32, outcomes: Int) async throws {
        let tables = Archive.tables.map { ("\($0)-\(window).parquet", "\(ArchiveFolder.tables(window))/\($0).parquet") }
        try await publish(tables)
        try await onThread { [folder, paths = try parts(of: window) + tables.map(\.1)] in
            let files = try paths.map { try Manifest.File($0, in: folder) }
            try folder.store(
                Manifest(window: window, outcomes: outcomes, files: files), as: ArchiveFolder.manifest(window))
        }
    }

    // MARK: - Files

    private func store(_ cursor: FeedCursor, checked: UInt32) async throws {
        let progress = ExportProgress(cursor: cursor.description, checked: checked)
        try await onThread { [folder, staging] in
            try folder.store(progress, as: "cursor")
            try folder.remove(staging)
        }
        (self.cursor, self.checked) = (cursor, checked)
    }

    /// Moves staged files into the archive.
    private func publish(_ moves: [(String, String)]) async throws {
        try await onThread { [folder, staging] in try folder.publish(moves.map { ("\(staging)/\($0)", $1) }) }
    }

    private func onThread(_ body: @escaping @Sendable () throws -> Void) async throws {
        try await NIOThreadPool.singleton.runIfActive(body)
    }

    private func parts(of window: UInt32) throws -> [String] {
        let parts = ArchiveFolder.parts(window)
        return try folder.names(in: parts).filter { $0.hasSuffix(".parquet") }.map { "\(parts)/\($0)" }
    }

    /// The folders `COLUMN=NUMBER` that DuckDB has made in a staged folder.
    private func partitions(of staged: String) throws -> [(number: UInt32, path: String)] {
        try folder.names(in: "\(staging)/\(staged)").map { (UInt32($0.drop { !$0.isNumber }) ?? 0, "\(staged)/\($0)") }
    }

    private func file(in partition: String) throws -> String {
        let names = try folder.names(in: "\(staging)/\(partition)")
        guard names.count == 1 else {
            throw OversightError.duckDB("\(names.count) files for the one part \(partition)")
        }
        return "\(partition)/\(names[0])"
    }

    private func copy(_ query: String, to staged: String, by columns: String? = nil) -> String {
        // With fewer open files than parts, DuckDB would write several files for one part.
        let partitions = columns.map { ", PARTITION_BY (\($0)), WRITE_PARTITION_COLUMNS" } ?? ""
        return (columns == nil ? "" : "SET partitioned_write_max_open_files = 1000;\n")
            + "COPY (\(query)) TO \(DuckDB.literal(folder["\(staging)/\(staged)"])) (\(Self.format)\(partitions));\n"
    }

    /// Stages rows, and returns the statement that loads them. Unlike `CSVWriter`, it leaves names like `=A` alone.
    private func table(_ name: String, _ columns: Columns, _ rows: [[Any]], file: String? = nil) throws -> String {
        let path = "\(staging)/\(file ?? name).csv"
        let lines = rows.map { $0.map { "\"" + "\($0)".replacing("\"", with: "\"\"") + "\"" }.joined(separator: ",") }
        try folder.write(Array(lines.map { $0 + "\n" }.joined().utf8), to: path)
        return "CREATE OR REPLACE TABLE \(name) AS \(columns.reading(folder[path]));\n"
    }
}
