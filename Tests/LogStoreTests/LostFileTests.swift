import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import Testing

/// Files that are short or missing, and the crashes that must not look like that.
struct LostFileTests {
    enum Loss: CaseIterable {
        case cutInBatch, cutBetweenBatches, emptied, zeroed, removed, removedWithSpare, twoRemoved
        case cutAfterDamage, cutBeforeSeal, removedBeforeFirstBatch
    }

    private let shard = ShardID(1)
    private let harness = LogHarness.fresh(segmentBytes: 64 << 10)

    /// Three segments, of which the last one has some entries.
    init() {
        while harness.log.lastAddress < LogAddress(segment: 3, offset: 24 << 10) { append(to: harness) }
        harness.closeIdle()
    }

    private func append(to harness: LogHarness, settles: Bool = true) {
        harness.log.append([sample(harness.log.lastIndex(of: shard).rawValue + 1, 1)], shard: shard)
        if settles { harness.settle() }
    }

    private func write(until isDone: () -> Bool) {
        while !isDone() {
            if harness.step() { continue }
            append(to: harness, settles: false)
            harness.log.flush(&harness.ops)
        }
    }

    private func cut(_ segment: UInt64, to size: Int) {
        harness.disk.edit(.segment(segment)) { $0 = Array($0[..<size]) }
    }

    private func recovering(_ harness: LogHarness) throws -> Int {
        try #require(harness.recover(), "\(harness.events)").count { $0.raft.fence.contains(.noVote) }
    }

    @Test(
        "all replicas are recovering, also if the power fails at any step of the next start", arguments: Loss.allCases)
    func aLostEnd(loss: Loss) throws {
        switch loss {
        case .cutInBatch: cut(3, to: (12 << 10) + 500)
        case .cutBetweenBatches: cut(3, to: 12 << 10)
        case .cutAfterDamage:
            cut(3, to: 16 << 10)
            harness.disk.overwrite(.segment(3), at: 12 << 10, with: repeatElement(0, count: 4 << 10))
        case .emptied: cut(3, to: 0)
        case .zeroed: harness.disk.overwrite(.segment(3), at: 0, with: repeatElement(0, count: 64 << 10))
        case .removed: harness.disk.delete(.segment(3))
        case .removedWithSpare: for name in [FileName.segment(3), .spareSegment] { harness.disk.delete(name) }
        case .twoRemoved: for number: UInt64 in [2, 3] { harness.disk.delete(.segment(number)) }
        case .cutBeforeSeal:
            // The footer gives the file its size again, with zeros in place of the lost batches.
            write { harness.disk.bytes(.segment(3)).suffix(64).contains { $0 != 0 } }
            let lost = (12 << 10)..<harness.log.lastAddress.offset
            harness.disk.overwrite(.segment(3), at: lost.lowerBound, with: repeatElement(0, count: lost.count))
        case .removedBeforeFirstBatch:
            write { harness.disk.names.contains(.segment(4)) }
            for number: UInt64 in 1...3 { harness.disk.delete(.segment(number)) }
        }
        var random = SeededRandom(seed: 1)
        for steps in 0..<60 {
            let copy = harness.copy()
            copy.reopen()
            for _ in 0..<steps { copy.step() }
            copy.disk.losePower(&random)
            #expect(try recovering(copy) == 3, "after \(steps) steps")
            // The old loss does not fence the replicas again, once they have recovered.
            for shard in copy.log.shards {
                var state = copy.log.hardState(of: shard)
                state.isRecovering = false
                copy.log.appendHardState(state, shard: shard)
            }
            append(to: copy)
            #expect(try recovering(copy) == 0, "after \(steps) steps")
        }
    }

    /// Replicas without a term and without entries would bootstrap their shards a second time.
    @Test("a log that has lost everything has a term, unlike a new one", arguments: [0, 4_096, 64 << 10])
    func aLostLog(zeros: Int) throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        #expect(try #require(harness.recover()).allSatisfy { $0.raft.hardState.term == .zero })
        append(to: harness)
        harness.disk.edit(.segment(1)) { $0 = Array(repeating: 0, count: zeros) }
        var random = SeededRandom(seed: 3)
        for steps in 0..<60 {
            let copy = harness.copy()
            copy.reopen()
            for _ in 0..<steps { copy.step() }
            copy.disk.losePower(&random)
            for shard in try #require(copy.recover()) {
                #expect(shard.raft.hardState.term > .zero && shard.raft.fence == .noVote, "after \(steps) steps")
            }
        }
    }

    @Test func whatLosesNoEndFencesNobody() throws {
        let last = harness.log.lastIndex(of: shard)
        cut(2, to: 20_000)
        for name in [FileName.segment(1), .spareSegment] { harness.disk.delete(name) }
        #expect(try recovering(harness) == 0 && harness.log.lastIndex(of: shard) == last)
        #expect(!harness.log.holes(of: shard).isEmpty)
    }

    @Test("no crash during a change of segments looks like a loss", arguments: [false, true])
    func crashes(isDiskFull: Bool) throws {
        var random = SeededRandom(seed: 2)
        for seed in 0..<600 {
            let copy = harness.copy()
            copy.random = SeededRandom(seed: UInt64(seed))
            if isDiskFull { copy.disk.freeBytes = 0 }
            copy.recover()
            for _ in 0..<seed % 50 where !copy.step() {
                append(to: copy, settles: false)
                copy.log.flush(&copy.ops)
            }
            copy.disk.losePower(&random)
            copy.reopen()
            for _ in 0..<random.below(40) { copy.step() }
            copy.disk.losePower(&random)
            copy.disk.freeBytes = 1 << 40
            #expect(try recovering(copy) == 0, "seed \(seed)")
        }
    }

    @Test(arguments: [false, true])
    func aRunningLogStopsWithoutItsActiveSegment(isCut: Bool) {
        if isCut { cut(3, to: 8_192) } else { harness.disk.delete(.segment(3)) }
        harness.events = []
        harness.log.checkFiles(&harness.ops)
        harness.settle()
        #expect(harness.events.contains { if case .activeSegmentLost(.segment(3)) = $0 { true } else { false } })
    }

    @Test func aRunningLogReplacesItsOtherFiles() {
        let own: [FileName] = [.identity, .spareSegment]
        for name in own + [.segment(1)] { harness.disk.delete(name) }
        harness.log.checkFiles(&harness.ops)
        harness.settle()
        #expect(own.allSatisfy(harness.disk.names.contains) && harness.log.holes(of: shard).first?.from == LogIndex(1))
        append(to: harness)
        #expect(harness.log.syncedThrough == harness.log.appendedThrough)
    }
}
