import SuanpanClearingModel
import SuanpanDigests
import SuanpanSQL

/// Keeps a message out of the store while it has *rivals*: messages of the same debtor and sender that may stand for
/// the same order. Search and insertion are atomic for all gateways, so of two rivals only the first is stored.
///
/// The search only reads the primary key of the messages. An index of references would write one more page for each
/// payment.
package struct RivalSearch: Sendable {
    /// The search sees so many messages of one id. A sender can store any number, and must not hold up the writer.
    private static let mostOfID = 16
    /// The senders share so many of PostgreSQL's advisory locks, whose table is small.
    private static let serverLocks: UInt32 = 64

    private let days: ClosedRange<BusinessDay>
    private let sequences: [UInt64]
    private let harmless: Set<Digest>

    /// - Parameters:
    ///   - days: a rival's id has one of these days and one of the `sequences`, but is not the message's own id.
    ///   - harmless: the digests of messages that are no rivals.
    package init(days: ClosedRange<BusinessDay>, sequences: [UInt64], harmless: Set<Digest>) {
        self.days = days
        self.sequences = sequences
        self.harmless = harmless
    }

    private func forEachID(beside own: TransactionID, on day: BusinessDay, _ body: (TransactionID) -> Void) {
        for sequence in sequences where days.contains(day) && (day, sequence) != (own.day, own.sequence) {
            body(TransactionID(debtor: own.debtor, instructing: own.instructing, day: day, sequence: sequence))
        }
    }

    /// Runs `insert` in a transaction of `database`, with the rivals that each search has found, or with no list
    /// if none has found any.
    static func run(
        _ searches: [(own: TransactionID, search: RivalSearch)], in databases: MessageDatabases,
        writingTo database: any Database, insert: ([[MessageKey]]) throws -> Void
    ) throws {
        guard let first = searches.map(\.search.days.lowerBound).min(),
            let last = searches.map(\.search.days.upperBound).max()
        else { return try database.transaction { try insert([]) } }
        let days = (first.rawValue...last.rawValue).map { BusinessDay($0) }
        /// The ids to look for on a day, in 16 bytes each.
        func ids(on day: BusinessDay) -> [UInt8] {
            var ids: [UInt8] = []
            for (own, search) in searches {
                search.forEachID(beside: own, on: day) { withUnsafeBytes(of: $0) { ids += $0 } }
            }
            return ids
        }
        func rivals(among rows: [[Value]]) -> [[MessageKey]] {
            if rows.isEmpty { return [] }
            let keys = Dictionary(
                grouping: rows.compactMap { MessageKey(id: $0[0].bytes, digest: $0[1].bytes) }, by: \.id)
            return searches.map { own, search in
                var found: [MessageKey] = []
                for day in days { search.forEachID(beside: own, on: day) { found += keys[$0] ?? [] } }
                return found.filter { !search.harmless.contains($0.digest) }
            }
        }
        guard database is PostgreSQL else {
            return try databases.lockingFolder {
                let rows = try days.filter(databases.mayHave).flatMap { try select(ids(on: $0), of: $0, in: databases) }
                try database.transaction { try insert(rivals(among: rows)) }
            }
        }
        try database.transaction {
            // Gateways that take locks in one order cannot deadlock.
            let locks = Set(searches.map { $0.own.instructing.rawValue % serverLocks }).sorted()
            try database.run("SELECT pg_advisory_xact_lock('messages'::regclass::oid::int, unnest(ARRAY\(locks)))")
            try insert(rivals(among: database.run(serverStatement, .bytes(days.flatMap(ids)))))
        }
    }

    /// The lateral join leaves the planner no other choice than one look-up in the primary key for each id.
    private static let serverStatement = """
        SELECT found.id, found.digest FROM generate_series(1, length($1), 16) AS place, substr($1, place, 16) AS wanted,
        LATERAL (SELECT id, digest FROM messages
            WHERE day = get_byte(wanted, 8) + 256 * get_byte(wanted, 9) AND id = wanted LIMIT \(mostOfID)) AS found
        """

    /// One statement covers all ids of a day, and only those that it finds get one of their own.
    private static let fileStatement = """
        WITH RECURSIVE places (at) AS (VALUES (1) UNION ALL SELECT at + 16 FROM places WHERE at + 16 < length($1))
        SELECT substr($1, at, 16) FROM places
        WHERE EXISTS (SELECT 1 FROM messages WHERE day = $2 AND id = substr($1, at, 16))
        """

    private static func select(_ ids: [UInt8], of day: BusinessDay, in databases: MessageDatabases) throws -> [[Value]]
    {
        if ids.isEmpty { return [] }
        do {
            let file = try databases[day]
            let statement = "SELECT id, digest FROM messages WHERE day = $1 AND id = $2 LIMIT \(mostOfID)"
            return try Set(file.run(fileStatement, .bytes(ids), Value(day.rawValue)).map { $0[0].bytes }).flatMap {
                try file.run(statement, Value(day.rawValue), .bytes($0))
            }
        } catch let error as StoreError where error.isDamage {
            // A damaged file of one day must not stop the payments of another.
            return []
        }
    }
}
