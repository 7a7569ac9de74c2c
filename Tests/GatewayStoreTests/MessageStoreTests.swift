import Foundation
import SuanpanClearingModel
import SuanpanGatewayStore
import SuanpanSQL
import SuanpanTestKit
import Testing

@Suite(.serialized)
struct MessageStoreTests {
    @Test(arguments: Place.kinds)
    func anotherGatewayReadsWhatWasPut(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let rows = [row(1), row(1, text: "another message"), row(1, day: testDay.next), row(1)]
        try await place.open().put(rows)
        let other = try place.open()
        #expect(try await other.get(rows.map(\.key) + [row(2).key]) == rows.map(\.bytes) + [nil])
        try await other.put([row(2)])
        let crossed = MessageKey(id: row(1).key.id, digest: row(2).key.digest)
        #expect(try await other.get([crossed, row(1).key, row(2).key]) == [nil, row(1).bytes, row(2).bytes])
    }

    @Test(arguments: Place.kinds)
    func aRetryMendsAWrongRow(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let store = try place.open()
        try await store.put([(row(1).key, [1, 2, 3])])
        try await store.put([row(1)])
        #expect(try await store.get([row(1).key]) == [row(1).bytes])
        withExtendedLifetime(place) {}
    }

    @Test(arguments: Place.kinds)
    func aBatchIsOnePutAndIsFoundByItsSequences(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let (store, rows) = (try place.open(), (1...10_000).map { row($0) })
        let earlier = row(5, day: testDay.before(30))
        try await store.put(rows + [earlier, row(5, debtor: 8), row(5, day: testDay.before(36))])
        #expect(try await store.get(rows.map(\.key)) == rows.map(\.bytes))
        let found = try await store.keys(
            debtor: ParticipantID(7), instructing: ParticipantID(7), days: testDay.before(35)...testDay,
            sequences: [5, 9_999, 10_001])
        #expect(Set(found) == [earlier.key, row(5).key, row(9_999).key])
        withExtendedLifetime(place) {}
    }

    /// They make the files or the table at the same moment, and write the same rows in different orders.
    @Test(arguments: Place.kinds)
    func gatewaysRaceOnANewStore(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let rows = (0..<200).map { row($0, day: testDay.before(UInt16($0 % 2))) }
        try await withThrowingDiscardingTaskGroup { group in
            for store in try (0..<4).map({ _ in try place.open() }) {
                group.addTask { try await store.put(rows.shuffled()) }
                for row in rows.shuffled() {
                    group.addTask {
                        try await store.put([row])
                        #expect(try await store.get([row.key]) == [row.bytes])
                    }
                }
            }
        }
        #expect(try await place.open().get(rows.map(\.key)) == rows.map(\.bytes))
    }

    @Test(arguments: Place.kinds)
    func oldDaysAreDeleted(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let (store, other) = (try place.open(), try place.open())
        let old = (1...2_500).map { row($0, day: testDay.before(1)) }
        try await store.put(old + [row(1)])
        #expect(try await store.get([old[0].key]) == [old[0].bytes])
        try await other.delete(before: testDay)
        #expect(try await store.get(old.map(\.key) + [row(1).key]).compactMap(\.self) == [row(1).bytes])
        // The first gateway still has the deleted file open.
        try await store.put([old[0]])
        #expect(try await place.open().get([old[0].key]) == [old[0].bytes])
    }

    @Test(arguments: Place.kinds)
    func aStoreThatIsDownSaysSoAndRecovers(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let store = try place.open()
        try await store.put([row(1)])
        _ = try await store.get([row(1).key])
        try await place.setDown(true)
        await #expect(throws: StoreError.self) { try await store.put([row(2)]) }
        await #expect(throws: StoreError.self, "no row counts as missing") { try await store.get([row(1).key]) }
        await #expect(throws: StoreError.self) { try await store.check() }
        #expect(store.errors == 3)
        try await place.setDown(false)
        try await recovery(of: store.check)
        try await store.put([row(2)])
        #expect(try await place.open().get([row(1).key, row(2).key]) == [row(1).bytes, row(2).bytes])
    }

