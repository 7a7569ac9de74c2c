import CSuanpanSQLite
import Foundation

/// A connection to one SQLite file with a write-ahead log.
package final class SQLite: Database {
    /// How long another process may keep the file locked, in milliseconds.
    private static let busyTimeout: Int32 = 3_000
    private static let suffixes = ["-wal", "-shm", ""]

    private static let configure: Void = suanpan_sqlite_stop_counting_memory()

    private let path: String
    private var handle: OpaquePointer?
    private var prepared: [String: OpaquePointer] = [:]
    private var hasFailed = false

    /// Opens the file. It makes a missing one, which only its owner can read. It makes no folder, because a process
    /// also opens its files again while somebody removes its workspace.
    ///
    /// - Parameters:
    ///   - setUp: idempotent statements.
    ///   - stamps: whether they give a new file the store version `needed`.
    package init(path: String, setUp: [String], stamps: Bool = true) throws {
        self.path = path
        let folder = URL(filePath: path).deletingLastPathComponent()
        // Closing a descriptor of our own would release the locks that SQLite holds on the file.
        guard mknod(path, S_IFREG | 0o600, 0) == 0 || errno == EEXIST else { throw Self.systemError(path) }
        Self.configure
        try check(sqlite3_open_v2(path, &handle, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nil))
        sqlite3_busy_timeout(handle, Self.busyTimeout)
        let version = try version
        try StoreVersion.require(version, of: path)
        let stamp = version == 0 && stamps && !setUp.isEmpty ? ["PRAGMA user_version = \(StoreVersion.needed)"] : []
        // If two processes set up a new file at once, one of them fails without waiting for the lock.
        sqlite3_busy_timeout(handle, 0)
        for statement in setUp + stamp {
            var result = sqlite3_exec(handle, statement, nil, nil, nil)
            for _ in 0..<Self.busyTimeout / 10 where result == SQLITE_BUSY {
                sqlite3_sleep(10)
                result = sqlite3_exec(handle, statement, nil, nil, nil)
            }
            try check(result)
        }
        sqlite3_busy_timeout(handle, Self.busyTimeout)
        // Whoever has made the file or its folder may not have synced their names yet.
        try Self.sync(folder.path)
        try? Self.sync(folder.deletingLastPathComponent().path)
    }

    deinit {
        for statement in prepared.values { sqlite3_finalize(statement) }
        sqlite3_close(handle)
    }

    package var isUsable: Bool {
        var hasMoved: Int32 = 0
        sqlite3_file_control(handle, "main", SQLITE_FCNTL_HAS_MOVED, &hasMoved)
        return hasMoved == 0 && !hasFailed
    }

    package var isInTransaction: Bool { sqlite3_get_autocommit(handle) == 0 }

    package var lastRowID: Int64 { sqlite3_last_insert_rowid(handle) }

    /// The file's store version; 0 = it is new.
    package var version: UInt64 { get throws { try run("PRAGMA user_version")[0][0].integer } }

    package func stamp(_ version: UInt64) throws { try run("PRAGMA user_version = \(version)") }

    /// Takes the lock for writing before anything is read.
    package func immediateTransaction<Result>(_ body: () throws -> Result) throws -> Result {
        try transaction(beginning: { try run("BEGIN IMMEDIATE") }, body)
    }

    package func run(_ text: String, _ parameters: [Value]) throws -> [[Value]] {
        // Statements with lists come in too many lengths to keep them.
        let isKept = parameters.count <= 16
        var statement = try statement(text, isKept: isKept)
        defer { if !isKept { sqlite3_finalize(statement.handle) } }
        for parameter in parameters {
            switch parameter {
            case .integer(let number): statement = try statement.bind(number)
            case .bytes(let bytes): statement = try statement.bind(bytes)
            }
        }
        var rows: [[Value]] = []
        try statement.run {
            rows.append($0.values)
            return true
        }
        return rows
    }

    /// The statement is valid for as long as this connection is.
    package func statement(_ text: String) throws -> Statement { try statement(text, isKept: true) }

    private func statement(_ text: String, isKept: Bool) throws -> Statement {
        var statement = prepared[text]
        if statement == nil {
            try check(sqlite3_prepare_v2(handle, text, -1, &statement, nil))
            if isKept { prepared[text] = statement }
        }
        return Statement(database: self, handle: statement)
    }

    @discardableResult
    func check(_ result: Int32) throws -> Int32 {
        if result == SQLITE_OK || result == SQLITE_ROW || result == SQLITE_DONE { return result }
        // SQLite takes only ENOSPC for a full disk, and its messages do not name the system's error.
        let code = result == SQLITE_IOERR || result == SQLITE_CANTOPEN ? sqlite3_system_errno(handle) : 0
        hasFailed = result != SQLITE_BUSY && result != SQLITE_FULL && code != EDQUOT
        let cause = code == 0 ? "" : " (\(String(cString: strerror(code))))"
        throw StoreError(
            "\(path): \(String(cString: sqlite3_errmsg(handle)))\(cause)",
            isDamage: result == SQLITE_CORRUPT || result == SQLITE_NOTADB)
    }

    // MARK: - Files

    package static func makeFolder(_ path: String) throws {
        try? FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true, attributes: [.posixPermissions: 0o700])
        guard access(path + "/", X_OK) == 0 else { throw StoreError("cannot make the folder \(path)") }
    }

    /// Whether a database file exists. Throws if that cannot be determined.
    package static func exists(_ path: String) throws -> Bool {
        if access(path, F_OK) == 0 { return true }
        guard errno == ENOENT else { throw systemError(path) }
        return false
    }

    /// Deletes a database with its log.
    package static func delete(_ path: String) throws {
        for suffix in suffixes where unlink(path + suffix) != 0 && errno != ENOENT { throw systemError(path) }
    }

    package static func move(_ path: String, to other: String) throws {
        try delete(other)
        for suffix in suffixes where rename(path + suffix, other + suffix) != 0 && errno != ENOENT {
            throw systemError(path)
        }
    }

    private static func sync(_ folder: String) throws {
        let descriptor = open(folder, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw systemError(folder) }
        defer { close(descriptor) }
        guard fsync(descriptor) == 0 else { throw systemError(folder) }
    }

    package static func systemError(_ path: String) -> StoreError {
        let reason = String(cString: strerror(errno))
        return StoreError("\(path): \(reason)")
    }
}
