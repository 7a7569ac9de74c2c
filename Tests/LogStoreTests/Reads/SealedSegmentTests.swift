import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// Segments that are full: read by their table, which may be damaged too.
@Suite struct SealedSegmentTests {
    /// Several sealed segments and an active one; entry `i` of shard 1 and 2 each.
    private func manySegments(entries: UInt64 = 120) throws -> LogHarness {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        for i in 1...entries {
            harness.log.append([sample(i, 1 + i / 40, bytes: 1_500)], shard: one)
            if i % 10 == 0 {
                let commit = LogIndex(i - 1)
                harness.log.appendHardState(HardState(term: Term(1 + i / 40), vote: nil, commit: commit), shard: one)
            }
            if i % 3 == 0 { harness.log.append([sample(i / 3, 1, bytes: 50, salt: 5)], shard: two) }
            harness.settle()
        }
        harness.closeIdle()
        harness.events = []
        #expect(harness.disk.segmentNumbers.count > 4)
        return harness
    }

    /// An entry of shard 1 in the midst of segment 2.
    private func middle(_ harness: LogHarness) throws -> SegmentAnatomy.Record {
        let entries = harness.disk.anatomy(2).records.filter { $0.kind == 1 && $0.shard == 1 }
        try #require(entries.count > 6)
        return entries[3]
    }

    private func expectAll(
        _ harness: LogHarness, entries: UInt64 = 120, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let ones = harness.readAll(one, from: LogIndex(1), through: LogIndex(entries))
        #expect(ones == (1...entries).map { sample($0, 1 + $0 / 40, bytes: 1_500) }, sourceLocation: sourceLocation)
        let twos = harness.readAll(two, from: LogIndex(1), through: LogIndex(entries / 3))
        #expect(twos == (1...entries / 3).map { sample($0, 1, bytes: 50, salt: 5) }, sourceLocation: sourceLocation)
    }

