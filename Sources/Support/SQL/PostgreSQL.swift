import CSuanpanLibPQ
import Foundation

/// A connection to PostgreSQL, through libpq. All columns that it reads are `BYTEA`.
package final class PostgreSQL: Database {
    /// The server ends a statement after 3 s. If the server is silent, the client gives up after this time.
    private static let timeout = Duration.seconds(4)

    private let handle: OpaquePointer?
    private var hasFailed = false

    /// Throws if libpq cannot read the URL. libpq's own error would quote it, with the password.
    package static func check(url: String) throws {
        let advice = StoreError("the store's URL is not valid: percent-encode the special characters of its password")
        guard let options = PQconninfoParse(url, nil) else { throw advice }
        defer { PQconninfoFree(options) }
        // After a bare `@` or `/`, a part of the password becomes the host or the database, which errors name.
        for option in sequence(first: options, next: { $0.pointee.keyword == nil ? nil : $0 + 1 }).map(\.pointee) {
            guard let keyword = option.keyword, let value = option.val else { continue }
            if ["host", "port", "dbname"].contains(String(cString: keyword)), String(cString: value).contains("@") {
                throw advice
            }
        }
    }

    /// - Parameter setUp: idempotent statements.
    package init(url: String, setUp: [String]) throws {
        // The URL overrides what stands before it. A standby is refused, because it may lack the newest rows.
        let options = [
            ("connect_timeout", "3"), ("application_name", "suanpan gateway"), ("keepalives_idle", "15"),
            ("target_session_attrs", "read-write"), ("dbname", url),
        ]
        let names = options.map { strdup($0.0) }
        let values = options.map { strdup($0.1) }
        defer { for text in names + values { free(text) } }
        handle = PQconnectdbParams(names.map { UnsafePointer($0) } + [nil], values.map { UnsafePointer($0) } + [nil], 1)
        guard PQstatus(handle) == CONNECTION_OK, PQsetnonblocking(handle, 1) == 0 else { throw connectionError() }
        PQsetNoticeProcessor(handle, { _, _ in }, nil)
        try run("SET statement_timeout = '3s'")
        // A statement after a lock must see what was committed before the lock was granted.
        try run("SET default_transaction_isolation = 'read committed'")
        // A gateway that vanishes in a transaction must not keep its rows locked.
        try run("SET idle_in_transaction_session_timeout = '10s'")
        try run(
            "SELECT set_config('synchronous_commit', 'on', false) WHERE current_setting('synchronous_commit') = 'off'")
        try transaction {
            // `IF NOT EXISTS` fails if two gateways make a table at once. The lock's number is "suanpan" in ASCII.
            try run("SELECT pg_advisory_xact_lock(x'7375616e70616e'::bigint)")
            try run("CREATE TABLE IF NOT EXISTS store_version AS SELECT \(StoreVersion.needed) AS needed")
            for row in try run("SELECT needed::text::bytea FROM store_version") {
                try StoreVersion.require(UInt64(String(decoding: row[0].bytes, as: UTF8.self)) ?? 0, of: "PostgreSQL")
            }
            for statement in setUp { try run(statement) }
        }
    }

    deinit { PQfinish(handle) }

    /// A server that has stopped has sent a last error, and then closed the socket. So it takes two reads to notice.
    package var isUsable: Bool { !hasFailed && PQconsumeInput(handle) == 1 && PQconsumeInput(handle) == 1 }

    package func run(_ statement: String, _ parameters: [Value]) throws -> [[Value]] {
        guard !hasFailed else { throw connectionError() }
        try send(statement, parameters)
        let end = ContinuousClock.now + Self.timeout
        var outcome = Result<[[Value]], StoreError>.success([])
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

    private static func row(_ row: Int32, of result: OpaquePointer) -> [Value] {
        (0..<PQnfields(result)).map {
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
