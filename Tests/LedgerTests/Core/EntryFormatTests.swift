import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Entry format")
struct EntryFormatTests {
    static func batch(lines: Int) -> CreditBatch {
        CreditBatch(
            source: ShardID(2), destination: ShardID(1), number: BatchNumber(7), sourceIndex: LogIndex(8),
            sourceTerm: Term(9), directoryVersion: DirectoryVersion(10), previousHash: 11, window: WindowID(3),
            completeThrough: WindowID(2),
            lines: (0..<lines).map { CreditLine(participant: ParticipantID(UInt32($0 + 1)), amount: 5, count: 6) },
            key: SipHash(cluster: testCluster))
    }

    static let update = DirectoryUpdate(
        after: .zero, through: DirectoryVersion(4), newest: DirectoryVersion(5),
        calendar: ClearingCalendar(zoneOffsetMinutes: -300), secret: testSecret,
        participants: [
            Versioned(version: DirectoryVersion(1), record: bank(1)),
            Versioned(
                version: DirectoryVersion(3),
                record: Participant(
                    id: ParticipantID(1 << 20 | 1), kind: .indirect, status: .closing, currency: 840, netDebitCap: 1)),
        ],
        permissions: [
            Versioned(
                version: DirectoryVersion(4),
                record: Permission(
                    instructing: ParticipantID(1), debtors: .every(.bank), maximumAmount: 5, floorLimit: 4,
                    dailyCap: 6, status: .withdrawn))
        ], blocks: [Versioned(version: DirectoryVersion(2), record: BlockRow(number: 9, block: block(1, 8, .paying)))])

    static let windows = WindowState(open: WindowID(9), settled: WindowID(7))

    /// An entry with records, a fact of every kind, and a section of every type of a clearing shard.
    static func full() -> Slab {
        var builder = EntryBuilder()
        let records = (0..<5).map { payment(1, 2, 3, sequence: $0) }
        let facts = [Fact(.id, slot(63), record: 0), Fact(.notedPayment, slot(0), record: 1)]
        records[..<3].withUnsafeBytes { builder.append(records: $0, facts: facts) }
        let row = Fact(.row, IndexItem(word: 0, amount: 9, refunded: 7), record: 1)
        records[3...].withUnsafeBytes { builder.append(records: $0, facts: [row]) }
        let confirmation = CreditConfirmation(
            source: ShardID(1), destination: ShardID(2), cursor: batch(lines: 1).cursor)
        var added = builder.add(batch(lines: 3))
        added = builder.add(confirmation) && added
        added = builder.add(update) && added
        added = builder.add(Marker.openDay(testDay)) && added
        added = builder.add(Marker.closeDay(testDay)) && added
        precondition(added)
        return builder.seal(
            ledgerTime: WallTime(77), firstOrdinal: Ordinal(88), windows: windows, flush: true, horizon: Ordinal(64))
    }

    private static func slot(_ ordinal: UInt64, _ outcome: Outcome = .accepted) -> IndexItem {
        IndexItem(word: ordinal | UInt64(outcome.rawValue) << 48)
    }

