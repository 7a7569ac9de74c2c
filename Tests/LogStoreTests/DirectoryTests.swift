import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Whose directory it is, how full the disk is, and what goes when.
@Suite struct DirectoryTests {
    @Test func namesReadBackAsTheyAreWritten() {
        let names: [FileName] = [
            .identity, .identityTemporary, .map, .mapTemporary, .epoch, .segment(42), .spareSegment,
            .checkpoint(ShardID(7), LogIndex(99)),
            .checkpointTemporary(ShardID(256)), .snapshotIncoming(ShardID(3), LogIndex(12)),
        ]
        for name in names { #expect(FileName(name.description) == name) }
        for text in [
            "", "segment-1.log", "segment-00000000x1.log", "lost+found", "identity.new.new", "checkpoint-00001.state",
        ] {
            #expect(FileName(text) == nil)
        }
    }

    @Test func anotherClustersDirectoryIsRefused() throws {
        let harness = LogHarness.fresh()
        let other = ClusterID(high: 1, low: 2)
        harness.reopen(cluster: other)
        harness.settle()
        #expect(
            harness.events.refusal
                == .foreignCluster(found: LogHarness.cluster, configured: other, file: .identity))
        #expect("\(harness.events.refusal!)".contains("point the node at its own data directory"))
    }

