import SuanpanClearingModel
import SuanpanDigests
import SuanpanSQL

/// The messages of one business day in a SQLite file, or those of all days in PostgreSQL.
protocol MessageTable: AnyObject {
    var database: any Database { get }

    /// Runs `body` in a transaction, and inserts the rows that it returns. A row replaces an older one with its key.
    func insert(_ body: () throws -> [MessageStore.Row]) throws

    /// - Precondition: the keys have one day.
    func bodies(of keys: [MessageKey]) throws -> [[UInt8]?]

    /// The keys with these ids: up to `most` of each id, and about `limit` in all.
    func keys(of ids: [TransactionID], most: Int, limit: Int) throws -> [MessageKey]

    /// Whether a row has the parties and the day of this id.
    func hasAny(like id: TransactionID) throws -> Bool
}

/// The layout of store version 1, which release 0.1.0 shares: a table whose primary key is the message's key.
class KeyedMessageTable: MessageTable {
    static let definition = """
        CREATE TABLE IF NOT EXISTS messages (
            day INTEGER NOT NULL, id BYTEA NOT NULL, digest BYTEA NOT NULL, body BYTEA NOT NULL,
            PRIMARY KEY (day, id, digest))
        """

    let database: any Database

    init(_ database: any Database) { self.database = database }

    func insert(_ body: () throws -> [MessageStore.Row]) throws {
        try database.transaction {
            for row in try body() { try database.run(Self.insertOne, row.key.values + [.bytes(row.bytes)]) }
        }
    }

    private static let insertOne = insertion(rows: 1)

    static func insertion(rows count: Int) -> String {
        let values = (0..<count).map { "(\(MessageStore.list(4, from: 1 + 4 * $0)))" }
        return """
            INSERT INTO messages (day, id, digest, body) VALUES \(values.joined(separator: ", "))
            ON CONFLICT (day, id, digest) DO UPDATE SET body = excluded.body WHERE messages.body <> excluded.body
            """
    }

    func bodies(of keys: [MessageKey]) throws -> [[UInt8]?] {
        let statement = "SELECT body FROM messages WHERE day = $1 AND id = $2 AND digest = $3"
        return try database.transaction { try keys.map { try database.run(statement, $0.values).first?[0].bytes } }
    }

    func keys(of ids: [TransactionID], most: Int, limit: Int) throws -> [MessageKey] {
        let statement = "SELECT id, digest FROM messages WHERE day = $1 AND id = $2 LIMIT $3"
        var keys: [MessageKey] = []
        try database.transaction {
            for id in ids where keys.count < limit {
                keys += try database.run(statement, Value(id.day.rawValue), .bytes(id.bytes), Value(most))
                    .compactMap(MessageKey.init(columns:))
            }
        }
        return keys
    }

    func hasAny(like id: TransactionID) throws -> Bool {
        func bound(_ sequence: UInt64) -> Value {
            .bytes(TransactionID(debtor: id.debtor, instructing: id.instructing, day: id.day, sequence: sequence).bytes)
        }
        let statement = "SELECT id FROM messages WHERE day = $1 AND id BETWEEN $2 AND $3 ORDER BY day, id LIMIT 1"
        return try !database.run(statement, Value(id.day.rawValue), bound(0), bound(TransactionID.maximumSequence))
            .isEmpty
    }
}

/// The same layout in PostgreSQL, where one statement serves many rows.
///
/// Its planner expects one row for a day that it has not analysed, and would scan that day. A lateral join with a
/// limit leaves it no other choice than one look-up in the primary key for each key.
final class ServerMessageTable: KeyedMessageTable {
    override func insert(_ body: () throws -> [MessageStore.Row]) throws {
        try database.transaction {
            // A statement may not have a key twice. And gateways that lock rows in one order cannot deadlock.
            let unique = Dictionary(try body().map { ($0.key.bytes, $0) }) { first, _ in first }
            let sorted = unique.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
            for part in sorted.parts(of: MessageStore.rowsOfStatement) {
                let statement = part.count == MessageStore.rowsOfStatement ? Self.insertMost : nil
                try database.run(
                    statement ?? Self.insertion(rows: part.count), part.flatMap { $0.key.values + [.bytes($0.bytes)] })
            }
        }
    }

    private static let insertMost = insertion(rows: MessageStore.rowsOfStatement)

