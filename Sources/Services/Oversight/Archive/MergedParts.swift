import FoundationEssentials
import Glibc
import SuanpanCommandSupport

/// A copy of an archive's small parts in one Parquet file.
///
/// DuckDB opens every file again for each mention of a view, and a rule has many mentions. Opening a small part
/// costs far more than reading its rows. The copy has no name in the temporary folder, so not even a kill leaves it.
final class MergedParts: Sendable {
    /// The size up to which a copy of a part costs less than a rule's repeated opening of it.
    private static let largestPartBytes: Int = 128 << 10
    /// The number of parts from which a copy saves more than its DuckDB process costs.
    private static let fewestParts: Int = 20
    /// The bound on the copied parts, and so on the temporary file.
    private static let mostBytes: Int = 4 << 30

    /// The relative paths of the parts that are in the copy.
    let parts: Set<String>
    private let descriptor: Int32

    /// The path by which a child process opens the copy.
    var path: String { "/proc/\(getpid())/fd/\(descriptor)" }

    /// `nil` if too few of the parts are small.
    init?(_ all: [String], in folder: ArchiveFolder, with duckDB: DuckDB) async throws {
        var room: Int = Self.mostBytes
        let small: [String] = all.filter { part in
            guard let bytes = folder.status(part)?.bytes, bytes <= min(Self.largestPartBytes, room) else {
                return false
            }
            room -= bytes
            return true
        }
        guard small.count >= Self.fewestParts else { return nil }
        let name: String = FileManager.default.temporaryDirectory.path + "/suanpan-parts-\(UUID())"
        let file: Int32 = open(name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw Failure.file(path: name, action: "create", code: errno) }
        unlink(name)
        descriptor = file
        parts = Set(small)
        _ = try await duckDB.run(
            """
            \(Staging.settings)SET preserve_insertion_order = false;
            COPY (FROM read_parquet(\(DuckDB.list(small)), hive_partitioning = false))
            TO '\(path)' (\(Staging.format), USE_TMP_FILE false);
            """)
    }

    deinit { close(descriptor) }
}
