import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Checkpoint and restore")
struct CheckpointTests {
    @Test(
        "a replica restored at any point goes on byte for byte like one that never stopped, whenever it frees memory",
        arguments: [nil, 0, 64])
    func equality(ceilings: Int?) throws {
        var world = RandomWorld(seed: 11 + UInt64(ceilings ?? 1), ceilings: ceilings)
        let driver = world.driver
        var replica = try driver.ledger.restored(from: driver.ledger.encodeCheckpoint())
        var decisions: [Decision] = []
        var (checkpoints, otherBorders) = (0, 0)
        for _ in 0..<400 {
            let before = driver.log.count
            world.step()
            for position in before..<driver.log.count {
                let index = LogIndex(UInt64(position + 1))
                replica.apply(driver.log[position], index: index, term: driver.term, decisions: &decisions)
            }
            if driver.log.count > before { #expect(decisions == driver.decisions) }
            #expect(replica.runningHash == driver.ledger.runningHash)
            if world.random.chance(30) { replica.release(below: replica.nextOrdinal) }
            if replica.border != driver.ledger.border { otherBorders += 1 }
            guard world.random.chance(10) else { continue }
            #expect(replica.stateHash == driver.ledger.stateHash)
            // From its own checkpoint, or from a snapshot of the leader.
            let content = (world.random.chance(50) ? replica : driver.ledger).encodeCheckpoint()
            replica = try replica.restored(from: content)
            #expect(replica.encodeState() == driver.ledger.encodeState())
            #expect(replica.balances() == driver.ledger.balances())
            if world.random.chance(30) { try driver.restart() }
            checkpoints += 1
        }
        #expect(checkpoints > 10 && (ceilings == nil || otherBorders > 50))
    }

    /// A ledger whose checkpoint has several memtables, with slots and rows. The first one begins at the horizon.
    private func ledgerWithMemtables() -> ShardLedger {
        let driver = ShardDriver(options: LedgerOptions().with(runRecords: 4))
        driver.load([bank(1), bank(2)])
        driver.open(testDay)
        for number in UInt64(1)...7 {
            let paid = payment(2, 1, 100, sequence: number)
            driver.decide([paid, .refund(5, of: paid, id: payment(1, 2, 0, sequence: number).id)])
            if number == 1 { driver.moveToRuns() }
        }
        return driver.ledger
    }

    @Test("memtables are restored from pieces of any size")
    func pieces() throws {
        let ledger = ledgerWithMemtables()
        let content = ledger.encodeCheckpoint()
        let ids = (UInt64(2)...7).map { payment(2, 1, 100, sequence: $0).id }
        for size in 1...70 {
            let replica = try ledger.restored(from: content, pieceBytes: size)
            let again = replica.encodeCheckpoint()
            #expect(again.state == content.state && again.indexBytes == content.indexBytes)
            #expect(ids.allSatisfy { replica.lookup($0) != nil && replica.lookup($0) == ledger.lookup($0) })
        }
    }

    @Test("memtables are refused if any byte is changed, missing or added")
    func damagedMemtables() throws {
        let ledger = ledgerWithMemtables()
        let content = ledger.encodeCheckpoint()
        let good = content.indexBytes
        func isRefused(_ bytes: some Sequence<UInt8>) -> Bool {
            (try? ledger.restored(from: CheckpointContent(state: content.state, index: [Slab(Array(bytes))]))) == nil
        }
        try #require(ledger.memtables.count == 4 && !isRefused(good))
        #expect(isRefused(good + [0]) && isRefused(good + good))
        for position in good.indices {
            var bytes = good
            bytes[position] ^= 1 << UInt8(position % 7)
            #expect(isRefused(bytes), "byte \(position)")
            #expect(isRefused(good[..<position]) && isRefused(good[(position + 1)...]), "cut at \(position)")
        }
    }

    @Test("a state of another shard or cluster is refused, and so is one with other sizes of memtables or ceilings")
    func foreign() {
        let ledger = RandomWorld(seed: 21).driver.ledger
        func restore(shard: UInt16 = 1, cluster: ClusterID = testCluster, _ options: LedgerOptions) throws {
            _ = try ShardRestore(
                state: ledger.encodeState(), shard: ShardID(shard), cluster: cluster, slots: ledger.slots,
                shardCount: 3, options: options)
        }
        let options = ledger.options
        #expect(throws: Never.self) { try restore(options) }
        #expect(throws: CheckpointError.foreign) { try restore(shard: 2, options) }
        #expect(throws: CheckpointError.foreign) { try restore(cluster: ClusterID(high: 1, low: 1), options) }
        #expect(throws: CheckpointError.self) { try restore(options.with(runRecords: 8, ceilings: Limits.ceilings)) }
        #expect(throws: CheckpointError.self) { try restore(options.with(runRecords: Limits.runRecords, ceilings: 8)) }
    }

    @Test("a state is taken only by a ledger that keeps as many closed days", arguments: [0, 1, 2, 5, 30])
    func otherRetention(kept: Int) throws {
        let driver = ShardDriver(options: LedgerOptions(retainedClosedDays: kept))
        driver.load([bank(1)])
        driver.open(testDay)
        let state = driver.ledger.encodeState()
        try driver.restart()
        #expect(driver.ledger.encodeState() == state)
        #expect(throws: CheckpointError.otherRetention(kept: kept, configured: 3)) {
            try ShardRestore(
                state: state, shard: ShardID(1), cluster: testCluster, slots: driver.ledger.slots,
                shardCount: 1, options: LedgerOptions(retainedClosedDays: 3))
        }
    }

