import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Record headers that are lost where what stands around them can be read.
@Suite struct LostHeaderTests {
    /// The log goes on behind 6, and what it has there was acknowledged.
    @Test func whatARepairFollowsHasTheTermThatTheRepairNames() throws {
        let harness = LogHarness.fresh()
        harness.log.append((1...4).map { sample($0, 1) }, shard: one)
        harness.write { $0.appendHardState(HardState(term: Term(2), vote: nil, commit: LogIndex(4)), shard: one) }
        harness.write { $0.append((5...8).map { sample($0, 2) }, shard: one) }
        harness.write { $0.append([sample(9, 2)], shard: one) }
        for index in 5...8 as ClosedRange<UInt64> {
            let record = try #require(harness.disk.anatomy().entry(one, index))
            harness.disk.flip(.segment(1), at: record.offset + 20)
        }
        harness.recover()
        harness.log.appendRepair((5...8).map { sample($0, 2) }, shard: one)
        harness.write { $0.append([sample(10, 2)], shard: one) }
        harness.write { $0.append([sample(11, 2)], shard: one) }
        let repair = try #require(harness.disk.anatomy().records.last { $0.kind == 5 && $0.index == 6 })
        harness.disk.flip(.segment(1), at: repair.offset + 20)

        let damaged = try harness.recovered(one)
        #expect(damaged.holes == [IndexRange(from: LogIndex(6), through: LogIndex(6))])
        #expect(harness.log.term(of: one, at: LogIndex(6)) == Term(2), "a snapshot that ends there is compared with it")
        harness.checkpoint(one, index: LogIndex(6), term: Term(2), CheckpointContent(state: Slab([1])))
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.snapshotIndex == LogIndex(6) && recovered.raft.lastIndex == LogIndex(11))
        #expect(harness.readAll(one, from: LogIndex(7), through: LogIndex(11)) == (7...11).map { sample($0, 2) })
    }

    /// An old leader's entries 5 to 11 are replaced, the batch that says so begins with 11, and a hint that speaks of
    /// the new ones ends it.
    @Test(arguments: [false, true])
    func aCommitHintBehindALostTruncationInItsBatchSaysNothingOfWhatStandsBefore(isFollowed: Bool) throws {
        let harness = LogHarness.fresh()
        harness.log.append((1...4).map { sample($0, 1) }, shard: one)
        harness.log.append((5...10).map { sample($0, 3) }, shard: one)
        harness.write { $0.appendHardState(HardState(term: Term(3), vote: nil, commit: LogIndex(4)), shard: one) }
        harness.log.append([sample(11, 3)], shard: one)
        harness.log.appendTruncate(shard: one, from: LogIndex(5), term: Term(5))
        harness.log.append((5...8).map { sample($0, 5) }, shard: one)
        harness.write { $0.appendHardState(HardState(term: Term(5), vote: nil, commit: LogIndex(8)), shard: one) }
        if isFollowed { harness.log.append([sample(9, 5)], shard: one) }
        harness.settle()
        harness.closeIdle()
        let records = harness.disk.anatomy().records
        let truncation = try #require(records.firstIndex { $0.kind == 2 })
        for record in records[truncation...truncation + 4] { harness.disk.flip(.segment(1), at: record.offset + 20) }

        let recovered = try harness.recovered(one)
        if isFollowed {
            #expect(recovered.raft.lastIndex == LogIndex(9) && recovered.raft.fence == .noCampaign)
            #expect(recovered.holes == [IndexRange(from: LogIndex(5), through: LogIndex(8))])
        } else {
            #expect(recovered.raft.fence == .noVote && recovered.raft.hardState.commit == LogIndex(4))
        }
    }

    /// The batch lost a bit of its header, and the sector behind its 61st record, where a vote stood.
    @Test func aSectorOfHeadersThatReadsAsZerosBehindALostBatchHeaderMayHaveHeldAVote() throws {
        let harness = LogHarness.fresh()
        harness.write { $0.appendHardState(HardState(term: Term(5), vote: nil, commit: .zero), shard: one) }
        harness.log.append((1...61).map { sample($0, 5, bytes: 20) }, shard: one)
        harness.write { $0.appendHardState(HardState(term: Term(6), vote: LogHarness.me, commit: .zero), shard: one) }
        harness.closeIdle()
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.entry(one, 61)))
        let sector = batch.offset + 4_096
        try #require(batch.records.last?.offset == sector && batch.records[0].payloadOffset >= sector + 512)
        harness.disk.flip(.segment(1), at: batch.offset + 50)
        harness.disk.overwrite(.segment(1), at: sector, with: repeatElement(0, count: 512))

        let recovered = try harness.recovered(one)
        #expect(recovered.raft.lastIndex == LogIndex(61) && recovered.holes.isEmpty)
        #expect(recovered.raft.hardState.term == Term(5) && recovered.raft.fence == .noVote)
    }
}
