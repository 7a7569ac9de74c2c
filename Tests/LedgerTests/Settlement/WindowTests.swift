import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/reference/entries.md, "Closing and settling windows".
@Suite("Windows of a shard")
struct WindowTests {
    @Test("close when all other shards have sent their credits; the reports add up to 0")
    func closing() throws {
        let world = TwoShards(seed: 3)
        let (here, there) = (world.shards[0], world.shards[1])
        let (debtor, neighbour, creditor) = (world.people[0][0], world.people[0][1], world.people[1][0])
        here.decide(payment(debtor, creditor, 30, sequence: 1))
        here.decide(payment(debtor, neighbour, 10, sequence: 2))
        let money = [here.money(debtor), here.money(neighbour)]

        here.setWindows(open: 2)
        for _ in 0..<3 { world.shards.deliverCredits() }
        #expect(here.ledger.windowState.open == WindowID(2) && here.ledger.closedThrough == .zero)
        #expect(here.ledger.awaitedShards == [ShardID(2)] && here.ledger.report(of: WindowID(1)) == nil)
        // The other shard has all credits. It lacks only the cut-off.
        #expect(there.ledger.closedThrough == .zero && there.ledger.awaitedShards.isEmpty)

        there.setWindows(open: 2)
        for _ in 0..<3 { world.shards.deliverCredits() }
        #expect([here, there].allSatisfy { $0.ledger.closedThrough == WindowID(1) && $0.ledger.awaitedShards.isEmpty })
        let rows = try [here, there].map { try #require($0.ledger.report(of: WindowID(1))).rows }
        let wanted = [
            SettlementRow(participant: ParticipantID(debtor), currency: 156, debits: 40, debitCount: 2, due: 40),
            SettlementRow(participant: ParticipantID(neighbour), currency: 156, credits: 10, creditCount: 1),
        ]
        #expect(rows[0] == wanted.sorted { $0.participant < $1.participant })
        let credit = SettlementRow(participant: ParticipantID(creditor), currency: 156, credits: 30, creditCount: 1)
        #expect(rows[1] == [credit])
        #expect(rows.joined().reduce(Int128(0)) { $0 + $1.net } == 0)
        #expect([here.money(debtor), here.money(neighbour)] == money)
    }

    @Test("are settled on the shard after the directory: only what the central bank has collected can be paid again")
    func settling() throws {
        let driver = CashTests.driver()
        driver.decide(cash(.deposit, 100, of: 1, by: 9, sequence: 1))
        driver.decide(payment(1, 2, 130, sequence: 1))
        driver.setWindows(open: 3)
        driver.entry()
        #expect(driver.ledger.closedThrough == WindowID(2) && driver.ledger.settledThrough == .zero)
        #expect(driver.money(1) == [970, 0] && driver.money(2) == [1_130, 0])
        driver.setWindows(open: 3, settled: 1)
        driver.entry()
        #expect(driver.ledger.settledThrough == WindowID(1))
        #expect(driver.money(1) == [1_000, 0] && driver.money(2) == [1_130, 0])
        let position = driver.ledger.position(of: ParticipantID(1))
        #expect(position.prefunded == 100 && position.settled == -100)
        #expect(position.rows == [PositionRow(window: WindowID(3), postedDebits: 0, postedCredits: 0)])
        #expect(driver.ledger.report(of: WindowID(1))?.rows.map(\.due) == [30, 0])
    }

    @Test("are not settled on the shard before they are closed, even if the directory says that they are settled")
    func settledEarly() {
        let world = TwoShards(seed: 3)
        let driver = world.shards[0]
        driver.setWindows(open: 5, settled: 4)
        driver.entry()
        #expect(driver.ledger.closedThrough == .zero && driver.ledger.settledThrough == .zero)
        world.shards[1].setWindows(open: 5, settled: 4)
        for _ in 0..<3 { world.shards.deliverCredits() }
        #expect(driver.ledger.closedThrough == WindowID(4) && driver.ledger.settledThrough == WindowID(4))
    }

    @Test("a sponsor pays what it and its participants lack, and pays nothing twice")
    func dues() {
        let driver = CashTests.driver()
        let indirect = CashTests.indirect
        func dues(of window: UInt32) -> [UInt32: UInt128] {
            driver.setWindows(open: window + 1)
            driver.entry()
            let rows = driver.ledger.report(of: WindowID(window))?.rows ?? []
            return Dictionary(uniqueKeysWithValues: rows.map { ($0.participant.rawValue, $0.due) })
        }
        driver.decide(cash(.deposit, 100, of: 1, by: 9, sequence: 1))
        driver.decide(payment(indirect, 2, 150, sequence: 1))
        #expect(dues(of: 1) == [1: 50, indirect: 0, 2: 0])
        driver.decide(payment(2, 1, 20, sequence: 2))
        #expect(dues(of: 2) == [1: 0, 2: 0])
        driver.decide(payment(1, 2, 25, sequence: 3))
        #expect(dues(of: 3) == [1: 5, 2: 0])
        #expect(dues(of: 4) == [:])
    }

    @Test("dues are right while one closed window is settled and the next one is not, also after a restore")
    func duesBetweenSettlements() throws {
        let driver = CashTests.driver()
        driver.decide(cash(.deposit, 100, of: 1, by: 9, sequence: 1))
        driver.decide(payment(CashTests.indirect, 2, 150, sequence: 1))
        driver.setWindows(open: 2)
        driver.decide(payment(2, 1, 20, sequence: 2))
        driver.setWindows(open: 3)
        driver.entry()
        #expect(driver.ledger.closedThrough == WindowID(2) && driver.ledger.settledThrough == .zero)
        #expect(driver.ledger.report(of: WindowID(1))?.rows.map(\.due) == [50, 0, 0])

        let content = driver.ledger.encodeCheckpoint()
        let restored = ShardDriver(try driver.ledger.restored(from: content))
        restored.index = driver.index
        for driver in [driver, restored] {
            driver.setWindows(open: 3, settled: 1)
            driver.decide(payment(1, 2, 25, sequence: 3))
            driver.setWindows(open: 4, settled: 1)
            driver.entry()
            #expect(driver.ledger.settledThrough == WindowID(1))
            #expect(driver.ledger.report(of: WindowID(3))?.rows.map(\.due) == [5, 0])
        }
        #expect(restored.ledger.stateHash == driver.ledger.stateHash)
    }

    @Test("a shard that learns of many cut-offs at once closes all of them, and forgets the oldest reports")
    func manyWindows() throws {
        let driver = CashTests.driver()
        let kept = UInt32(Limits.keptReports)
        for round in 0..<4 {
            driver.decide(payment(1, 2, 5, sequence: UInt64(round)))
            let last = driver.ledger.windowState.open.rawValue
            driver.setWindows(open: last + 50, settled: last)
            driver.entry()
            #expect(driver.ledger.closedThrough.rawValue == last + 49)
            #expect(driver.ledger.report(of: WindowID(last))?.rows.count == 2)
            #expect(driver.ledger.report(of: WindowID(last + 1))?.rows.isEmpty == true)
        }
        let content = driver.ledger.encodeCheckpoint()
        let restored = try driver.ledger.restored(from: content)
        for ledger in [driver.ledger, restored] {
            #expect(ledger.closedThrough == WindowID(200))
            #expect(ledger.report(of: WindowID(200 - kept)) == nil && ledger.report(of: WindowID(201)) == nil)
            #expect(ledger.report(of: WindowID(201 - kept)) != nil && ledger.report(of: WindowID(200)) != nil)
        }
    }

    @Test("reports are the same after a restore, and so is what the shard waits for", arguments: [UInt64(41), 42, 43])
    func restore(seed: UInt64) throws {
        var world = RandomWorld(seed: seed)
        for _ in 0..<600 { world.step() }
        let ledger = world.driver.ledger
        let content = ledger.encodeCheckpoint()
        let restored = try world.driver.ledger.restored(from: content)
        #expect(ledger.closedThrough > WindowID(2))
        #expect(restored.sequence == ledger.sequence && restored.awaitedShards == ledger.awaitedShards)
        #expect(restored.closedThrough == ledger.closedThrough && restored.settledThrough == ledger.settledThrough)
        for window in 1...ledger.closedThrough.rawValue {
            let (old, new) = (ledger.report(of: WindowID(window)), restored.report(of: WindowID(window)))
            #expect(old != nil && old?.rows == new?.rows && old?.hash == new?.hash)
        }
        for id in world.model.participants.keys.sorted() {
            #expect(restored.position(of: id) == ledger.position(of: id))
        }
    }
}
