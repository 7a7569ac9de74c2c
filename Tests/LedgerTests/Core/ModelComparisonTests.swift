import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// Seeded random entries against the fast ledger and the plain model.
struct RandomWorld {
    var random: SeededRandom
    /// Draws blocks and accounts.
    var accounts: SeededRandom
    let slots = SlotMap(shardCount: 3)
    let driver: ShardDriver
    var model: ModelLedger
    var clock = noon.rawValue
    var reached: Set<Outcome> = []
    var comparisons = 0
    /// Credits seen in closed batches, to compare with what the model sent.
    var batched: [ModelLedger.Creditor: ModelLedger.Sum] = [:]
    /// Every payment that has waited for authorisation.
    var requests: [Instruction] = []
    /// The ids of all records that have decided something.
    var decided: [TransactionID] = []
    /// As the directory has decided. The shard learns of it some time later.
    var directory = WindowState.first
    var neighbours = [Neighbour(ShardID(2)), Neighbour(ShardID(3))]
    /// Draws when the horizon rises, and how far the look-ups are ahead of apply. `nil` = all stays in memory.
    private var leader: SeededRandom?
    /// Requests that are looked up and not applied yet.
    private var pipeline: [LookedUp] = []
    var facts = 0

    /// - Parameter ceilings: with a number of cells, the world has small memtables and a horizon that rises.
    init(seed: UInt64, mask: UInt64 = .max, ceilings: Int? = nil) {
        random = SeededRandom(seed: seed)
        accounts = SeededRandom(seed: ~seed)
        // So little room for reservations that some payments find none.
        var options = LedgerOptions(fingerprintMask: mask, reservations: 8, products: ProductLimits(refundDays: 3))
        if let ceilings {
            options = options.with(runRecords: 32, ceilings: ceilings)
            leader = SeededRandom(seed: seed << 32)
        }
        driver = ShardDriver(shard: 1, shardCount: 3, slots: slots, options: options)
        model = ModelLedger(
            shard: ShardID(1), others: neighbours.map(\.shard), slots: slots,
            fingerprint: Fingerprint(secret: testSecret, mask: mask), options: options)
        change(Array(1...40))
        openDay(testDay)
    }

    /// The ids of participants 1 to 50. The last ones are indirect; some of their sponsors belong to the shard, some to
    /// others, and the shard never learns of 99.
    static func id(_ number: UInt32) -> ParticipantID {
        let sponsors: [UInt32] = [1, 2, 3, 4, 99]
        return ParticipantID(number <= 32 ? number : sponsors[Int(number) % sponsors.count] | number << 20)
    }

    mutating func change(_ numbers: [UInt32]) {
        let participants = numbers.map { randomParticipant($0) }
        let permissions = (0..<Int(random.below(20))).map { _ in randomPermission() }
        var unique: [Permission] = []
        for permission in permissions {
            unique.removeAll { $0.instructing == permission.instructing && $0.debtors == permission.debtors }
            unique.append(permission)
        }
        driver.load(participants, unique)
        for participant in participants { model.participants[participant.id] = participant }
        for permission in unique { model.set(permission) }
        let rows = (0..<3).map { _ in randomBlockRow() }
        driver.load(blocks: rows)
        for row in rows { model.set(row) }
    }

    mutating func openDay(_ day: BusinessDay) {
        driver.open(day)
        model.open(day)
    }

    mutating func closeDay(_ day: BusinessDay) {
        driver.entry { _ = $0.add(Marker.closeDay(day)) }
        model.close(day)
    }

    mutating func step() {
        switch random.below(20) {
        case 0: change([UInt32(1 + random.below(43))])
        case 1 where random.chance(80): moveWindows()
        case 2 where random.chance(15): openDay(model.newestDay.next)
        case 3 where random.chance(10):
            let day = random.pick(model.openDays + [testDay])
            // While a payment of it waits, the day does not close.
            let waiting = model.reservations.map(\.record.id).filter { $0.day == day }
            if random.chance(50) {
                decide(driver.lookUp(waiting.map { .queryOrVoid($0) }, horizon: driver.sequence.horizon))
            }
            closeDay(day)
        default: records()
        }
    }

