import Foundation
import SuanpanClearingModel
import SuanpanSQL

extension MessageStore {
    /// Connects to a PostgreSQL server, and throws unless a gateway could pay with it.
    @discardableResult
    package static func connect(to url: String, setUp: [String] = []) throws -> PostgreSQL {
        let server: PostgreSQL = try PostgreSQL(url: url, setUp: setUp)
        try server.requireRights(on: ["messages", "bindings", "agreements"])
        return server
    }
}

/// One thread's connections to the messages: to a SQLite file for each business day, or to one PostgreSQL server.
final class MessageDatabases {
    private static let settings = [
        "PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", "PRAGMA journal_size_limit = 16777216",
    ]

    /// The names of bindings are hashes. With a longer log, a checkpoint copies a page once for many changes.
    private static let hashedSettings = ["PRAGMA cache_size = -16384", "PRAGMA wal_autocheckpoint = 4000"]

    private let location: String
    private let isServer: Bool
    private var tables: [BusinessDay: any MessageTable] = [:]
    private var sharedDatabase: (any Database)?
    /// The last failure to connect. The calls that have queued up behind it fail at once.
    private var failure: (error: any Error, until: ContinuousClock.Instant)?

    init(_ location: String, isServer: Bool) {
        self.location = location
        self.isServer = isServer
    }

    /// The bindings and agreements, which are found without their days. It connects, and makes the tables, if necessary.
    var shared: any Database {
        get throws {
            if let sharedDatabase, sharedDatabase.isUsable { return sharedDatabase }
            sharedDatabase = nil
            let tables = Binding.tables + StoredAgreement.tables
            let database: any Database =
                try isServer
                ? connect(making: tables)
                : SQLite(path: path(of: .none), setUp: Self.settings + Self.hashedSettings + tables)
            sharedDatabase = database
            return database
        }
    }

    /// It connects, and makes the file, if necessary.
    subscript(day: BusinessDay) -> any MessageTable {
        get throws {
            if isServer { return ServerMessageTable(try shared) }
            if let table = tables[day], table.database.isUsable { return table }
            // A deleted file keeps its space until it is closed.
            tables = tables.filter { $0.key != day && $0.value.database.isUsable }
            let table = try open(day)
            tables[day] = table
            return table
        }
    }

    /// Frees the memory of the days' indexes.
    func closeDays() { tables = [:] }

    private func connect(making tables: [String]) throws -> PostgreSQL {
        if let failure, .now < failure.until { throw failure.error }
        do {
            return try MessageStore.connect(to: location, setUp: [KeyedMessageTable.definition] + tables)
        } catch {
            failure = (error, .now + .milliseconds(200))
            throw error
        }
    }

    // MARK: - Files

    private func path(of day: BusinessDay) -> String {
        "\(location)/\(day == .none ? "bindings" : day.compactText).sqlite"
    }

    /// An empty database that only has the folder's store version. With it, release 0.1.0 refuses the folder.
    private var versionPath: String { "\(location)/version.sqlite" }

    /// Gives the files of further days the layout of store version 2.
    func raiseVersion() throws {
        let file = try SQLite(path: versionPath, setUp: [])
        if try file.version < AppendedMessageTable.version { try file.stamp(AppendedMessageTable.version) }
    }

    /// A file keeps the layout that it began with.
    private func open(_ day: BusinessDay) throws -> any MessageTable {
        let file = try SQLite(path: path(of: day), setUp: Self.settings, stamps: false)
        if try file.version == 0 {
            let isRaised = try SQLite.exists(versionPath)
            try file.immediateTransaction {
                guard try file.version == 0 else { return }
                let appends = try isRaised && file.run("SELECT name FROM sqlite_master").isEmpty
                for table in appends ? AppendedMessageTable.definitions : [KeyedMessageTable.definition] {
                    try file.run(table)
                }
                try file.stamp(appends ? AppendedMessageTable.version : StoreVersion.needed)
            }
        }
        return try file.version == AppendedMessageTable.version ? AppendedMessageTable(file) : KeyedMessageTable(file)
    }

    /// False if the day has no file. A read must make none, because callers choose the day.
    ///
    /// - Parameter day: `none` stands for `shared`.
    func mayHave(_ day: BusinessDay) throws -> Bool { try isServer || SQLite.exists(path(of: day)) }

    /// Keeps other gateways that call this out of all SQLite files meanwhile. SQLite's own locks cover only one file.
    func lockingFolder(_ body: () throws -> Void) throws {
        let folder = Glibc.open(location, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if folder >= 0 { close(folder) } }
        guard folder >= 0, flock(folder, LOCK_EX) == 0 else { throw SQLite.systemError(location) }
        try body()
    }

    /// The days that have a file.
    var days: [BusinessDay] {
        let names = isServer ? [] : (try? FileManager.default.contentsOfDirectory(atPath: location)) ?? []
        return names.filter { $0.hasSuffix(".sqlite") }.compactMap { BusinessDay(compactText: $0.dropLast(7)) }
    }

    /// Returns whether more may be left.
    func deleteSome(before day: BusinessDay) throws -> Bool {
        // An end of an agreement whose signing has never come goes too.
        let names = [("bindings", ""), ("agreements", " AND signing IS NULL")] + (isServer ? [("messages", "")] : [])
        for (table, rest) in names where try mayHave(.none) {
            if try shared.deleteSome(from: table, where: "day < $1\(rest)", Value(day.rawValue)) { return true }
        }
        for old in days where old < day {
            tables[old] = nil
            try SQLite.delete(path(of: old))
        }
        return false
    }
}
