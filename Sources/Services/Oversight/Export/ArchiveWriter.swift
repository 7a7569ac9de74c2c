import Glibc
import NIOPosix
import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import Synchronization

/// Writes an archive, and has its lock while it exists. After an error, make a new one: it undoes what is half done.
///
/// One task may `write` while another one does `check`. Checking a large window takes too long for the feed to wait.
package final class ArchiveWriter: Sendable {
    let folder: ArchiveFolder
    let duckDB: DuckDB
    private let lock: Int32
    private let state: Mutex<(cursor: FeedCursor, checked: WindowID, gaps: [Gap])>
    /// Orders the writes of `cursor` and `gaps`. Tasks must not wait for a sync, so it is not the lock of `state`.
    private let storing = Mutex(())

    /// All outcomes before this cursor are stored in the archive's parts.
    package var cursor: FeedCursor { state.withLock { $0.cursor } }
    /// Each window up to this one has a manifest or a gap.
    package var checked: WindowID { state.withLock { $0.checked } }
    package var gaps: [Gap] { state.withLock { $0.gaps } }

    /// DuckDB needs memory for each part that it writes at the same time.
    private static let partsOfOneProcess = 256

    /// Opens an archive, or makes a new one.
    ///
    /// - Parameter start: the cursor of a new archive. An old one must be of the same cluster.
    package init(folder path: String, start: FeedCursor, duckDB: DuckDB) async throws {
        let folder = ArchiveFolder(path)
        try folder.makeFolder("")
        self.folder = folder
        self.duckDB = duckDB.working(in: folder)
        lock = open(folder["lock"], O_RDWR | O_CREAT | O_CLOEXEC, 0o666)
        let code = errno
        state = Mutex((start, .zero, []))
        guard lock >= 0 else { throw folder.failure("create", "lock", code) }
        guard flock(lock, LOCK_EX | LOCK_NB) == 0 else {
            throw Failure(.archive, "another exporter writes to \(path): stop it, or give another --archive")
        }
        let progress = try folder.load(ExportProgress.self, from: "cursor")
        try? folder.remove("staging")
        guard let progress else {
            try await create()
            return
        }
        guard let stored = FeedCursor(progress.cursor), stored.cluster == start.cluster else {
            throw Failure(.archive, "\(path) has the archive of another cluster: move it, or give --archive")
        }
        folder.makePrivate()
        let gaps = try folder.load([Gap].self, from: "gaps") ?? []
        state.withLock { $0 = (stored, progress.checked, gaps) }
        // A crash came between these parts and their cursor. The feed sends their outcomes again.
        for part in try folder.uncheckedParts(at: progress).unconfirmed { try folder.remove(part) }
        for (window, parts) in try folder.numbered(WindowID.self, in: "payments") where window > checked {
            try folder.sync(parts)
        }
    }

    deinit {
        // A child that is just being started shares the descriptor, so closing alone may not release the lock.
        flock(lock, LOCK_UN)
        close(lock)
    }

    private func create() async throws {
        guard try folder.names(in: "payments").isEmpty else {
            throw Failure(.archive, "\(folder["cursor"]) is missing: restore it, or give another --archive")
        }
        let staging = try Staging(in: folder)
        var queries = Columns.tables.mapValues { Self.rows($0.reading("/dev/null"), of: .zero) }
        queries["outcomes"] = Columns.outcomes.reading("/dev/null")
        _ = try await duckDB.run(Staging.settings + queries.map { staging.copy($1, to: $0) }.joined())
        try await publish(queries.keys.map { ("\(staging.path)/\($0)", "schema/\($0).parquet") }, from: staging)
        try await store()
    }

    static func part(named name: String) -> (shard: ShardID, first: Ordinal)? {
        guard let match = name.wholeMatch(of: /shard-(\d+)-(\d+)\.parquet/), let shard = UInt16(match.1),
            let first = UInt64(match.2)
        else { return nil }
        return (ShardID(shard), Ordinal(first))
    }

    /// Writes a part for each shard and window, usually all with one process. Then it stores the cursor.
    package func write(_ batch: OutcomeBatch) async throws {
        let start = cursor
        let next = checked.next
        var windows = batch.rows.keys.sorted()[...]
        for window in windows where window < next { try await addGap(window...window, "outcomes came after its check") }
        if let last = batch.expiredThrough {
            try await addGap(next...max(next, last), "outcomes may be missing: the cluster no longer kept their day")
        }
        while case let some = windows.prefix(max(1, Self.partsOfOneProcess / start.shardCount)), !some.isEmpty {
            windows.removeFirst(some.count)
            let staging = try Staging(in: folder)
            let sql = staging.copy(Columns.outcomes.reading("/dev/stdin"), to: "parts", by: "settlement_window, shard")
            try await duckDB.run(["-csv", "-c", Staging.settings + sql], input: some.flatMap { batch.rows[$0]! }) { _ in
            }
            let moves = try staging.parts(in: "parts").map { window, shard, path in
                (path, "\(ArchiveFolder.parts(window))/shard-\(shard)-\(start[shard]).parquet")
            }
            try await publish(moves, from: staging)
        }
        if batch.cursor != start { try await store(cursor: batch.cursor) }
    }

    /// Replaces the present participants and merchants, which rules and traces need before a window is complete.
    package func write(directory state: NetworkState) async throws {
        let staging = try Staging(in: folder)
        let tables = state.tables.filter { Archive.directoryTables.contains($0.key) }
        let copies = try tables.map { name, rows in
            staging.copy(Self.rows(try staging.query(name, rows: rows, file: name), of: .zero), to: name)
        }
        _ = try await duckDB.run(Staging.settings + copies.joined())
        try await publish(tables.keys.map { ("\(staging.path)/\($0)", ArchiveFolder.directory($0)) }, from: staging)
    }

    /// A query with the column that all tables begin with.
    static func rows(_ query: String, of window: WindowID) -> String {
        "SELECT \(window)::BIGINT AS settlement_window, * FROM (\(query))"
    }

    func addGap(_ windows: ClosedRange<WindowID>, _ reason: String) async throws {
        state.withLock { state in
            for window in windows.lowerBound.through(windows.upperBound) { state.gaps.add(window, reason) }
        }
        try await onThread { [self] in try storing.withLock { _ in try folder.store(gaps, as: "gaps") } }
    }

    func store(cursor: FeedCursor? = nil, checked: WindowID? = nil) async throws {
        try await onThread { [self] in
            try storing.withLock { _ in
                let cursor = cursor ?? self.cursor
                let checked = checked ?? self.checked
                try folder.store(ExportProgress(cursor: cursor.description, checked: checked), as: "cursor")
                state.withLock {
                    $0.cursor = cursor
                    $0.checked = checked
                }
            }
        }
    }

    /// Moves staged files into the archive.
    func publish(_ moves: [(String, String)], from staging: Staging) async throws {
        try await onThread { [folder] in try withExtendedLifetime(staging) { try folder.publish(moves) } }
    }

    func onThread(_ body: @escaping @Sendable () throws -> Void) async throws {
        // The pool keeps its closure for a moment after the caller has resumed. If that closure still held `body`, it
        // would keep this writer alive, and the next writer would find the archive locked.
        let pending = Mutex(Optional(body))
        try await NIOThreadPool.singleton.runIfActive { try pending.withLock { $0.take() }?() }
    }
}