    @Test("a state of another program version is refused, and the reason says so")
    func otherVersion() {
        let driver = ShardDriver()
        let slab = driver.ledger.encodeState()
        var state = Array(slab.bytes)
        state[0] = 200
        #expect(throws: CheckpointError.otherVersion(VersionError(ClusterVersion(200), of: "the state"))) {
            try driver.ledger.restored(from: CheckpointContent(state: Slab(state)))
        }
    }

    @Test("damaged states are refused or restored, never trapped on")
    func damage() {
        var world = RandomWorld(seed: 31, ceilings: 4)
        for _ in 0..<80 { world.step() }
        let content = world.driver.ledger.encodeCheckpoint()
        let state = Array(content.state.bytes)
        var refused = 0
        for _ in 0..<2_000 {
            var bytes = state
            if world.random.chance(30) {
                bytes.removeLast(Int(world.random.below(UInt64(bytes.count))))
            } else {
                bytes[Int(world.random.below(UInt64(bytes.count)))] = UInt8(truncatingIfNeeded: world.random.next())
            }
            let damaged = CheckpointContent(state: Slab(bytes), index: content.index)
            if (try? world.driver.ledger.restored(from: damaged)) == nil { refused += 1 }
        }
        #expect(refused > 500)
    }

    @Test("a checkpoint is due where the log crosses a multiple of the interval, on every replica alike")
    func due() throws {
        let options = LedgerOptions(checkpointIntervalBytes: 10_000)
        let driver = ShardDriver(options: options)
        driver.load([bank(1), bank(2)])
        driver.open(testDay)
        var due: [UInt64] = []
        for n in 0..<300 {
            driver.decide(payment(1, 2, 1, sequence: UInt64(n)))
            if driver.ledger.checkpointDue {
                due.append(driver.index.rawValue)
                #expect(driver.ledger.appliedBytes / 10_000 == UInt64(due.count))
                _ = driver.ledger.encodeCheckpoint()
                #expect(!driver.ledger.checkpointDue)
                // The replica that starts here goes on with the same rhythm.
                if due.count == 3 { try driver.restart() }
            }
        }
        #expect(due.count == Int(driver.ledger.appliedBytes / 10_000))
    }

    @Test("a closed day is found until it is out of retention, then expired; older runs are not needed")
    func retention() throws {
        let driver = ShardDriver(options: LedgerOptions(retainedClosedDays: 1).with(runRecords: 4))
        driver.load([bank(1), bank(2)])
        let days = (0..<4).map { BusinessDay(testDay.rawValue + $0) }
        for day in days {
            driver.open(day)
            driver.decide(payment(1, 2, 1, sequence: 1, day: day))
            driver.moveToRuns()
            let window = driver.ledger.windowState.open.rawValue
            driver.setWindows(open: window + 1, settled: window)
            if day > testDay { driver.entry { _ = $0.add(Marker.closeDay(BusinessDay(day.rawValue - 1))) } }
        }
        #expect(driver.ledger.openDays == [days[3]])
        #expect(driver.ledger.retainedDays == [days[2]])
        #expect(driver.lookup(payment(1, 2, 1, sequence: 1, day: days[2]).id)?.outcome == .accepted)
        #expect(driver.lookup(payment(1, 2, 1, sequence: 1, day: days[1]).id) == nil)
        #expect(driver.ledger.isExpired(days[1]) && !driver.ledger.isExpired(days[2]))
        #expect(!driver.ledger.isExpired(days[3].next))
        // In a closed day nothing is decided any more, not even a duplicate: that is for the leader to look up.
        #expect(driver.decide(payment(1, 2, 1, sequence: 1, day: days[2])).outcome == .dayClosed)
        try driver.restart()
        #expect(driver.lookup(payment(1, 2, 1, sequence: 1, day: days[2]).id)?.outcome == .accepted)
        #expect(driver.ledger.firstKept(.ids) == Ordinal(8) && driver.ledger.firstKept(.refunds) == .zero)
    }
}