    mutating func records() {
        let count = Int(random.below(random.chance(10) ? 200 : 12))
        let records = (0..<count).map { _ in randomRecord() }
        var (horizon, ahead) = (pipeline.last?.horizon ?? driver.sequence.horizon, 0)
        if leader != nil {
            if leader!.chance(30) { horizon = driver.highestHorizon }
            if leader!.chance(30) { driver.release() }
            ahead = Int(leader!.below(5))
        }
        pipeline.append(driver.lookUp(records, horizon: horizon))
        while pipeline.count > ahead { decide(pipeline.removeFirst()) }
    }

    /// Mostly some milliseconds pass, sometimes seconds, so that responses are late, and rarely hours.
    private mutating func passTime() {
        switch random.below(100) {
        case 0: clock += random.below(7_200_000_000)
        case 1..<20: clock += random.below(5_000_000)
        default: clock += random.below(50_000)
        }
    }

    /// One entry with these records, and perhaps with confirmations of credits.
    private mutating func decide(_ request: LookedUp) {
        let records = request.records
        driver.sequence.horizon = request.horizon
        facts += request.facts.count
        passTime()
        let flush = random.chance(30)
        let confirmations = (2...3).compactMap { other -> CreditConfirmation? in
            guard random.chance(20) else { return nil }
            let unconfirmed = driver.ledger.unconfirmedBatches(to: ShardID(UInt16(other)))
            guard let batch = unconfirmed.isEmpty ? nil : random.pick(unconfirmed) else { return nil }
            return CreditConfirmation(source: ShardID(1), destination: batch.destination, cursor: batch.cursor)
        }
        let before = (2...3).map { driver.ledger.lastClosed(to: ShardID(UInt16($0))).number }
        let credits = batchesOfNeighbours()
        if random.chance(30) { driver.sequence.windows = directory }
        let decisions = driver.entry(at: WallTime(clock), flush: flush) { builder in
            request.append(to: &builder)
            for confirmation in confirmations { _ = builder.add(confirmation) }
            for batch in credits { _ = builder.add(batch) }
        }
        model.windows = driver.sequence.windows
        for batch in credits {
            let isApplied = model.credit(batch)
            #expect((driver.ledger.incomingCursor(from: batch.source) == batch.cursor) == isApplied)
            if isApplied { wasApplied(batch) }
        }
        model.closeWindows()
        #expect(decisions.count == records.count)
        for (slot, record) in records.enumerated() {
            let wanted = model.decide(record, ledgerTime: driver.ledger.lastLedgerTime)
            let found = decisions[slot]
            reached.insert(wanted.outcome)
            #expect(found.outcome == wanted.outcome, "record \(slot): \(record)")
            #expect(found.status == (wanted.isNew ? .decided : .needsDuplicateCheck))
            #expect(found.index == (wanted.isNew ? driver.index.rawValue : wanted.ordinal))
            #expect(found.slot == UInt16(slot))
            if !wanted.isNew { comparisons += 1 } else if wanted.outcome == .reserved { requests.append(record) }
            if wanted.isNew { decided.append(record.id) }
        }
        takeBatched(after: before)
    }

    /// Adds up the batches that were closed since these.
    private mutating func takeBatched(after before: [BatchNumber]) {
        for other in 2...3 {
            for batch in driver.ledger.unconfirmedBatches(to: ShardID(UInt16(other)))
            where batch.number > before[other - 2] {
                for line in batch.lines {
                    let key = ModelLedger.Creditor(id: line.participant, window: batch.window.rawValue)
                    batched[key, default: .init(amount: 0, count: 0)].amount += line.amount
                    batched[key]!.count += line.count
                }
            }
        }
    }

