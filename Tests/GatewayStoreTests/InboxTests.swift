import Foundation
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanGatewayStore
import SuanpanSQL
import SuanpanTestKit
import SuanpanWire
import Testing

private let (one, two, three) = (ParticipantID(1), ParticipantID(2), ParticipantID(3))
private let topology = ClusterTopology.sample(shards: 2)

/// The line with this ordinal: by default a payment from 1 to 2, in a log with three records an entry.
private func line(
    _ ordinal: UInt64, shard: UInt16 = 1, _ outcome: Outcome = .accepted, _ record: Instruction? = nil,
    day: BusinessDay = testDay, window: UInt32 = 1, epoch: UInt16 = 0
) -> PaymentNotification {
    let midnight = day.start(offsetMinutes: Int(topology.calendar.zoneOffsetMinutes)).rawValue
    let time = WallTime(midnight + ordinal / 3 + UInt64(epoch) * 1_000_000)
    return PaymentNotification(
        Decision(
            outcome: outcome, status: .decided, slot: UInt16(ordinal % 3), window: WindowID(window),
            index: LogIndex(1 + ordinal / 3), shard: ShardID(shard), ledgerTime: time),
        record ?? payment(1, 2, 100, sequence: ordinal))
}

extension Inbox {
    fileprivate func add(
        _ lines: [PaymentNotification], _ ordinals: Range<UInt64>, shard: UInt16 = 1,
        for participants: Set<ParticipantID> = [one, two],
        mayHaveGaps: Bool = false, epoch: UInt16 = 0
    ) async throws {
        let range = Ordinal(ordinals.lowerBound)..<Ordinal(ordinals.upperBound)
        try await add(
            Batch(
                for: participants, shard: ShardID(shard), ordinals: range, lines: lines,
                gapsThrough: mayHaveGaps ? testDay : nil,
                epoch: epochID(epoch)),
            generation: coverage(of: participants).generation)
    }

    fileprivate func page(
        of participant: ParticipantID, after cursor: EventCursor?, limit: Int = 1_000, wait: Duration = .zero
    ) async throws -> Page {
        try await page(of: participant, after: cursor, limit: limit, wait: wait) { _, _ in
            throw StoreError("nothing was lost")
        }
    }
}

final class InboxTests: Sendable {
    private let folder = TemporaryDirectory()

    private func open(_ name: String = "inbox", of topology: ClusterTopology = topology) throws -> Inbox {
        try Inbox(path: "\(folder.path)/\(name)", topology: topology)
    }

    @Test func eachParticipantGetsWhatANodeWouldSendIt() async throws {
        let plain = payment(1, 2, 100, sequence: 1, instructing: 3)
        let (byDebtor, byCreditor) = (plain.withAuthorisation(.debtor), plain.withAuthorisation(.creditor))
        let cases: [(Outcome, Instruction, Set<ParticipantID>)] = [
            (.accepted, plain, [one, two, three]), (.insufficientFunds, plain, [three]),
            (.reserved, byDebtor, [one]), (.reserved, byCreditor, [one, two]), (.creditorOffline, byCreditor, [three]),
            (.accountBlocked, byDebtor.rejecting(.accountBlocked), [one, three]),
            (.creditorTimeout, byCreditor.expiring, [one, two, three]), (.voided, .queryOrVoid(plain.id), [three]),
        ]
        let (inbox, lines) = (try open(), cases.enumerated().map { line(UInt64($0), $1.0, $1.1) })
        try await inbox.add(lines, 0..<9, for: [one, two, three])
        for participant in [one, two, three] {
            let expected = zip(lines, cases).filter { $1.2.contains(participant) }.map(\.0)
            #expect(try await inbox.page(of: participant, after: nil).lines == expected)
        }
    }

    /// The batches follow each other so closely that they stay queued unless somebody reads.
    @Test(arguments: [Duration.zero, .seconds(600)])
    func aReadAndAPollSeeEachBatch(wait: Duration) async throws {
        let inbox = try open()
        let generation = try await inbox.coverage(of: [one, two]).generation
        var cursor: EventCursor?
        for ordinal: UInt64 in 0..<200 {
            let batch = Inbox.Batch(
                for: [one, two], shard: ShardID(1), ordinals: Ordinal(ordinal)..<Ordinal(ordinal + 1),
                lines: [line(ordinal)], gapsThrough: nil)
            if wait == .zero { try await inbox.add(batch, generation: generation) }
            let reading = Task { [cursor] in try await inbox.page(of: two, after: cursor, wait: wait) }
            if wait > .zero {
                _ = try await inbox.lastReport(of: [two])
                try await inbox.add(batch, generation: generation)
            }
            let began = ContinuousClock.now
            let page = try await reading.value
            try #require(page.lines == [line(ordinal)] && .now - began < .seconds(500))
            cursor = page.next
        }
    }

