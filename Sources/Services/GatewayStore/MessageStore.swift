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

    init?(id: UnsafeRawBufferPointer, digest: UnsafeRawBufferPointer) {
        guard id.count == MemoryLayout<TransactionID>.size, let digest = Digest(bytes: digest) else { return nil }
        self.init(id: id.loadUnaligned(as: TransactionID.self), digest: digest)
    }

    /// - Parameter columns: begin with id and digest.
    init?(columns: [Value]) {
        let key = columns[0].bytes.withUnsafeBytes { id in
            columns[1].bytes.withUnsafeBytes { MessageKey(id: id, digest: $0) }
        }
        guard let key else { return nil }
        self = key
    }

    /// The digest is a hash already, also of the id.
    package func hash(into hasher: inout Hasher) { hasher.combine(digest.word(0) ^ id.dayAndSequence) }

    var bytes: [UInt8] { id.bytes + digest.bytes }
    /// The columns of the primary key.
    var values: [Value] { [Value(id.day.rawValue), .bytes(id.bytes), .bytes(digest.bytes)] }
}

extension TransactionID {
    var bytes: [UInt8] { withUnsafeBytes(of: self) { Array($0) } }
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

    /// The keys of a read that has failed, until `check` has read them.
    private let failedKeys = Mutex<[MessageKey]>([])
    private let damagedReads = Atomic(0)
    private let share: Int
    /// The bytes that this process has stored for each sender since a time.
    private let used = Mutex((since: ContinuousClock.now, bytes: [ParticipantID: Int]()))

    /// It does not connect, so a gateway starts while PostgreSQL is down.
    ///
    /// - Parameters:
    ///   - location: a folder for SQLite, or `postgresql://…`.
    ///   - share: how many bytes one sender may store in 24 hours. A full store stops everybody's payments.
    ///   - isUpgraded: whether no gateway of release 0.1.0 shares the folder. That holds for a new one anyway.
    package init(location: String, share: Int = 4 << 30, isUpgraded: Bool = false) throws {
        self.share = share
        let isServer = location.hasPrefix("postgresql://") || location.hasPrefix("postgres://")
        guard isServer || !(location.contains("://") || location.contains("password=")) else {
            throw StoreError("the store must be a folder, or a URL that begins with postgresql://")
        }
        if isServer {
            try PostgreSQL.settings(in: location)
        } else {
            let isNew = !FileManager.default.fileExists(atPath: location)
            try SQLite.makeFolder(location)
            // A gateway starts also on a full disk.
            if isNew || isUpgraded { try? MessageDatabases(location, isServer: false).raiseVersion() }
        }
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
            try await writer.run { try Binding.delete(part, from: $0.shared) }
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

    /// How much of its share the heaviest sender has used, from 0 to 1.
    package var shareFill: Double {
        used.withLock { $0.since + .seconds(86_400) < .now ? 0 : Double($0.bytes.values.max() ?? 0) / Double(share) }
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
            do { rivals = try Binding.insert(bindings, into: databases.shared)[...] } catch { errors[.none] = error }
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
        try RivalSearch.run(searches, in: databases, writingTo: databases[day]) { rivals in
            for ((write, at), keys) in zip(searched, rivals) where !keys.isEmpty { write.rivals[at] = keys }
            return places.compactMap { write, at in write.rivals[at] == nil ? write.rows[at] : nil }
        }
    }

    static func list(_ count: Int, from first: Int) -> String {
        (first..<first + count).map { "$\($0)" }.joined(separator: ", ")
    }

    /// The bytes of each row, unchecked; `nil` = the store has no such row.
    package func get(_ keys: [MessageKey]) async throws -> [[UInt8]?] {
        var messages: [[UInt8]?] = []
        for part in keys.parts(of: Self.rowsOfStatement) {
            messages += try await reader.run { databases in
                do { return try self.select(part, from: databases) } catch {
                    self.failedKeys.withLock { $0 = Array(part) }
                    throw error
                }
            }
        }
        return messages
    }

    /// The values of those names that are bound.
    package func values(of names: [[UInt8]]) async throws -> Binding.Values {
        try await reader.run { try $0.mayHave(.none) ? Binding.select(names, from: $0.shared) : [:] }
    }

    /// The values of up to `limit` names that begin with these bytes. A name has at most 32 bytes more.
    package func values(under prefix: [UInt8], limit: Int) async throws -> [[UInt8]] {
        try await reader.run { databases in
            guard try databases.mayHave(.none) else { return [] }
            return try databases.shared.run(
                "SELECT value FROM bindings WHERE name BETWEEN $1 AND $2 ORDER BY name LIMIT $3", .bytes(prefix),
                .bytes(prefix + repeatElement(255, count: 32)), Value(limit)
            ).map { $0[0].bytes }
        }
    }

    private func select(_ keys: ArraySlice<MessageKey>, from databases: MessageDatabases) throws -> [[UInt8]?] {
        var found = [[UInt8]?](repeating: nil, count: keys.count)
        for (day, places) in Dictionary(grouping: keys.indices, by: { keys[$0].id.day })
        where try day != .none && databases.mayHave(day) {
            do {
                for (at, body) in zip(places, try databases[day].bodies(of: places.map { keys[$0] })) {
                    found[at - keys.startIndex] = body
                }
            } catch let error as StoreError where error.isDamage {
                // These rows are missing. An error would stop all later events of their parties, for weeks.
                damagedReads.add(1, ordering: .relaxed)
            }
        }
        return found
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
                let table = try databases[day]
                func id(_ sequence: UInt64) -> TransactionID {
                    TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence)
                }
                guard try table.hasAny(like: id(0)) else { return [] }
                var found: [MessageKey] = []
                for part in parts where found.count < left {
                    found += try table.keys(of: part.map(id), most: left - found.count, limit: left - found.count)
                }
                return Array(found.prefix(left))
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
        // One key may be quick where a hundred take too long.
        let keys = failedKeys.withLock { exchange(&$0, with: []) }
        _ = try await get(keys.isEmpty ? [key] : keys)
    }

    /// Deletes the messages of earlier business days, and sweeps the indexes of the others, so that no process needs
    /// memory for a day that has ended.
    package func delete(before day: BusinessDay) async throws {
        while !Task.isCancelled, try await bulkReader.run({ try $0.deleteSome(before: day) }) {}
        for day in try await bulkReader.run({ $0.days }) {
            let sweep: @Sendable (MessageDatabases) throws -> Bool = {
                try $0.mayHave(day) && ($0[day] as? AppendedMessageTable)?.sweepSome() == true
            }
            // One damaged day must not keep the others from being swept.
            while !Task.isCancelled, (try? await bulkReader.run(sweep)) == true {}
        }
        for worker in [writer, reader, bulkReader] { try await worker.run { $0.closeDays() } }
    }
}

extension Array {
    /// Slices of this size, and a last one with the rest.
    package func parts(of size: Int) -> [ArraySlice<Element>] {
        stride(from: 0, to: count, by: size).map { self[$0...].prefix(size) }
    }
}
