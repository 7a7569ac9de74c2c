import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Ids below the horizon")
struct HorizonTests {
    private let driver = ShardDriver(options: LedgerOptions().with(runRecords: 8, ceilings: 1_024))

    init() { driver.load([bank(1), bank(2), bank(3, netDebitCap: 0)]) }

    private func pay(_ sequence: UInt64, from debtor: UInt32 = 1) -> Instruction {
        payment(debtor, 2, 1, sequence: sequence)
    }

    @Test("apply knows them only from facts, whether they are still in memory or not", arguments: [false, true])
    func facts(isReleased: Bool) {
        driver.open(testDay)
        let failed = pay(1, from: 3)
        driver.decide([pay(1), pay(2), failed])
        driver.passHorizon()
        if isReleased { driver.release() }
        driver.expectKnown(pay(1), .accepted)
        driver.expectKnown(.queryOrVoid(failed.id), .insufficientFunds)
        #expect(driver.decide(.note(pay(1).id, resumedBy: pay(9).id)).outcome == .notFailed)
        #expect((driver.runs.searches > 0) == isReleased)
        // Otherwise a replica that has freed the memtable would decide differently from one that has not.
        let note = Instruction.note(failed.id, resumedBy: pay(9).id)
        #expect(driver.entry { $0.append(note) }[0].outcome == .notFailed)
        #expect(driver.entry { $0.append(pay(2)) }[0].status == .decided)
        #expect(driver.decide(note).outcome == .noted)
        driver.moveToRuns()
        driver.expectKnown(note, .noted)
    }

    @Test("a reserved payment needs no fact, and its end is in a later run")
    func reserved() {
        driver.open(testDay)
        let request = pay(1).withAuthorisation()
        driver.decide([request, pay(2)])
        driver.moveToRuns()
        #expect(driver.lookUp([request], horizon: driver.sequence.horizon).facts.isEmpty)
        driver.expectKnown(request, .reserved)
        let end = driver.ledger.nextOrdinal
        #expect(driver.decide(request.accepting).outcome == .accepted)
        driver.moveToRuns()
        driver.expectKnown(request, .accepted)
        #expect(driver.lookup(request.id)?.ordinal == end && driver.money(1) == [999_998, 0])
    }

    @Test("ascending ids, their responses and ids that were overtaken lately need no search")
    func ceilings() throws {
        driver.open(testDay)
        driver.decide([pay(10), pay(1_000, from: 3)])
        driver.moveToRuns()
        let request = pay(11).withAuthorisation()
        for record in [request, pay(13), pay(12), request.accepting] {
            #expect(driver.decide(record).status == .decided)
        }
        driver.expectKnown(pay(13), .accepted)
        #expect(driver.runs.searches == 0)
        #expect(driver.decide(pay(9)).status == .decided && driver.runs.searches == 1)
        // A restored ledger has only the newest ceilings.
        driver.moveToRuns()
        try driver.restart()
        #expect(driver.decide(pay(14)).status == .decided && driver.runs.searches == 1)
        driver.expectKnown(pay(13), .accepted)
    }

    @Test("memory is freed only below the horizon, and only as far as the runs reach")
    func border() {
        driver.open(testDay)
        driver.decide((0..<27).map { pay($0) })
        driver.ledger.release(below: Ordinal(24))
        #expect(driver.ledger.border == .zero)
        driver.sequence.horizon = Ordinal(16)
        driver.entry()
        driver.ledger.release(below: Ordinal(15))
        #expect(driver.ledger.border == Ordinal(8))
        driver.ledger.release(below: Ordinal(24))
        #expect(driver.ledger.memtables.map(\.from.rawValue) == [16, 24])
        #expect(driver.ledger.lookup(pay(15).id) == nil && driver.ledger.lookup(pay(16).id)?.ordinal == Ordinal(16))
    }

    @Test("a memtable has the outcome of each ordinal that wrote a final slot")
    func outcomes() {
        driver.open(testDay)
        driver.decide([pay(1), pay(1), pay(2).withAuthorisation(), pay(1, from: 3)])
        driver.passHorizon()
        let codes = [Outcome.accepted.rawValue, 0, 0, Outcome.insufficientFunds.rawValue, 0, 0, 0, 0]
        for first in 0..<8 {
            #expect(driver.ledger.outcomes(Ordinal(UInt64(first))..<Ordinal(9)) == Array(codes[first...]))
        }
        driver.release()
        #expect(driver.ledger.outcomes(Ordinal(7)..<Ordinal(8)) == nil)
    }

    @Test(
        "ordinals have 48 bits in slots, rows, facts and checkpoints",
        arguments: [UInt64(1) << 40 - 8, Ordinal.count - 64])
    func largeOrdinals(first: UInt64) throws {
        // The records before are written into the checkpoint: its next ordinal, its horizon and its memtable.
        let content = driver.ledger.encodeCheckpoint()
        var (state, index) = (Array(content.state.bytes), content.indexBytes)
        let sizes = try #require(state.firstRange(of: [8, 0, 0, 0, 0, 4, 0, 0])).lowerBound
        let bytes = withUnsafeBytes(of: first) { Array($0) }
        for offset in [48, sizes - 16] { state.replaceSubrange(offset..<offset + 8, with: bytes) }
        index.replaceSubrange(0..<8, with: bytes)
        driver.ledger = try driver.ledger.restored(from: CheckpointContent(state: Slab(state), index: [Slab(index)]))
        (driver.sequence, driver.runs.end) = (driver.ledger.sequence, Ordinal(first))

        driver.open(testDay)
        let paid = payment(2, 1, 100, sequence: 1)
        let refund = { Instruction.refund($0, of: paid, id: pay(100 + $0).id) }
        driver.decide((0..<10).map { pay($0) } + [refund(60)])
        try driver.restart()
        for isInRuns in [false, true] {
            if isInRuns { driver.moveToRuns() }
            #expect(driver.lookup(pay(9).id)?.ordinal.rawValue == first + 9)
            driver.expectKnown(pay(9), .accepted)
            #expect(driver.decide(refund(isInRuns ? 41 : 42)).outcome == .refundExceeded)
        }
    }
}