    /// Release 0.1.0 makes its own indexes when it opens a file, and adds nothing to the deferred one.
    @Test func theIndexIsMadeAgainAfterRelease010() async throws {
        let lines = (0..<6 as Range<UInt64>).map { ordinal in
            var record = payment(ordinal < 3 ? 1 : 0x0102_0304, 2, 100, sequence: ordinal % 3).withAuthorisation(
                .creditor)
            record.reference = 0xFF00_8001 << 32
            return line(ordinal, .accepted, record)
        }
        func check(_ inbox: Inbox) async throws {
            #expect(try await inbox.lines(of: two, sequences: [1, 9]) == [lines[1], lines[4]])
            for (debtor, expected) in [
                (nil, lines[...]), (one, lines[..<3]), (ParticipantID(0x0102_0304), lines[3...]),
            ] {
                let days = testDay.before(1)...testDay
                let found = try await inbox.lines(of: two, alias: 0xFF00_8001, days: days, debtor: debtor, limit: 9)
                #expect(found == Array(expected))
            }
        }
        let inbox = try open()
        try await inbox.add(lines, 0..<6)
        try await check(inbox)
        // A page commits its events.
        _ = try await inbox.page(of: two, last: 1)
        for end in ["", "-wal"] {
            try FileManager.default.copyItem(atPath: "\(folder.path)/inbox\(end)", toPath: "\(folder.path)/older\(end)")
        }
        let older = ["DELETE FROM keys_log", "CREATE INDEX IF NOT EXISTS sequences ON events (participant, sequence)"]
        _ = try SQLite(path: "\(folder.path)/older", setUp: older)
        try await check(open("older"))
    }

    @Test func theRequestsWithoutAnEndAreFoundBehindManyCredits() async throws {
        let requests = (1...4).map { payment(1, 2, 100, sequence: $0).withAuthorisation(.creditor) }
        let waiting = line(1, .reserved, requests[1])
        let lines = [
            line(0, .reserved, requests[0], day: testDay.before(1)), waiting, line(2, .reserved, requests[2]),
            line(3, .reserved, requests[3]), line(4, .creditorTimeout, requests[2].expiring),
        ]
        let inbox = try open()
        let credits = (5..<2_500).map { line($0) }
        try await inbox.add(lines + credits + [line(2_500, .accepted, requests[3].accepting)], 0..<2_501)
        #expect(try await inbox.requestsWithoutEnd(to: two) == [waiting])
        #expect(try await inbox.requestsWithoutEnd(to: one) == [], "the debtor is not asked")
    }

    /// The gateways get the log in different batches, and at different speeds. One of them begins again from the start.
    @Test(arguments: 0..<5 as Range<UInt64>)
    func aCallerThatChangesGatewaysGetsEachEventOnce(seed: UInt64) async throws {
        var random = SeededRandom(seed: seed)
        var inboxes = [try open("a"), try open("b")]
        var reached: [[UInt64]] = [[0, 0], [0, 0]]
        var (got, cursor): ([PaymentNotification], EventCursor?) = ([], nil)
        for step in 0..<2_000 where got.count < 200 {
            if step == 30 {
                inboxes[1] = try open("c")
                reached[1] = [0, 0]
            }
            let (at, shard) = (Int.random(in: 0...1, using: &random), UInt16.random(in: 1...2, using: &random))
            let since = reached[at][Int(shard) - 1]
            let ordinals = since..<min(100, since + .random(in: 0...12, using: &random))
            try await inboxes[at].add(ordinals.map { line($0, shard: shard) }, ordinals, shard: shard)
            reached[at][Int(shard) - 1] = ordinals.upperBound
            let page = try await inboxes.randomElement(using: &random)!.page(of: two, after: cursor, limit: 2)
            #expect(!page.hasGap && page.lines.count <= 2)
            got += page.lines
            cursor = EventCursor("\(page.next)", of: two, in: topology)
            #expect(cursor == page.next)
        }
        for shard: UInt16 in 1...2 {
            #expect(got.filter { $0.decision.shard.rawValue == shard } == (0..<100).map { line($0, shard: shard) })
        }
    }

