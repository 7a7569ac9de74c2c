/// An index in a SQLite file for keys that are hashes. An ordinary index would write a page for each of them.
///
/// ```
///  add ──▶ NAME_log, one row for each call ──▶ a sweep in the order of the keys ──▶ NAME, a B-tree
/// ```
/// A sweep begins when the log is long, and each `add` does a small part of it. So many entries share a page's write,
/// and no commit is long. A look-up reads the B-tree and a copy of the log in memory.
///
/// The file has all state, so several processes may share it. Each call belongs in a transaction. After a rollback,
/// make a new index.
package final class DeferredIndex {
    package struct Key: Hashable {
        let first, second: Int64

        package init(_ first: UInt64, _ second: UInt64) {
            self.first = Int64(bitPattern: first)
            self.second = Int64(bitPattern: second)
        }
    }

    /// The log has these 32 bytes.
    package struct Entry {
        let key: Key
        let tag: Int64
        /// The value, or its complement if the entry is to be removed.
        var signedValue: Int64

        /// - Parameters:
        ///   - tag: tells the entries of one key apart, for a look-up of some of them.
        ///   - value: names a row, and is not negative.
        package init(_ key: Key, tag: Int64, value: Int64) {
            self.key = key
            self.tag = tag
            signedValue = value
        }

        /// The entry that takes this one out of the B-tree. Look-ups find this one until it is swept.
        package var removal: Entry { Entry(key, tag: tag, value: ~signedValue) }
    }

    /// Positions in the sequence of all entries that were ever added.
    private struct Progress {
        /// The log has the entries `start..<end`.
        var start, end: Int
        /// The sweep covers `start..<sweepEnd`, and has done so many of them.
        var sweepEnd, done: Int
    }

    /// The log in memory. The entries of one key form a chain, the newest first.
    private struct Copy {
        var start = 0
        var entries: [(entry: Entry, older: Int32)] = []
        var newest: [Key: Int32] = [:]
    }

    /// A longer log saves writes in a large B-tree, and takes about 80 bytes of memory for each entry.
    package static let usualLogLength = 200_000
    /// For each added entry, a sweep does so many.
    private static let sweepSpeed = 8

    private let name: String
    private let database: SQLite
    private let logLength: Int
    private var copy = Copy()
    private var sweep: (range: Range<Int>, entries: [Entry]) = (0..<0, [])

    package static func tables(_ name: String) -> [String] {
        [
            """
            CREATE TABLE IF NOT EXISTS \(name) (first, second, tag, value,
                PRIMARY KEY (first, second, tag, value)) WITHOUT ROWID
            """,
            "CREATE TABLE IF NOT EXISTS \(name)_log (until INTEGER PRIMARY KEY, entries)",
            "CREATE TABLE IF NOT EXISTS \(name)_sweep AS SELECT 0 AS start, 0 AS until, 0 AS done",
        ]
    }

    package init(_ name: String, in database: SQLite, logLength: Int = usualLogLength) {
        self.name = name
        self.database = database
        self.logLength = logLength
    }

    // MARK: - Writing

    package func add(_ entries: [Entry]) throws {
        if entries.isEmpty { return }
        let progress = try progress()
        try entries.withUnsafeBytes {
            try database.statement("INSERT INTO \(name)_log VALUES ($1, $2)").bind(progress.end + entries.count).bind(
                $0
            )
            .run()
        }
        guard progress.sweepEnd > progress.start || progress.end - progress.start >= logLength else { return }
        try sweep(Self.sweepSpeed * entries.count, from: progress)
    }

    /// Sweeps a little, however short the log is. Returns whether more may be left.
    package func sweepSome() throws -> Bool {
        let progress = try progress()
        guard progress.end > progress.start else { return false }
        try sweep(2_000, from: progress)
        // What is added meanwhile can wait, or a busy index would never be done.
        return try self.progress().start == progress.start
    }

    /// Replaces all entries with the rows of a query: key, tag and value.
    package func replaceAll(with query: String, _ parameters: Value...) throws {
        let end = try progress().end
        try database.run("DELETE FROM \(name)")
        _ = try database.run("INSERT OR IGNORE INTO \(name) SELECT * FROM (\(query)) ORDER BY 1, 2, 3, 4", parameters)
        try finishSweep(at: end)
    }

    private func sweep(_ count: Int, from progress: Progress) throws {
        let range = progress.start..<(progress.sweepEnd > progress.start ? progress.sweepEnd : progress.end)
        if sweep.range != range {
            var entries: [Entry] = []
            entries.reserveCapacity(range.count)
            try readLog(range) { entries.append($0) }
            // The sort is stable, so a removal stays behind its entry, and each process gets the same order.
            entries.sort { ($0.key.first, $0.key.second) < ($1.key.first, $1.key.second) }
            sweep = (range, entries)
        }
        let insert = try database.statement("INSERT OR IGNORE INTO \(name) VALUES ($1, $2, $3, $4)")
        let delete = try database.statement("DELETE FROM \(name) WHERE (first, second, tag, value) = ($1, $2, $3, $4)")
        let part = sweep.entries.dropFirst(progress.done).prefix(count)
        for entry in part {
            let value = entry.signedValue
            try (value < 0 ? delete : insert).bind(entry.key.first).bind(entry.key.second).bind(entry.tag)
                .bind(value < 0 ? ~value : value).run()
        }
        guard part.endIndex < sweep.entries.count else { return try finishSweep(at: range.upperBound) }
        try database.run(
            "UPDATE \(name)_sweep SET until = $1, done = $2", Value(range.upperBound), Value(part.endIndex))
    }

    private func finishSweep(at end: Int) throws {
        try database.run("DELETE FROM \(name)_log WHERE until <= $1", Value(end))
        try database.run("UPDATE \(name)_sweep SET start = $1, until = $1, done = 0", Value(end))
        sweep = (0..<0, [])
    }

    // MARK: - Reading

    /// Look-ups, for as long as the transaction lasts and nothing is added.
    package struct Reader {
        fileprivate let index: DeferredIndex
        fileprivate let select: SQLite.Statement

        /// Passes on the tags and values of a key until `body` returns false. Of one tag, higher values come first if
        /// they were added later. An entry may come twice.
        package func forEach(
            of key: Key, tags: ClosedRange<Int64> = .min ... .max, _ body: (Int64, Int64) throws -> Bool
        ) throws {
            var at = index.copy.newest[key] ?? -1
            while at >= 0 {
                let (entry, older) = index.copy.entries[Int(at)]
                if tags.contains(entry.tag), try !body(entry.tag, entry.signedValue) { return }
                at = older
            }
            try select.bind(key.first).bind(key.second).bind(tags.lowerBound).bind(tags.upperBound).run {
                try body($0.integer(0), $0.integer(1))
            }
        }

        /// Passes on each tag of a key once, with its newest value, until `body` returns false. It does not matter
        /// how many values a tag has.
        package func forEachTag(of key: Key, _ body: (Int64, Int64) throws -> Bool) throws {
            var seen: Set<Int64> = []
            var last: Int64?
            var at = index.copy.newest[key] ?? -1
            while at >= 0 {
                let (entry, older) = index.copy.entries[Int(at)]
                if entry.tag != last, seen.insert(entry.tag).inserted, try !body(entry.tag, entry.signedValue) {
                    return
                }
                (last, at) = (entry.tag, older)
            }
            var highest: Int64? = .max
            while let upper = highest.take() {
                try select.bind(key.first).bind(key.second).bind(Int64.min).bind(upper).run { row in
                    let tag = row.integer(0)
                    if try seen.contains(tag) || body(tag, row.integer(1)), tag > .min { highest = tag - 1 }
                    return false
                }
            }
        }

        package func hasKey(beginningWith word: UInt64) throws -> Bool {
            let first = Int64(bitPattern: word)
            let statement = "SELECT tag FROM \(index.name) WHERE first = $1 LIMIT 1"
            return try !index.database.run(statement, Value(first)).isEmpty
                || index.copy.entries.contains { $0.entry.key.first == first }
        }
    }

    package func reader() throws -> Reader {
        let progress = try progress()
        if copy.start != progress.start || copy.start + copy.entries.count > progress.end {
            copy = Copy(start: progress.start)
        }
        try readLog(copy.start + copy.entries.count..<progress.end) { entry in
            let at = Int32(copy.entries.count)
            let older = entry.signedValue < 0 ? nil : copy.newest.updateValue(at, forKey: entry.key)
            copy.entries.append((entry, older ?? -1))
        }
        let select = """
            SELECT tag, value FROM \(name) WHERE first = $1 AND second = $2 AND tag BETWEEN $3 AND $4
            ORDER BY tag DESC, value DESC
            """
        return Reader(index: self, select: try database.statement(select))
    }

    private func progress() throws -> Progress {
        let statement = "SELECT start, (SELECT max(until) FROM \(name)_log), until, done FROM \(name)_sweep"
        guard let row = try database.run(statement).first?.map({ Int($0.integer) }) else { throw damage }
        return Progress(start: row[0], end: max(row[0], row[1]), sweepEnd: row[2], done: row[3])
    }

    private func readLog(_ range: Range<Int>, _ body: (Entry) -> Void) throws {
        if range.isEmpty { return }
        var left = range.count
        let select = try database.statement("SELECT entries FROM \(name)_log WHERE until > $1 AND until <= $2")
        try select.bind(range.lowerBound).bind(range.upperBound).run { row in
            let (bytes, size) = (row.bytes(0), MemoryLayout<Entry>.size)
            for at in 0..<bytes.count / size { body(bytes.loadUnaligned(fromByteOffset: at * size, as: Entry.self)) }
            left -= bytes.count / size
            return true
        }
        guard left == 0 else {
            copy = Copy()
            throw damage
        }
    }

    private var damage: StoreError { StoreError("the index '\(name)' is damaged", isDamage: true) }
}
