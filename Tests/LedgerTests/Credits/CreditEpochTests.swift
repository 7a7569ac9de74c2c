import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/internals/recovery.md#epochs.
@Suite("Credits in a new epoch")
struct CreditEpochTests {
    @Test(
        "after a loss, creditors have exactly what the debtors' shards have paid",
        arguments: UInt64(1)...12)
    func losses(seed: UInt64) throws {
        var world = ForgetfulShards(seed: seed, count: seed % 2 == 0 ? 2 : 3)
        var lost = 0
        for round in 0..<4 {
            for _ in 0..<150 { world.step() }
            let place = round % world.shards.count
            lost += try world.lose(place)
            if round == 2 { lost += try world.lose((place + 1) % world.shards.count) }
            // A cluster that was copied back goes on for a while before anybody notices.
            for _ in 0..<20 * (round % 2) { world.step() }
            world.beginEpoch()
            for _ in 0..<20 * round { world.step() }
            try world.expectOneDifference()
            try world.expectOnlyKnownPayments()
        }
        #expect(lost > 0)
    }

    @Test("epochs without a loss change no position")
    func healthy() {
        var world = ForgetfulShards(seed: 5, count: 3)
        for _ in 0..<300 { world.step() }
        world.settleDown()
        let money = world.money
        for _ in 0..<3 {
            world.beginEpoch()
            world.settleDown()
            #expect(world.money == money)
        }
    }

    @Test("an epoch may interrupt another, whatever is in flight", arguments: UInt64(1)...12)
    func inFlight(seed: UInt64) throws {
        var world = ForgetfulShards(seed: seed, count: 3)
        for round in 0..<12 {
            world.beginEpoch()
            for _ in 0..<[2, 10, 60][round % 3] { world.step() }
            try world.expectEqualRestores()
        }
        try world.expectOneDifference()
        try world.expectOnlyKnownPayments()
    }

