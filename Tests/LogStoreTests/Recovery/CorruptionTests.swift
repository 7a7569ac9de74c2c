import SuanpanClearingModel
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Damage to the active segment: what was durable once is a hole, what never was is truncated.
@Suite struct CorruptionTests {
    /// Ten batches, each with an entry of shards 1 and 2, and a closing mark.
    private func tenBatches(closing: Bool = true) throws -> LogHarness {
        let harness = LogHarness.fresh()
        for i in 1...10 {
            harness.log.append([sample(UInt64(i), 1)], shard: one)
            harness.write { $0.append([sample(UInt64(i), 1, salt: 5)], shard: two) }
        }
        if closing {
            harness.closeIdle()
        }
        harness.events = []
        return harness
    }

    private func expectWhole(
        _ harness: LogHarness, _ shard: ShardID, salt: UInt64 = 0, through last: UInt64 = 10,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let entries = harness.readAll(shard, from: LogIndex(1), through: LogIndex(last))
        #expect(entries == (1...last).map { sample($0, 1, salt: salt) }, sourceLocation: sourceLocation)
    }

    /// One of these counts fills the segment, and leaves no room for a closing mark.
    @Test(arguments: UInt64(1)...16)
    func theLastEntryOfAnIdleLogIsNoTornTail(count: UInt64) throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        for index in 1...count { harness.write { $0.append([sample(index, 1)], shard: one) } }
        let segment = try #require(harness.disk.segmentNumbers.last)
        harness.closeIdle()
        let record = try #require(harness.disk.anatomy(segment).entry(one, count))
        harness.disk.flip(.segment(segment), at: record.payloadOffset + 10)
        #expect(try harness.recovered(one).raft.lastIndex == LogIndex(count))
    }

    @Test func aFlippedPayloadIsAHoleOfThatEntryAlone() throws {
        let harness = try tenBatches()
        let record = try #require(harness.disk.anatomy().entry(one, 4))
        harness.disk.flip(.segment(1), at: record.payloadOffset + 10)
        let recovered = harness.recover()
        let damaged = try shard(one, recovered)
        #expect(damaged.holes == [IndexRange(from: LogIndex(4), through: LogIndex(4))])
        #expect(damaged.raft.fence == .noCampaign && damaged.raft.holeIndex == LogIndex(4))
        #expect(damaged.raft.lastIndex == LogIndex(10))
        #expect(harness.events.damaged.count == 1)
        #expect(try shard(two, recovered).raft.fence.isEmpty)
        expectWhole(harness, two, salt: 5)
    }

    /// Clients choose many bytes of their payments. If they look like the header of a later batch, recovery must not
    /// believe them.
    @Test func aPayloadThatLooksLikeABatchIsNone() throws {
        /// A log whose second entry has these bytes, and the offset of the first byte in the segment.
        func log(_ payload: [UInt8]) throws -> (LogHarness, start: Int) {
            let harness = LogHarness.fresh()
            harness.write { $0.append([sample(1, 1)], shard: one) }
            let entry = RaftEntry(index: LogIndex(2), term: Term(1), kind: .data, payload: Slab(payload))
            harness.write { $0.append([entry], shard: one) }
            return (harness, try #require(harness.disk.anatomy().entry(one, 2)).payloadOffset)
        }
        var payload = [UInt8](repeating: 0, count: 12_000)
        let (honest, start) = try log(payload)
        let model = try #require(honest.disk.anatomy().batches.last)
        let position = (start + 4_095) / 4_096 * 4_096
        var forged = WireWriter()
        let header = honest.disk.bytes(.segment(1))[model.offset..<model.offset + 188]
        header.withUnsafeBytes { forged.raw($0) }
        var bytes = forged.bytes
        /// `docs/reference/log.md`: the batch's address is at 32, its number at 40, and the length at 64.
        func put(_ value: UInt64, at offset: Int, _ count: Int = 8) {
            for i in 0..<count { bytes[offset + i] = UInt8(truncatingIfNeeded: value >> UInt64(8 * i)) }
        }
        let own = (0..<8).reduce(UInt64(0)) { $0 | UInt64(bytes[32 + $1]) << UInt64(8 * $1) }
        put(own + UInt64(position - model.offset), at: 32)
        put(1_000 << 40 | 1, at: 40)
        put(4_096, at: 64, 4)
        put(0, at: 68, 4)
        forged = WireWriter()
        bytes.withUnsafeBytes { forged.raw($0) }
        forged.u32(forged.checksum(from: 0))
        payload.replaceSubrange(position - start..<position - start + 192, with: forged.bytes)

        for isTorn in [false, true] {
            let (harness, _) = try log(payload)
            if isTorn { harness.disk.flip(.segment(1), at: start) }
            let last = try harness.recovered(one).raft.lastIndex
            #expect(last == LogIndex(isTorn ? 1 : 2))
            harness.write { $0.append([sample(last.rawValue + 1, 1)], shard: one) }
            #expect(try #require(harness.disk.anatomy().batches.last).number >> 40 < 10, "torn: \(isTorn)")
        }
    }

    @Test func aRepairDoesNotHideAHoleThatWasFoundMeanwhile() throws {
        let harness = try tenBatches()
        let anatomy = harness.disk.anatomy()
        harness.disk.flip(.segment(1), at: try #require(anatomy.entry(one, 4)).payloadOffset)
        harness.recover()
        harness.log.appendRepair([sample(4, 1)], shard: one)
        harness.log.flush(&harness.ops)
        let repair = harness.ops
        harness.ops = []
        harness.disk.flip(.segment(1), at: try #require(anatomy.entry(one, 6)).payloadOffset)
        let unreadable = harness.readAll(one, from: LogIndex(6), through: LogIndex(6))
        #expect(unreadable == nil)
        #expect(harness.log.holes(of: one) == [IndexRange(from: LogIndex(6), through: LogIndex(6))])
        func isFilled() -> Bool { harness.events.contains { if case .holesFilled(one) = $0 { true } else { false } } }
        harness.ops = repair
        harness.settle()
        #expect(!isFilled())
        harness.write { $0.appendRepair([sample(6, 1)], shard: one) }
        #expect(isFilled() && harness.log.holes(of: one).isEmpty)
        expectWhole(harness, one)
    }

    @Test func aRepairByAnotherEntryEndsTheMembershipThatStoodThere() throws {
        let harness = LogHarness.fresh()
        let change = Membership(voters: [ReplicaID(9)])
        harness.log.append(
            [
                sample(1, 1),
                RaftEntry(index: LogIndex(2), term: Term(1), kind: .configuration, payload: change.encoded()),
            ], shard: one)
        harness.settle()
        try #require(harness.log.known(of: one).configurationEntries.map { $0.1 } == [change])
        harness.disk.flip(.segment(1), at: try #require(harness.disk.anatomy().entry(one, 2)).payloadOffset)
        let unreadable = harness.readAll(one, from: LogIndex(2), through: LogIndex(2))
        #expect(unreadable == nil)
        harness.write { $0.appendRepair([sample(2, 2)], shard: one) }
        #expect(harness.log.known(of: one).configurationEntries.isEmpty)
        harness.recover()
        #expect(harness.log.known(of: one).configurationEntries.isEmpty)
    }

    @Test func whatAStagedTruncationRemovesIsNotRepaired() throws {
        let harness = try tenBatches()
        for index in [4, 8] {
            let record = try #require(harness.disk.anatomy().entry(one, UInt64(index)))
            harness.disk.flip(.segment(1), at: record.payloadOffset)
        }
        harness.recover()
        harness.log.appendTruncate(shard: one, from: LogIndex(7), term: Term(2))
        let wanted = harness.log.wanted([sample(3, 1), sample(4, 1), sample(8, 1)], of: one)
        try #require(wanted == [sample(4, 1)])
        harness.write { $0.appendRepair(wanted, shard: one) }
        #expect(harness.log.holes(of: one).isEmpty)
        expectWhole(harness, one, through: 6)
    }

    @Test func whatStandsStagedAnewIsNotRepaired() throws {
        let harness = try tenBatches()
        let record = try #require(harness.disk.anatomy().entry(one, 8))
        harness.disk.flip(.segment(1), at: record.payloadOffset)
        harness.recover()
        harness.log.appendTruncate(shard: one, from: LogIndex(7), term: Term(2))
        harness.log.append([sample(7, 2), sample(8, 2)], shard: one)
        // A late reply about the hole, from a peer that knows of a later leader.
        #expect(harness.log.wanted([sample(8, 3)], of: one) == [])
        harness.log.append([sample(9, 2)], shard: one)
        #expect(harness.log.known(of: one).guessed.isEmpty)
        harness.settle()
        #expect(harness.log.holes(of: one).isEmpty)
        #expect(harness.readAll(one, from: LogIndex(7), through: LogIndex(9)) == (7...9).map { sample($0, 2) })
    }

    @Test func whatIsStagedIsNoHole() throws {
        let harness = LogHarness.fresh()
        harness.log.append((1...5).map { sample($0, 1) }, shard: one)
        #expect(harness.log.known(of: one).lastIndex == LogIndex(5) && harness.log.known(of: one).guessed.isEmpty)
        harness.settle()
        #expect(harness.log.known(of: one).guessed.isEmpty)
    }

    @Test func aRepairFillsTheHolePermanently() throws {
        let harness = try tenBatches()
        let record = try #require(harness.disk.anatomy().entry(one, 4))
        harness.disk.flip(.segment(1), at: record.payloadOffset)
        harness.recover()
        harness.events = []
        harness.write { $0.appendRepair([sample(4, 1)], shard: one) }
        #expect(harness.events.contains { if case .holesFilled(one) = $0 { true } else { false } })
        #expect(harness.log.lastIndex(of: one) == LogIndex(10))
        expectWhole(harness, one)
        let again = harness.recover()
        #expect(try shard(one, again).raft.fence.isEmpty)
        expectWhole(harness, one)
    }

    @Test func aFlippedRecordHeaderHidesOneRecord() throws {
        let harness = try tenBatches()
        let record = try #require(harness.disk.anatomy().entry(one, 4))
        harness.disk.flip(.segment(1), at: record.offset + 20)
        let recovered = harness.recover()
        #expect(try shard(one, recovered).holes == [IndexRange(from: LogIndex(4), through: LogIndex(4))])
        #expect(try shard(one, recovered).raft.fence == .noCampaign)
        #expect(try shard(one, recovered).raft.termSpans == [TermSpan(firstIndex: LogIndex(1), term: Term(1))])
        #expect(try shard(two, recovered).raft.fence.isEmpty)
        #expect(try shard(ShardID(0), recovered).raft.fence.isEmpty)
    }

    @Test func aFlippedBatchHeaderHidesNothing() throws {
        let harness = try tenBatches()
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.entry(one, 4)))
        harness.disk.flip(.segment(1), at: batch.offset + 50)
        let recovered = harness.recover()
        for id in [one, two] { #expect(try shard(id, recovered).raft.fence.isEmpty) }
        expectWhole(harness, one)
        expectWhole(harness, two, salt: 5)
        #expect(try shard(ShardID(0), recovered).raft.fence.isEmpty)
    }

    @Test func aLostBlockIsAHoleInEveryShardThatHadRecordsThere() throws {
        let harness = try tenBatches()
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.entry(one, 4)))
        harness.disk.overwrite(.segment(1), at: batch.offset, with: repeatElement(0, count: batch.length))
        let recovered = harness.recover()
        for id in [one, two] {
            #expect(try shard(id, recovered).holes == [IndexRange(from: LogIndex(4), through: LogIndex(4))])
            #expect(try shard(id, recovered).raft.lastIndex == LogIndex(10))
        }
    }

    @Test func zerosInTheLastBatchAreTornUnlessAMarkSaysThatItWasDurable() throws {
        for closing in [false, true] {
            let harness = try tenBatches(closing: closing)
            let record = try #require(harness.disk.anatomy().entry(one, 10))
            harness.disk.overwrite(
                .segment(1), at: record.payloadOffset / 512 * 512, with: repeatElement(0, count: 512))
            let recovered = harness.recover()
            let found = try shard(one, recovered)
            if closing {
                #expect(found.raft.lastIndex == LogIndex(10))
                #expect(found.holes == [IndexRange(from: LogIndex(10), through: LogIndex(10))])
            } else {
                #expect(found.raft.lastIndex == LogIndex(9))
                #expect(found.raft.fence.isEmpty)
                #expect(try shard(two, recovered).raft.lastIndex == LogIndex(9))
            }
        }
    }

    @Test func aLostTailEntryForbidsVotes() throws {
        let harness = try tenBatches()
        let record = try #require(harness.disk.anatomy().entry(one, 10))
        harness.disk.flip(.segment(1), at: record.offset + 33)
        let recovered = harness.recover()
        #expect(try shard(one, recovered).raft.lastIndex == LogIndex(9))
        #expect(try shard(one, recovered).raft.fence == .noVote)
        #expect(try shard(two, recovered).raft.fence.isEmpty, "what stands behind the lost header fits")
        #expect(try shard(ShardID(0), recovered).raft.fence.isEmpty, "the batch's shard set does not name it")
    }

    @Test func aLostHardStateForbidsVotesUntilTheFenceIsLifted() throws {
        let harness = try tenBatches(closing: false)
        harness.log.appendHardState(HardState(term: Term(5), vote: LogHarness.me, commit: LogIndex(3)), shard: one)
        harness.settle()
        harness.write { $0.append([sample(11, 1)], shard: one) }
        harness.closeIdle()
        let record = try #require(harness.disk.anatomy().records.last { $0.kind == 3 })
        harness.disk.flip(.segment(1), at: record.offset + 17)
        #expect(try shard(one, harness.recover()).raft.fence == .noVote)
        // The fence outlives a restart, though the next generation opens with a hard state that is whole.
        let again = try shard(one, harness.recover())
        #expect(again.raft.fence == .noVote)
        // Entries do not end it, not even those of a later term. Only a hard state does.
        var state = HardState(term: Term(6), vote: nil, commit: LogIndex(11), isRecovering: true)
        harness.log.appendHardState(state, shard: one)
        harness.write { $0.append([sample(12, 6)], shard: one) }
        #expect(try shard(one, harness.recover()).raft.fence == .noVote)
        (state.commit, state.isRecovering) = (LogIndex(12), false)
        harness.write { $0.appendHardState(state, shard: one) }
        let settled = try shard(one, harness.recover())
        #expect(settled.raft.fence.isEmpty)
        #expect(settled.raft.hardState == HardState(term: Term(6), vote: nil, commit: LogIndex(12)))
    }

    @Test func aLostTruncationIsSeenByTheTermsBehindIt() throws {
        let harness = try tenBatches(closing: false)
        harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: LogIndex(6)), shard: one) }
        harness.log.appendTruncate(shard: one, from: LogIndex(9), term: Term(2))
        harness.write { $0.append([sample(9, 2), sample(10, 2)], shard: one) }
        harness.write { $0.append([sample(11, 2)], shard: one) }
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.records.first { $0.kind == 2 }))
        harness.disk.overwrite(.segment(1), at: batch.offset, with: repeatElement(0, count: batch.length))
        let recovered = try shard(one, harness.recover())
        // Entries above the commit hint may be the wrong ones; 11 is the right one.
        #expect(recovered.holes == [IndexRange(from: LogIndex(7), through: LogIndex(10))])
        #expect(recovered.raft.lastIndex == LogIndex(11))
        let read = harness.readAll(one, from: LogIndex(11), through: LogIndex(11))
        #expect(read == [sample(11, 2)])
        harness.write { $0.appendRepair([sample(7, 1), sample(8, 1), sample(9, 2), sample(10, 2)], shard: one) }
        let repaired = try shard(one, harness.recover())
        #expect(repaired.raft.fence == .noVote, "the lost batch may have held a hard state")
        let firstOfTwo = TermSpan(firstIndex: LogIndex(9), term: Term(2))
        #expect(repaired.raft.termSpans == [TermSpan(firstIndex: LogIndex(1), term: Term(1)), firstOfTwo])
        let all = harness.readAll(one, from: LogIndex(7), through: LogIndex(11))
        #expect(all == [sample(7, 1), sample(8, 1), sample(9, 2), sample(10, 2), sample(11, 2)])
    }

    @Test(arguments: [false, true], [false, true])
    func aLostTruncationThatNothingFollowsCommitsNothing(hint: Bool, sealed: Bool) throws {
        let harness = try tenBatches(closing: false)
        harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: LogIndex(6)), shard: one) }
        harness.log.appendTruncate(shard: one, from: LogIndex(8), term: Term(2))
        harness.write { $0.append([sample(8, 2)], shard: one) }
        if hint {
            // A second later the commit of the new entry 8 is noted.
            harness.write { $0.appendHardState(HardState(term: Term(2), vote: nil, commit: LogIndex(8)), shard: one) }
        }
        harness.closeIdle()
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.records.first { $0.kind == 2 }))
        harness.disk.overwrite(.segment(1), at: batch.offset, with: repeatElement(0, count: batch.length))
        for _ in 0..<2 {
            // The obsolete entries 8 to 10 are here, and nothing in the log contradicts them.
            let recovered = try shard(one, harness.recover())
            #expect(recovered.raft.lastIndex == LogIndex(10) && recovered.holes.isEmpty)
            #expect(recovered.raft.fence == .noVote)
            #expect(recovered.raft.hardState.commit == LogIndex(6))
            #expect(recovered.raft.hardState.term == Term(hint ? 2 : 1))
            guard sealed else { continue }
            for i in 1...20 {
                let last = harness.log.lastIndex(of: two).rawValue
                harness.write { $0.append([sample(last + 1, 1, bytes: 20_000, salt: UInt64(i))], shard: two) }
            }
            #expect(harness.disk.segmentNumbers.count > 1)
        }
    }

    @Test func aCommitHintBehindTheDamageSaysNothingOfWhatStandsBefore() throws {
        let harness = try tenBatches(closing: false)
        harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: LogIndex(3)), shard: one) }
        harness.log.appendTruncate(shard: one, from: LogIndex(5), term: Term(2))
        harness.write { $0.append((5...12).map { sample($0, 2) }, shard: one) }
        harness.log.appendHardState(HardState(term: Term(2), vote: nil, commit: LogIndex(12)), shard: one)
        harness.write { $0.append([sample(13, 2)], shard: one) }
        let anatomy = harness.disk.anatomy()
        let batch = anatomy.batch(of: try #require(anatomy.records.first { $0.kind == 2 }))
        harness.disk.overwrite(.segment(1), at: batch.offset, with: repeatElement(0, count: batch.length))
        let recovered = try shard(one, harness.recover())
        #expect(recovered.holes == [IndexRange(from: LogIndex(4), through: LogIndex(12))])
        // Nor does it when the segment is sealed and read by its table.
        for i in 1...20 {
            harness.write { $0.append([sample(UInt64(10 + i), 1, bytes: 20_000)], shard: two) }
        }
        #expect(harness.disk.segmentNumbers.count > 1)
        let again = try shard(one, harness.recover())
        #expect(again.holes == [IndexRange(from: LogIndex(4), through: LogIndex(12))])
    }

    @Test func aBatchWrittenToAnotherAddressIsDamageThere() throws {
        let harness = try tenBatches()
        let anatomy = harness.disk.anatomy()
        let from = anatomy.batch(of: try #require(anatomy.entry(one, 3)))
        let over = anatomy.batch(of: try #require(anatomy.entry(one, 6)))
        let end = try #require(anatomy.batches.last)
        harness.disk.edit(.segment(1)) { bytes in
            let batch = Array(bytes[from.offset..<from.offset + from.length])
            bytes.replaceSubrange(over.offset..<over.offset + batch.count, with: batch)
            // And once more behind the end.
            let behind = end.offset + end.length
            bytes.replaceSubrange(behind..<behind + batch.count, with: batch)
        }
        let recovered = try shard(one, harness.recover())
        #expect(recovered.holes == [IndexRange(from: LogIndex(6), through: LogIndex(6))])
        #expect(recovered.raft.lastIndex == LogIndex(10))
    }

    @Test func aBlockThatShowsOldDataIsDamage() throws {
        let harness = try tenBatches(closing: false)
        let before = harness.disk.bytes(.segment(1))
        let end = try #require(harness.disk.anatomy().batches.last)
        let position = end.offset + end.length
        for index in 11...13 {
            harness.write { $0.append([sample(UInt64(index), 1)], shard: one) }
        }
        harness.disk.overwrite(.segment(1), at: position, with: before[position..<position + 4_096])
        let recovered = try shard(one, harness.recover())
        #expect(recovered.raft.lastIndex == LogIndex(13))
        #expect(recovered.holes == [IndexRange(from: LogIndex(11), through: LogIndex(11))])
    }

    @Test func aSurvivorBehindACutNeverComesBack() throws {
        let harness = try tenBatches(closing: false)
        // Two batches in flight at once: the second does not know that the first is durable.
        harness.log.append([sample(11, 1, bytes: 100)], shard: one)
        harness.log.flush(&harness.ops)
        harness.log.append([sample(12, 1, bytes: 100)], shard: one)
        harness.log.flush(&harness.ops)
        while harness.step() {}
        let anatomy = harness.disk.anatomy()
        let lost = anatomy.batch(of: try #require(anatomy.entry(one, 11)))
        let survivor = anatomy.batch(of: try #require(anatomy.entry(one, 12)))
        #expect(survivor.synced <= 1 << 32 + UInt64(lost.offset))
        let survivorBytes = harness.disk.bytes(.segment(1))[survivor.offset..<survivor.offset + survivor.length]
        func leaveSurvivorAsFirstRelease() {
            harness.disk.overwrite(.segment(1), at: survivor.offset, with: survivorBytes)
            harness.disk.markAsFirstRelease()
        }
        harness.disk.overwrite(.segment(1), at: lost.offset, with: repeatElement(0, count: lost.length))
        let recovered = try shard(one, harness.recover())
        #expect(recovered.raft.lastIndex == LogIndex(10))
        #expect(recovered.raft.fence.isEmpty)
        #expect(!harness.disk.anatomy().batches.contains { $0.offset == survivor.offset }, "the start zeroes it")
        // The new generation's first batch has the size of the lost one: the survivor stands right behind it.
        leaveSurvivorAsFirstRelease()
        let now = harness.disk.anatomy()
        #expect(now.batches.contains { $0.offset == survivor.offset })
        let again = try shard(one, harness.recover())
        #expect(again.raft.lastIndex == LogIndex(10))
        #expect(again.raft.fence.isEmpty)
        // Nor when the new generation's batch is damaged too.
        leaveSurvivorAsFirstRelease()
        harness.disk.flip(.segment(1), at: lost.offset + 8)
        let third = try shard(one, harness.recover())
        #expect(third.raft.lastIndex == LogIndex(10))
        harness.write { $0.append([sample(11, 2)], shard: one) }
        let fourth = try shard(one, harness.recover())
        #expect(fourth.raft.lastIndex == LogIndex(11))
        let read = harness.readAll(one, from: LogIndex(11), through: LogIndex(11))
        #expect(read == [sample(11, 2)])
    }

    /// The process dies between write and sync, comes back, reads its page cache, and then the power fails.
    @Test(arguments: 0..<40)
    func whatWasOnlyInThePageCacheIsNotCalledDurable(steps: Int) throws {
        for seed in 1...20 {
            let harness = try tenBatches(closing: false)
            for i in 11...13 { harness.log.append([sample(UInt64(i), 1, bytes: 5_000)], shard: one) }
            harness.log.flush(&harness.ops)
            // The write, and not the sync.
            harness.step()
            harness.reopen()
            for _ in 0..<steps { harness.step() }
            var random = SeededRandom(seed: UInt64(seed + 1_000 * steps))
            harness.disk.losePower(&random)
            let recovered = try shard(one, harness.recover())
            #expect(recovered.raft.fence.isEmpty && recovered.holes.isEmpty && harness.events.damaged.isEmpty)
            #expect(recovered.raft.lastIndex == LogIndex(10) || recovered.raft.lastIndex == LogIndex(13))
        }
    }

    @Test func aLostSegmentHeaderIsNoLoss() throws {
        let harness = try tenBatches()
        harness.disk.flip(.segment(1), at: 20)
        #expect(try shard(one, harness.recover()).raft.fence.isEmpty)
        expectWhole(harness, one)
    }

    @Test func aLostIdentityIsNoLoss() throws {
        let harness = try tenBatches()
        harness.disk.flip(.identity, at: 9)
        #expect(try shard(one, harness.recover()).raft.fence.isEmpty, "the second copy is whole")
        harness.disk.flip(.identity, at: 9)
        harness.disk.flip(.identity, at: 4_096 + 41)
        let generations = harness.disk.anatomy().batches.map { $0.number >> 40 }
        #expect(try shard(one, harness.recover()).raft.fence.isEmpty)
        let newGeneration = try #require(harness.disk.anatomy().batches.last).number >> 40
        #expect(newGeneration > generations.max()!)
        expectWhole(harness, one)
    }

    /// One bit, anywhere: what is not fenced is right, and what is read is what was written.
    @Test(arguments: 1...200)
    func oneFlippedBitNeverGivesAWrongResult(seed: Int) throws {
        let harness = LogHarness.fresh(seed: UInt64(seed), segmentBytes: 64 << 10)
        var random = SeededRandom(seed: UInt64(seed) &* 31)
        var expected: [ShardID: [RaftEntry]] = [:]
        var hard: [ShardID: HardState] = [:]
        for _ in 0..<40 {
            let id = LogHarness.shards[Int(random.below(3))]
            var mine = expected[id] ?? []
            let isCut = mine.count > 3 && random.below(8) == 0
            if isCut {
                let from = mine[mine.count - 1 - Int(random.below(2))].index
                harness.log.appendTruncate(shard: id, from: from, term: Term(9))
                mine.removeAll { $0.index >= from }
            }
            let term = max(expected[id]?.last?.term.rawValue ?? 1, 1) + (isCut ? 1 : 0) + random.below(2)
            let entries = (0..<1 + random.below(3)).map {
                sample(UInt64(mine.count) + 1 + $0, term, bytes: Int(random.below(900)), salt: random.next())
            }
            harness.log.append(entries, shard: id)
            expected[id] = mine + entries
            let state = HardState(term: Term(term), vote: LogHarness.me, commit: .zero)
            harness.log.appendHardState(state, shard: id)
            hard[id] = state
            if random.below(3) > 0 { harness.settle() }
        }
        harness.settle()
        harness.closeIdle()

        let names = harness.disk.names.filter { $0 != .spareSegment }
        let name = names[Int(random.below(UInt64(names.count)))]
        // Rather where something stands than in the empty end.
        let bytes = harness.disk.bytes(name)
        let used = bytes.indices.filter { bytes[$0] != 0 }
        let at = used[Int(random.below(UInt64(used.count)))]
        harness.disk.flip(name, at: at, bit: Int(random.below(8)))

        let result = harness.recover()
        let recovered = try #require(result, "\(name) \(at): \(harness.events)")
        for shard in recovered {
            let mine = expected[shard.shard] ?? []
            let last = LogIndex(UInt64(mine.count))
            let isFenced = shard.raft.fence.contains(.noVote)
            if !isFenced {
                #expect(shard.raft.lastIndex == last, "\(name) \(at)")
                #expect(shard.raft.hardState.term == hard[shard.shard]?.term ?? .zero)
                for (position, span) in shard.raft.termSpans.enumerated() {
                    let next =
                        position + 1 < shard.raft.termSpans.count
                        ? shard.raft.termSpans[position + 1].firstIndex : last.next
                    for index in span.firstIndex.rawValue..<next.rawValue {
                        let isHole = shard.holes.contains { $0.from.rawValue <= index && index <= $0.through.rawValue }
                        #expect(isHole || mine[Int(index) - 1].term == span.term)
                    }
                }
            }
            for entry in mine where entry.index <= shard.raft.lastIndex {
                guard let read = harness.readAll(shard.shard, from: entry.index, through: entry.index) else { continue }
                #expect(read == [entry], "\(name) \(at) shard \(shard.shard)")
            }
            // Every hole can be filled, and then nothing is missing.
            if !isFenced {
                for hole in harness.log.holes(of: shard.shard) {
                    let range = Int(hole.from.rawValue) - 1..<Int(hole.through.rawValue)
                    harness.log.appendRepair(Array(mine[range]), shard: shard.shard)
                }
                harness.settle()
                if !mine.isEmpty {
                    let all = harness.readAll(shard.shard, from: LogIndex(1), through: last)
                    #expect(all == mine, "\(name) \(at) shard \(shard.shard)")
                }
            }
        }
        let again = harness.recover()
        #expect(again?.allSatisfy { !$0.raft.fence.contains(.noCampaign) || $0.raft.fence.contains(.noVote) } == true)
    }
}