    /// Everything the ledger says about itself against the model.
    func compare() {
        for (id, participant) in model.participants {
            let reply = driver.ledger.position(of: id)
            #expect(reply.status == participant.status)
            #expect(reply.available == model.available(id), "participant \(id)")
            #expect(reply.reserved == model.reserved(id), "participant \(id)")
            #expect(reply.prefunded == model.prefunded[id, default: 0])
            for row in reply.rows {
                let wanted = model.row(id, row.window.rawValue)
                #expect(row.postedDebits == Int128(wanted.debits) && row.postedCredits == Int128(wanted.credits))
            }
            let unsettled = reply.rows.reduce(Int128(0)) { $0 + $1.postedCredits - $1.postedDebits }
            let money = model.money([id], through: model.windows.open.rawValue)
            #expect(reply.prefunded + reply.settled + unsettled == money, "participant \(id)")
        }
        compareWindows()
        for id in decided.suffix(300) where !driver.ledger.isExpired(id.day) {
            let (hit, seen) = (driver.lookup(id), model.seen[id.day]?[model.fingerprint(id)])
            #expect(hit?.outcome == seen?.outcome && hit?.ordinal.rawValue == seen?.ordinal, "\(id)")
        }
        #expect(driver.ledger.openDays == model.openDays)
        #expect(driver.ledger.reservationCount == model.reservations.count)
        #expect(driver.ledger.imbalances().allSatisfy { $0.amount == 0 })
        for balance in driver.ledger.balances() {
            let people = model.participants.values.filter { $0.currency == balance.currency }
            let unsettled = people.flatMap { model.postings[$0.id] ?? [] }.filter { $0.window > model.settledThrough }
            let credits = unsettled.reduce(Int128(0)) { $0 + max($1.amount, 0) }
            let debits = unsettled.reduce(Int128(0)) { $0 - min($1.amount, 0) }
            #expect(balance.postedCredits == UInt128(credits))
            #expect(balance.postedDebits == UInt128(debits))
        }
    }

    /// Closes and confirms everything that is open, and compares what was batched with what the model sent.
    mutating func drain() {
        while driver.ledger.hasOpenCredits {
            let before = (2...3).map { driver.ledger.lastClosed(to: ShardID(UInt16($0))).number }
            let confirmations = (2...3).compactMap { other -> CreditConfirmation? in
                driver.ledger.unconfirmedBatches(to: ShardID(UInt16(other))).last.map {
                    CreditConfirmation(source: ShardID(1), destination: $0.destination, cursor: $0.cursor)
                }
            }
            driver.entry(flush: true) { builder in for one in confirmations { _ = builder.add(one) } }
            takeBatched(after: before)
        }
        #expect(batched == model.sent)
    }
}

@Suite("The fast ledger and the plain model agree")
struct ModelComparisonTests {
    @Test("thousands of random records, every outcome", arguments: [UInt64(1), 2, 3, 4])
    func random(seed: UInt64) {
        var world = RandomWorld(seed: seed)
        for step in 0..<2_500 {
            world.step()
            if step % 50 == 0 { world.compare() }
        }
        world.compare()
        world.drain()
        let wanted = Set(Outcome.allCases)
        #expect(world.reached == wanted, "missing: \(wanted.subtracting(world.reached))")
        #expect(world.comparisons > 100)
    }

    @Test("nearly all is in runs, and look-ups are some entries ahead of apply", arguments: [0, 4, 1_024])
    func runs(ceilings: Int) {
        var world = RandomWorld(seed: 7 + UInt64(ceilings), ceilings: ceilings)
        for step in 0..<1_500 {
            world.step()
            if step % 50 == 0 { world.compare() }
        }
        world.compare()
        world.drain()
        #expect(world.facts > 500 && world.driver.runs.found == [.ids, .refunds])
        #expect(world.reached.isSuperset(of: [.refundExceeded, .notRefundable, .noted, .notFailed, .dayClosed]))
    }

    @Test("few fingerprints: other ids are met under the same one, also in runs", arguments: [nil, 0])
    func collisions(ceilings: Int?) {
        var world = RandomWorld(seed: 5, mask: 0xFF0_0000_0FFF, ceilings: ceilings)
        for _ in 0..<300 { world.step() }
        world.compare()
        world.drain()
    }
}
