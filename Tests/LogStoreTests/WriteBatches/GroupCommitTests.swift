import SuanpanClearingModel
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Which records share a sync.
@Suite struct GroupCommitTests {
    private let harness = LogHarness(secondBatchBytes: 8 << 10)

    init() { harness.begin(LogHarness.membership) }

    /// The syncs that the log has requested, and that the disk has not begun.
    private var requestedSyncs: Int { harness.ops.count { if case .sync = $0.kind { true } else { false } } }

    /// Appends an entry, and ends the loop iteration.
    @discardableResult
    private func append(bytes: Int, isDiskSlow: Bool = false) -> LogSequence {
        let entry = RaftEntry(
            index: harness.log.lastIndex(of: one).next, term: Term(1), kind: .data,
            payload: Slab([UInt8](repeating: 7, count: bytes)))
        defer { harness.log.flush(isDiskSlow: isDiskSlow, &harness.ops) }
        return harness.log.append([entry], shard: one)
    }

    @Test func smallRecordsWaitForTheBatchInFlightAndShareTheNextOne() {
        let first = append(bytes: 100)
        #expect(requestedSyncs == 1)
        append(bytes: 100)
        let last = append(bytes: 100)
        #expect(requestedSyncs == 1)
        while harness.step() {}
        #expect(harness.log.syncedThrough == first)
        harness.log.flush(&harness.ops)
        #expect(requestedSyncs == 1)
        while harness.step() {}
        #expect(harness.log.syncedThrough == last)
    }

    @Test func onASlowDiskOnlyAFullBatchBecomesASecondOne() {
        append(bytes: 100, isDiskSlow: true)
        append(bytes: 10 << 10, isDiskSlow: true)
        #expect(requestedSyncs == 1)
        for _ in 0..<harness.log.options.batchBytes >> 10 { append(bytes: 1 << 10, isDiskSlow: true) }
        #expect(requestedSyncs == 2)
    }

    @Test func manyBytesBecomeASecondBatchButNeverAThird() {
        append(bytes: 100)
        append(bytes: 5 << 10)
        #expect(requestedSyncs == 1)
        append(bytes: 5 << 10)
        #expect(requestedSyncs == 2)
        let last = append(bytes: 20 << 10)
        #expect(requestedSyncs == 2)
        harness.settle()
        #expect(harness.log.syncedThrough == last)
    }
}
