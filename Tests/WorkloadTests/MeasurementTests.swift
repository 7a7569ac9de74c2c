import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanTestKit
import SuanpanToolTestKit
import SuanpanWire
import SuanpanWorkload
import Synchronization
import Testing

@Suite("What a load measures, and what it holds in flight", .serialized)
struct MeasurementTests {
    /// One certificate that names several institutions, and as many connections as wanted.
    private static func bureau(_ cluster: LoopbackCluster, _ plan: LoadPlan) throws -> LoadConfiguration {
        let population = Population.generate()
        let participants = population.instructing.map(\.participant)
        let identity = ClientIdentity(
            credentials: try cluster.credentials(participants.map { .participant($0) }), participants: participants)
        return LoadConfiguration(topology: cluster.topology, identities: [identity], population: population, plan: plan)
    }

    @Test("a warm-up does not count, and the phases are reported")
    func warmUp() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .rate(2_000, seconds: 1))
        configuration.warmUpSeconds = 0.5
        configuration.intervalSeconds = 0.1
        let phases = Mutex<[LoadPhase]>([])
        let intervals = Mutex<[LoadInterval]>([])
        configuration.phase = { phase in phases.withLock { $0.append(phase) } }
        configuration.interval = { interval in intervals.withLock { $0.append(interval) } }
        let result = try await LoadRunner.run(configuration)
        #expect(phases.withLock { $0 } == [.measuring, .draining])
        let all = intervals.withLock { $0 }
        #expect(all.reduce(0) { $0 + $1.accepted } == 2_000 && result.unknown == 0)
        #expect(result.sent == result.accepted)
        // The measurement begins when the load notices that the warm-up is over. A slow machine notices it later.
        let start = try #require(all.last { $0.isWarmUp }).end
        let last = try #require(all.last)
        #expect(start >= 0.5 && !last.isWarmUp && all.count { $0.isWarmUp && $0.end >= 0.5 } == 1)
        #expect(abs(Double(result.accepted) - 2_000 * max(0, 1 - start)) <= 1)
        #expect(start + result.seconds >= 0.999 && start + result.seconds <= last.end + 0.002)
        #expect(result.acceptedInTime <= all.filter { !$0.isWarmUp }.reduce(0) { $0 + $1.accepted })
    }

    @Test("as many payments are in flight as configured", arguments: [1, 40])
    func window(count: Int) async throws {
        let cluster = try LoopbackCluster(behaviour: .init(delay: .milliseconds(20), holdsUntil: count))
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .maximum(seconds: 0.5))
        configuration.connections = 16
        configuration.window = count
        let result = try await LoadRunner.run(configuration)
        // With fewer in flight, the nodes would never reply. With more, a round of 20 ms would accept more.
        #expect(result.accepted == result.sent && result.accepted >= count && result.p50Ms >= 20)
        #expect(result.accepted <= (Int(result.seconds / 0.02) + 1) * count)
    }

    @Test("requests of a shard, and those of a connection, stay within their bound", arguments: [true, false])
    func requests(ofShard: Bool) async throws {
        // Six shards or three connections have twelve requests of ten payments in flight.
        let cluster = try LoopbackCluster(behaviour: .init(delay: .milliseconds(20), holdsUntil: 12 * 10))
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .maximum(seconds: 0.5))
        configuration.batch = 10
        configuration.connections = 3
        configuration.window = 6_000
        if ofShard { configuration.requestsPerShard = 2 } else { configuration.requestsPerConnection = 4 }
        let result = try await LoadRunner.run(configuration)
        // With fewer in flight, the nodes would never reply. With more, a round of 20 ms would accept more.
        #expect(result.acceptedInTime <= (Int(result.seconds / 0.02) + 1) * 12 * 10)
        #expect(result.accepted == result.sent && result.unknown == 0)
    }

    @Test("requests without a rate are full")
    func full() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .maximum(seconds: 3_600))
        configuration.stop(afterAccepting: 10_000)
        configuration.batch = 500
        configuration.requestsPerShard = 2
        let result = try await LoadRunner.run(configuration)
        #expect(result.accepted == result.sent && result.accepted > 10_000)
        // Each shard gets a request that is not full at the end, and when its payments have waited for a second.
        #expect(cluster.distinctSubmits <= Int(result.accepted) / 500 + 6 * (1 + Int(result.seconds)))
    }

    @Test("a journal kept until the end is the journal written on the way")
    func kept() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        // The journal must outgrow one chunk of memory. The replies pace the load, so a slow build has no time-outs.
        var configuration = try Self.bureau(cluster, .maximum(seconds: 3_600))
        configuration.window = 500
        configuration.stop(afterAccepting: 20_000)
        configuration.journalPath = "/tmp/suanpan-load-\(getpid())-kept.journal"
        configuration.journalKept = 0
        defer { unlink(configuration.journalPath!) }
        let result = try await LoadRunner.run(configuration)
        let lines = LoadRunnerTests.lines(configuration.journalPath!)
        #expect(result.accepted == result.sent && result.accepted > 20_000)
        #expect(lines.count == result.accepted && Set(lines).count == lines.count)
        #expect(lines.allSatisfy { $0.hasPrefix("{\"id\":\"") && $0.contains("\"outcome\":\"accepted\"") })
    }

    @Test("each acceptance is recorded, and so are the payments of an interval that took long")
    func recording() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(delay: .milliseconds(20)))
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .rate(2_000, seconds: 1))
        let accepted = Mutex<[UInt64]>([])
        configuration.shardFigures = { counts, _, _ in accepted.withLock { $0 = counts } }
        let slow = Atomic<UInt64>(0)
        configuration.interval = { interval in slow.add(interval.slow, ordering: .relaxed) }
        configuration.intervalSeconds = 0.3
        configuration.slowMs = { 10 }
        let result = try await LoadRunner.run(configuration)
        let counts = accepted.withLock { $0 }
        #expect(counts.reduce(0, +) == result.accepted && counts.dropFirst().allSatisfy { $0 > 0 })
        #expect(slow.load(ordering: .relaxed) == result.accepted && result.accepted == 2_000)
    }

    @Test("the delay of notifications counts from the ledger time")
    func feeds() throws {
        func event(_ count: Int, late milliseconds: UInt64) -> FeedEvent {
            let decision = Decision(
                outcome: .accepted, status: .decided, slot: 0, window: WindowID(1), index: LogIndex(1),
                shard: ShardID(1), ledgerTime: WallTime(Clocks.wall().rawValue - milliseconds * 1_000))
            let line = PaymentNotification(decision, payment(17, 2, 5, sequence: 1))
            return .received(
                NotificationBatch(
                    shard: ShardID(1), lines: Array(repeating: line, count: count), next: Ordinal(1), isExpired: false))
        }
        let meter = FeedMeter()
        meter.receive(event(100, late: 3_000_000))
        meter.begin()
        meter.receive(event(98, late: 1_000))
        meter.receive(event(2, late: 2_000_000))
        let figures = try meter.figures()
        #expect(figures.lines == 100 && figures.p50Ms >= 999 && figures.p50Ms < figures.p99Ms)
        #expect(figures.p99Ms >= 1_990_000)
        meter.receive(.refused(Refusal(.tooManySubscriptions)))
        #expect(throws: ClientError.self) { try meter.figures() }
    }

    @Test("a journal writes numbers of every length, also beyond its first buffer")
    func numbers() throws {
        var random = SeededRandom(seed: 1)
        let powers = sequence(first: UInt64(1)) { $0 < .max / 10 ? $0 * 10 : nil }
        var numbers: [UInt64] = [.max]
        for power in powers { numbers += [power - 1, power] }
        for step in 0..<15_000 as Range<UInt64> { numbers += [step * 10_001, random.next() >> (step % 64)] }
        let path = "/tmp/suanpan-numbers-\(getpid()).journal"
        defer { unlink(path) }
        let journal = try FeedJournal(path: path)
        let paid = payment(17, 18, 5, sequence: TransactionID.maximumSequence)
        for number in numbers {
            let decision = Decision(
                outcome: .accepted, status: .decided, slot: .max, window: WindowID(.max), index: LogIndex(number),
                shard: ShardID(2), ledgerTime: WallTime(number))
            let lines = [PaymentNotification(decision, paid)]
            journal.receive(NotificationBatch(shard: ShardID(2), lines: lines, next: .zero, isExpired: false), for: [])
        }
        try journal.finish()
        let lines = LoadRunnerTests.lines(path)
        let wrong = zip(lines, numbers).first { line, number in
            line != "{\"id\":\"\(paid.id)\",\"outcome\":\"accepted\",\"shard\":2,\"index\":\(number),\"slot\":65535,"
                + "\"window\":4294967295,\"ledgerTime\":\(number),\"roles\":0}"
        }
        #expect(lines.count == numbers.count && wrong?.0 == nil)
    }

    @Test("each line of a subscriber's journal has the fields of its own log entry, and a loss comes before them")
    func manyEntries() throws {
        var random = SeededRandom(seed: 2)
        // Each field changes seldom, so that neighbours often differ in one of them only.
        var fields: [UInt64] = [1, 1, 1]
        let lines = (0..<80_000 as Range<UInt64>).map { sequence in
            for field in fields.indices where random.below(8) == 0 { fields[field] += 1 }
            let decision = Decision(
                outcome: random.below(4) == 0 ? .amountZero : .accepted, status: .decided,
                slot: UInt16(random.below(8_192)), window: WindowID(UInt32(fields[0])), index: LogIndex(fields[1]),
                shard: ShardID(2), ledgerTime: WallTime(fields[2]))
            return PaymentNotification(decision, payment(17, 18, 5, sequence: sequence))
        }
        let path = "/tmp/suanpan-entries-\(getpid()).journal"
        defer { unlink(path) }
        let journal = try FeedJournal(path: path)
        for first in stride(from: 0, to: lines.count, by: 2_000) {
            let batch = NotificationBatch(
                shard: ShardID(2), lines: Array(lines[first..<first + 2_000]), next: .zero, isExpired: false,
                lostAfter: first == 0 ? WallTime(0) : nil)
            journal.receive(batch, for: [])
        }
        try journal.finish()
        let written = LoadRunnerTests.lines(path)
        #expect(written.count == lines.count + 1 && written.first == #"{"lostAfter":0,"shard":2,"subscriber":0}"#)
        let wrong = zip(written.dropFirst(), lines).first { text, line in
            let decision = line.decision
            return text
                != "{\"id\":\"\(line.payment.id)\",\"outcome\":\"\(decision.outcome!.name)\",\"shard\":2,"
                + "\"index\":\(decision.index),\"slot\":\(decision.slot),\"window\":\(decision.window),"
                + "\"ledgerTime\":\(decision.ledgerTime.rawValue),\"roles\":0}"
        }
        #expect(wrong?.0 == nil)
    }

    @Test("the journal of a subscriber says for whom it was notified of a payment")
    func recorded() throws {
        func line(_ outcome: Outcome, _ sequence: UInt64) -> PaymentNotification {
            let decision = Decision(
                outcome: outcome, status: .decided, slot: 3, window: WindowID(1), index: LogIndex(7),
                shard: ShardID(2), ledgerTime: WallTime(5))
            return PaymentNotification(decision, payment(17, 18, 5, sequence: sequence, instructing: 1))
        }
        let path = "/tmp/suanpan-recorded-\(getpid()).journal"
        defer { unlink(path) }
        let journal = try FeedJournal(path: path)
        let part = NotificationBatch(
            shard: ShardID(2), lines: [line(.accepted, 8), line(.amountZero, 9)], next: Ordinal(2), isExpired: false)
        journal.receive(part, for: [ParticipantID(1), ParticipantID(17)])
        journal.receive(part, for: [ParticipantID(18)])
        try journal.finish()
        let lines = LoadRunnerTests.lines(path)
        #expect(journal.lines == 4 && lines.count == 4)
        let day = testDay.compactText
        #expect(
            lines.first
                == "{\"id\":\"17-1-\(day)-8\",\"outcome\":\"accepted\",\"shard\":2,\"index\":7,\"slot\":3,"
                + "\"window\":1,\"ledgerTime\":5,\"roles\":5}")
        let roles = lines.compactMap { $0.split(separator: ":").last }
        #expect(roles == ["5}", "4}", "2}", "0}"])

        let second = try FeedJournal(path: path)
        second.receive(part, at: 3, for: [ParticipantID(18)])
        second.receive(
            NotificationBatch(shard: ShardID(2), lines: [], next: .zero, isExpired: false, lostAfter: WallTime(4)),
            at: 3,
            for: [ParticipantID(18)])
        try second.finish()
        #expect(LoadRunnerTests.lines(path).allSatisfy { $0.hasSuffix(",\"subscriber\":3}") })
        #expect(LoadRunnerTests.lines(path).last == #"{"lostAfter":4,"shard":2,"subscriber":3}"#)
    }

    @Test("fewer connections than nodes, or a warm-up without end, are refused")
    func errors() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.bureau(cluster, .rate(1_000, seconds: 1))
        configuration.connections = 2
        await #expect(throws: Failure.self) { try await LoadRunner.run(configuration) }
        configuration.connections = 3
        configuration.warmUpSeconds = 1
        await #expect(throws: Failure.self) { try await LoadRunner.run(configuration) }
        configuration.warmUpSeconds = 0
        configuration.requestsPerShard = 0
        await #expect(throws: Failure.self) { try await LoadRunner.run(configuration) }
    }
}
