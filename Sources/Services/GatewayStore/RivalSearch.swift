import SuanpanClearingModel
import SuanpanDigests
import SuanpanSQL

/// Keeps a message out of the store while it has *rivals*: messages of the same debtor and sender that may stand for
/// the same order. Search and insertion are atomic for all gateways, so of two rivals only the first is stored.
///
/// The search only reads the index of the messages' ids, and needs none of references.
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

    /// Inserts the rows that `choose` returns. It gets the rivals that each search has found, or no list if none has
    /// found any.
    static func run(
        _ searches: [(own: TransactionID, search: RivalSearch)], in databases: MessageDatabases,
        writingTo table: any MessageTable, choose: ([[MessageKey]]) -> [MessageStore.Row]
    ) throws {
        guard let first = searches.map(\.search.days.lowerBound).min(),
            let last = searches.map(\.search.days.upperBound).max()
        else { return try table.insert { choose([]) } }
        let days = (first.rawValue...last.rawValue).map { BusinessDay($0) }
        func ids(on day: BusinessDay) -> [TransactionID] {
            var ids: [TransactionID] = []
            for (own, search) in searches { search.forEachID(beside: own, on: day) { ids.append($0) } }
            return ids
        }
        func rivals(among found: [MessageKey]) -> [[MessageKey]] {
            if found.isEmpty { return [] }
            let keys = Dictionary(grouping: found, by: \.id)
            return searches.map { own, search in
                var found: [MessageKey] = []
                for day in days { search.forEachID(beside: own, on: day) { found += keys[$0] ?? [] } }
                return found.filter { !search.harmless.contains($0.digest) }
            }
        }
        guard table is ServerMessageTable else {
            return try databases.lockingFolder {
                let found = try days.filter(databases.mayHave).flatMap { try keys(ids(on: $0), of: $0, in: databases) }
                try table.insert { choose(rivals(among: found)) }
            }
        }
        try table.insert {
            // Gateways that take locks in one order cannot deadlock.
            let locks = Set(searches.map { $0.own.instructing.rawValue % serverLocks }).sorted()
            try table.database.run(
                "SELECT pg_advisory_xact_lock('messages'::regclass::oid::int, unnest(ARRAY\(locks)))")
            return choose(rivals(among: try table.keys(of: days.flatMap(ids), most: mostOfID, limit: .max)))
        }
    }

    private static func keys(_ ids: [TransactionID], of day: BusinessDay, in databases: MessageDatabases) throws
        -> [MessageKey]
    {
        do {
            return try ids.isEmpty ? [] : databases[day].keys(of: ids, most: mostOfID, limit: .max)
        } catch let error as StoreError where error.isDamage {
            // A damaged file of one day must not stop the payments of another.
            return []
        }
    }
}
