import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The cluster's secret")
struct SecretTests {
    private let other = ClusterSecret(high: 1, low: 2)

    @Test("is the directory's first one for ever, and comes to every shard with the first page")
    func directory() throws {
        let driver = DirectoryDriver()
        #expect(driver.ledger.update(after: .zero, maxBytes: 1_000)?.secret == ClusterSecret.none)
        driver.log(testSecret)
        #expect(driver.ledger.version == DirectoryVersion(1) && driver.ledger.refusedSecrets == 0)
        driver.log(other)
        #expect(driver.ledger.version == DirectoryVersion(1) && driver.ledger.refusedSecrets == 1)
        driver.apply([[.participant(bank(1))]])
        driver.ledger = try DirectoryLedger(
            restoring: driver.ledger.encodeState(), cluster: testCluster,
            maximumParticipants: Limits.maximumParticipants)
        #expect(driver.ledger.secret == testSecret)
        for cursor in [DirectoryVersion.zero, DirectoryVersion(1)] {
            let page = driver.ledger.update(after: cursor, maxBytes: 1_000)
            #expect(page?.secret == testSecret && page?.participants.count == 1)
        }
    }

    @Test("is needed before a shard opens a business day; the first one counts, also after a restart")
    func shard() throws {
        let driver = ShardDriver(
            ShardLedger(
                shard: ShardID(1), cluster: testCluster, slots: SlotMap(shardCount: 1), shardCount: 1,
                calendar: ClearingCalendar()))
        #expect(driver.ledger.dueMarkers(at: noon).isEmpty && !driver.ledger.admits(.openDay(testDay)))
        driver.open(testDay)
        #expect(driver.ledger.openDays.isEmpty && driver.ledger.ignored.markers == 1)
        #expect(driver.decide(payment(1, 2, 5, sequence: 1)).outcome != .accepted)

        driver.load([bank(1), bank(2)])
        #expect(driver.ledger.dueMarkers(at: noon) == [.openDay(testDay)])
        driver.open(testDay)
        let paid = payment(1, 2, 5, sequence: 1)
        #expect(driver.decide(paid).outcome == .accepted)
        let cursor = driver.ledger.directoryCursor
        let page = DirectoryUpdate(
            after: cursor, through: cursor, newest: cursor, calendar: ClearingCalendar(), secret: other,
            participants: [], permissions: [])
        driver.entry { _ = $0.add(page) }
        #expect(driver.ledger.secret == testSecret && driver.decide(paid).status == .needsDuplicateCheck)

        let content = driver.ledger.encodeCheckpoint()
        let restored = try driver.ledger.restored(from: content)
        #expect(restored.secret == testSecret && restored.lookup(paid.id)?.outcome == .accepted)
    }

    @Test("is in no text")
    func text() {
        #expect("\(testSecret)" == "a secret" && "\([testSecret])" == "[a secret]")
        #expect("\(EntrySection.secret(testSecret))" == "secret(a secret)")
    }
}
