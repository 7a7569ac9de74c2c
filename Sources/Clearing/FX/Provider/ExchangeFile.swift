import Glibc
import SuanpanClearingModel
import SuanpanSQL

/// The file of an FX provider. It is no cache: refunds come for 30 days, and the cluster keeps two. Its calls block.
package final class ExchangeFile: ExchangeStore {
    /// A payment can be refunded for 30 days, and the provider may read the last refund some days later.
    package static let keptDays = UInt16(Limits.refundDays + 5)
    /// If nothing was paid, nothing can be refunded. The cluster has forgotten the exchange by then.
    private static let keptDaysWithoutPayment: UInt16 = 3
    private static let setUp = [
        "PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", "PRAGMA journal_size_limit = 16777216",
        """
        CREATE TABLE IF NOT EXISTS exchanges (
            id BLOB PRIMARY KEY, day INTEGER, state INTEGER, due INTEGER, delivery BLOB, body BLOB,
            since INTEGER, currency INTEGER, owed INTEGER, last_day INTEGER);
        CREATE INDEX IF NOT EXISTS by_state ON exchanges (state, day);
        CREATE INDEX IF NOT EXISTS by_due ON exchanges (due) WHERE due > 0;
        CREATE INDEX IF NOT EXISTS by_delivery ON exchanges (delivery);
        CREATE INDEX IF NOT EXISTS by_since ON exchanges (since) WHERE since > 0;
        CREATE INDEX IF NOT EXISTS by_debt ON exchanges (currency, owed) WHERE owed > 0;
        CREATE INDEX IF NOT EXISTS by_last_day ON exchanges (last_day) WHERE last_day > 0;
        CREATE TABLE IF NOT EXISTS refunds (
            position INTEGER PRIMARY KEY, id BLOB UNIQUE, original BLOB, debtor INTEGER, day INTEGER, record BLOB);
        CREATE INDEX IF NOT EXISTS by_original ON refunds (original, debtor);
        CREATE INDEX IF NOT EXISTS by_day ON refunds (day);
        CREATE TABLE IF NOT EXISTS cursors (participant INTEGER PRIMARY KEY, cursor BLOB)
        """,
    ]

    private let path: String
    private let database: SQLite
    private var lock: Int32?

    /// Opens the file for the provider. `nil` = another provider runs.
    package static func acquire(_ path: String) throws -> ExchangeFile? {
        try require(path)
        let lock = open(path + ".lock", O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard lock >= 0 else { throw StoreError("\(path).lock: \(String(cString: strerror(errno)))") }
        var file: ExchangeFile?
        defer { if file == nil { close(lock) } }
        if flock(lock, LOCK_EX | LOCK_NB) == 0 { file = try ExchangeFile(path: path) }
        file?.lock = lock
        return file
    }

    /// Opens the file. An empty file means a new provider.
    package init(path: String) throws {
        try Self.require(path)
        self.path = path
        database = try SQLite(path: path, setUp: Self.setUp)
    }

    private static func require(_ path: String) throws {
        guard try SQLite.exists(path) else {
            throw StoreError(
                "the FX provider's file \(path) is missing. It is no cache: if the provider runs on this machine, "
                    + "see docs/operating/runbook.md, \"The FX provider\"")
        }
    }

    deinit { if let lock { close(lock) } }

    /// When it returns, all changes of `body` are on the disk. If it throws, none is made, or all are.
    package func change<Result>(_ body: () throws -> Result) throws -> Result {
        guard database.isUsable else { throw StoreError("\(path) was removed, or has failed") }
        // An operator's command writes to the file too.
        try database.run("BEGIN IMMEDIATE")
        do {
            let result = try body()
            try database.run("COMMIT")
            return result
        } catch {
            _ = try? database.run("ROLLBACK")
            throw error
        }
    }

    // MARK: - Exchanges and refunds

    private func exchanges(where clause: String, _ parameters: Value...) throws -> [Exchange] {
        try database.run("SELECT body FROM exchanges WHERE \(clause)", parameters).map {
            try $0[0].bytes.withUnsafeBytes(Exchange.init(bytes:))
        }
    }

    package func exchange(_ id: TransactionID) throws -> Exchange? { try exchanges(where: "id = $1", id.key).first }

    package func exchange(deliveredBy id: TransactionID) throws -> Exchange? {
        try exchanges(where: "delivery = $1", id.key).first
    }

    package func exchanges(dueAt time: WallTime) throws -> [Exchange] {
        // No step waits for an hour, unless the clock was set back.
        let now = Value(time.rawValue)
        return try exchanges(where: "due > 0 AND (due <= $1 OR due > $1 + 3600000000) ORDER BY due LIMIT 2000", now)
    }

    package func save(_ exchange: Exchange) throws {
        let leg = exchange.destinationLeg.flatMap { $0.outcome == .reserved || $0.outcome == .accepted ? $0 : nil }
        let debt = exchange.state == .owed ? exchange.debt : nil
        let isOver = exchange.due == nil && [.done, .failed].contains(exchange.state)
        let wasPaid = exchange.sourceLeg?.outcome == .accepted || leg != nil
        let lastDay = Int(exchange.id.day.rawValue) + Int(wasPaid ? Self.keptDays : Self.keptDaysWithoutPayment)
        let row: [Value] = [
            exchange.id.key, Value(exchange.id.day.rawValue), Value(exchange.state.rawValue),
            Value(exchange.due?.rawValue ?? 0), leg?.payment.id.key ?? Value(0), .bytes(exchange.bytes),
            Value(exchange.since?.rawValue ?? 0), Value(debt?.currency ?? 0), Value(debt?.amount ?? 0),
            Value(isOver ? lastDay : 0),
        ]
        _ = try database.run("INSERT OR REPLACE INTO exchanges VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)", row)
    }

    package func remove(_ id: TransactionID) throws { try database.run("DELETE FROM exchanges WHERE id = $1", id.key) }

    package func refund(of payment: Instruction, after position: UInt64) throws -> (
        position: UInt64, record: Instruction
    )? {
        try database.run(
            """
            SELECT position, record FROM refunds WHERE original = $1 AND debtor = $2 AND position > $3
            ORDER BY position LIMIT 1
            """, payment.id.key, Value(payment.creditor.rawValue), Value(position)
        ).first.map { row in
            guard row[1].bytes.count == Instruction.size else { throw StoreError("\(path) is damaged") }
            return (row[0].integer, row[1].bytes.withUnsafeBytes { $0.loadUnaligned(as: Instruction.self) })
        }
    }

    package func add(_ refund: Instruction, of payment: TransactionID) throws -> Bool {
        try !database.run(
            "INSERT OR IGNORE INTO refunds VALUES (NULL, $1, $2, $3, $4, $5) RETURNING position", refund.id.key,
            payment.key, Value(refund.id.debtor.rawValue), Value(refund.id.day.rawValue),
            .bytes(refund.withBytes(Array.init))
        ).isEmpty
    }

    /// The refunds of this business day and later ones, each with the payment that it gives back.
    package func refunds(since day: BusinessDay) throws -> [(id: TransactionID, original: TransactionID)] {
        try database.run("SELECT id, original FROM refunds WHERE day >= $1", Value(day.rawValue)).map { row in
            guard row.allSatisfy({ $0.bytes.count == MemoryLayout<TransactionID>.size }) else {
                throw StoreError("\(path) is damaged")
            }
            let ids = row.map { $0.bytes.withUnsafeBytes { $0.loadUnaligned(as: TransactionID.self) } }
            return (ids[0], ids[1])
        }
    }

    /// Deletes some finished exchanges that nobody can refund any more. What needs attention stays for ever.
    ///
    /// - Parameter day: a business day that the cluster has opened.
    package func prune(on day: BusinessDay) throws {
        try database.run(
            """
            DELETE FROM exchanges WHERE rowid IN (
                SELECT rowid FROM exchanges WHERE last_day > 0 AND last_day < $1 LIMIT 5000)
            """, Value(day.rawValue))
        try database.run(
            """
            DELETE FROM refunds WHERE day < $1
            AND NOT EXISTS (SELECT 1 FROM exchanges WHERE id = original OR delivery = original)
            """, Value(day.before(Self.keptDays).rawValue))
    }

    // MARK: - Cursors and listings

    package func cursor(of participant: ParticipantID) throws -> String? {
        try database.run("SELECT cursor FROM cursors WHERE participant = $1", Value(participant.rawValue)).first
            .map { String(decoding: $0[0].bytes, as: UTF8.self) }
    }

    package func save(cursor: String, of participant: ParticipantID) throws {
        try database.run(
            "INSERT OR REPLACE INTO cursors VALUES ($1, $2)", Value(participant.rawValue), .bytes(Array(cursor.utf8)))
    }

    package func count(_ state: Exchange.State) throws -> Int {
        Int(try database.run("SELECT count(*) FROM exchanges WHERE state = $1", Value(state.rawValue))[0][0].integer)
    }

    /// What the provider owes in this currency, in minor units.
    package func owed(in currency: UInt16) throws -> UInt64 {
        try database.run("SELECT sum(owed) FROM exchanges WHERE owed > 0 AND currency = $1", Value(currency))[0][0]
            .integer
    }

    /// Since when the oldest exchange needs attention. `nil` = none does.
    package func unresolvedSince() throws -> WallTime? {
        try database.run("SELECT since FROM exchanges WHERE since > 0 ORDER BY since LIMIT 1").first
            .map { WallTime(rawValue: $0[0].integer) }
    }

    /// Calls `body` with the exchanges of a state, oldest first, until it returns `false`.
    package func scan(_ state: Exchange.State, since day: BusinessDay = .none, _ body: (Exchange) throws -> Bool) throws
    {
        var last = [Value(day.rawValue), Value(0)]
        while true {
            let rows = try database.run(
                """
                SELECT day, rowid, body FROM exchanges WHERE state = $1 AND (day, rowid) > ($2, $3)
                ORDER BY day, rowid LIMIT 1000
                """, Value(state.rawValue), last[0], last[1])
            guard try rows.allSatisfy({ try body($0[2].bytes.withUnsafeBytes(Exchange.init(bytes:))) }),
                rows.count == 1_000
            else { return }
            last = rows[999]
        }
    }
}

extension TransactionID {
    fileprivate var key: Value { .bytes(withUnsafeBytes(of: self, Array.init)) }
}
