import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanWire
import Testing

/// A start reads the summaries of old segments, and a look-up reads a few rows of their tables.
@Suite struct SummaryTests {
    /// Counts the reads of sealed segments from now on.
    private final class Meter {
        var reads = 0
        var bytes = 0
        /// The segments whose whole table was read.
        var tables: Set<UInt64> = []

        init(_ disk: MemoryDisk) {
            let sealed = Dictionary(uniqueKeysWithValues: disk.segmentNumbers.dropLast().map { ($0, disk.table($0)) })
            disk.fault = { [self] kind in
                guard case .read(.segment(let number), let offset, let count) = kind, let table = sealed[number]
                else { return nil }
                reads += 1
                bytes += count
                if table == Int(offset)..<Int(offset) + count { tables.insert(number) }
                return nil
            }
        }
    }

    private static func checkpointAll(_ harness: LogHarness) {
        for shard in LogHarness.shards where harness.log.lastIndex(of: shard) > .zero {
            harness.checkpoint(shard, index: harness.log.lastIndex(of: shard), CheckpointContent(state: Slab([1])))
        }
    }

    /// Shards 1 and 2 take turns. Entry `i` has `records(i)` payments. Returns also the number of payments of a shard.
    private func plainLog(
        entries: UInt64, records: (UInt64) -> Int = { _ in 1 }, isCheckpointed: Bool = true
    ) -> (LogHarness, payments: UInt64) {
        let harness = LogHarness.fresh(segmentBytes: 128 << 10)
        var ordinal: UInt64 = 0
        for i in 1...entries {
            let entry = ledgerEntry(i, 1, records: records(i), ordinal: ordinal)
            ordinal += UInt64(records(i))
            for shard in [one, two] { harness.log.append([entry], shard: shard) }
            guard i % 20 == 0 else { continue }
            harness.write { $0.appendHardState(HardState(term: Term(1), vote: nil, commit: LogIndex(i)), shard: one) }
        }
        harness.settle()
        if isCheckpointed { Self.checkpointAll(harness) }
        return (harness, ordinal)
    }

    @Test func aStartReadsLittleOfEachSegment() throws {
        let (harness, _) = plainLog(entries: 4_000)
        let sealed = harness.disk.segmentNumbers.count - 1
        try #require(sealed >= 20)
        let meter = Meter(harness.disk)
        let recovered = try harness.recovered(one)
        #expect(recovered.raft.lastIndex == LogIndex(4_000) && recovered.holes.isEmpty)
        // The header, the footer and the summary of each.
        #expect(meter.tables.isEmpty && meter.reads == 3 * sealed)
        #expect(meter.bytes < sealed * 10_000 && harness.disk.table(2).count > 15_000)
    }

    @Test func aStartChecksTheTablesOfEntriesAboveTheCheckpoint() throws {
        let (harness, _) = plainLog(entries: 1_000, isCheckpointed: false)
        let last = try #require(harness.disk.anatomy(3).records.last { $0.kind == 1 }).index
        for shard in [one, two] {
            harness.checkpoint(shard, index: LogIndex(last - 1), CheckpointContent(state: Slab([1])))
        }
        let meter = Meter(harness.disk)
        harness.recover()
        #expect(meter.tables.sorted() == Array(harness.disk.segmentNumbers.dropFirst(2).dropLast()))
    }

