import Foundation
import SuanpanClearingModel
import SuanpanSQL

/// One thread's connections to the messages: to a SQLite file for each business day, or to one PostgreSQL server.
/// The day `none` stands for the bindings and agreements, which are found without their days.
final class MessageDatabases {
    private static let table = """
        CREATE TABLE IF NOT EXISTS messages (
            day INTEGER NOT NULL, id BYTEA NOT NULL, digest BYTEA NOT NULL, body BYTEA NOT NULL,
            PRIMARY KEY (day, id, digest))
        """
    private static let settings = [
        "PRAGMA journal_mode = WAL", "PRAGMA synchronous = FULL", "PRAGMA journal_size_limit = 16777216",
    ]

    private let location: String
    private let isServer: Bool
    private var open: [BusinessDay: any Database] = [:]
    /// The last failure to connect. The calls that have queued up behind it fail at once.
    private var failure: (error: any Error, until: ContinuousClock.Instant)?

    init(_ location: String, isServer: Bool) {
        self.location = location
        self.isServer = isServer
    }

    /// Connects if necessary. It makes the file and the table.
    subscript(day: BusinessDay) -> any Database {
        get throws {
            let key = isServer ? .none : day
            if let database = open[key], database.isUsable { return database }
            // A deleted file keeps its space until it is closed.
            open = open.filter { $0.key != key && $0.value.isUsable }
            let tables = day == .none ? Binding.tables + StoredAgreement.tables : [Self.table]
            let database: any Database =
                try isServer ? connect() : SQLite(path: path(of: day), setUp: Self.settings + tables)
            open[key] = database
            return database
        }
    }

    private func connect() throws -> PostgreSQL {
        if let failure, .now < failure.until { throw failure.error }
        do {
            return try PostgreSQL(url: location, setUp: [Self.table] + Binding.tables + StoredAgreement.tables)
        } catch {
            failure = (error, .now + .milliseconds(200))
            throw error
        }
    }

    private func path(of day: BusinessDay) -> String {
        "\(location)/\(day == .none ? "bindings" : day.compactText).sqlite"
    }

    /// False if the day has no file. A read must make none, because callers choose the day.
    func mayHave(_ day: BusinessDay) throws -> Bool { try isServer || SQLite.exists(path(of: day)) }

    /// Keeps other gateways that call this out of all SQLite files meanwhile. SQLite's own locks cover only one file.
    func lockingFolder(_ body: () throws -> Void) throws {
        let folder = Glibc.open(location, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if folder >= 0 { close(folder) } }
        guard folder >= 0, flock(folder, LOCK_EX) == 0 else { throw SQLite.systemError(location) }
        try body()
    }

    /// Returns whether more may be left.
    func deleteSome(before day: BusinessDay) throws -> Bool {
        // An end of an agreement whose signing has never come goes too.
        let tables = [("bindings", ""), ("agreements", " AND signing IS NULL")] + (isServer ? [("messages", "")] : [])
        for (table, rest) in tables where try mayHave(.none) {
            if try self[.none].deleteSome(from: table, where: "day < $1\(rest)", Value(day.rawValue)) { return true }
        }
        if isServer { return false }
        for name in (try? FileManager.default.contentsOfDirectory(atPath: location)) ?? [] {
            guard name.hasSuffix(".sqlite"), let old = BusinessDay(compactText: name.dropLast(7)), old < day else {
                continue
            }
            open[old] = nil
            try SQLite.delete(path(of: old))
        }
        return false
    }
}
