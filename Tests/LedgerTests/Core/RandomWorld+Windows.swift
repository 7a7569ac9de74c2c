import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// Another shard, as far as this one sees it: a stream of credit batches.
struct Neighbour {
    let shard: ShardID
    private var last = CreditCursor.start
    private var completeThrough: UInt32 = 0
    /// Sent and not applied yet, because this shard has not learned of the window.
    private var waiting: CreditBatch?

    init(_ shard: ShardID) { self.shard = shard }

    /// The batch that waits, or a new one. It credits some of these participants in any window that is not complete.
    mutating func send(to creditors: [ParticipantID], open: WindowID, _ random: inout SeededRandom) -> CreditBatch {
        if let waiting { return waiting }
        let incomplete = UInt64(open.rawValue - completeThrough)
        let window = completeThrough + 1 + UInt32(random.below(incomplete))
        completeThrough += UInt32(random.below(incomplete))
        let lines = creditors.filter { _ in random.chance(20) }.map {
            CreditLine(participant: $0, amount: 1 + random.below(3_000), count: 1 + random.below(3))
        }
        let batch = CreditBatch(
            source: shard, destination: ShardID(1), number: last.number.next, sourceIndex: last.sourceIndex.next,
            sourceTerm: Term(1), directoryVersion: .zero, previousHash: last.hash, window: WindowID(window),
            completeThrough: WindowID(completeThrough), lines: lines, key: SipHash(cluster: testCluster))
        last = batch.cursor
        waiting = batch
        return batch
    }

    mutating func wasApplied() { waiting = nil }
}

extension RandomWorld {
    /// The directory cuts off, or the central bank has booked a window.
    mutating func moveWindows() {
        var next = directory
        if random.chance(60) { next.open = next.open.next } else { next.settled = next.settled.next }
        if next.isPossible { directory = next }
    }

    /// What the shard receives from the others in its next entry.
    mutating func batchesOfNeighbours() -> [CreditBatch] {
        let creditors = model.participants.keys.filter { slots.home(of: $0) == ShardID(1) }.sorted()
        var batches: [CreditBatch] = []
        for position in neighbours.indices where random.chance(20) {
            batches.append(neighbours[position].send(to: creditors, open: directory.open, &random))
        }
        return batches
    }

    mutating func wasApplied(_ batch: CreditBatch) {
        neighbours[Int(batch.source.rawValue) - 2].wasApplied()
    }

    /// What the ledger says about its windows against the model.
    func compareWindows() {
        let ledger = driver.ledger
        #expect(ledger.windowState == model.windows)
        #expect(ledger.closedThrough.rawValue == model.closedThrough)
        #expect(ledger.settledThrough.rawValue == model.settledThrough)
        let isCutOff = model.closedThrough + 1 < model.windows.open.rawValue
        let missing = model.complete.filter { isCutOff && $0.value <= model.closedThrough }.keys.sorted()
        #expect(ledger.awaitedShards == missing)
        for window in max(model.windows.open.rawValue, 10) - 9...model.windows.open.rawValue {
            let isKept = window <= model.closedThrough && window + UInt32(Limits.keptReports) > model.closedThrough
            #expect(ledger.report(of: WindowID(window))?.rows == (isKept ? model.report(of: window) : nil))
        }
    }
}