    @Test func olderSegmentsAreReadThroughTheirTables() throws {
        let harness = try manySegments()
        expectAll(harness)
        let recovered = try shard(one, harness.recover())
        #expect(recovered.raft.lastIndex == LogIndex(120))
        #expect(
            recovered.raft.termSpans
                == [(1, 1), (40, 2), (80, 3), (120, 4)].map { TermSpan(firstIndex: LogIndex($0), term: Term($1)) })
        expectAll(harness)
    }

    /// The harness has room for one loaded table.
    @Test func lookUpsInSeveralOldSegmentsAllEnd() throws {
        let harness = try manySegments()
        let indices: [UInt64] = [1, 20, 39]
        func lookUps() -> [EntryLookUp] { indices.map { harness.log.lookUp(LogIndex($0), of: one, ops: &harness.ops) } }
        #expect(lookUps() == [.loading, .loading, .loading])
        harness.settle()
        #expect(lookUps() == indices.map { .found(Term(1), checksum: sample($0, 1, bytes: 1_500).payload.checksum) })
    }

    @Test func recoveryReadsNoPayloadOfASealedSegment() throws {
        let harness = try manySegments()
        let newest = try #require(harness.disk.segmentNumbers.last)
        var read = 0
        harness.disk.fault = { kind in
            if case .read(.segment(let number), _, let count) = kind, number != newest { read += count }
            return nil
        }
        harness.recover()
        let sealed = harness.disk.segmentNumbers.count - 1
        // The header, and the last two blocks.
        #expect(read <= sealed * 3 * 4_096)
    }

    @Test func aFlippedPayloadShowsWhenItIsRead() throws {
        let harness = try manySegments()
        let record = try middle(harness)
        let index = LogIndex(record.index)
        harness.disk.flip(.segment(2), at: record.payloadOffset + 700)
        let recovered = try shard(one, harness.recover())
        #expect(recovered.raft.fence.isEmpty && recovered.holes.isEmpty)
        harness.events = []
        harness.log.read(
            shard: one, from: index, maxBytes: 5_000, token: 77, ops: &harness.ops, events: &harness.events)
        harness.settle()
        #expect(harness.events.contains { if case .readFailed(77, .damaged) = $0 { true } else { false } })
        #expect(harness.events.damaged.map { [$0.from, $0.through] } == [[record.index, record.index]])
        #expect(harness.log.holes(of: one) == [IndexRange(from: index, through: index)])
        harness.write { $0.appendRepair([sample(record.index, 1 + record.index / 40, bytes: 1_500)], shard: one) }
        #expect(harness.log.holes(of: one).isEmpty)
        expectAll(harness)
        harness.recover()
        expectAll(harness)
    }

    @Test func anUnreadableSectorHidesNoNeighbours() throws {
        let harness = try manySegments()
        let record = try middle(harness)
        let index = LogIndex(record.index)
        harness.recover()
        harness.events = []
        harness.disk.fault = { kind in
            guard case .read(.segment(2), let offset, let count) = kind,
                Int(offset) < record.payloadOffset + 512, record.payloadOffset < Int(offset) + count
            else { return nil }
            return .unreadable
        }
        // One read spans the neighbours on both sides.
        harness.log.read(
            shard: one, from: LogIndex(record.index - 2), maxBytes: 10_000, token: 77, ops: &harness.ops,
            events: &harness.events)
        harness.settle()
        let read = harness.events.compactMap { event in
            if case .entries(77, let entries) = event { entries.map(\.index) } else { nil }
        }
        #expect(read == [[LogIndex(record.index - 2), LogIndex(record.index - 1)]])
        #expect(harness.log.holes(of: one) == [IndexRange(from: index, through: index)])
    }

    @Test(arguments: [0, 1, 2])
    func aDamagedTableIsRebuiltFromTheBatches(position: Int) throws {
        let harness = try manySegments()
        let size = 64 << 10
        // The table's last record, the footer, or both.
        if position != 1 { harness.disk.flip(.segment(2), at: size - 64 - 30) }
        if position != 0 { harness.disk.flip(.segment(2), at: size - 20) }
        let recovered = harness.recover()
        for id in [one, two] { #expect(try shard(id, recovered).raft.fence.isEmpty) }
        expectAll(harness)
    }

    @Test(arguments: [DiskError.unreadableCode, 24])
    func aTableThatTheDeviceCannotReadIsDamage(code: Int32) throws {
        let harness = try manySegments()
        let index = LogIndex(try middle(harness).index)
        harness.recover()
        harness.events = []
        let error = DiskError(code: code, message: "refused")
        let table = UInt64(harness.disk.table(2).lowerBound)
        harness.disk.fault = { if case .read(.segment(2), table, _) = $0 { error } else { nil } }
        harness.log.read(
            shard: one, from: index, maxBytes: 5_000, token: 77, ops: &harness.ops, events: &harness.events)
        harness.settle()
        let isDamage = code == DiskError.unreadableCode
        let failures = harness.events.compactMap { event in
            if case .readFailed(77, let failure) = event { failure } else { nil }
        }
        #expect(failures == [isDamage ? .damaged : .disk(error)])
        #expect(harness.log.holes(of: one).contains { $0.from <= index && index <= $0.through } == isDamage)
        harness.disk.fault = nil
        for hole in harness.log.holes(of: one) {
            let lost = hole.from.rawValue...hole.through.rawValue
            harness.log.appendRepair(lost.map { sample($0, 1 + $0 / 40, bytes: 1_500) }, shard: one)
        }
        for hole in harness.log.holes(of: two) {
            let lost = hole.from.rawValue...hole.through.rawValue
            harness.log.appendRepair(lost.map { sample($0, 1, bytes: 50, salt: 5) }, shard: two)
        }
        harness.settle()
        expectAll(harness)
    }

    @Test func aDamagedTableAndPayloadAreAHole() throws {
        let harness = try manySegments()
        harness.disk.flip(.segment(2), at: (64 << 10) - 64 - 30)
        let record = try middle(harness)
        let index = LogIndex(record.index)
        harness.disk.flip(.segment(2), at: record.payloadOffset)
        let recovered = harness.recover()
        #expect(try shard(one, recovered).holes == [IndexRange(from: index, through: index)])
        #expect(try shard(one, recovered).raft.fence == .noCampaign)
        #expect(try shard(two, recovered).raft.fence.isEmpty)
    }

    /// The table of the sealed segment still lists the entry that was replaced.
    @Test func aRepairByAnotherEntryThatIsDamagedItselfIsAHoleAgain() throws {
        let harness = try manySegments()
        let record = try middle(harness)
        let index = LogIndex(record.index)
        harness.disk.flip(.segment(2), at: record.payloadOffset)
        _ = harness.readAll(one, from: index, through: index)
        #expect(harness.log.holes(of: one) == [IndexRange(from: index, through: index)])
        let other = sample(record.index, 1 + record.index / 40 + 1, bytes: 1_400)
        harness.write { $0.appendRepair([other], shard: one) }
        harness.closeIdle()
        #expect(harness.readAll(one, from: index, through: index) == [other])
        let last = try #require(harness.disk.segmentNumbers.last)
        let repair = try #require(harness.disk.anatomy(last).records.last { $0.kind == 5 && $0.index == record.index })
        harness.disk.flip(.segment(last), at: repair.payloadOffset)
        let recovered = harness.recover()
        #expect(try shard(one, recovered).holes == [IndexRange(from: index, through: index)])
    }

    /// The next segment opens with the term of the log's last entry.
    @Test func aRepairOfTheLastEntryByAnotherLasts() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        harness.write { $0.append((1...5).map { sample($0, 1) }, shard: one) }
        harness.disk.flip(.segment(1), at: try #require(harness.disk.anatomy().entry(one, 5)).payloadOffset)
        #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(5)) == nil)
        harness.log.appendRepair([sample(5, 2)], shard: one)
        for i in 1...5 { harness.log.append([sample(UInt64(i), 1, bytes: 20_000)], shard: two) }
        harness.settle()
        #expect(harness.disk.segmentNumbers.count > 1)
        #expect(try harness.recovered(one).holes.isEmpty)
        #expect(harness.readAll(one, from: LogIndex(5), through: LogIndex(5)) == [sample(5, 2)])
    }

    @Test func aLostSegmentIsAHole() throws {
        let harness = try manySegments()
        let indexes = harness.disk.anatomy(3).records.filter { $0.kind == 1 && $0.shard == 1 }.map(\.index)
        harness.disk.delete(.segment(3))
        let recovered = try shard(one, harness.recover())
        // The term changed in what was lost: entries above the commit hint may have been replaced there, too.
        let hint = indexes.first! / 10 * 10 - 1
        #expect(recovered.holes == [IndexRange(from: LogIndex(hint + 1), through: LogIndex(indexes.last!))])
        #expect(recovered.raft.fence == .noCampaign)
        #expect(recovered.raft.lastIndex == LogIndex(120))
        harness.log.appendRepair((hint + 1...indexes.last!).map { sample($0, 1 + $0 / 40, bytes: 1_500) }, shard: one)
        let twos = harness.log.holes(of: two)[0]
        harness.log.appendRepair(
            (twos.from.rawValue...twos.through.rawValue).map { sample($0, 1, bytes: 50, salt: 5) }, shard: two)
        harness.settle()
        expectAll(harness)
    }

    @Test func aTruncatedSurvivorInASealedSegmentStaysOutWithoutItsTable() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        for i in 1...10 {
            harness.write { $0.append([sample(UInt64(i), 1)], shard: one) }
        }
        harness.log.append([sample(11, 1)], shard: one)
        harness.log.flush(&harness.ops)
        harness.log.append([sample(12, 1)], shard: one)
        harness.log.flush(&harness.ops)
        while harness.step() {}
        let anatomy = harness.disk.anatomy()
        let lost = anatomy.batch(of: try #require(anatomy.entry(one, 11)))
        harness.disk.overwrite(.segment(1), at: lost.offset, with: repeatElement(0, count: lost.length))
        harness.recover()
        // The next record does not fit: the segment is sealed with nothing but the new generation's opening behind the
        // truncation.
        harness.write { $0.append([sample(11, 2, bytes: 30_000)], shard: one) }
        #expect(harness.disk.segmentNumbers == [1, 2])
        for at in [(64 << 10) - 10, (64 << 10) - 64 - 10] { harness.disk.flip(.segment(1), at: at) }
        let recovered = try shard(one, harness.recover())
        #expect(recovered.raft.lastIndex == LogIndex(11))
        #expect(recovered.raft.fence.isEmpty)
        let read = harness.readAll(one, from: LogIndex(9), through: LogIndex(11))
        #expect(read == [sample(9, 1), sample(10, 1), sample(11, 2, bytes: 30_000)])
    }

    @Test func theRollNeverWaitsForTheNextFileWhenThereWasTime() throws {
        let harness = try manySegments()
        #expect(harness.disk.names.contains(.spareSegment))
        let spare = harness.disk.bytes(.spareSegment)
        #expect(spare.count == 64 << 10)
        harness.reopen()
        harness.settle()
        #expect(harness.disk.names.contains(.spareSegment))
    }

    @Test func zerosForTheNextSegmentNeverMeetItsBatches() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        let isFill = { (kind: DiskOperation.Kind) in if case .fill = kind { true } else { false } }
        var next: UInt64 = 1
        while harness.disk.segmentNumbers.count < 2 {
            harness.log.append([sample(next, 1, bytes: 6_000)], shard: one)
            harness.settle(holding: isFill)
            next += 1
        }
        // The active segment fills up while a piece of zeros is in flight: the next one is not taken into use before it
        // is there.
        for _ in 0..<40 {
            harness.log.append([sample(next, 1, bytes: 6_000)], shard: one)
            harness.settle(holding: isFill)
            next += 1
        }
        #expect(harness.disk.segmentNumbers == [1, 2])
        #expect(harness.log.unsyncedBytes > 0)
        harness.settle()
        #expect(harness.disk.segmentNumbers.count > 2)
        #expect(harness.log.unsyncedBytes == 0)
        harness.recover()
        let read = harness.readAll(one, from: LogIndex(1), through: LogIndex(next - 1))
        #expect(read == (1..<next).map { sample($0, 1, bytes: 6_000) })
    }

    @Test func aChangeOfSegmentsDoesNotWaitForACheckpoint() throws {
        let harness = LogHarness.fresh(segmentBytes: 8 << 20)
        let payload = 60_000
        var next: UInt64 = 1
        func append(_ harness: LogHarness) -> LogSequence {
            defer { next += 1 }
            return harness.log.append([sample(next, 1, bytes: payload)], shard: one)
        }
        for _ in 0..<20 {
            _ = append(harness)
            harness.settle()
        }
        harness.log.writeCheckpoint(
            shard: two, at: SnapshotHead(index: LogIndex(1), term: Term(1), membership: LogHarness.membership),
            content: CheckpointContent(state: Slab([1, 2, 3])), ops: &harness.ops)
        let isCheckpointSync = { (kind: DiskOperation.Kind) in
            if case .sync(.checkpointTemporary) = kind { true } else { false }
        }
        // The spare segment is there, half of its zeros are not, and the background lane is busy for long.
        while harness.disk.segmentNumbers.count < 2, next < 400 {
            _ = append(harness)
            harness.settle(holding: isCheckpointSync)
        }
        #expect(harness.disk.segmentNumbers == [1, 2])
        let last = append(harness)
        harness.settle(holding: isCheckpointSync)
        #expect(harness.log.syncedThrough == last && harness.log.unsyncedBytes == 0)
        harness.settle()
    }

    @Test func recordsAreFoundByOrdinal() throws {
        let harness = LogHarness.fresh(segmentBytes: 256 << 10)
        var ordinal: UInt64 = 0
        for i in 1...60 {
            if i % 10 == 0 {
                harness.log.append(
                    [RaftEntry(index: LogIndex(UInt64(i)), term: Term(1), kind: .noop, payload: .empty)], shard: one)
                continue
            }
            let count = i % 7 == 0 ? 200 : i % 5
            harness.log.append([ledgerEntry(UInt64(i), 1, records: count, ordinal: ordinal)], shard: one)
            ordinal += UInt64(count)
            harness.settle()
        }
        for reopened in [false, true] {
            if reopened { harness.recover() }
            for wanted in stride(from: 0, to: ordinal, by: 13) {
                let record = harness.record(one, wanted)
                #expect(record?.instruction == instruction(wanted))
                #expect(record?.window == WindowID(7))
                #expect(record.map { $0.ledgerTime.rawValue == $0.index.rawValue * 1_000 } == true)
            }
            let last = harness.record(one, ordinal - 1)
            #expect(last?.instruction == instruction(ordinal - 1))
            let beyond = harness.record(one, ordinal)
            #expect(beyond == nil)
        }
    }

    /// The cache holds one table here. A repaired entry is in another old segment than its neighbours.
    @Test func aReadThatNeedsMoreTablesThanTheCacheHoldsEnds() throws {
        let harness = LogHarness.fresh(segmentBytes: 64 << 10)
        let entries = (1...150).map { ledgerEntry($0, 1, records: 40, ordinal: ($0 - 1) * 40) }
        for (number, entry) in entries.enumerated() {
            harness.write { $0.append([entry], shard: one) }
            if [30, 55, 80].contains(number) { harness.write { $0.appendRepair([entries[number / 10]], shard: one) } }
        }
        func events() throws -> [LogEvent] {
            try #require((0..<50).contains { _ in !harness.step() }, "the read begins again for ever")
            return harness.takeEvents()
        }
        for (number, entry) in entries.prefix(12).enumerated() {
            let ordinal = UInt64(number) * 40 + 7
            let token = harness.requestRecords(one, [ordinal])
            #expect(try events().records(token).map(\.instruction) == [instruction(ordinal)])
            harness.log.read(
                shard: one, from: Ordinal(ordinal), maxBytes: 1, token: 0, ops: &harness.ops, events: &harness.events)
            #expect(try events().contains { if case .entries(0, [entry]) = $0 { true } else { false } })
        }
    }

    @Test func aRecordIsReadBeforeItsEntryIsWritten() throws {
        let harness = LogHarness.fresh()
        harness.log.append([ledgerEntry(1, 1, records: 5, ordinal: 0)], shard: one)
        let staged = harness.requestRecords(one, [3])
        harness.log.flush(&harness.ops)
        // In flight: the read waits behind the write.
        let written = harness.requestRecords(one, [4])
        while harness.step() {}
        #expect(harness.events.records(staged).map(\.instruction) == [instruction(3)])
        #expect(harness.events.records(written).map(\.instruction) == [instruction(4)])
    }

    @Test func newEntriesNeedNoReadWhilePaymentsAreBeingRead() {
        let harness = LogHarness.fresh()
        var reads = 0
        harness.disk.fault = {
            if case .read = $0 { reads += 1 }
            return nil
        }
        func write(_ numbers: ClosedRange<UInt64>) {
            harness.write { $0.append(numbers.map { ledgerEntry($0 + 1, 1, records: 5, ordinal: $0 * 5) }, shard: one) }
        }
        write(0...0)
        #expect(harness.record(one, 2)?.instruction == instruction(2) && reads == 1)
        // Eight entries are kept after a read.
        write(1...9)
        for ordinal in 5..<45 as Range<UInt64> {
            #expect(harness.record(one, ordinal)?.instruction == instruction(ordinal))
        }
        #expect(reads == 1)
        #expect(harness.record(one, 45)?.instruction == instruction(45) && reads == 2)
    }

    @Test func anEntryIsReadOnceForAllWhoWantItsPayments() throws {
        let harness = LogHarness.fresh()
        harness.write { $0.append((0..<10).map { ledgerEntry($0 + 1, 1, records: 5, ordinal: $0 * 5) }, shard: one) }
        var reads = 0
        harness.disk.fault = {
            if case .read = $0 { reads += 1 }
            return nil
        }
        func read(_ requests: [[UInt64]]) -> [[UInt64]] {
            let tokens = requests.map { harness.requestRecords(one, $0) }
            harness.settle()
            let events = harness.takeEvents()
            return tokens.map { events.records($0).map(\.instruction.id.sequence) }
        }
        // Each result ends with the entry of its first payment.
        #expect(read([[1, 3, 3, 7], [0], [4, 5]]) == [[1, 3, 3], [0], [4]] && reads == 1)
        #expect(read([[2, 4]]) == [[2, 4]] && reads == 1)
        // Eight entries are kept: these were read after the first.
        #expect(read((1...8).map { [$0 * 5] }) == (1...8).map { [$0 * 5] } && reads == 9)
        #expect(read([[5]]) == [[5]] && reads == 9)
        #expect(read([[0]]) == [[0]] && reads == 10)
    }

    @Test func whatIsTruncatedWhileItIsReadIsLeftOut() throws {
        let harness = LogHarness.fresh()
        harness.write { $0.append((1...6).map { sample($0, 1) }, shard: one) }
        harness.log.read(
            shard: one, from: LogIndex(2), maxBytes: 10_000, token: 5, ops: &harness.ops, events: &harness.events)
        harness.log.appendTruncate(shard: one, from: LogIndex(5), term: Term(2))
        harness.write { $0.append([sample(5, 2)], shard: one) }
        let read = harness.events.compactMap { if case .entries(5, let entries) = $0 { entries } else { nil } }
        #expect(read == [(2...4).map { sample($0, 1) }])
    }

    /// The entry has over 16 KiB. The bit is in its header, which has window and time, or in the payment.
    @Test(arguments: Array(stride(from: 8, to: 64, by: 4)) + [64 + 2 * 128 + 90])
    func noPaymentComesFromUncheckedBytes(offset: Int) throws {
        let harness = LogHarness.fresh()
        harness.write { $0.append([ledgerEntry(1, 1, records: 200, ordinal: 0)], shard: one) }
        let record = try #require(harness.disk.anatomy().entry(one, 1))
        harness.disk.flip(.segment(1), at: record.payloadOffset + offset)
        #expect(harness.record(one, 2) == nil)
        #expect(harness.log.holes(of: one) == [IndexRange(from: LogIndex(1), through: LogIndex(1))])
    }
}
