import SuanpanClearingModel
import SuanpanCommandSupport

/// A folder in which DuckDB writes files before they enter the archive. It is removed with this object.
final class Staging: Sendable {
    /// One thread, because the nodes may be on the same machine. With fewer open files than parts, DuckDB would write
    /// several files for one part.
    static let settings = """
        SET threads = 1; SET memory_limit = '1GB'; SET temp_directory = '';
        SET partitioned_write_max_open_files = 10000;

        """
    /// Tokens and digests do not repeat, so dictionaries for them would only cost time.
    static let format: String =
        "FORMAT parquet, PARQUET_VERSION v2, COMPRESSION snappy, DICTIONARY_SIZE_LIMIT 2048, WRITE_BLOOM_FILTER false"

    private let folder: ArchiveFolder
    /// Random, because the child of a killed exporter may still write.
    let path = "staging/\(UInt64.random(in: .min ... .max))"

    init(in folder: ArchiveFolder) throws {
        self.folder = folder
        try folder.makeFolder(path)
    }

    deinit { try? folder.remove(path) }

    /// The statement that writes a Parquet file, or a folder with one for each value of some columns.
    func copy(_ query: String, to name: String, by columns: String? = nil) -> String {
        let partitions = columns.map { ", PARTITION_BY (\($0)), WRITE_PARTITION_COLUMNS" } ?? ""
        return "COPY (\(query)) TO \(DuckDB.literal("\(path)/\(name)")) (\(Self.format)\(partitions));\n"
    }

    /// Stages rows, and returns the query that reads them. Unlike `CSVWriter`, it leaves names like `=A` alone.
    func query(_ table: String, rows: [[Any]], file: String) throws -> String {
        let lines = rows.map { $0.map { "\"" + "\($0)".replacing("\"", with: "\"\"") + "\"" }.joined(separator: ",") }
        try folder.write(Array(lines.map { $0 + "\n" }.joined().utf8), to: "\(path)/\(file).csv")
        return Columns.tables[table]!.reading("\(path)/\(file).csv")
    }

    /// The files that DuckDB has written as `settlement_window=7/shard=3/NAME`.
    func parts(in name: String) throws -> [(window: WindowID, shard: ShardID, path: String)] {
        try folder.numbered(WindowID.self, in: "\(path)/\(name)").flatMap { window, shards in
            try folder.numbered(ShardID.self, in: shards).map { shard, part in
                let files = try folder.names(in: part)
                guard files.count == 1 else { throw Failure.duckDB("\(part) has \(files.count) files, not 1") }
                return (window, shard, "\(part)/\(files[0])")
            }
        }
    }
}
