import DequeModule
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

    init?(id: [UInt8], digest: [UInt8]) {
        let hex = digest.map { String($0 >> 4, radix: 16) + String($0 & 15, radix: 16) }.joined()
        guard id.count == MemoryLayout<TransactionID>.size, let digest = Digest(hex: hex) else { return nil }
        self.init(id: id.withUnsafeBytes { $0.loadUnaligned(as: TransactionID.self) }, digest: digest)
    }

    fileprivate var bytes: [UInt8] { id.bytes + digest.bytes }
    /// The columns of the primary key.
    fileprivate var values: [Value] { [Value(id.day.rawValue), .bytes(id.bytes), .bytes(digest.bytes)] }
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
    /// One commit takes about so many bytes of each tenant. So large messages delay the small ones of others little.
    private static let bytesOfTurn = 128 << 10
    static let rowsOfStatement = 100

    /// What one call writes. All calls that wait share a commit.
    private final class Write: @unchecked Sendable {
        let rows: [Row]
        /// For each row, or none at all.
        let searches: [RivalSearch?]
        let bindings: [Binding]
        let size: Int
        /// The rivals that have kept rows out, by the row's position. They are complete once there is a result.
        var rivals: [Int: [MessageKey]] = [:]
        /// The rivals of the bindings; `nil` = the write still waits. Only the writer's thread uses this.
        var result: Result<[[[UInt8]]], any Error>?

        init(rows: [Row] = [], searches: [RivalSearch?] = [], bindings: [Binding] = []) {
            self.rows = rows
            self.searches = searches
            self.bindings = bindings
            size = rows.reduce(0) { $0 + MessageStore.size(of: $1) } + bindings.count * MessageStore.bindingSize
        }
    }

    let writer: Worker<MessageDatabases>
    let reader: Worker<MessageDatabases>
    /// Searches and deletions run here, so that they delay no authorisation response.
    private let bulkReader: Worker<MessageDatabases>
    /// The writes that wait for a commit, by tenant.
    private let waiting = Mutex<[UInt64: Deque<Write>]>([:])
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
        writer = worker()
        reader = worker()
        bulkReader = worker()
    }

    /// Returns when the rows are durable. It is idempotent, and mends a row whose bytes are wrong. So the caller must
    /// have checked that each key has the digest of its bytes.
    ///
    /// - Parameter searches: one for each row, or none at all.
    /// - Returns: the rivals of the rows that are not stored, by their positions.
    /// - Throws: `ShareExceeded` too.
    @discardableResult
    package func put(_ rows: [Row], unless searches: [RivalSearch?] = []) async throws -> [Int: [MessageKey]] {
        var sizes: [ParticipantID: Int] = [:]
        for row in rows { sizes[row.key.id.instructing, default: 0] += Self.size(of: row) }
        for (sender, size) in sizes { try charge(size, to: sender) }
        var rivals: [Int: [MessageKey]] = [:]
        var rest = rows[...]
        while !rest.isEmpty {
            var size = 0
            let part = rest.prefix { row in
                defer { size += Self.size(of: row) }
                return size < Self.bytesOfTurn
            }
            let turn = Write(rows: Array(part), searches: Array(searches.dropFirst(part.startIndex).prefix(part.count)))
            _ = try await write(turn)
            for (at, keys) in turn.rivals { rivals[part.startIndex + at] = keys }
            rest = rest.dropFirst(part.count)
        }
        return rivals
    }

    /// Returns when the bindings are durable.
    ///
    /// - Returns: for each, the other values that hold its names. If there are none, it is made.
    /// - Throws: `ShareExceeded` too.
    package func bind(_ bindings: [Binding], for sender: ParticipantID) async throws -> [[[UInt8]]] {
        try charge(bindings.count * Self.bindingSize, to: sender)
        var rivals: [[[UInt8]]] = []
        for part in bindings.parts(of: Self.bytesOfTurn / Self.bindingSize) {
            rivals += try await write(Write(bindings: Array(part)))
        }
        return rivals
    }

    /// Frees those of the bindings' names that have their values.
    package func unbind(_ bindings: [Binding]) async throws {
        for part in bindings.parts(of: Self.rowsOfStatement) {
            try await writer.run { try Binding.delete(part, from: $0[.none]) }
        }
    }

    /// The stored size of a row, including an estimate for its key and its index.
    private static func size(of row: Row) -> Int { row.bytes.count + 128 }
    private static let bindingSize = 512

    private func charge(_ bytes: Int, to sender: ParticipantID) throws {
        guard sender != .none else { return }
        try used.withLock { used in
            if used.since + .seconds(86_400) < .now { used = (.now, [:]) }
            let sum = used.bytes[sender, default: 0] + bytes
            guard sum <= share else { throw ShareExceeded(bytes: share) }
            used.bytes[sender] = sum
        }
    }

    private func write(_ write: Write) async throws -> [[[UInt8]]] {
        let tenant = Tenant.current
        waiting.withLock { $0[tenant, default: []].append(write) }
        do {
            return try await writer.run { databases in
                while write.result == nil, self.commit(to: databases) {}
                guard let result = write.result else { throw StoreError("the caller has stopped waiting") }
                return try result.get()
            }
        } catch {
            // While a disk hangs, the writes must not pile up.
            waiting.withLock { $0[tenant]?.removeAll { $0 === write } }
            throw error
        }
    }

    /// Writes one turn of each tenant. Returns whether anything was waiting.
    private func commit(to databases: MessageDatabases) -> Bool {
        var writes: [Write] = []
        waiting.withLock { waiting in
            for tenant in Array(waiting.keys) {
                var size = 0
                while size < Self.bytesOfTurn, let write = waiting[tenant]?.popFirst() {
                    writes.append(write)
                    size += write.size
                }
                if waiting[tenant]?.isEmpty == true { waiting[tenant] = nil }
            }
        }
        // A damaged file of one day must not stop the payments of another.
        var errors: [BusinessDay: any Error] = [:]
        let places = writes.flatMap { write in write.rows.indices.map { (write: write, at: $0) } }
        for (day, places) in Dictionary(grouping: places, by: { $0.write.rows[$0.at].key.id.day }) {
            do { try Self.insert(places, of: day, into: databases) } catch { errors[day] = error }
        }
        var rivals: ArraySlice<[[UInt8]]> = []
        if case let bindings = writes.flatMap(\.bindings), !bindings.isEmpty {
            do { rivals = try Binding.insert(bindings, into: databases[.none])[...] } catch { errors[.none] = error }
        }
        for write in writes {
            let days = write.bindings.isEmpty ? write.rows.map(\.key.id.day) : [.none]
            let error = days.lazy.compactMap { errors[$0] }.first
            write.result = error.map { .failure($0) } ?? .success(Array(rivals.prefix(write.bindings.count)))
            rivals = rivals.dropFirst(write.bindings.count)
        }
        if !writes.isEmpty { failedDay.withLock { $0 = errors.keys.max() } }
        return !writes.isEmpty
    }

    /// Inserts the rows at these places of their writes in one transaction, except those that have rivals.
    private static func insert(
        _ places: [(write: Write, at: Int)], of day: BusinessDay, into databases: MessageDatabases
    )
        throws
    {
        let searched = places.filter { !$0.write.searches.isEmpty && $0.write.searches[$0.at] != nil }
        let searches = searched.map { write, at in (write.rows[at].key.id, write.searches[at]!) }
        let database = try databases[day]
        try RivalSearch.run(searches, in: databases, writingTo: database) { rivals in
            for ((write, at), keys) in zip(searched, rivals) where !keys.isEmpty { write.rivals[at] = keys }
            try insert(
                places.compactMap { write, at in write.rivals[at] == nil ? write.rows[at] : nil }, into: database)
        }
    }

    private static func insert(_ rows: [Row], into database: any Database) throws {
        func statement(rows count: Int) -> String {
            let values = (0..<count).map { "(\(list(4, from: 1 + 4 * $0)))" }
            return """
                INSERT INTO messages (day, id, digest, body) VALUES \(values.joined(separator: ", "))
                ON CONFLICT (day, id, digest) DO UPDATE SET body = excluded.body WHERE messages.body <> excluded.body
                """
        }
        func values(of row: Row) -> [Value] { row.key.values + [.bytes(row.bytes)] }
        // SQLite takes longer to compile a statement for many rows than to run a short one for each.
        if let file = database as? SQLite {
            try file.run(statement(rows: 1), forEach: rows.map(values))
            return
        }
        // PostgreSQL refuses a key twice in a statement. And gateways that lock rows in one order cannot deadlock.
        let unique = Dictionary(rows.map { ($0.key.bytes, $0) }) { first, _ in first }
        let sorted = unique.sorted { memcmp($0.key, $1.key, $0.key.count) < 0 }.map(\.value)
        for part in sorted.parts(of: rowsOfStatement) {
            try database.run(statement(rows: part.count), part.flatMap(values))
        }
    }

    static func list(_ count: Int, from first: Int) -> String {
        (first..<first + count).map { "$\($0)" }.joined(separator: ", ")
    }

    /// The bytes of each row, unchecked; `nil` = the store has no such row.
    package func get(_ keys: [MessageKey]) async throws -> [[UInt8]?] {
        var messages: [[UInt8]?] = []
        for part in keys.parts(of: Self.rowsOfStatement) {
            messages += try await reader.run { try self.select(part, from: $0) }
        }
        return messages
    }

    /// The values of those names that are bound.
    package func values(of names: [[UInt8]]) async throws -> Binding.Values {
        try await reader.run { try $0.mayHave(.none) ? Binding.select(names, from: $0[.none]) : [:] }
    }

    /// The values of up to `limit` names that begin with these bytes. A name has at most 32 bytes more.
    package func values(under prefix: [UInt8], limit: Int) async throws -> [[UInt8]] {
        try await reader.run { databases in
            guard try databases.mayHave(.none) else { return [] }
            return try databases[.none].run(
                "SELECT value FROM bindings WHERE name BETWEEN $1 AND $2 ORDER BY name LIMIT $3", .bytes(prefix),
                .bytes(prefix + repeatElement(255, count: 32)), Value(limit)
            ).map { $0[0].bytes }
        }
    }

    private func select(_ keys: ArraySlice<MessageKey>, from databases: MessageDatabases) throws -> [[UInt8]?] {
        var found: [[UInt8]: [UInt8]] = [:]
        for (day, keys) in Dictionary(grouping: keys, by: \.id.day) where try day != .none && databases.mayHave(day) {
            do {
                for row in try Self.select(keys, from: databases[day]) {
                    found[row[0].bytes + row[1].bytes] = row[2].bytes
                }
            } catch let error as StoreError where error.isDamage {
                // These rows are missing. An error would stop all later events of their parties, for weeks.
                damagedReads.add(1, ordering: .relaxed)
            }
        }
        return keys.map { found[$0.bytes] }
    }

    /// - Precondition: the keys have one day.
    private static func select(_ keys: [MessageKey], from database: any Database) throws -> [[Value]] {
        let statement = "SELECT id, digest, body FROM messages WHERE"
        guard let file = database as? SQLite else {
            // PostgreSQL expects one row for a day that it has not analysed, and would scan that day. A lateral join
            // with a limit leaves it no other choice than one look-up in the primary key for each key.
            return try database.run(
                """
                SELECT found.* FROM generate_series(1, length($2), 48) AS place, LATERAL (\(statement) day = $1
                    AND id = substr($2, place, 16) AND digest = substr($2, place + 16, 32) LIMIT 1) AS found
                """, Value(keys[0].id.day.rawValue), .bytes(keys.flatMap(\.bytes)))
        }
        var rows: [[Value]] = []
        try file.transaction {
            rows = try file.run("\(statement) day = $1 AND id = $2 AND digest = $3", forEach: keys.map(\.values))
        }
        return rows
    }

    /// The keys of all rows whose id has these parties, one of these days, and one of these sequences.
    ///
    /// - Parameter limit: the search ends when it has found so many.
    package func keys(
        debtor: ParticipantID, instructing: ParticipantID, days: ClosedRange<BusinessDay>, sequences: [UInt64],
        limit: Int = .max
    ) async throws -> [MessageKey] {
        let parts = Array(Set(sequences)).parts(of: 500)
        var keys: [MessageKey] = []
        for day in (days.lowerBound.rawValue...days.upperBound.rawValue).map({ BusinessDay($0) }) {
            keys += try await bulkReader.run { [left = limit - keys.count] databases -> [MessageKey] in
                guard try databases.mayHave(day) else { return [] }
                let database = try databases[day]
                func id(_ sequence: UInt64) -> Value {
                    .bytes(TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence).bytes)
                }
                let any = "SELECT id FROM messages WHERE day = $1 AND id BETWEEN $2 AND $3 ORDER BY day, id LIMIT 1"
                if try database.run(any, Value(day.rawValue), id(0), id(TransactionID.maximumSequence)).isEmpty {
                    return []
                }
                var rows: [[Value]] = []
                let lookUp = "SELECT id, digest FROM messages WHERE day = $1 AND"
                for part in parts {
                    let (ids, most) = (Self.list(part.count, from: 2), "LIMIT $\(part.count + 2)")
                    // As in `select`, PostgreSQL must not scan the day.
                    let statement =
                        database is PostgreSQL
                        ? """
                        SELECT found.* FROM unnest(ARRAY[\(ids)]) AS wanted,
                        LATERAL (\(lookUp) id = wanted OFFSET 0) AS found \(most)
                        """ : "\(lookUp) id IN (\(ids)) \(most)"
                    rows += try database.run(
                        statement, [Value(day.rawValue)] + part.map(id) + [Value(left - rows.count)])
                }
                return rows.compactMap { MessageKey(id: $0[0].bytes, digest: $0[1].bytes) }
            }
        }
        return keys
    }

    /// How many calls have failed.
    package var errors: Int {
        writer.failures + reader.failures + bulkReader.failures + damagedReads.load(ordering: .relaxed)
    }

    /// Throws while the store is down or full. After a failed put it writes too, because an unhealthy gateway may get
    /// no payment that would show that the store works again.
    package func check() async throws {
        let failed = failedDay.withLock { $0 }
        let day = failed ?? BusinessDay(UInt16(clamping: time(nil) / 86_400))
        let key = MessageKey(id: .init(debtor: .none, instructing: .none, day: day, sequence: 0), digest: .init(of: []))
        func noise(_ count: Int) -> [UInt8] { (0..<count).map { _ in .random(in: 0...255) } }
        if failed == BusinessDay.none {
            _ = try await bind([Binding([noise(16)], to: noise(16_384), day: .none)], for: .none)
        } else if failed != nil {
            try await put([(key, noise(16_384))])
        }
        _ = try await get([key])
    }

    /// Deletes the messages of earlier business days.
    package func delete(before day: BusinessDay) async throws {
        while !Task.isCancelled, try await bulkReader.run({ try $0.deleteSome(before: day) }) {}
    }
}

extension Array {
    /// Slices of this size, and a last one with the rest.
    package func parts(of size: Int) -> [ArraySlice<Element>] {
        stride(from: 0, to: count, by: size).map { self[$0...].prefix(size) }
    }
}
