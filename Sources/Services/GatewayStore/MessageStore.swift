import Foundation
import SuanpanClearingModel
import SuanpanDigests
import SuanpanSQL
import Synchronization

/// A sender has stored as many bytes of messages as it may in a day.
package struct ShareExceeded: Error {
    package let bytes: Int
}

/// Names a message. Another message under the same id has another key, so no sender can replace a row.
package struct MessageKey: Hashable, Sendable {
    package let id: TransactionID
    package let digest: Digest

    package init(id: TransactionID, digest: Digest) {
        self.id = id
        self.digest = digest
    }

    fileprivate init?(id: [UInt8], digest: [UInt8]) {
        let hex = digest.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
        guard id.count == MemoryLayout<TransactionID>.size, let digest = Digest(hex: hex) else { return nil }
        self.init(id: id.withUnsafeBytes { $0.loadUnaligned(as: TransactionID.self) }, digest: digest)
    }

    fileprivate var bytes: [UInt8] { id.bytes + digest.bytes }
}

extension TransactionID {
    fileprivate var bytes: [UInt8] { withUnsafeBytes(of: self) { Array($0) } }
}

/// The messages of payments, with their names and account numbers. All gateways share it.
///
/// Every call throws `StoreError` within seconds if the store is down or full. The next call tries again.
package final class MessageStore: Sendable {
    package typealias Row = (key: MessageKey, bytes: [UInt8])

    /// For how many business days messages and events stay.
    package static let keptDays = 35
    /// The most bytes that may wait for a commit. A larger put is taken if nothing else waits.
    private static let queueLimit = 64 << 20
    private static let rowsOfStatement = 100

    /// The puts that share one commit.
    private final class Group: @unchecked Sendable {
        /// Only under the lock of `next`, until the writer takes the group.
        var rows: [Row] = []
        var size = 0
        /// The days that have failed. Only for the writer.
        var errors: [BusinessDay: any Error] = [:]
    }

    private let writer: Worker<MessageDatabases>
    private let reader: Worker<MessageDatabases>
    /// Statements and batches read here, so that they delay no authorisation response.
    private let bulkReader: Worker<MessageDatabases>
    private let next = Mutex(Group())
    /// A day that the last commit could not write.
    private let failedDay = Mutex<BusinessDay?>(nil)

    private let damagedReads = Atomic(0)
    private let share: Int
    /// The bytes that this process has stored for each sender since a time.
    private let used = Mutex((since: ContinuousClock.now, bytes: [ParticipantID: Int]()))

    /// It does not connect, so a gateway starts while PostgreSQL is down.
    ///
    /// - Parameters:
    ///   - location: a folder for SQLite, or `postgresql://…`.
    ///   - share: how many bytes one sender may store in 24 hours. A full store stops everybody's payments.
    package init(location: String, share: Int = 4 << 30) throws {
        self.share = share
        let isServer = location.hasPrefix("postgresql://") || location.hasPrefix("postgres://")
        guard isServer || !(location.contains("://") || location.contains("password=")) else {
            throw StoreError("the store must be a folder, or a URL that begins with postgresql://")
        }
        if isServer { try PostgreSQL.check(url: location) } else { try SQLite.makeFolder(location) }
        func worker() -> Worker<MessageDatabases> { Worker(MessageDatabases(location, isServer: isServer)) }
        (writer, reader, bulkReader) = (worker(), worker(), worker())
    }

    /// Returns when the rows are durable. It is idempotent, and mends a row whose bytes are wrong. So the caller must
    /// have checked that each key has the digest of its bytes.
    ///
    /// - Throws: `ShareExceeded` too.
    package func put(_ rows: [Row]) async throws {
        if rows.isEmpty { return }
        try charge(rows)
        let size = rows.reduce(0) { $0 + Self.size(of: $1) }
        let days = Set(rows.map(\.key.id.day))
        let group = try next.withLock { group in
            guard group.size == 0 || group.size + size <= Self.queueLimit else {
                throw StoreError("too many messages wait for the store")
            }
            // The first put of a group starts its commit. The others join until the writer is free.
            if group.size == 0 { writer.start(commit) }
            group.rows += rows
            group.size += size
            return group
        }
        // This runs after the group's commit.
        try await writer.run { _ in if let error = days.lazy.compactMap({ group.errors[$0] }).first { throw error } }
    }

    /// With an estimate for its key and its index.
    private static func size(of row: Row) -> Int { row.bytes.count + 128 }

    private func charge(_ rows: [Row]) throws {
        try used.withLock { used in
            if used.since + .seconds(86_400) < .now { used = (.now, [:]) }
            for row in rows where row.key.id.instructing != .none {
                let sum = used.bytes[row.key.id.instructing, default: 0] + Self.size(of: row)
                guard sum <= share else { throw ShareExceeded(bytes: share) }
                used.bytes[row.key.id.instructing] = sum
            }
        }
    }

    @Sendable private func commit(to databases: MessageDatabases) {
        let group = next.withLock { next in
            defer { next = Group() }
            return next
        }
        // A damaged file of one day must not stop the payments of another.
        for (day, rows) in Dictionary(grouping: group.rows, by: \.key.id.day) {
            do { try Self.insert(rows, of: day, into: databases[day]) } catch { group.errors[day] = error }
        }
        failedDay.withLock { $0 = group.errors.keys.max() }
    }

    private static func insert(_ rows: [Row], of day: BusinessDay, into database: any Database) throws {
        // PostgreSQL refuses a key twice in a statement. And gateways that lock rows in one order cannot deadlock.
        let unique = Dictionary(rows.map { ($0.key.bytes, $0) }) { first, _ in first }
        let sorted = unique.sorted { memcmp($0.key, $1.key, $0.key.count) < 0 }.map(\.value)
        try database.transaction {
            for part in sorted.parts(of: rowsOfStatement) {
                let values = part.indices.map { "($1, \(list(3, from: 2 + 3 * ($0 - part.startIndex))))" }
                try database.run(
                    """
                    INSERT INTO messages (day, id, digest, body) VALUES \(values.joined(separator: ", "))
                    ON CONFLICT (day, id, digest) DO UPDATE SET body = excluded.body
                    WHERE messages.body <> excluded.body
                    """,
                    [Value(day.rawValue)]
                        + part.flatMap { [.bytes($0.key.id.bytes), .bytes($0.key.digest.bytes), .bytes($0.bytes)] })
            }
        }
    }

    private static func list(_ count: Int, from first: Int) -> String {
        (first..<first + count).map { "$\($0)" }.joined(separator: ", ")
    }

    /// The bytes of each row, unchecked; `nil` = the store has no such row.
    package func get(_ keys: [MessageKey]) async throws -> [[UInt8]?] {
        var messages: [[UInt8]?] = []
        for part in keys.parts(of: 1_000) {
            let worker = keys.count > Self.rowsOfStatement ? bulkReader : reader
            messages += try await worker.run { try self.select(part, from: $0) }
        }
        return messages
    }

    private func select(_ keys: ArraySlice<MessageKey>, from databases: MessageDatabases) throws -> [[UInt8]?] {
        var found: [[UInt8]: [UInt8]] = [:]
        for (day, keys) in Dictionary(grouping: keys, by: \.id.day) where try databases.mayHave(day) {
            do {
                let database = try databases[day]
                for part in keys.parts(of: Self.rowsOfStatement) {
                    // Each term is one look-up in the primary key, however many rows a sender has stored under its id.
                    let terms = (0..<part.count).map {
                        "(day = $1 AND id = $\(2 + 2 * $0) AND digest = $\(3 + 2 * $0))"
                    }
                    let rows = try database.run(
                        "SELECT id, digest, body FROM messages WHERE \(terms.joined(separator: " OR "))",
                        [Value(day.rawValue)] + part.flatMap { [.bytes($0.id.bytes), .bytes($0.digest.bytes)] })
                    for row in rows { found[row[0].bytes + row[1].bytes] = row[2].bytes }
                }
            } catch let error as StoreError where error.isDamage {
                // These rows are missing. An error would stop all later events of their parties, for weeks.
                damagedReads.add(1, ordering: .relaxed)
            }
        }
        return keys.map { found[$0.bytes] }
    }

    /// The keys of all rows whose id has these parties, one of these days, and one of these sequences.
    package func keys(
        debtor: ParticipantID, instructing: ParticipantID, days: ClosedRange<BusinessDay>, sequences: [UInt64]
    ) async throws -> [MessageKey] {
        let parts = Array(Set(sequences)).parts(of: 500)
        var keys: [MessageKey] = []
        for day in (days.lowerBound.rawValue...days.upperBound.rawValue).map({ BusinessDay($0) }) {
            keys += try await bulkReader.run { databases -> [MessageKey] in
                guard try databases.mayHave(day) else { return [] }
                let database = try databases[day]
                func id(_ sequence: UInt64) -> Value {
                    .bytes(TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence).bytes)
                }
                let any = "SELECT id FROM messages WHERE day = $1 AND id BETWEEN $2 AND $3 LIMIT 1"
                if try database.run(any, Value(day.rawValue), id(0), id(TransactionID.maximumSequence)).isEmpty {
                    return []
                }
                return try parts.flatMap { part in
                    try database.run(
                        "SELECT id, digest FROM messages WHERE day = $1 AND id IN (\(Self.list(part.count, from: 2)))",
                        [Value(day.rawValue)] + part.map(id))
                }.compactMap { MessageKey(id: $0[0].bytes, digest: $0[1].bytes) }
            }
        }
        return keys
    }

    /// How many calls have failed.
    package var errors: Int {
        writer.failures + reader.failures + bulkReader.failures + damagedReads.load(ordering: .relaxed)
    }

    /// Throws while the store is down or full. After a failed put it writes too, because an unhealthy gateway may get
    /// no payment that would show the recovery.
    package func check() async throws {
        let failed = failedDay.withLock { $0 }
        let day = failed ?? BusinessDay(UInt16(clamping: time(nil) / 86_400))
        let key = MessageKey(id: .init(debtor: .none, instructing: .none, day: day, sequence: 0), digest: .init(of: []))
        if failed != nil { try await put([(key, (0..<16_384).map { _ in .random(in: 0...255) })]) }
        _ = try await get([key])
    }

    /// Deletes the messages of earlier business days.
    package func delete(before day: BusinessDay) async throws {
        while !Task.isCancelled, try await bulkReader.run({ try $0.deleteSome(before: day) }) {}
    }
}

extension Array {
    func parts(of size: Int) -> [ArraySlice<Element>] {
        stride(from: 0, to: count, by: size).map { self[$0...].prefix(size) }
    }
}
