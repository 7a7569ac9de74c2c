import CSuanpanLibPQ
import Foundation

/// A connection to PostgreSQL, through libpq. It reads each column as `BYTEA`, and the first is never NULL.
///
/// A pooler may give each transaction another session. So nothing that matters is a setting of the session.
package final class PostgreSQL: Database {
    /// The server ends a statement after 3 s. If the server is silent, the client gives up after this time.
    private static let timeout = Duration.seconds(4)

    /// Has a row unless the server is read-only. After a switch-over, it may then lack what other gateways have stored.
    private static let writable = "SELECT WHERE current_setting('transaction_read_only') = 'off'"
    /// A statement after a lock must see what was committed before the lock was granted. A gateway that vanishes in a
    /// transaction must not keep its rows locked.
    private static let begin = """
        BEGIN ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = '3s';
        SET LOCAL idle_in_transaction_session_timeout = '10s';
        SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off';
        \(writable)
        """

    private let handle: OpaquePointer?
    private var hasFailed = false

    /// The settings in a URL. libpq's own error would quote it, with the password.
    @discardableResult
    package static func settings(in url: String) throws -> [String: String] {
        let advice = StoreError("the store's URL is not valid: percent-encode the special characters of its password")
        guard let options = PQconninfoParse(url, nil) else { throw advice }
        defer { PQconninfoFree(options) }
        var settings: [String: String] = [:]
        for option in sequence(first: options, next: { $0.pointee.keyword == nil ? nil : $0 + 1 }).map(\.pointee) {
            guard let keyword = option.keyword, let value = option.val else { continue }
            settings[String(cString: keyword)] = String(cString: value)
        }
        // After a bare `@` or `/`, a part of the password becomes the host or the database, which errors name.
        if ["host", "port", "dbname"].contains(where: { settings[$0]?.contains("@") == true }) { throw advice }
        return settings
    }

    /// Whether the server must prove its name although nobody has asked for that. libpq's own default verifies no
    /// server, and the store has names and accounts. A Unix socket never has TLS.
    package static func verifiesByDefault(_ url: String, environment: [String: String]) throws -> Bool {
        let settings = try settings(in: url)
        func value(_ name: String) -> String? { settings[name] ?? environment["PG" + name.uppercased()] }
        let hosts = (value("hostaddr") ?? value("host"))?.split(separator: ",")
        let isLocal = hosts?.allSatisfy { $0.wholeMatch(of: /localhost|::1|127(\.[0-9]+){3}|\/.*/) != nil }
        return value("sslmode") == nil && isLocal != true
    }

    /// - Parameter setUp: statements that begin with `CREATE TABLE IF NOT EXISTS` or `CREATE INDEX IF NOT EXISTS`.
    package init(url: String, setUp: [String]) throws {
        // The URL overrides what stands before it. A standby is refused, because it may lack the newest rows.
        let verifies = try Self.verifiesByDefault(url, environment: ProcessInfo.processInfo.environment)
        let options = [
            ("connect_timeout", "3"), ("application_name", "suanpan gateway"), ("keepalives_idle", "15"),
            ("target_session_attrs", "read-write"), ("sslmode", verifies ? "verify-full" : ""), ("dbname", url),
        ]
        let names = options.map { strdup($0.0) }
        let values = options.map { strdup($0.1) }
        defer { for text in names + values { free(text) } }
        handle = PQconnectdbParams(names.map { UnsafePointer($0) } + [nil], values.map { UnsafePointer($0) } + [nil], 1)
        guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0 else {
            let error = connectionError()
            guard verifies, error.description.contains(/SSL|certificate/) else { throw error }
            throw StoreError(
                "\(error). A server on another host is verified: give its authority with 'sslrootcert=FILE' in the "
                    + "store's URL, or choose another 'sslmode' there")
        }
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        try run("SET statement_timeout = '3s'")
        try create(["CREATE TABLE IF NOT EXISTS store_version AS SELECT \(StoreVersion.needed) AS needed"])
        for row in try run("SELECT needed::text::bytea FROM store_version") {
            try StoreVersion.require(UInt64(String(decoding: row[0].bytes, as: UTF8.self)) ?? 0, of: "PostgreSQL")
        }
        try create(setUp)
    }

    /// Runs only the statements whose table or index is missing. Even with `IF NOT EXISTS`, the others would need the
    /// table's owner, and would wait for a vacuum.
    private func create(_ statements: [String]) throws {
        func isMissing(_ statement: String) throws -> Bool {
            let name = statement.split(whereSeparator: \.isWhitespace)[5]
            return try !run("SELECT ''::bytea WHERE to_regclass('\(name)') IS NULL").isEmpty
        }
        for statement in statements where try isMissing(statement) {
            try transaction {
                // `IF NOT EXISTS` fails if two gateways make a table at once. The lock's number is "suanpan" in ASCII.
                try run("SELECT pg_advisory_xact_lock(x'7375616e70616e'::bigint)")
                try run(statement)
            }
        }
    }

    /// Throws unless the user may read and change those of these tables that exist.
    package func requireRights(on tables: [String]) throws {
        let missing: [[Value]] = try run(
            """
            SELECT (privilege || ' on ' || name)::bytea FROM unnest('{\(tables.joined(separator: ","))}'::text[]) AS name,
                unnest('{SELECT,INSERT,UPDATE,DELETE}'::text[]) AS privilege
            WHERE NOT has_table_privilege(to_regclass(name), privilege) LIMIT 1
            """)
        guard let right = missing.first.map({ String(decoding: $0[0].bytes, as: UTF8.self) }) else { return }
        throw StoreError("PostgreSQL: the user lacks \(right): grant SELECT, INSERT, UPDATE and DELETE on all tables")
    }

    deinit { PQfinish(handle) }

    /// A server that has stopped has sent a last error, and then closed the socket. So it takes two reads to notice.
    package var isUsable: Bool { !hasFailed && PQconsumeInput(handle) == 1 && PQconsumeInput(handle) == 1 }

    package func begin() throws {
        guard !hasFailed, PQsendQuery(handle, Self.begin) == 1 else { throw connectionError() }
        _ = try resultsIfWritable()
    }

    /// Outside a transaction, the rows of a `SELECT` have no order, and a write gets a transaction of its own.
    package func run(_ statement: String, _ parameters: [Value]) throws -> [[Value]] {
        guard !hasFailed else { throw connectionError() }
        switch PQtransactionStatus(handle) == PQTRANS_IDLE ? statement.prefix(6) : "" {
        case "SELECT":
            // The join saves a round trip. If the statement finds nothing, it has a row of NULLs.
            let join = "SELECT found.* FROM (\(Self.writable)) AS writable LEFT JOIN (\(statement)) AS found ON true"
            try send(join, parameters)
            return try resultsIfWritable()
        case "INSERT", "UPDATE", "DELETE":
            return try transaction { try run(statement, parameters) }
        default:
            try send(statement, parameters)
            return try results().compactMap(\.self)
        }
    }

    /// Gives up the connection to a read-only server. The next one finds the new primary.
    private func resultsIfWritable() throws -> [[Value]] {
        let rows = try results()
        guard rows.isEmpty else { return rows.compactMap(\.self) }
        hasFailed = true
        throw StoreError("PostgreSQL: the server has become read-only")
    }

    /// The rows of the last statement that was sent; `nil` = the row's first column is NULL.
    private func results() throws -> [[Value]?] {
        let end = ContinuousClock.now + Self.timeout
        var outcome = Result<[[Value]?], StoreError>.success([])
        while let result = try nextResult(until: end) {
            defer { PQclear(result) }
            if PQresultStatus(result) == PGRES_FATAL_ERROR {
                // Reports only the primary message (field M), because the error's details may quote the contents of
                // rows.
                let reason = PQresultErrorField(result, Int32(UInt8(ascii: "M"))).map { String(cString: $0) }
                outcome = .failure(reason.map { StoreError("PostgreSQL: \($0)") } ?? connectionError())
            } else {
                outcome = .success((0..<PQntuples(result)).map { Self.row($0, of: result) })
            }
        }
        return try outcome.get()
    }

    private func send(_ statement: String, _ parameters: [Value]) throws {
        let bigint: Oid = 20
        let bytea: Oid = 17
        var all = [UInt8]()
        var types = [Oid]()
        var lengths = [Int32]()
        var offsets = [Int]()
        for parameter in parameters {
            offsets.append(all.count)
            if case .integer(let number) = parameter {
                withUnsafeBytes(of: number.bigEndian) { all += $0 }
                types.append(bigint)
            } else {
                all += parameter.bytes
                types.append(bytea)
            }
            lengths.append(Int32(all.count - offsets[offsets.count - 1]))
        }
        let binary = [Int32](repeating: 1, count: parameters.count)
        let isSent = all.withUnsafeBytes { all in
            let starts = offsets.map { all.baseAddress?.advanced(by: $0).assumingMemoryBound(to: CChar.self) }
            return PQsendQueryParams(handle, statement, Int32(starts.count), types, starts, lengths, binary, 1) == 1
        }
        guard isSent else { throw connectionError() }
    }

    /// libpq's blocking calls would wait for ever for a server that is frozen.
    private func nextResult(until end: ContinuousClock.Instant) throws -> OpaquePointer? {
        while PQisBusy(handle) == 1 {
            let events = PQflush(handle) == 1 ? POLLIN | POLLOUT : POLLIN
            guard PQisBusy(handle) == 1 else { break }
            guard .now < end else {
                hasFailed = true
                throw StoreError("PostgreSQL has not replied within \(Self.timeout)")
            }
            var socket = pollfd(fd: PQsocket(handle), events: Int16(events), revents: 0)
            poll(&socket, 1, 100)
            guard PQconsumeInput(handle) == 1 else { throw connectionError() }
        }
        return PQgetResult(handle)
    }

    private static func row(_ row: Int32, of result: OpaquePointer) -> [Value]? {
        guard PQnfields(result) > 0, PQgetisnull(result, row, 0) == 0 else { return nil }
        return (0..<PQnfields(result)).map {
            let start = PQgetvalue(result, row, $0)
            let count = Int(PQgetlength(result, row, $0))
            return .bytes(Array(UnsafeRawBufferPointer(start: start, count: count)))
        }
    }

    private func connectionError() -> StoreError {
        hasFailed = true
        return StoreError("PostgreSQL: \(String(cString: PQerrorMessage(handle)).prefix { !$0.isNewline })")
    }
}
