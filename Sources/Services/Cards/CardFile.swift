import SuanpanClearingModel
import SuanpanClient
import SuanpanSQL

/// The SQLite file of a link. It is no cache: nobody else knows which reversals are open, which cards are bound, and at
/// which rates to refund.
///
/// Its calls block. Commands may use it while the link runs.
package final class CardFile: CardBook {
    private static let setUp = [
        "PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", "PRAGMA journal_size_limit = 16777216",
        "CREATE TABLE IF NOT EXISTS cursor (one PRIMARY KEY, text)", "CREATE TABLE IF NOT EXISTS gap (one PRIMARY KEY)",
        """
        CREATE TABLE IF NOT EXISTS rows (reference INTEGER PRIMARY KEY, trace, time, record, state, billing_amount,
            billing_rate, billing_currency, refunded, due, id UNIQUE, day, card, spent, binds_card)
        """,
        "CREATE INDEX IF NOT EXISTS unfinished ON rows (due) WHERE \(isUnfinished)",
        "CREATE INDEX IF NOT EXISTS cards ON rows (card, day, spent) WHERE spent > 0",
        "CREATE INDEX IF NOT EXISTS deletable ON rows (reference) WHERE \(isDeletable)",
    ]
    private static let isDeletable = "state > \(CardRow.State.unresolved.rawValue) AND binds_card = 0"
    private static let isUnfinished = "state <= \(CardRow.State.unresolved.rawValue)"
    private static let isActive = "\(isUnfinished) AND state != \(CardRow.State.unresolved.rawValue)"

    private let path: String
    private let database: SQLite

    package init(path: String) throws {
        self.path = path
        database = try SQLite(path: path, setUp: Self.setUp)
    }

    /// Returns when the changes are on disk.
    package func transaction<Result>(_ body: () throws -> Result) throws -> Result {
        try database.run("BEGIN IMMEDIATE")
        var isOpen = true
        defer { if isOpen { _ = try? database.run("ROLLBACK") } }
        let result = try body()
        try database.run("COMMIT")
        isOpen = false
        guard database.isUsable else { throw StoreError("\(path) was moved or deleted: bring it back") }
        return result
    }

    package func cursor() throws -> FeedCursor? {
        try database.run("SELECT text FROM cursor").first.flatMap {
            FeedCursor(String(decoding: $0[0].bytes, as: UTF8.self))
        }
    }

    package func save(_ cursor: FeedCursor) throws {
        try database.run("REPLACE INTO cursor VALUES (1, $1)", .bytes(Array(cursor.description.utf8)))
    }

    /// Whether the link may have missed events. Only an operator closes a gap.
    package func hasGap() throws -> Bool { try !database.run("SELECT one FROM gap").isEmpty }
    package func openGap() throws { try database.run("REPLACE INTO gap VALUES (1)") }
    package func closeGap() throws { try database.run("DELETE FROM gap") }

    package func row(_ id: TransactionID) throws -> CardRow? { try rows("WHERE id = $1", Self.key(id)).first }

    package func row(reference: UInt64) throws -> CardRow? {
        try rows("WHERE reference = $1", .integer(Int64(clamping: reference))).first
    }

    package func newest() throws -> CardRow? { try rows("ORDER BY reference DESC LIMIT 1").first }

    /// The rows that were made at this time or later.
    package func rows(since time: WallTime) throws -> [CardRow] {
        // A reference is never below its time.
        try rows("WHERE reference >= $1 AND time >= $1", Value(time.rawValue))
    }

    package func put(_ row: CardRow) throws {
        let billing = [row.billing?.amount, row.billing?.rate, row.billing?.currency].map { Value($0 ?? 0) }
        var values = [Value(row.reference), Value(row.trace), Value(row.time.rawValue)]
        values += [.bytes(row.record.withBytes { Array($0) }), Value(row.state.rawValue)]
        values += billing + [Value(row.refunded), Value(row.due.rawValue)]
        values += [Self.key(row.record.id), Value(row.record.id.day.rawValue)]
        values += [.integer(Int64(bitPattern: row.record.debtorAccount)), .integer(Int64(clamping: row.spent))]
        values.append(.integer(row.bindsCard ? 1 : 0))
        _ = try database.run("REPLACE INTO rows VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", values)
    }

    package func rows(dueAt now: MonotonicTime, limit: Int) throws -> [CardRow] {
        let due = try rows(
            "WHERE \(Self.isActive) AND due <= $1 ORDER BY due LIMIT $2", Value(now.rawValue), Value(limit))
        // A damaged row waits for an operator, and must not stay ahead of the others.
        for row in due where row.state == .unresolved {
            try database.run(
                "UPDATE rows SET state = $1 WHERE reference = $2", Value(row.state.rawValue), Value(row.reference))
        }
        return due.filter { $0.state != .unresolved }
    }

    package func makeDue() throws { try database.run("UPDATE rows SET due = 0 WHERE \(Self.isActive) AND due > 0") }

    package func spent(by card: UInt64, on days: ClosedRange<BusinessDay>) throws -> UInt64 {
        try database.run(
            "SELECT sum(spent) FROM rows WHERE card = $1 AND day BETWEEN $2 AND $3 AND spent > 0",
            .integer(Int64(bitPattern: card)), Value(days.lowerBound.rawValue), Value(days.upperBound.rawValue)
        )[0][0].integer
    }

    package func deleteSome(before day: BusinessDay) throws {
        try database.run(
            """
            DELETE FROM rows WHERE day < $1 AND reference IN
            (SELECT reference FROM rows INDEXED BY deletable WHERE \(Self.isDeletable) ORDER BY reference LIMIT 4)
            """, Value(day.rawValue))
    }

    // MARK: - For operators

    /// The oldest come first.
    package func unfinished(limit: Int) throws -> [CardRow] {
        try rows("INDEXED BY unfinished WHERE \(Self.isUnfinished) ORDER BY reference LIMIT $1", Value(limit))
    }

    /// How many rows each unfinished state has, and the time of the oldest.
    package func backlog() throws -> [CardRow.State: (count: UInt64, since: WallTime)] {
        let query = "SELECT state, count(*), min(time) FROM rows WHERE \(Self.isUnfinished) GROUP BY state"
        return try database.run(query).reduce(into: [:]) { backlog, row in
            backlog[CardRow.State(rawValue: Int(row[0].integer)) ?? .unresolved] = (
                row[1].integer, WallTime(row[2].integer)
            )
        }
    }

    /// Ends an unresolved row, or has the link reverse it.
    package func resolve(_ id: TransactionID, reverses: Bool) throws {
        try transaction {
            guard var row = try row(id), row.state == .unresolved else {
                throw StoreError("\(id) is not unresolved: 'suanpan gateway card-link list' shows the rows that are")
            }
            guard !reverses || row.record.refund == nil else {
                throw StoreError("\(id) is a refund: only 'close' ends it")
            }
            row.state = reverses ? .reversing : .booked
            row.due = .zero
            try put(row)
        }
    }

    private static func key(_ id: TransactionID) -> Value { .bytes(Array(id.description.utf8)) }

    private func rows(_ clause: String, _ parameters: Value...) throws -> [CardRow] {
        try database.run("SELECT * FROM rows \(clause)", parameters).map { columns in
            let numbers = columns.map(\.integer)
            let bytes = columns[3].bytes
            let id = TransactionID(String(decoding: columns[10].bytes, as: UTF8.self)) ?? .none
            let record =
                bytes.count == Instruction.size ? bytes.withUnsafeBytes { $0.loadUnaligned(as: Instruction.self) } : nil
            let isSound = record?.id == id && record?.error == nil
            var row = CardRow(
                reference: numbers[0], trace: numbers[1], time: WallTime(numbers[2]),
                record: isSound ? record! : .queryOrVoid(id))
            row.state = CardRow.State(rawValue: Int(numbers[4])) ?? .unresolved
            if !isSound, !row.state.isFinished { row.state = .unresolved }
            if numbers[7] > 0 {
                row.billing = CardRow.Billing(amount: numbers[5], rate: numbers[6], currency: numbers[7])
            }
            row.refunded = numbers[8]
            row.due = MonotonicTime(numbers[9])
            row.bindsCard = isSound && numbers[14] == 1
            return row
        }
    }
}
