import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// The last write has no later batch that calls it durable. Only a sector of zeros makes it a torn write.
@Suite struct LastWriteTests {
    private let harness = LogHarness.fresh(segmentBytes: 128 << 10)
    private let last: SegmentAnatomy.Batch
    private let segment = FileName.segment(1)

    /// The last batch has entry 2 of both shards, and spans three blocks.
    init() throws {
        for index: UInt64 in 1...2 {
            harness.log.append([sample(index, 1, bytes: 5_000)], shard: one)
            harness.write { $0.append([sample(index, 1, bytes: 5_000, salt: 5)], shard: two) }
        }
        last = try #require(harness.disk.anatomy().batches.last)
    }

    /// Whether the replica still has its entry 2, or knows that it may lack it.
    private func isKept(_ shard: RecoveredShard) -> Bool {
        shard.raft.lastIndex == LogIndex(2) || shard.raft.fence.contains(.noVote)
    }

    private func zero(sectorAt offset: Int, on disk: MemoryDisk) {
        disk.overwrite(segment, at: offset / 512 * 512, with: repeatElement(0, count: 512))
    }

    @Test func noFlippedBitDropsIt() throws {
        let headers = Array(stride(from: last.offset, to: last.offset + 192 + 2 * 64, by: 3))
        for offset in headers + Array(stride(from: last.offset + 320, to: last.offset + last.length, by: 211)) {
            let copy = harness.copy()
            copy.disk.flip(segment, at: offset, bit: offset % 8)
            // The second start sees the damage below the first one's opening.
            for start in 1...2 {
                let recovered = try #require(copy.recover())
                #expect(try [one, two].allSatisfy { isKept(try shard($0, recovered)) }, "\(offset), start \(start)")
                #expect(copy.events.cuts.isEmpty, "\(offset), start \(start)")
            }
        }
    }

    @Test func aFlippedPayloadIsAHole() throws {
        harness.disk.flip(segment, at: last.records[0].payloadOffset + 1)
        let recovered = harness.recover()
        #expect(try shard(one, recovered).holes == [IndexRange(from: LogIndex(2), through: LogIndex(2))])
        #expect(try shard(two, recovered).raft.fence.isEmpty && harness.events.damaged.count == 1)
    }

    @Test func aFlippedBatchHeaderLosesNothing() throws {
        harness.disk.flip(segment, at: last.offset + 41)
        #expect(try #require(harness.recover()).allSatisfy { $0.raft.fence.isEmpty })
        #expect(harness.readAll(one, from: LogIndex(2), through: LogIndex(2)) == [sample(2, 1, bytes: 5_000)])
    }

    @Test(arguments: 0..<3)
    func anUnreadableBlockIsDamage(block: Int) throws {
        let bad = UInt64(last.offset + block * 4_096)
        harness.disk.fault = { kind in
            guard case .read(.segment(1), let offset, let count) = kind else { return nil }
            return (offset..<offset + UInt64(count)).contains(bad) ? .unreadable : nil
        }
        let recovered = try #require(harness.recover())
        #expect(try [one, two].allSatisfy { isKept(try shard($0, recovered)) } && !harness.events.damaged.isEmpty)
    }

    /// The block of the segment's header, of an earlier batch, or of a closing mark, is written to the wrong place.
    @Test(arguments: [0, 4_096, -1])
    func aMisdirectedBlockIsDamage(source: Int) throws {
        let marked = harness.copy()
        marked.recover()
        marked.closeIdle()
        let from = source < 0 ? try #require(marked.disk.anatomy().batches.last).offset : source
        harness.disk.overwrite(segment, at: last.offset, with: marked.disk.bytes(segment)[from..<from + 4_096])
        #expect(try harness.recovered(one).raft.fence.contains(.noVote))
    }

    /// A false alarm would stop a cluster of one.
    @Test func aFlippedBitWhereNoRecordWasIsHarmless() throws {
        let unmarked = harness.copy()
        harness.closeIdle()
        let end = last.offset + last.length
        for (log, offset) in [0, 33, 45, 190, 200, 400].flatMap({ [(harness, $0), (unmarked, $0)] }) {
            let copy = log.copy()
            copy.disk.flip(segment, at: end + offset)
            #expect(try #require(copy.recover()).allSatisfy { $0.raft.fence.isEmpty }, "\(offset)")
            #expect(copy.readAll(two, from: LogIndex(2), through: LogIndex(2))?.count == 1)
        }
    }

    @Test func aSectorOfZerosIsATornWriteWhichIsLoggedAndErased() throws {
        let written =
            [last.offset] + stride(from: last.records[0].payloadOffset, to: last.offset + last.length, by: 512)
        for offset in written {
            let copy = harness.copy()
            zero(sectorAt: offset, on: copy.disk)
            let recovered = try #require(copy.recover())
            #expect(recovered.allSatisfy { $0.raft.fence.isEmpty && $0.raft.lastIndex <= LogIndex(1) }, "\(offset)")
            #expect(copy.events.cuts == [last.offset..<last.offset + last.length] && copy.events.damaged.isEmpty)
            #expect(copy.disk.bytes(segment)[copy.log.lastAddress.offset...].allSatisfy { $0 == 0 })
        }
    }

    /// Each write is torn over the remains of the one before, and starts are interrupted too.
    @Test(arguments: UInt64(1)...40)
    func noSeriesOfPowerCutsLooksLikeDamage(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let log = LogHarness.fresh(seed: seed, segmentBytes: 64 << 10)
        for turn: UInt64 in 1...25 {
            let next = log.log.lastIndex(of: one).rawValue + 1
            log.log.append([sample(next, 1, bytes: 100 + Int(random.below(14_000)), salt: turn)], shard: one)
            log.log.flush(&log.ops)
            for _ in 0...random.below(3) { log.step() }
            log.disk.losePower(&random)
            if random.below(2) == 0 {
                log.reopen()
                for _ in 0..<random.below(30) { log.step() }
                log.disk.losePower(&random)
            }
            let recovered = try #require(log.recover())
            try #require(recovered.allSatisfy { $0.raft.fence.isEmpty } && log.events.damaged.isEmpty, "turn \(turn)")
        }
    }

    /// Release 0.1.0 writes over the remains of a torn tail, so its torn writes need not have zeros.
    @Test func behindTheFirstReleaseAnyFlawIsTorn() throws {
        harness.disk.markAsFirstRelease()
        harness.disk.flip(segment, at: last.records[0].payloadOffset + 1)
        let found = try harness.recovered(one)
        #expect(found.raft.lastIndex == LogIndex(1) && found.raft.fence.isEmpty && harness.log.isFromFirstRelease)

        harness.write { $0.append([sample(2, 1)], shard: one) }
        harness.disk.flip(segment, at: try #require(harness.disk.anatomy().entry(one, 2)).payloadOffset)
        #expect(try harness.recovered(one).holes.count == 1 && !harness.log.isFromFirstRelease)
    }
}

extension [LogEvent] {
    fileprivate var cuts: [Range<Int>] { compactMap { if case .tailCut(_, let bytes) = $0 { bytes } else { nil } } }
}
