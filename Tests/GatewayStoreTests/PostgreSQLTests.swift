import Foundation
import SuanpanClearingModel
import SuanpanGatewayStore
import SuanpanSQL
import SuanpanTestKit
import Testing

@Test(arguments: [
    ("db.example", [:], true), ("10.0.4.1", [:], true), ("localhost,db.example", [:], true), ("127.example", [:], true),
    ("localhost/d?hostaddr=10.0.4.1", [:], true), ("/d", ["PGHOST": "db.example"], true), ("localhost", [:], false),
    ("127.0.0.2:5433", [:], false), ("[::1]", [:], false), ("/d?host=/run/postgresql", [:], false),
    ("db.example/d?sslmode=require", [:], false), ("db.example", ["PGSSLMODE": "disable"], false),
])
func aServerOnAnotherHostIsVerified(rest: String, environment: [String: String], verifies: Bool) throws {
    #expect(try PostgreSQL.verifiesByDefault("postgresql://me@\(rest)", environment: environment) == verifies)
}

/// What happens to a PostgreSQL server on an ordinary day. `Tests/Harness/with-postgres.sh` enables these tests.
@Suite(.serialized, .enabled(if: Place.server != nil))
struct PostgreSQLTests {
    /// 34 days were analysed and the first of them deleted. Then a day with many more rows has begun.
    @Test func noStatementScansADayThatIsNotAnalysed() async throws {
        let place = try await Place(.postgres)
        let rows = (1...100).map { row($0) }
        try await place.open().put(rows)
        let today = Int(testDay.rawValue)
        func fill(_ day: String, _ count: Int) -> String {
            """
            INSERT INTO messages SELECT \(day), decode(md5(n::text), 'hex'), sha256(int4send(n)), 'x'
                FROM generate_series(1, \(count)) AS n;
            INSERT INTO bindings SELECT sha256(int4send(n) || int4send(\(day))), \(day), 'x'
                FROM generate_series(1, \(count)) AS n;
            """
        }
        try await place.psql(
            """
            ALTER TABLE messages SET (autovacuum_enabled = off); ALTER TABLE bindings SET (autovacuum_enabled = off);
            DELETE FROM messages; \(fill("\(today - 34) + n % 34", 68_000)) ANALYZE;
            DELETE FROM messages WHERE day = \(today - 34); DELETE FROM bindings WHERE day = \(today - 34);
            \(fill("\(today)", 100_000))
            """, at: place.location)
        try await place.endConnections()
        try await place.psql("SELECT pg_stat_reset()", at: place.location)

        let store = try place.open()
        let (debtor, days) = (ParticipantID(7), testDay.before(34)...testDay)
        try await store.put(rows, unless: rows.map { _ in RivalSearch(days: days, sequences: [999], harmless: []) })
        #expect(try await store.get(rows.map(\.key)) == rows.map(\.bytes))
        #expect(
            try await store.keys(debtor: debtor, instructing: debtor, days: days, sequences: Array(51...550)).count
                == 50)
        let bindings = (1...100).map { Binding([[7, $0]], to: [$0], day: testDay) }
        #expect(try await store.bind(bindings, for: debtor).allSatisfy(\.isEmpty))
        #expect(try await store.values(of: bindings.flatMap(\.names)).count == 100)
        #expect(try await store.values(under: [7, 1, 2, 3], limit: 10).count < 10)
        try await store.unbind(bindings)
        try await store.delete(before: testDay.before(33))

        // A session reports its counts when it ends.
        try await place.endConnections()
        let read = try await place.psql(
            "SELECT sum(seq_tup_read + idx_tup_fetch) FROM pg_stat_user_tables", at: place.location)
        #expect(try (100..<5_000).contains(#require(Int(read.filter(\.isNumber)))), "\(read)")
    }

    @Test func aSecondUserConnectsDuringAVacuum() async throws {
        let place = try await Place(.postgres)
        try await place.open().put([row(1)])
        try await place.psql(
            """
            CREATE ROLE \(place.name) LOGIN;
            GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO \(place.name)
            """, at: place.location)
        let vacuum = try PostgreSQL(url: place.location, setUp: [])
        try vacuum.begin()
        try vacuum.run("LOCK messages, bindings, agreements IN SHARE UPDATE EXCLUSIVE MODE")
        try await place.open().put([row(2)])
        try await MessageStore(location: place.location + "&user=\(place.name)").put([row(3)])
        try vacuum.run("COMMIT")
        #expect(try await place.open().get([row(2).key, row(3).key]) == [row(2).bytes, row(3).bytes])
    }

    @Test func aUserWhoCannotWriteIsNotReady() async throws {
        let place = try await Place(.postgres)
        try MessageStore.connect(to: place.location)
        try await place.open().put([row(1)])
        try await place.psql(
            """
            CREATE ROLE \(place.name) LOGIN;
            GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO \(place.name);
            REVOKE INSERT ON bindings FROM \(place.name)
            """, at: place.location)
        let url = place.location + "&user=\(place.name)"
        let error = #expect(throws: StoreError.self) { try MessageStore.connect(to: url) }
        #expect(error?.description.contains("lacks INSERT on bindings") == true)
        await #expect(throws: StoreError.self) { try await MessageStore(location: url).check() }
    }

    /// Only the sessions that are open become read-only, so a new connection stands for the new primary.
    @Test func aServerThatHasBecomeReadOnlyIsLeftAndNotBelieved() async throws {
        let place = try await Place(.postgres)
        try await place.open().put([row(1)])
        for statement in ["SELECT body FROM messages WHERE day = 0", "DELETE FROM messages"] {
            let database = try PostgreSQL(url: place.location, setUp: [])
            #expect(try database.run("SELECT body FROM messages WHERE day = 0").isEmpty)
            try database.run("SET default_transaction_read_only = on")
            let error = #expect(throws: StoreError.self) { try database.run(statement) }
            #expect(error?.description.contains("read-only") == true && !database.isUsable)
        }
    }

    @Test func theStoreIsNotReadyWhileAFailedReadFailsAgain() async throws {
        let place = try await Place(.postgres)
        let store = try place.open()
        try await store.put([row(1)])
        // Only a read that finds a row fails.
        let view = """
            ALTER TABLE messages RENAME TO kept;
            CREATE VIEW messages AS SELECT day, id, digest, int4send(1 / (length(body) * 0)) AS body FROM kept
            """
        try await place.psql(view, at: place.location)
        try await store.check()
        await #expect(throws: StoreError.self) { try await store.get([row(1).key]) }
        for _ in 1...2 { await #expect(throws: StoreError.self) { try await store.check() } }
        try await place.psql("DROP VIEW messages; ALTER TABLE kept RENAME TO messages", at: place.location)
        try await store.check()
    }

    /// A pooler in transaction mode resets the session, or gives another one.
    @Test func eachWriteIsDurableWhateverItsSessionSays() async throws {
        let place = try await Place(.postgres)
        try await place.psql("CREATE TABLE seen (setting TEXT)", at: place.location)
        let database = try PostgreSQL(url: place.location, setUp: [])
        try database.run("SET synchronous_commit = off")
        let write = "INSERT INTO seen VALUES (current_setting('synchronous_commit'))"
        try database.run(write)
        _ = try database.transaction { try database.run(write) }
        #expect(try await place.psql("TABLE seen", at: place.location) == "on\non\n")
    }
}