    @Test("a fact is refused unless it names a further record, and a final slot below the horizon or a possible row")
    func malformedFacts() {
        let slab = Self.full()
        let good = Array(slab.bytes)
        let facts = good.count - 3 * Fact.size
        func error(_ offset: Int, _ byte: UInt8) -> EntryError? {
            var bytes = good
            bytes[offset] = byte
            return bytes.withUnsafeBytes { entryError(in: $0, .clearing) }
        }
        #expect(good[facts + 48] == 4, "the position in the entry, not in the request")
        #expect(error(facts + 24, 0) == .fact(1) && error(facts + 24, 4) == .fact(2), "two for one record")
        #expect(error(facts + 48, 5) == .fact(2), "beyond the last record")
        #expect(error(facts + 2, 0) == .fact(0) && error(facts + 2, 4) == .fact(0), "an unknown kind")
        #expect(error(facts + 4, 1) == .fact(0) && error(facts + 16, 1) == .fact(0), "reserved bytes")
        #expect(error(facts + 8, 64) == .fact(0) && error(56, 63) == .fact(0), "at the horizon")
        for code in [0, Outcome.reserved.rawValue, 250] { #expect(error(facts + 14, code) == .fact(0)) }
        #expect(error(facts + 64, 9) == nil && error(facts + 64, 10) == .fact(2), "more refunded than paid")
        #expect(error(56, 88) == nil && error(56, 89) == .horizon(89))
        #expect(error(44, 6) == .fact(5), "more facts than records")
        #expect(error(44, 2) == .length(promised: good.count - Fact.size, found: good.count))
    }

    @Test(
        "windows that do not fit together are refused",
        arguments: [(1, 1), (2, 5), (65, 0), (100, 35)] as [(UInt32, UInt32)])
    func impossibleWindows(open: UInt32, settled: UInt32) {
        let windows = WindowState(open: WindowID(open), settled: WindowID(settled))
        var builder = EntryBuilder()
        let slab = builder.seal(ledgerTime: WallTime(1), firstOrdinal: .zero, windows: windows, flush: false)
        withExtendedLifetime(slab) { #expect(entryError(in: slab.bytes, .clearing) == .windows(windows)) }
    }

    @Test("what is built is read back")
    func roundTrip() throws {
        let slab = Self.full()
        let bytes = Array(slab.bytes)
        try bytes.withUnsafeBytes { bytes in
            let view = try EntryView.read(bytes, group: .clearing)
            #expect(view.header.recordCount == 5 && view.header.sectionCount == 5 && view.header.isFlush)
            #expect(view.header.ledgerTime == WallTime(77) && view.header.firstOrdinal == Ordinal(88))
            #expect(view.header.windows == Self.windows)
            let last = bytes.loadUnaligned(fromByteOffset: EntryHeader.recordOffset(4), as: Instruction.self)
            #expect(last == payment(1, 2, 3, sequence: 4))
            let sections = view.sections(key: SipHash(cluster: testCluster))
            #expect(
                sections == [
                    .creditBatch(Self.batch(lines: 3)),
                    .creditConfirmation(
                        CreditConfirmation(
                            source: ShardID(1), destination: ShardID(2), cursor: Self.batch(lines: 1).cursor)),
                    .directoryUpdate(Self.update), .marker(.openDay(testDay)), .marker(.closeDay(testDay)),
                ])
            #expect(EntryHeader.peek(UnsafeRawBufferPointer(rebasing: bytes[..<64])) == view.header)
            #expect(EntryHeader.peek(UnsafeRawBufferPointer(rebasing: bytes[..<63])) == nil)
        }
    }

    @Test("the header's bytes stand where the page says")
    func headerBytes() {
        let slab = Self.full()
        let bytes = Array(slab.bytes)
        let value = { (offset: Int, size: Int) in
            (0..<size).reduce(UInt64(0)) { $0 | UInt64(bytes[offset + $1]) << UInt64(8 * $1) }
        }
        let sections = bytes.count - 64 - 5 * 128 - 3 * 24
        let wanted: [(Int, Int, UInt64)] = [
            (0, 2, 1), (2, 2, 128), (4, 4, 5), (8, 8, 77), (16, 8, 88), (24, 4, UInt64(sections)), (28, 4, 1),
            (32, 4, 5), (36, 4, 9), (40, 4, 7), (44, 4, 3), (48, 8, 0), (56, 8, 64), (64 + 5 * 128, 2, 1),
            (64 + 5 * 128 + 4, 4, 56 + 3 * 24),
        ]
        for (offset, size, found) in wanted { #expect(value(offset, size) == found, "offset \(offset)") }
    }

    /// Reads bytes as either kind of entry; only has to come back.
    static func probe(_ bytes: [UInt8]) -> Bool {
        bytes.withUnsafeBytes { bytes in
            let clearing = entryError(in: bytes, .clearing)
            let directory = entryError(in: bytes, .directory)
            if let clearing { #expect(!clearing.description.isEmpty) }
            let view = try? EntryView.read(bytes, group: .clearing)
            _ = view?.sections(key: SipHash(cluster: testCluster))
            return clearing == nil || directory == nil
        }
    }

    @Test("malformed bytes are refused with a reason, never trapped on")
    func malformed() {
        var random = SeededRandom(seed: 17)
        let slab = Self.full()
        let good = Array(slab.bytes)
        #expect(Self.probe(good))
        for length in 0..<good.count where length % 3 == 0 || length < 80 {
            #expect(!Self.probe(Array(good[..<length])))
        }
        #expect(!Self.probe(good + [0]))
        var refused = 0
        for _ in 0..<20_000 {
            var bytes = good
            for _ in 0...random.below(3) {
                // Records are opaque here: aim at the header and the sections.
                let place =
                    random.chance(30) ? random.below(64) : 64 + 5 * 128 + random.below(UInt64(good.count - 64 - 640))
                bytes[Int(place)] = random.chance(50) ? UInt8(truncatingIfNeeded: random.next()) : 0xFF
            }
            if !Self.probe(bytes) { refused += 1 }
        }
        #expect(refused > 5_000)
        for _ in 0..<2_000 {
            _ = Self.probe((0..<Int(random.below(300))).map { _ in UInt8(truncatingIfNeeded: random.next()) })
        }
    }

    @Test("sections stand in their own group only")
    func groups() {
        let command = DirectoryChangeRequest(changes: [.participant(bank(1))])
        var builder = EntryBuilder()
        var added = builder.add(command)
        added = builder.add(testSecret) && added
        added = builder.add(WindowOperation.settled(WindowID(3), digest: 4)) && added
        added = builder.add(EpochBegins()) && added
        #expect(added)
        let slab = builder.seal(
            ledgerTime: WallTime(1), firstOrdinal: .zero, windows: .first, flush: false)
        withExtendedLifetime(slab) {
            #expect(entryError(in: slab.bytes, .directory) == nil)
            #expect(entryError(in: slab.bytes, .clearing) != nil)
        }
        let full = Self.full()
        withExtendedLifetime(full) { #expect(entryError(in: full.bytes, .directory) != nil) }
    }

    @Test("a builder takes what fits and says when it does not")
    func room() {
        var builder = EntryBuilder()
        #expect(builder.isEmpty && builder.recordRoom == Limits.maximumRecords)
        let fact = Fact(.id, Self.slot(0), record: 0)
        for n in 0..<Limits.maximumRecords {
            payment(1, 2, 3, sequence: UInt64(n)).withBytes { builder.append(records: $0, facts: [fact]) }
        }
        #expect(builder.recordRoom == 0)
        var first = builder.add(Self.batch(lines: CreditBatch.maximumLines))
        #expect(first)
        first = builder.add(Self.batch(lines: CreditBatch.maximumLines - 1))
        #expect(first)
        let room = builder.sectionRoom
        let third = builder.add(Self.batch(lines: 2))
        #expect(!third && builder.sectionRoom == room && builder.sectionCount == 2)
        let marker = room >= 8 && builder.add(Marker.openDay(testDay))
        #expect(marker == (room >= 8))
        let slab = builder.seal(
            ledgerTime: WallTime(1), firstOrdinal: Ordinal(8), windows: .first, flush: false, horizon: Ordinal(8))
        #expect(slab.count <= Limits.maximumEntryBytes)
        withExtendedLifetime(slab) { #expect(entryError(in: slab.bytes, .clearing) == nil) }
    }

    @Test("a sequence knows how many records can still be numbered; what it seals up to there can be read")
    func lastOrdinals() {
        var sequence = EntrySequence(
            ledgerTime: WallTime(100), nextOrdinal: Ordinal(Ordinal.count - 2), windows: .first)
        #expect(sequence.recordRoom == 2)
        for records in [2, 0] {
            var builder = EntryBuilder()
            for n in 0..<records { builder.append(payment(1, 2, 3, sequence: UInt64(n))) }
            let slab = sequence.seal(&builder, wall: .zero, flush: true)
            withExtendedLifetime(slab) { #expect(entryError(in: slab.bytes, .clearing) == nil) }
            #expect(sequence.recordRoom == 0)
        }
    }

    @Test("a sequence stamps increasing times and ordinals without a gap")
    func sequence() throws {
        var sequence = EntrySequence(ledgerTime: WallTime(100), nextOrdinal: Ordinal(5), windows: .first)
        var headers: [EntryHeader] = []
        for wall in [50, 200, 200, 150] {
            var builder = EntryBuilder()
            builder.append(payment(1, 2, 3, sequence: 1))
            if wall == 150 { sequence.windows = Self.windows }
            let slab = sequence.seal(&builder, wall: WallTime(UInt64(wall)), flush: false)
            headers.append(try #require(withExtendedLifetime(slab) { EntryHeader.peek(slab.bytes) }))
        }
        #expect(headers.map(\.ledgerTime.rawValue) == [101, 200, 201, 202])
        #expect(headers.map(\.firstOrdinal.rawValue) == [5, 6, 7, 8])
        #expect(headers.map(\.windows) == [.first, .first, .first, Self.windows])
    }
}