    @Test("money of a lost payment is taken back in the first window that is not closed, and reported")
    func closedWindow() throws {
        let world = TwoShards(seed: 4)
        var shards = world.shards
        let (debtor, creditor) = (world.people[0][0], world.people[1][0])
        shards[0].decide(payment(debtor, creditor, 700, sequence: 1))
        let (saved, index) = (shards[0].ledger.encodeCheckpoint(), shards[0].index)
        shards[0].decide(payment(debtor, creditor, 200, sequence: 2))
        for shard in shards { shard.setWindows(open: 2) }
        for _ in 0..<4 { shards.deliverCredits() }
        let destination = shards[1]
        #expect(destination.ledger.closedThrough == WindowID(1))
        let before = destination.money(creditor)

        let source = ShardDriver(try shards[0].ledger.restored(from: saved))
        source.index = index
        source.setWindows(open: 2)
        shards[0] = source
        for shard in shards { shard.begin(1, flush: true) }
        // Its credits of window 1 are in no batch yet. So it reports no totals, and then pays them again.
        let totals = source.ledger.unconfirmedBatches(to: ShardID(2))[0]
        #expect(totals.isTotals && totals.lineCount == 0)
        destination.entry { _ = $0.add(totals) }
        let correction = try #require(destination.ledger.corrections.first)
        #expect(correction.source == ShardID(1) && correction.participants == 1)
        #expect(correction.added == 0 && correction.taken == 900)
        destination.entry()
        #expect(destination.ledger.corrections.isEmpty)
        for _ in 0..<4 { shards.deliverCredits() }
        #expect(destination.money(creditor) == [before[0] - 200, 0])
        let rows = destination.ledger.position(of: ParticipantID(creditor)).rows
        #expect(
            rows == [
                PositionRow(window: WindowID(1), postedDebits: 0, postedCredits: 900),
                PositionRow(window: WindowID(2), postedDebits: 900, postedCredits: 700),
            ])
    }

    @Test("an epoch ends a halt, and nothing of another epoch counts")
    func order() throws {
        let world = TwoShards(seed: 4)
        let (source, destination) = (world.shards[0], world.shards[1])
        let (debtor, creditor) = (world.people[0][0], world.people[1][0])
        let samples = CreditStreamTests()
        let forged = samples.batch(1, to: creditor)
        destination.entry { _ = $0.add(forged) }
        destination.entry { _ = $0.add(samples.batch(1, amount: 6, to: creditor)) }
        #expect(destination.ledger.haltedStreams.map(\.reason) == [.mismatch])
        let old = try #require(destination.ledger.confirmation(for: ShardID(1)))

        source.begin(2)
        source.entry(flush: true) {
            _ = $0.add(old)
            $0.append(payment(debtor, creditor, 50, sequence: 1))
        }
        let batches = source.ledger.unconfirmedBatches(to: ShardID(2))
        let first = BatchNumber.start(of: Epoch(2)).next
        #expect(batches.map(\.number) == [first, first.next] && source.ledger.haltedStreams.isEmpty)
        #expect(destination.ledger.admission(of: batches[0]) == .otherEpoch)
        destination.begin(2)
        #expect(destination.ledger.haltedStreams.isEmpty && destination.ledger.confirmation(for: ShardID(1)) == nil)
        #expect(destination.ledger.admission(of: batches[1]) == .notYet(next: first))
        #expect(destination.ledger.admission(of: forged) == .otherEpoch)
        destination.entry { for batch in batches { _ = $0.add(batch) } }
        #expect(destination.ledger.position(of: ParticipantID(creditor)).rows[0].postedCredits == 50)
    }

    @Test("a cursor of an older epoch goes back to where the histories have parted")
    func lastShared() throws {
        let driver = ShardDriver()
        for (epoch, records) in [(UInt16(1), 2), (2, 3), (5, 4)] {
            driver.decide((0..<records).map { payment(1, 2, 3, sequence: UInt64($0)) })
            driver.begin(epoch)
            try driver.restart()
        }
        // This history lacks the epochs 3 and 4. They have begun somewhere in epoch 2.
        let shared = (0...4).map { driver.ledger.lastShared(with: Epoch($0)).nextOrdinal.rawValue }
        #expect(shared == [2, 5, 9, 5, 5])
    }

    @Test("credits that are not confirmed leave again, in the window of their payments")
    func unconfirmedCredits() throws {
        let world = TwoShards(seed: 4)
        let (source, destination) = (world.shards[0], world.shards[1])
        let (debtor, creditor) = (world.people[0][0], world.people[1][0])
        source.entry(flush: true) { $0.append(payment(debtor, creditor, 1, sequence: 1)) }
        for shard in world.shards { shard.setWindows(open: 2) }
        source.entry(flush: true) { $0.append(payment(debtor, creditor, 20, sequence: 2)) }
        for shard in world.shards { shard.begin(1) }
        #expect(source.ledger.unconfirmedBatches(to: ShardID(2)).isEmpty)
        #expect(source.ledger.creditsInFlight(to: ShardID(2), after: .zero) == 21)
        let content = source.ledger.encodeCheckpoint()
        let restored = try source.ledger.restored(from: content)
        #expect(restored.encodeState() == content.state)

        for _ in 0..<4 { world.shards.deliverCredits() }
        let rows = destination.ledger.position(of: ParticipantID(creditor)).rows
        #expect(rows.map(\.window) == [WindowID(1), WindowID(2)])
        #expect(rows.map(\.postedCredits) == [1, 20] && rows.allSatisfy { $0.postedDebits == 0 })
    }

    @Test("no window closes before the totals have arrived, and a batch may be for a window that is closed")
    func completeWindow() {
        let world = TwoShards(seed: 4)
        let (source, destination) = (world.shards[0], world.shards[1])
        let (debtor, creditor) = (world.people[0][0], world.people[1][0])
        destination.setWindows(open: 3)
        destination.entry { _ = $0.add(CreditStreamTests().batch(1, to: creditor, window: 3, complete: 3)) }
        destination.setWindows(open: 4)
        for shard in world.shards { shard.begin(1) }
        #expect(destination.ledger.closedThrough == WindowID(2) && destination.ledger.awaitedShards == [ShardID(1)])
        source.decide(payment(debtor, creditor, 10, sequence: 1))
        source.setWindows(open: 4)
        for _ in 0..<3 { world.shards.deliverCredits() }
        #expect(destination.ledger.report(of: WindowID(3))?.rows.map(\.credits) == [10])
    }

    @Test("totals of many creditors take several batches")
    func manyCreditors() {
        let slots = SlotMap(shardCount: 2)
        let people = (1...12_000).map { UInt32($0) }
        func driver(_ shard: UInt16) -> ShardDriver {
            let driver = ShardDriver(shard: shard, shardCount: 2, slots: slots)
            for start in stride(from: 0, to: people.count, by: 2_000) {
                driver.load(people[start..<start + 2_000].map { bank($0, netDebitCap: 1 << 40) })
            }
            driver.open(testDay)
            return driver
        }
        var shards = [driver(1), driver(2)]
        let debtor = people.first { slots.home(of: ParticipantID($0)) == ShardID(1) }!
        let creditors = people.filter { slots.home(of: ParticipantID($0)) == ShardID(2) }
        shards[0].entry { builder in
            for (n, creditor) in creditors.enumerated() {
                builder.append(payment(debtor, creditor, 2, sequence: UInt64(n)))
            }
        }
        for _ in 0..<6 { shards.deliverCredits() }
        // The destination has forgotten all of it.
        shards[1] = driver(2)
        for shard in shards { shard.begin(1, flush: true) }
        let totals = shards[0].ledger.unconfirmedBatches(to: ShardID(2))
        #expect(totals.allSatisfy(\.isTotals) && totals.flatMap(\.lines).map(\.participant.rawValue) == creditors)
        #expect(totals.count == (creditors.count + CreditBatch.maximumLines - 1) / CreditBatch.maximumLines)
        for _ in 0..<6 { shards.deliverCredits() }
        let destination = shards[1].ledger
        #expect(creditors.allSatisfy { destination.position(of: ParticipantID($0)).rows[0].postedCredits == 2 })
    }
}