    @Test func filesArePrivateAndAReadMakesNone() async throws {
        let place = try await Place(.sqlite)
        let store = try place.open()
        #expect(try await store.get([row(1).key]) == [nil])
        #expect(try FileManager.default.contentsOfDirectory(atPath: place.location) == ["version.sqlite"])
        try await store.put([row(1)])
        for suffix in ["", "-wal", "-shm"] {
            let path = "\(place.location)/\(testDay.compactText).sqlite\(suffix)"
            #expect(try FileManager.default.attributesOfItem(atPath: path)[.posixPermissions] as? Int == 0o600)
        }
        try await store.check()
    }

    @Test func anOlderFolderKeepsItsLayoutUntilItIsDeclaredUpgraded() async throws {
        let place = try await Place(.olderSQLite)
        let running = try place.open()
        let rows = (0..<4).map { row($0, day: $0 < 2 ? testDay : testDay.next) }
        func version(of day: BusinessDay) throws -> UInt64 {
            try SQLite(path: "\(place.location)/\(day.compactText).sqlite", setUp: []).version
        }
        try await running.put([rows[0]])
        #expect(try version(of: testDay) == 1 && !SQLite.exists("\(place.location)/version.sqlite"))
        let declared = try MessageStore(location: place.location, isUpgraded: true)
        try await running.put([rows[2]])
        try await declared.put([rows[1], rows[3]])
        #expect(try [version(of: testDay), version(of: testDay.next)] == [1, 2])
        for store in [running, declared] { #expect(try await store.get(rows.map(\.key)) == rows.map(\.bytes)) }
    }

    @Test(arguments: Place.kinds)
    func retriesHideNoOtherMessageOfTheirID(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let (store, first, retried) = (try place.open(), row(1), row(1, text: "retried"))
        try await store.put([first] + repeatElement(retried, count: 5_000))
        let search = RivalSearch(days: testDay...testDay.next, sequences: [1], harmless: [])
        // The second search reads what the deletion has swept.
        for _ in 1...2 {
            let rivals = try await store.put([row(1, day: testDay.next)], unless: [search])[0]
            #expect(rivals?.count == 2 && Set(rivals ?? []) == [first.key, retried.key])
            try await store.delete(before: testDay)
        }
        withExtendedLifetime(place) {}
    }

    @Test func aDamagedDayStopsNoOtherDay() async throws {
        let place = try await Place(.sqlite)
        let (store, bad) = (try place.open(), row(1, day: testDay.next))
        try Data(repeating: 7, count: 8_192).write(
            to: URL(filePath: "\(place.location)/\(testDay.next.compactText).sqlite"))
        try await withThrowingDiscardingTaskGroup { group in
            for number in 0..<50 {
                group.addTask { try await store.put([row(number)]) }
                group.addTask { _ = await #expect(throws: StoreError.self) { try await store.put([bad]) } }
            }
        }
        let errors = store.errors
        #expect(try await store.get([bad.key, row(0).key]) == [nil, row(0).bytes] && store.errors == errors + 1)
        withExtendedLifetime(place) {}
    }

    @Test func aSenderFillsOnlyItsShare() async throws {
        let place = try await Place(.sqlite)
        let store = try MessageStore(location: place.location, share: 10_000)
        await #expect(throws: ShareExceeded.self) { for number in 0..<100 { try await store.put([row(number)]) } }
        var other = row(0).key.id
        other.instructing = other.instructing.next
        try await store.put([(MessageKey(id: other, digest: row(0).key.digest), row(0).bytes)])
        withExtendedLifetime(place) {}
    }

    @Test(arguments: [
        "postgresql://me:secret@127.0.0.1:1/db", "postgresql://me:a@secret@127.0.0.1:1/db",
        "postgresql://me:secret/a@127.0.0.1:1/db", "postgresql://me:secret%zz@127.0.0.1:1/db",
        "postgresql://me:secret@[::1/db", "postgress://me:secret@host/db", "host=db password=secret",
    ])
    func noErrorHasThePassword(url: String) async throws {
        let error = await #expect(throws: StoreError.self) { try await MessageStore(location: url).put([row(1)]) }
        #expect(error?.description.contains("secret") == false, "\(String(describing: error))")
    }

    @Test(.enabled(if: Place.server != nil))
    func postgresIsReconnectedAndItsErrorsQuoteNoRow() async throws {
        let place = try await Place(.postgres)
        try await place.setDown(true)
        let store = try place.open()
        try await place.setDown(false)
        try await store.put([row(1)])
        try await place.endConnections()
        try await store.put([row(2)])
        try await place.psql("ALTER TABLE messages ADD CONSTRAINT no CHECK (false) NOT VALID", at: place.location)
        let error = await #expect(throws: StoreError.self) { try await store.put([row(3)]) }
        #expect(error?.description == #"PostgreSQL: new row for relation "messages" violates check constraint "no""#)
        await #expect(throws: StoreError.self, "reads still work") { try await store.check() }
        try await place.psql("ALTER TABLE messages DROP CONSTRAINT no", at: place.location)
        try await store.check()
    }

    @Test(.enabled(if: Place.server != nil))
    func postgresMayHaveMoreColumnsButNoNewerVersion() async throws {
        let place = try await Place(.postgres)
        try await place.open().put([row(1)])
        try await place.psql("ALTER TABLE messages ADD COLUMN later INTEGER", at: place.location)
        try await place.open().put([row(2)])
        try await place.psql("UPDATE store_version SET needed = \(StoreVersion.known + 1)", at: place.location)
        let error = await #expect(throws: StoreError.self) { try await place.open().put([row(3)]) }
        #expect(error?.needsNewerProgram == true)
        #expect(throws: StoreError.self) { try StoreVersion.check([place.location]) }
    }

    /// Only a server on this machine can be frozen.
    @Test(.enabled(if: Place.server?.contains("host=/") == true))
    func aFrozenPostgresIsLeft() async throws {
        let place = try await Place(.postgres)
        let store = try place.open()
        try await store.put([row(1)])
        let text = try await place.psql(
            "SELECT pid FROM pg_stat_activity WHERE datname = '\(place.name)' AND application_name = 'suanpan gateway'")
        let backend = try #require(pid_t(text.filter(\.isNumber)))
        try #require(kill(backend, SIGSTOP) == 0)
        defer { kill(backend, SIGCONT) }
        let error = await #expect(throws: StoreError.self) { try await store.put([row(2)]) }
        #expect(error?.description.hasPrefix("PostgreSQL has not replied") == true)
        try await store.put([row(2)])
    }

    @Test(arguments: Place.kinds)
    func oneOfAllGatewaysBindsAName(kind: Place.Kind) async throws {
        let place = try await Place(kind)
        let winners = try await withThrowingTaskGroup(of: [Binding].self) { group in
            for gateway: UInt8 in 1...4 {
                let store = try place.open()
                for name: UInt8 in 1...100 {
                    let binding = Binding([[name, gateway], [name]], to: [gateway], day: testDay)
                    group.addTask { try await store.bind([binding], for: ParticipantID(7)) == [[]] ? [binding] : [] }
                }
            }
            return try await group.reduce([], +)
        }
        #expect(winners.map { $0.names[1][0] }.sorted() == Array(1...100))
        let store = try place.open()
        for winner in winners {
            let values = try await store.values(under: winner.names[1], limit: 9)
            #expect(values == [winner.value, winner.value], "a loser gets none of its names")
        }
        var (second, third) = (
            Binding(winners[0].names, to: [8], day: testDay.next), Binding(winners[0].names, to: [9], day: testDay)
        )
        second.replaces = [winners[0].value]
        third.replaces = second.replaces
        #expect(try await store.bind([winners[0], second, third], for: .none) == [[], [], [[8], [8]]])
        try await store.delete(before: testDay.next)
        #expect(try await store.values(of: winners.flatMap(\.names)).values.map { $0 } == [[8], [8]])
        withExtendedLifetime(place) {}
    }

    @Test func tenantsTakeTurns() async throws {
        final class Order { var tenants: [UInt64] = [] }
        let (worker, gate) = (Worker(Order()), DispatchSemaphore(value: 0))
        worker.start { _ in gate.wait() }
        let calls = [1, 1, 1, 1, 2, 2].map { (tenant: UInt64) in
            Tenant.$current.withValue(tenant) { Task.immediate { try await worker.run { $0.tenants.append(tenant) } } }
        }
        gate.signal()
        for call in calls { try await call.value }
        #expect(try await worker.run { $0.tenants } == [1, 2, 1, 2, 1, 1])
    }
}