    override func bodies(of keys: [MessageKey]) throws -> [[UInt8]?] {
        let rows = try database.run(
            """
            SELECT found.* FROM generate_series(1, length($2), 48) AS place, LATERAL (
                SELECT id, digest, body FROM messages
                WHERE day = $1 AND id = substr($2, place, 16) AND digest = substr($2, place + 16, 32) LIMIT 1) AS found
            """, Value(keys[0].id.day.rawValue), .bytes(keys.flatMap(\.bytes)))
        let found = Dictionary(rows.map { (MessageKey(columns: $0), $0[2].bytes) }) { first, _ in first }
        return keys.map { found[$0] }
    }

    override func keys(of ids: [TransactionID], most: Int, limit: Int) throws -> [MessageKey] {
        try database.run(
            """
            SELECT found.* FROM generate_series(1, length($1), 16) AS place, substr($1, place, 16) AS wanted, LATERAL (
                SELECT id, digest FROM messages
                WHERE day = get_byte(wanted, 8) + 256 * get_byte(wanted, 9) AND id = wanted LIMIT $2) AS found LIMIT $3
            """, .bytes(ids.withUnsafeBytes { Array($0) }), Value(most), Value(limit)
        ).compactMap(MessageKey.init(columns:))
    }
}

/// The layout of store version 2: a table that only grows at its end, and a deferred index. A retry is one more row.
final class AppendedMessageTable: MessageTable {
    static let version: UInt64 = 2
    static let definitions =
        ["CREATE TABLE messages (number INTEGER PRIMARY KEY, id, digest, body)"] + DeferredIndex.tables("keys")

    private let file: SQLite
    private var index: DeferredIndex
    var database: any Database { file }

    init(_ file: SQLite) {
        self.file = file
        index = DeferredIndex("keys", in: file)
    }

    private static func key(_ id: TransactionID) -> DeferredIndex.Key { .init(id.parties, id.sequence) }
    private static func tag(_ digest: Digest) -> Int64 { Int64(bitPattern: digest.word(0)) }

    private func write<Result>(_ body: () throws -> Result) throws -> Result {
        do { return try file.immediateTransaction(body) } catch {
            index = DeferredIndex("keys", in: file)
            throw error
        }
    }

    func insert(_ body: () throws -> [MessageStore.Row]) throws {
        try write {
            let insert = try file.statement("INSERT INTO messages (id, digest, body) VALUES ($1, $2, $3)")
            let entries = try body().map { key, bytes in
                let id = try withUnsafeBytes(of: key.id, insert.bind)
                try withUnsafeBytes(of: key.digest, id.bind).bind(bytes).run()
                return DeferredIndex.Entry(Self.key(key.id), tag: Self.tag(key.digest), value: file.lastRowID)
            }
            try index.add(entries)
        }
    }

    /// Returns whether more may be left.
    func sweepSome() throws -> Bool { try write(index.sweepSome) }

    func bodies(of keys: [MessageKey]) throws -> [[UInt8]?] {
        try file.transaction {
            let index = try index.reader()
            let select = try file.statement("SELECT id, digest, body FROM messages WHERE number = $1")
            return try keys.map { key in
                var body: [UInt8]?
                try index.forEach(of: Self.key(key.id), tags: Self.tag(key.digest)...Self.tag(key.digest)) {
                    _, number in
                    try select.bind(number).run { row in
                        if MessageKey(id: row.bytes(0), digest: row.bytes(1)) == key { body = Array(row.bytes(2)) }
                        return false
                    }
                    return body == nil
                }
                return body
            }
        }
    }

    func keys(of ids: [TransactionID], most: Int, limit: Int) throws -> [MessageKey] {
        var keys: [MessageKey] = []
        try file.transaction {
            let index = try index.reader()
            let select = try file.statement("SELECT id, digest FROM messages WHERE number = $1")
            for id in ids where keys.count < limit {
                let end = keys.count + min(most, limit - keys.count)
                try index.forEachTag(of: Self.key(id)) { _, number in
                    try select.bind(number).run { row in
                        if let key = MessageKey(id: row.bytes(0), digest: row.bytes(1)), key.id == id {
                            keys.append(key)
                        }
                        return false
                    }
                    return keys.count < end
                }
            }
        }
        return keys
    }

    func hasAny(like id: TransactionID) throws -> Bool {
        try file.transaction { try index.reader().hasKey(beginningWith: id.parties) }
    }
}