    @Test func anotherNodesOrIncarnationsDirectoryIsRefused() throws {
        let harness = LogHarness.fresh()
        harness.reopen(me: ReplicaID(4))
        harness.settle()
        #expect(harness.events.refusal == .otherNode(found: NodeID(3), configured: NodeID(4), file: .identity))
        harness.reopen(me: ReplicaID(node: NodeID(3), incarnation: Incarnation(2)))
        harness.settle()
        #expect(
            harness.events.refusal
                == .otherIncarnation(found: Incarnation(1), configured: Incarnation(2), file: .identity))
        #expect("\(harness.events.refusal!)".contains("joins with a new incarnation"))
    }

    /// Gives a header another version, and the right checksum.
    private static func forge(_ bytes: inout [UInt8], header: Range<Int>, version: UInt8, at offset: Int = 8) {
        bytes[header.lowerBound + offset] = version
        let checksum = bytes[header.dropLast(4)].withUnsafeBytes { crc32c($0) }
        bytes.replaceSubrange(header.suffix(4), with: withUnsafeBytes(of: checksum) { Array($0) })
    }

    /// The last development build before 0.1 wrote 13.
    @Test(
        arguments: [FileName.identity, .segment(1), .spareSegment, .checkpoint(ShardID(1), LogIndex(9))],
        [Int(ClusterVersion.highest.next.rawValue), 13])
    func aFileOfAnUnknownVersionIsRefusedBeforeAnyWrite(file: FileName, version: Int) throws {
        let harness = LogHarness.fresh()
        harness.snapshot(ShardID(1), index: LogIndex(9), term: Term(1), state: [1, 2, 3])
        harness.disk.put(.checkpointTemporary(ShardID(1)), [1])
        let size = file.isSegment || file == .identity ? 64 : 4_096
        harness.disk.edit(file) { Self.forge(&$0, header: 0..<size, version: UInt8(version)) }
        let before = harness.disk.names.map(harness.disk.bytes)
        harness.reopen()
        harness.settle()
        let error = VersionError(ClusterVersion(field: version), of: "the file '\(file)'")
        #expect(harness.events.refusal == .otherVersion(error))
        #expect(harness.disk.names.map(harness.disk.bytes) == before)
    }

    @Test func aScannedBatchOfAnUnknownVersionStopsNothing() throws {
        let harness = LogHarness.fresh()
        let place = LogAddress(segment: 1, offset: harness.log.lastAddress.offset + 4_096)
        harness.disk.edit(.segment(1)) { bytes in
            var header = Array(bytes[4_096..<4_096 + 192])
            header.replaceSubrange(32..<40, with: withUnsafeBytes(of: place.rawValue) { Array($0) })
            Self.forge(&header, header: header.indices, version: 200, at: 4)
            bytes.replaceSubrange(place.offset..<place.offset + 192, with: header)
        }
        #expect(try #require(harness.recover()).allSatisfy { $0.holes.isEmpty })
    }

    @Test func theSegmentsSpeakWhereTheIdentityIsLost() throws {
        let harness = LogHarness.fresh()
        harness.disk.delete(.identity)
        harness.reopen(me: ReplicaID(node: NodeID(3), incarnation: Incarnation(2)))
        harness.settle()
        #expect(
            harness.events.refusal
                == .otherIncarnation(found: Incarnation(1), configured: Incarnation(2), file: .segment(1)))
    }

    @Test func segmentsThatAreGoneAreNotTakenForANewNode() throws {
        let harness = LogHarness.fresh()
        harness.disk.delete(.segment(1))
        harness.disk.delete(.spareSegment)
        let recovered = harness.recover()
        #expect(recovered == nil && harness.events.refusal == .segmentsMissing(Incarnation(1)))
    }

    @Test func aNewDirectoryGetsAFirstSegmentAndOnlyThen() throws {
        let harness = LogHarness()
        let result = harness.recover()
        let recovered = try #require(result)
        #expect(harness.disk.segmentNumbers == [1])
        #expect(recovered.map(\.shard) == LogHarness.shards)
        #expect(recovered.allSatisfy { $0.raft.lastIndex == .zero && $0.raft.membership == .empty })
        harness.recover()
        #expect(harness.disk.segmentNumbers == [1])
    }

    @Test(arguments: 0..<24)
    func aCrashInTheFirstStartIsNoLoss(steps: Int) throws {
        for seed in 1...6 {
            let harness = LogHarness(seed: UInt64(seed))
            harness.reopen()
            for _ in 0..<steps { harness.step() }
            var random = SeededRandom(seed: UInt64(seed + 100 * steps))
            harness.disk.losePower(&random)
            let recovered = harness.recover()
            #expect(recovered != nil, "\(harness.events)")
        }
    }

    @Test func aFullDiskIsSaidOnceAndWhatIsStagedIsStillWritten() throws {
        let harness = LogHarness.fresh(segmentBytes: 128 << 10)
        harness.disk.freeBytes = 100_000
        harness.log.checkFreeSpace(&harness.ops)
        harness.settle()
        harness.log.checkFreeSpace(&harness.ops)
        harness.settle()
        let full = harness.events.filter { if case .diskFull = $0 { true } else { false } }
        #expect(full.count == 1 && harness.log.isDiskFull)
        let staged = harness.log.append([sample(1, 1, bytes: 20_000)], shard: one)
        harness.settle()
        #expect(harness.events.durableThrough == staged)
        harness.disk.freeBytes = 1 << 30
        harness.log.checkFreeSpace(&harness.ops)
        harness.settle()
        #expect(!harness.log.isDiskFull)
        #expect(harness.events.contains { if case .diskRecovered = $0 { true } else { false } })
    }

    @Test func aSegmentThatFindsNoSpaceIsMadeLater() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        harness.disk.freeBytes = 1_000
        var last = LogSequence.zero
        // More than the segment and its spare hold.
        for i in 1...60 {
            last = harness.log.append([sample(UInt64(i), 1, bytes: 3_000)], shard: one)
            harness.settle()
        }
        #expect(harness.log.isDiskFull && harness.log.syncedThrough < last && harness.log.unsyncedBytes > 0)
        harness.disk.freeBytes = 1 << 30
        harness.log.checkFreeSpace(&harness.ops)
        harness.settle()
        harness.log.checkFreeSpace(&harness.ops)
        harness.settle()
        #expect(harness.log.syncedThrough == last && !harness.log.isDiskFull && harness.log.unsyncedBytes == 0)
    }

    @Test func aFailedSyncEndsTheLog() throws {
        let harness = LogHarness.fresh()
        harness.log.append([sample(1, 1)], shard: one)
        harness.disk.fault = { if case .sync(.segment) = $0 { .unreadable } else { nil } }
        harness.settle()
        #expect(harness.events.contains { if case .failed = $0 { true } else { false } })
        #expect(harness.events.durableThrough == nil)
    }

    @Test func oneClosingMarkIsWrittenWhenIdle() throws {
        let harness = LogHarness.fresh()
        harness.write { $0.append([sample(1, 1)], shard: one) }
        let before = harness.disk.anatomy().batches.count
        for _ in 0..<3 {
            harness.closeIdle()
        }
        let batches = harness.disk.anatomy().batches
        #expect(batches.count == before + 1)
        #expect(batches.last?.flags == 1 && batches.last?.records.isEmpty == true)
    }

    @Test func aShardWithoutAReplicaHoldsNoSegmentBack() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        for i in UInt64(1)...60 { harness.write { $0.append([sample(i, 1, bytes: 1_000)], shard: one) } }
        harness.checkpoint(one, index: LogIndex(30), CheckpointContent(state: Slab([1]), index: [Slab([2])]))
        let state = HardState(term: Term(7), vote: ReplicaID(2), commit: LogIndex(60))
        let others = Membership(voters: [ReplicaID(1), ReplicaID(2), ReplicaID(4)])
        harness.write { $0.appendHardState(state, shard: one) }
        harness.write { $0.appendLogStart(shard: one, index: LogIndex(70), term: Term(7), membership: others) }
        harness.log.removeCheckpoints(of: one, ops: &harness.ops)
        for i in UInt64(1)...20 { harness.write { $0.append([sample(i, 1, bytes: 1_000)], shard: two) } }
        let all = harness.disk.segmentNumbers
        for from in [LogIndex(71), nil] {
            #expect(harness.disk.segmentNumbers == all, "a replica needs two checkpoints")
            harness.log.expire(retained: [(one, from)], ops: &harness.ops, events: &harness.events)
            harness.settle()
        }
        #expect(harness.disk.segmentNumbers.count <= 3 && all.count > 5)
        let left = try harness.recovered(one)
        #expect(left.checkpoints.isEmpty && left.raft.fence.isEmpty && left.raft.membership == others)
        #expect(left.raft.hardState.term == state.term && left.raft.hardState.vote == state.vote)
        #expect(
            left.raft.lastIndex == LogIndex(70) && harness.readAll(two, from: LogIndex(1), through: LogIndex(20)) != nil
        )
    }

    @Test func theMapFileNeedsOneIntactHalf() {
        let file = MapFile(ClusterMap(.sample(), bootstrapID: 9), isPrepared: true)
        func read(_ bytes: [UInt8]) -> MapFile? { bytes.withUnsafeBytes { MapFile($0) } }
        let (whole, half) = (file.encoded, file.encoded.count / 2)
        #expect(read(whole) == file && half % 4_096 == 0 && whole.starts(with: "SUANMAP1".utf8))
        // The magic, the version, the flag, the length and the map.
        for offset in [0, 8, 12, 16, 19, 20, 100] {
            var bytes = whole
            bytes[offset] ^= 0x80
            #expect(read(bytes) == file)
            bytes[half + offset] ^= 0x80
            #expect(read(bytes) == nil)
        }
        for count in [0, 1, 40, 100] { #expect(read(Array(whole.prefix(count))) == nil) }
    }

    @Test func aReadOfSmallEntriesIsLimitedByTheirNumber() {
        let harness = LogHarness.fresh(segmentBytes: 1 << 20)
        let written = (1...2_000).map { sample(UInt64($0), 1, bytes: 8) }
        harness.log.append(written, shard: one)
        harness.settle()
        harness.log.read(
            shard: one, from: LogIndex(1), maxBytes: 1 << 20, token: 9, ops: &harness.ops, events: &harness.events)
        harness.settle()
        var read: [RaftEntry] = []
        for case .entries(9, let entries) in harness.takeEvents() { read += entries }
        #expect(read == Array(written.prefix(512)))
        #expect(harness.readAll(one, from: LogIndex(1), through: LogIndex(2_000)) == written)
    }

    @Test func aSegmentGoesOnlyWhenNothingNeedsIt() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        for i in 1...200 {
            harness.log.append([sample(UInt64(i), 1 + UInt64(i) / 100, bytes: 1_000)], shard: one)
            if i % 20 == 1 { harness.log.append([sample(UInt64(i) / 20 + 1, 1)], shard: two) }
            harness.settle()
        }
        let all = harness.disk.segmentNumbers
        func expire(_ one: UInt64, _ twoFrom: UInt64, _ harness: LogHarness) {
            harness.log.expire(
                retained: [(ShardID(1), LogIndex(one)), (two, LogIndex(twoFrom)), (ShardID(0), LogIndex(1))],
                ops: &harness.ops, events: &harness.events)
            harness.settle()
        }
        expire(150, 100, harness)
        #expect(harness.disk.segmentNumbers == all, "no checkpoints yet")
        for (index, twoIndex) in [(120, 6), (160, 8)] as [(UInt64, UInt64)] {
            for (shard, at) in [(one, index), (two, twoIndex)] {
                harness.checkpoint(shard, index: LogIndex(at), CheckpointContent(state: Slab([1]), index: [Slab([2])]))
            }
        }
        expire(150, 1, harness)
        #expect(harness.disk.segmentNumbers == all, "shard 2 still wants its first entries")
        expire(150, 100, harness)
        let left = harness.disk.segmentNumbers
        #expect(left.count < all.count && left == Array(all.suffix(left.count)))
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.fence.isEmpty && recovered.holes.isEmpty)
        #expect(recovered.raft.snapshotIndex > .zero && recovered.raft.snapshotIndex <= LogIndex(120))
        #expect(recovered.raft.membership == LogHarness.membership)
        let rest = harness.readAll(one, from: recovered.raft.snapshotIndex.next, through: LogIndex(200))
        #expect(
            rest == (recovered.raft.snapshotIndex.rawValue + 1...200).map { sample($0, 1 + $0 / 100, bytes: 1_000) })
        harness.log.read(
            shard: one, from: LogIndex(1), maxBytes: 100, token: 9, ops: &harness.ops, events: &harness.events)
        #expect(harness.events.contains { if case .readFailed(9, .notFound) = $0 { true } else { false } })
    }
}