    /// Each shard has the ordinals below `kept[epoch]` of an older epoch. Those below 3 are of epoch 0.
    private static func forks(in present: UInt16, kept: [UInt64]) -> Inbox.Forks {
        { shard, old in
            let next = kept[Int(old.number.rawValue)]
            let time = line(next - 1, epoch: next > kept[0] ? old.number.rawValue : 0).decision.ledgerTime
            return Fork(of: shard, in: epochID(present), time: time, next: Ordinal(next))
        }
    }

    @Test func aCallerIsToldOfTheLostEventsThatItHasGot() async throws {
        let (inbox, forks) = (try open(), Self.forks(in: 1, kept: [3]))
        try await inbox.add((0..<3).map { line($0) }, 0..<3)
        let before = try await inbox.page(of: two, after: nil).next
        try await inbox.add((3..<250).map { line($0) }, 3..<250)
        let some = try await inbox.page(of: two, after: before, limit: 2).next
        let all = try await inbox.page(of: two, after: before).next
        let poll = Task { try await inbox.page(of: two, after: all, limit: 200, wait: .seconds(600), forks: forks) }
        try await inbox.enter(epochID(1), of: ShardID(1), for: [one, two], forks: forks)
        let first = try await poll.value
        #expect(first.lost == (50..<250).reversed().map { line($0) } && first.lines.isEmpty)

        // The same ids come again, at the same positions. A late batch of the old epoch counts for nothing.
        let again = (3..<6).map { line($0, epoch: 1) }
        try await inbox.add([line(3)], 3..<4)
        try await inbox.add(again, 3..<6, epoch: 1)
        #expect(try await inbox.lines(of: two, sequences: [4, 7]) == [again[1]])
        for (cursor, lost) in [(first.next, 3..<50), (some, 3..<5), (before, 3..<3)] as [(_, Range<UInt64>)] {
            var page = try await inbox.page(of: two, after: cursor, forks: forks)
            #expect(page.lost == lost.reversed().map { line($0) })
            let text = try #require(EventCursor("\(page.next)", of: two, in: topology))
            if !lost.isEmpty { page = try await inbox.page(of: two, after: text, forks: forks) }
            #expect(page.lines == again && page.lost.isEmpty && !page.hasGap)
        }
    }

    @Test func aCallerThatHasSleptThroughTwoLossesIsToldOfItsOwnHistory() async throws {
        let (inbox, forks) = (try open(), Self.forks(in: 2, kept: [3, 6]))
        try await inbox.add((0..<9).map { line($0) }, 0..<9)
        let oldest = try await inbox.page(of: two, after: nil).next
        try await inbox.enter(epochID(1), of: ShardID(1), for: [one, two], forks: Self.forks(in: 1, kept: [3]))
        try await inbox.add((3..<9).map { line($0, epoch: 1) }, 3..<9, epoch: 1)
        let newer = try await inbox.page(of: two, last: 0).next
        try await inbox.enter(epochID(2), of: ShardID(1), for: [one, two], forks: forks)
        let page = try await inbox.page(of: two, after: oldest, forks: forks)
        #expect(page.lost == (3..<9).reversed().map { line($0) })
        #expect(try await inbox.page(of: two, after: page.next).lines == (3..<6).map { line($0, epoch: 1) })
        #expect(try await inbox.page(of: two, after: newer, forks: forks).lost == [8, 7, 6].map { line($0, epoch: 1) })
    }

    @Test func aGatewayThatNeverHadTheLostEventsSaysSo() async throws {
        let (ahead, behind, forks) = (try open("a"), try open("b"), Self.forks(in: 1, kept: [3]))
        try await ahead.add((0..<6).map { line($0) }, 0..<6)
        let cursor = try await ahead.page(of: two, after: nil).next
        let log = (0..<3).map { line($0) } + (3..<9).map { line($0, epoch: 1) }
        try await behind.enter(epochID(1), of: ShardID(1), for: [one, two], forks: forks)
        try await behind.add(log, 0..<9, epoch: 1)
        let refused = try await behind.page(of: two, after: cursor, forks: forks)
        #expect(refused.hasGap && refused.lost.isEmpty)
        #expect(try await behind.page(of: two, after: refused.next).lines == log.suffix(6))
        // This one has not heard of the loss yet.
        #expect(try await ahead.page(of: two, after: refused.next).lines.isEmpty)
    }