    @Test(arguments: [true, false])
    func aPaymentIsFoundWithoutTheWholeTable(isEven: Bool) throws {
        let (harness, payments) = plainLog(entries: 800, records: { isEven || $0 % 100 < 90 ? 1 : 20 })
        harness.recover()
        let meter = Meter(harness.disk)
        let wanted = stride(from: 0, to: payments, by: 7)
        for ordinal in wanted { #expect(harness.record(one, ordinal)?.instruction == instruction(ordinal)) }
        #expect(meter.tables.isEmpty)
        // The entry, and the windows.
        #expect(meter.reads <= wanted.underestimatedCount * (isEven ? 3 : 6))
    }

    /// Nobody repairs the holes of a single replica.
    @Test func aDamagedTableIsRebuiltByTheStartAfterItWasNoticed() throws {
        let (harness, _) = plainLog(entries: 600)
        let index = try #require(harness.disk.anatomy(2).records.last { $0.kind == 1 }).index
        harness.disk.flip(.segment(2), at: -100)
        #expect(try harness.recovered(one).holes.isEmpty && harness.events.damaged.isEmpty)
        #expect(harness.record(one, index - 1) == nil && !harness.log.holes(of: one).isEmpty)
        harness.disk.losePower()
        #expect(try harness.recovered(one).holes.isEmpty)
        #expect(harness.record(one, index - 1)?.instruction == instruction(index - 1))
        #expect(harness.readAll(two, from: LogIndex(1), through: LogIndex(600))?.count == 600)
    }

    // MARK: - Random logs

    /// Writes everything that a log can contain, also what damage leaves in a table.
    private struct Writer {
        let harness: LogHarness
        var random: SeededRandom
        var term: UInt64 = 1
        /// The right entries of each shard, also those that a snapshot skipped.
        var entries: [ShardID: [RaftEntry]] = [:]

        mutating func extend(_ shard: ShardID, by count: UInt64) -> [RaftEntry] {
            (0..<count).map { _ in
                let index = UInt64(entries[shard, default: []].count + 1)
                let before = entries[shard, default: []].last { $0.kind == .data }.flatMap {
                    EntryHeader.peek($0.payload.bytes)
                }
                let ordinal = before.map { $0.firstOrdinal.rawValue + UInt64($0.recordCount) } ?? 0
                let voters = Membership(voters: [ReplicaID(UInt32(1 + random.below(5)))]).encoded()
                let entry =
                    switch random.below(40) {
                    case 0: RaftEntry(index: LogIndex(index), term: Term(term), kind: .configuration, payload: voters)
                    case 1: RaftEntry(index: LogIndex(index), term: Term(term), kind: .noop, payload: .empty)
                    case 2: ledgerEntry(index, term, records: 80, ordinal: ordinal)
                    default: ledgerEntry(index, term, records: Int(random.below(3)), ordinal: ordinal)
                    }
                entries[shard, default: []].append(entry)
                return entry
            }
        }

        mutating func step() {
            let shard = LogHarness.shards[Int(random.below(3))]
            let known = harness.log.known(of: shard)
            let above = UInt64(known.lastIndex - known.snapshotIndex)
            let some = LogIndex(known.lastIndex.rawValue - random.below(max(1, min(above, 12))))
            switch random.below(40) {
            case 0: term += 1
            case 1 where above > 0:
                term += 1
                harness.log.appendTruncate(shard: shard, from: some, term: Term(term))
                entries[shard]?.removeAll { $0.index >= some }
            case 2 where above > 0: start(shard, behind: entries[shard]![Int(some.rawValue) - 1])
            case 3: start(shard, behind: extend(shard, by: 1 + random.below(20)).last!)
            case 4...6: repair(shard)
            case 7: damage()
            case 8...14:
                harness.log.appendHardState(HardState(term: Term(term), vote: nil, commit: some), shard: shard)
            case 15...18: harness.settle()
            default: harness.log.append(extend(shard, by: 1 + random.below(4)), shard: shard)
            }
        }

        private func start(_ shard: ShardID, behind entry: RaftEntry) {
            harness.log.appendLogStart(
                shard: shard, index: entry.index, term: entry.term, membership: LogHarness.membership)
        }

        private func repair(_ shard: ShardID) {
            harness.settle()
            let gaps = harness.log.holes(of: shard) + harness.log.missing(of: shard, from: LogIndex(1))
            guard let gap = gaps.first else { return }
            harness.log.appendRepair(entries[shard]!.filter { gap.contains($0.index) }, shard: shard)
        }

        /// Damages the payload or the header of an entry in the active segment, and starts again.
        private mutating func damage() {
            harness.settle()
            harness.closeIdle()
            let active = harness.disk.segmentNumbers.last!
            let records = harness.disk.anatomy(active).batches.dropLast().flatMap(\.records)
            guard let record = records.filter({ $0.kind == 1 && $0.payloadLength > 0 }).randomElement(using: &random)
            else { return }
            harness.disk.flip(.segment(active), at: random.below(2) == 0 ? record.payloadOffset : record.offset + 20)
            harness.recover()
            for shard in LogHarness.shards { entries[shard]?.removeAll { $0.index > harness.log.lastIndex(of: shard) } }
            term += 1
        }
    }

    /// Describes everything that the owner of the log can learn.
    private func view(_ harness: LogHarness, _ entries: [ShardID: [RaftEntry]]) -> [String] {
        var lines = harness.events.damaged.map { "\($0)" }
        for shard in LogHarness.shards {
            lines.append("\(harness.log.known(of: shard)) \(harness.log.missing(of: shard, from: LogIndex(1)))")
            for entry in entries[shard] ?? [] {
                let read = harness.readAll(shard, from: entry.index, through: entry.index)
                lines.append("\(shard) \(entry.index): \(read?.map(\.payload.checksum) ?? [])")
                guard read == [entry], entry.kind == .data, let header = EntryHeader.peek(entry.payload.bytes),
                    header.recordCount > 0
                else { continue }
                lines.append("\(harness.record(shard, header.firstOrdinal.rawValue)?.index ?? .zero)")
            }
        }
        return lines
    }

    @Test func summariesGiveTheSameLogAsTables() throws {
        var (summarised, sealed) = (0, 0)
        for seed in 1...60 as ClosedRange<UInt64> {
            var writer = Writer(harness: .fresh(seed: seed, segmentBytes: 64 << 10), random: SeededRandom(seed: seed))
            for _ in 0..<250 { writer.step() }
            writer.harness.settle()
            Self.checkpointAll(writer.harness)
            var views: [[String]] = []
            // Each bit says whether a segment's summary is damaged.
            for damaged in [0, writer.random.next(), .max] {
                let harness = writer.harness.copy()
                let numbers = harness.disk.segmentNumbers.dropLast()
                for number in numbers where damaged >> number & 1 == 1 {
                    let table = harness.disk.table(number).lowerBound
                    let end = harness.disk.anatomy(number).batches.last.map { $0.offset + $0.length } ?? table
                    let at = table - 1 - Int(writer.random.below(100))
                    if at >= end { harness.disk.flip(.segment(number), at: at) }
                }
                let meter = Meter(harness.disk)
                try #require(harness.recover() != nil)
                if damaged == 0 {
                    (summarised, sealed) = (summarised + numbers.count - meter.tables.count, sealed + numbers.count)
                }
                if damaged == .max { #expect(meter.tables.count == numbers.count, "seed \(seed)") }
                views.append(view(harness, writer.entries))
            }
            for view in views.dropLast() {
                let difference = zip(view, views[2]).first { $0 != $1 }
                #expect(difference == nil && view.count == views[2].count, "seed \(seed)")
            }
        }
        #expect(summarised > sealed / 2 && summarised > 150)
    }
}
