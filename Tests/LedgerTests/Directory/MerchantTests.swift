import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Merchants in the directory")
struct MerchantTests {
    private func list(_ driver: DirectoryDriver, after id: UInt64 = 0, atMost count: Int = 100) -> DirectoryListReply {
        driver.ledger.list(DirectoryListRequest(.merchants, cursor: id, maximumItems: count))
    }

    @Test("take no version, so no shard receives them")
    func versions() {
        let driver = DirectoryDriver()
        driver.apply([[.participant(bank(1))]])
        let reply = driver.apply([.merchant(merchant(7)), .participant(bank(2)), .merchant(merchant(8))])
        #expect(reply == DirectoryChangeReply(version: DirectoryVersion(2)))
        #expect(driver.apply([.merchant(merchant(9))]).version == DirectoryVersion(2))
        #expect(driver.ledger.update(after: DirectoryVersion(2), maxBytes: 1_000) == nil)
        let page = driver.ledger.update(after: DirectoryVersion(1), maxBytes: 1_000)
        #expect(page?.through == DirectoryVersion(2) && page?.participants.map(\.record) == [bank(2)])
        #expect(list(driver).items.count == 3)
    }

    @Test("come in order of their ids, and one of them can be looked up")
    func pages() {
        let driver = DirectoryDriver()
        driver.apply([[.participant(bank(1)), .merchant(merchant(9)), .merchant(merchant(5)), .merchant(merchant(7))]])
        let first = list(driver, atMost: 2)
        #expect(first.items == [.merchant(merchant(5)), .merchant(merchant(7))] && first.next == 7)
        let last = list(driver, after: first.next, atMost: 2)
        #expect(last.items == [.merchant(merchant(9))] && last.next == 0)
        #expect(list(driver, after: 6, atMost: 1).items == [.merchant(merchant(7))])
        #expect(list(driver, after: .max).items.isEmpty)
    }

    @Test("are what a simple table says, also after a restart", arguments: [UInt64(1), 2, 3])
    func table(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let driver = DirectoryDriver()
        driver.apply([[.participant(bank(1))]])
        var model: [UInt64: Merchant] = [:]
        for _ in 0..<60 {
            // Several changes of one merchant in a command: the last one counts.
            let changed = (0..<Int(random.below(12))).map { _ in
                merchant(1 + random.below(40), name: "\(random.next())")
            }
            #expect(driver.apply(changed.map { .merchant($0) }).failures.isEmpty)
            for one in changed { model[one.id.rawValue] = one }
            let expected = model.sorted { $0.key < $1.key }.map { DirectoryChange.merchant($0.value) }
            #expect(list(driver).items == expected)
        }
        let state = driver.ledger.encodeState()
        driver.ledger = try DirectoryLedger(
            restoring: state, cluster: testCluster, maximumParticipants: Limits.maximumParticipants)
        #expect(driver.ledger.encodeState() == state && list(driver).items.count == model.count)
    }

    @Test("are changed by their own acquirer only, within its numbers, and not while they are suspended")
    func ownMerchants() {
        let driver = DirectoryDriver()
        var suspended = bank(3)
        suspended.status = .suspended
        driver.apply([[bank(1), bank(2), suspended].map { .participant($0) }])
        let known = [merchant(7), merchant(8, status: .suspended), merchant(9, of: 2), merchant(1_000_005, of: 2)]
        driver.apply([known.map { .merchant($0) }])
        var withoutAccount = merchant(7)
        withoutAccount.account = 0
        let refused: [(Merchant, DirectoryError)] = [
            (merchant(9), .notOwnMerchant), (merchant(1_000_005), .notOwnMerchant), (merchant(10), .notOwnMerchant),
            (merchant(2_000_001), .notOwnMerchant), (merchant(1_000_000), .notOwnMerchant),
            (merchant(1_001_001), .notOwnMerchant), (merchant(8), .merchantSuspended),
            (merchant(8, status: .closed), .merchantSuspended), (merchant(7, status: .suspended), .merchantSuspended),
            (merchant(3_000_001, of: 3), .acquirerSuspended), (merchant(4_000_001, of: 4), .unknownAcquirer),
            (merchant(7, name: ""), .invalidMerchant), (withoutAccount, .invalidMerchant),
        ]
        for (one, error) in refused { #expect(driver.apply([.ownMerchant(one)]).failures.map(\.error) == [error]) }
        #expect(list(driver).items == known.map { .merchant($0) })
        for one in [merchant(1_001_000), merchant(1_000_001), merchant(7, status: .closed), merchant(7, name: "Tea")] {
            #expect(driver.apply([.ownMerchant(one)]).failures.isEmpty)
            #expect(list(driver, after: one.id.rawValue - 1, atMost: 1).items == [.merchant(one)])
        }
    }

    @Test("have room for 100,000")
    func room() {
        let driver = DirectoryDriver()
        driver.apply([[.participant(bank(1))]])
        for start in stride(from: UInt64(1), to: UInt64(Limits.maximumMerchants), by: 2_000) {
            let changes = (start..<start + 2_000).map { DirectoryChange.merchant(merchant($0, name: "a")) }
            #expect(driver.apply(changes).failures.isEmpty)
        }
        let next = UInt64(Limits.maximumMerchants) + 1
        #expect(driver.apply([.merchant(merchant(next))]).failures.map(\.error) == [.tooManyMerchants])
        // A change of a known merchant is no addition.
        #expect(driver.apply([.merchant(merchant(5, status: .suspended))]).failures.isEmpty)
    }

    /// The client sends so many changes at once.
    @Test("with the longest names fit into an entry")
    func longestNames() {
        var one = merchant(1, name: String(repeating: "算", count: 20))
        one.city = String(repeating: "杭", count: 10)
        var builder = EntryBuilder()
        let changes = Array(repeating: DirectoryChange.merchant(one), count: DirectoryChangeRequest.changesAtOnce)
        let isAdded = builder.add(DirectoryChangeRequest(changes: changes))
        #expect(isAdded)
    }
}