    @Test func aCursorKeepsTheIDOfItsEpoch() {
        let topology = ClusterTopology.sample(nodes: 3, shards: 1)
        let texts = ["1_abc", "1_abd"].map { "\(topology.cluster).\(one).5.6.\($0)-7" }
        #expect(texts.map { EventCursor($0, of: one, in: topology)?.description } == texts)
        #expect(EventCursor("\(topology.cluster).\(one).5.6.1_-7", of: one, in: topology) == nil)
    }

    @Test func theLastReportsAreCopiedAgainInANewEpoch() async throws {
        let (inbox, home) = (try open(), topology.slots.home(of: two))
        let sums = SettlementRow(participant: two, currency: 156, credits: 5)
        for window: UInt32 in [1, 70] { try await inbox.keep([[sums]], of: WindowID(window), on: testDay) }
        try await inbox.enter(epochID(1), of: home, for: [two], forks: Self.forks(in: 1, kept: [3]))
        #expect(try await !inbox.keep([[sums]], of: WindowID(70), on: testDay))
        #expect(try await inbox.lastReport(of: [two]) == WindowID(1))
        #expect(try await inbox.keep([[sums]], of: WindowID(70), in: Epoch(1), on: testDay))
    }

    @Test func aNewParticipantGetsNoEventBeforeItsHistory() async throws {
        let inbox = try open()
        try await inbox.add([line(1)], 0..<5, for: [one])
        try await inbox.add([line(6)], 5..<8)
        #expect(try await inbox.page(of: one, after: nil).lines == [line(1), line(6)])
        #expect(try await inbox.page(of: two, after: nil).lines.isEmpty)
        let coverage = try await inbox.coverage(of: [one, two])
        #expect(coverage.behind == [two] && coverage.oldest[0] == .zero && coverage.newest[0] == Ordinal(8))
        try await inbox.add([line(1), line(6), line(8)], 0..<9, for: [two], mayHaveGaps: true)
        try await inbox.add([line(8), line(9)], 8..<10)
        #expect(try await inbox.page(of: two, after: nil).lines == [1, 6, 8, 9].map { line($0) })
        #expect(try await inbox.coverage(of: [one, two]).behind.isEmpty)
        #expect(try await !inbox.coverage(of: [one]).hasGaps)
    }

    @Test func onlyACursorBeforeAGapIsRefused() async throws {
        let (whole, refilled) = (try open("a"), try open("b"))
        try await whole.add([line(1)], 0..<2)
        let early = try await whole.page(of: two, after: nil).next
        try await whole.add([], 2..<60)
        let quiet = try await whole.page(of: two, after: early).next
        try await refilled.add([], 0..<50, mayHaveGaps: true)
        try await refilled.add([line(70)], 50..<80)

        let refused = try await refilled.page(of: two, after: early, wait: .seconds(600))
        #expect(refused.hasGap && refused.lines.isEmpty)
        for cursor in [refused.next, quiet, nil] {
            let page = try await refilled.page(of: two, after: cursor)
            #expect(!page.hasGap && page.lines == [line(70)])
        }
    }

    @Test func oldEventsAreDeletedAndLeaveAGap() async throws {
        let (early, late): (EventCursor, EventCursor)
        do {
            let inbox = try open()
            try await inbox.add((0..<1_500).map { line($0, day: testDay.before(1)) }, 0..<1_500)
            early = try await inbox.page(of: two, after: nil).next
            late = try await inbox.page(of: two, after: early).next
            try await inbox.add([line(1_600)], 1_500..<1_700)
            let sums = SettlementRow(participant: two, currency: 156, credits: 1 << 70)
            try await inbox.keep([[sums]], of: WindowID(1), on: testDay.before(1))
            try await inbox.keep([[sums]], of: WindowID(2), on: testDay)
            try await inbox.delete(before: testDay)
            #expect(try await inbox.report(of: two, in: WindowID(1)) == nil)
            #expect(try await inbox.report(of: two, in: WindowID(2)) == [sums])
            #expect(try await inbox.mayLack(testDay.before(1), of: two))
            #expect(try await inbox.lastReport(of: [two]) == WindowID(2))
            #expect(try await inbox.lastReport(of: [one, two]) == .zero)
        }
        let inbox = try open()
        // The first inbox closes the file on its own thread.
        try await recovery { _ = try await inbox.coverage(of: [two]) }
        #expect(try await inbox.page(of: two, after: early).hasGap)
        #expect(try await inbox.page(of: two, after: late).lines == [line(1_600)])
        #expect(try await inbox.page(of: two, after: nil).lines == [line(1_600)])
    }

