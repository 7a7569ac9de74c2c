import SuanpanClearingModel
import SuanpanSQL

/// Gives some names one value, for all gateways. The first binding of a name wins, and a binding gets all its names or
/// none. So a sender's reference stands for one payment, whichever gateways get it at the same moment.
package struct Binding: Sendable {
    package typealias Values = [[UInt8]: [UInt8]]

    package let names: [[UInt8]]
    package let value: [UInt8]
    /// The binding is deleted with the messages of this day.
    let day: BusinessDay
    /// The values from which it may take its names away.
    package var replaces: [[UInt8]] = []
    /// Whether the binding is only a lookup: the store reports conflicting bindings, but does not save this one.
    package var isProbe = false

    package init(_ names: [[UInt8]], to value: [UInt8], day: BusinessDay) {
        self.names = names
        self.value = value
        self.day = day
    }

    static let tables = [
        "CREATE TABLE IF NOT EXISTS bindings (name BYTEA PRIMARY KEY, day INTEGER NOT NULL, value BYTEA NOT NULL)",
        "CREATE INDEX IF NOT EXISTS binding_days ON bindings (day)",
    ]

    /// Makes the bindings in their order, in one transaction.
    ///
    /// - Returns: for each, the other values that hold its names. If there are none, it is made.
    static func insert(_ bindings: [Binding], into database: any Database) throws -> [[[UInt8]]] {
        var rivals: [[[UInt8]]] = []
        try database.transaction {
            // No other gateway binds a name between this read and the commit. In SQLite, any write takes the lock.
            try database.run(
                database is PostgreSQL
                    ? "SELECT pg_advisory_xact_lock('bindings'::regclass::oid::bigint)"
                    : "DELETE FROM bindings WHERE false")
            var known = try select(bindings.flatMap(\.names), from: database)
            var new: [[UInt8]: Binding] = [:]
            for binding in bindings {
                let others = binding.names.compactMap { known[$0] }
                    .filter { $0 != binding.value && !binding.replaces.contains($0) }
                rivals.append(others)
                guard others.isEmpty, !binding.isProbe else { continue }
                for name in binding.names where known[name] != binding.value {
                    known[name] = binding.value
                    new[name] = binding
                }
            }
            for part in Array(new).parts(of: database.listLength / 3) {
                let rows = (0..<part.count).map { "(\(MessageStore.list(3, from: 1 + 3 * $0)))" }
                try database.run(
                    """
                    INSERT INTO bindings (name, day, value) VALUES \(rows.joined(separator: ", "))
                    ON CONFLICT (name) DO UPDATE SET day = excluded.day, value = excluded.value
                    """, part.flatMap { [.bytes($0), Value($1.day.rawValue), .bytes($1.value)] })
            }
        }
        return rivals
    }

    static func select(_ names: [[UInt8]], from database: any Database) throws -> Values {
        var values = Values()
        for part in names.parts(of: database.listLength) {
            let statement = "SELECT name, value FROM bindings WHERE name IN (\(MessageStore.list(part.count, from: 1)))"
            for row in try database.run(statement, part.map(Value.bytes)) { values[row[0].bytes] = row[1].bytes }
        }
        return values
    }

    static func delete(_ bindings: ArraySlice<Binding>, from database: any Database) throws {
        try database.transaction {
            for binding in bindings {
                for name in binding.names {
                    try database.run(
                        "DELETE FROM bindings WHERE name = $1 AND value = $2", .bytes(name), .bytes(binding.value))
                }
            }
        }
    }
}

extension Database {
    /// The parameters of one statement. SQLite keeps a short one compiled, and PostgreSQL saves round trips.
    fileprivate var listLength: Int { self is SQLite ? 15 : 3 * MessageStore.rowsOfStatement }
}
