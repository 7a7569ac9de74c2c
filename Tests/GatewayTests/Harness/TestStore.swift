import Foundation
import SuanpanDigests
import SuanpanSQL

/// Reads and harms the gateways' message store behind their backs. It is a folder of SQLite files, or a new schema on
/// the server that SUANPAN_TEST_POSTGRES names.
struct TestStore {
    enum Table: String { case messages, bindings }

    let location: String
    private let isServer: Bool

    init(folder: String) throws {
        let server = ProcessInfo.processInfo.environment["SUANPAN_TEST_POSTGRES"] ?? ""
        let schema = "test_" + UUID().uuidString.lowercased().filter { $0 != "-" }
        isServer = !server.isEmpty
        location = isServer ? "\(server)\(server.contains("?") ? "&" : "?")options=-csearch_path%3D\(schema)" : folder
        guard isServer else { return }
        let fail = "CREATE FUNCTION \(schema).fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''full''; END'"
        let database = try PostgreSQL(url: server, setUp: [])
        for statement in ["CREATE SCHEMA \(schema)", fail] { try database.run(statement) }
    }

    /// Every write to the table fails during `body`. With SQLite, that holds for the days that have a file by now.
    func failingWrites(to table: Table, _ body: () throws -> Void) throws {
        let action = isServer ? "EXECUTE FUNCTION fail()" : "BEGIN SELECT RAISE(ABORT, 'full'); END"
        try run("CREATE TRIGGER failing BEFORE INSERT ON \(table) \(action)", on: table)
        try body()
        try run("DROP TRIGGER IF EXISTS failing" + (isServer ? " ON \(table)" : ""), on: table)
    }

    /// Deletes the messages that contain a text, and returns their number. A retry may have a row of its own.
    func loseMessages(with text: String) throws -> Int {
        let position = isServer ? "position($1::bytea IN body)" : "instr(body, $1)"
        let rows = try run("DELETE FROM messages WHERE \(position) > 0 RETURNING body", [.bytes(Array(text.utf8))])
        return Set(rows.map { $0[0].bytes }).count
    }

    /// The digests of all stored messages.
    func digests() throws -> Set<Digest> { try Set(run("SELECT body FROM messages").map { Digest(of: $0[0].bytes) }) }

    @discardableResult
    private func run(_ statement: String, _ values: [Value] = [], on table: Table = .messages) throws -> [[Value]] {
        if isServer { return try PostgreSQL(url: location, setUp: []).run(statement, values) }
        let files = try FileManager.default.contentsOfDirectory(atPath: location).filter { $0.hasSuffix(".sqlite") }
            .map { try SQLite(path: "\(location)/\($0)", setUp: []) }
            .filter { try !$0.run("SELECT 1 FROM sqlite_master WHERE name = '\(table)'").isEmpty }
        if files.isEmpty { throw StoreError("no file in \(location) has the table \(table)") }
        return try files.flatMap { try $0.run(statement, values) }
    }
}