    @Test func eventsAreFoundByWindowBySequenceAndFromTheEnd() async throws {
        let inbox = try open()
        let first = (0..<1_200).map { line($0, window: $0 < 1_100 ? 1 : 2) }
        try await inbox.add(first, 0..<1_200)
        try await inbox.add([line(7, shard: 2)], 0..<8, shard: 2)
        var read: [PaymentNotification] = []
        for _ in 1...4 { read += try await inbox.lines(of: two, in: WindowID(1), shard: ShardID(1), after: read.last) }
        #expect(read == Array(first.prefix(1_100)))
        #expect(try await inbox.lines(of: two, sequences: [7, 7, 5_000, .max]) == [line(7), line(7, shard: 2)])
        #expect(try await inbox.lines(of: three, sequences: [7]).isEmpty)
        let newest = try await inbox.page(of: two, last: 2)
        #expect(newest.lines == first.suffix(2))
        #expect(try await inbox.page(of: two, after: newest.next).lines.isEmpty)
    }

    @Test func aPollEndsWithItsOwnEventItsTimeOrItsTask() async throws {
        let inbox = try open()
        let polls = [two, three].map { who in Task { try await inbox.page(of: who, after: nil, wait: .seconds(600)) } }
        #expect(try await inbox.page(of: two, after: nil, wait: .milliseconds(50)).lines.isEmpty)
        try await inbox.add([line(1)], 0..<2, for: [one, two, three])
        #expect(try await polls[0].value.lines == [line(1)])
        polls[1].cancel()
        #expect(try await polls[1].value.lines.isEmpty)
    }

    @Test func aDeletedFileEndsTheSubscriptions() async throws {
        let inbox = try open()
        try await inbox.add([line(1)], 0..<2)
        let before = try await inbox.coverage(of: [two])
        try FileManager.default.removeItem(atPath: "\(folder.path)/inbox")
        let batch = Inbox.Batch(
            for: [two], shard: ShardID(1), ordinals: Ordinal(2)..<Ordinal(4), lines: [line(3)], gapsThrough: nil)
        try await inbox.add(batch, generation: before.generation)
        #expect(try await inbox.page(of: two, after: nil).lines.isEmpty, "nothing is stored behind a hole")
        await #expect(throws: StoreError.self) { try await inbox.add(batch, generation: before.generation) }
        #expect(try await inbox.coverage(of: [two]).newest == [.zero, .zero])
    }

    @Test func aRemovedWorkspaceIsNotMadeAgain() async throws {
        let workspace = "\(folder.path)/workspace"
        try FileManager.default.createDirectory(atPath: workspace, withIntermediateDirectories: false)
        let inbox = try open("workspace/inbox")
        _ = try await inbox.coverage(of: [two])
        try FileManager.default.removeItem(atPath: workspace)
        await #expect(throws: StoreError.self) { try await inbox.coverage(of: [two]) }
        #expect(!FileManager.default.fileExists(atPath: workspace))
    }

    @Test(arguments: [true, false])
    func aDamagedOrForeignFileIsPutAside(isDamaged: Bool) async throws {
        if isDamaged {
            try Data(repeating: 7, count: 8_192).write(to: URL(filePath: "\(folder.path)/inbox"))
        } else {
            let other = try open(of: .sample(shards: 2, seed: 2))
            try await other.add([line(1)], 0..<2)
            #expect(try await other.page(of: two, after: nil).lines.count == 1)
        }
        let inbox = try open()
        try await recovery { _ = try await inbox.coverage(of: [two]) }
        #expect(try await inbox.page(of: two, after: nil).lines.isEmpty)
        #expect(FileManager.default.fileExists(atPath: "\(folder.path)/inbox.old"))
    }

    @Test func aCursorBelongsToOneParticipantOfOneCluster() async throws {
        let text = "\(try await open().page(of: two, after: nil).next)"
        #expect(EventCursor(text, of: two, in: topology) != nil)
        #expect(EventCursor(text, of: one, in: topology) == nil)
        #expect(EventCursor(text, of: two, in: .sample(shards: 2, seed: 2)) == nil)
        for wrong in ["", text + ".0", text + "zzzzzzzzzzzzz", text.dropLast() + "-1y2p0ij32e8e8"] {
            #expect(EventCursor(String(wrong), of: two, in: topology) == nil)
        }
    }
}

private func epochID(_ number: UInt16) -> EpochID { EpochID(Epoch(number), random: UInt64(number) << 62) }
