import Glibc
import NIOCore
import SuanpanClearingModel
import SuanpanFaults
import SuanpanTestKit
import SuanpanText
import SuanpanWorkload
import Synchronization
import Testing

@Suite("Payments that need authorisation", .serialized)
struct AuthorisationTests {
    @Test(
        "the mix says which payments need authorisation, unless the load says always or never",
        arguments: LoadMix.allCases)
    func generated(mix: LoadMix) throws {
        for authorisations in LoadAuthorisations.allCases {
            var generator = try #require(
                PaymentGenerator(
                    population: GeneratorTests.population, identities: GeneratorTests.everybody, mix: mix,
                    authorisations: authorisations, seed: 1, day: BusinessDay(20_000), sequence: 5))
            var withAuthorisation = 0
            for _ in 0..<2_000 {
                _ = generator.next()
                let payment = generator.instruction
                let isAuthorised =
                    switch authorisations {
                    case .mix: mix == .clearing && payment.kind != .payout
                    case .always: true
                    case .never: false
                    }
                #expect(payment.authoriser == (isAuthorised ? payment.id.debtor : nil))
                #expect(payment.timeoutOrReason == (isAuthorised ? 30 : 0) && payment.error == nil)
                if isAuthorised { withAuthorisation += 1 }
            }
            #expect(generator.banksAuthorise == (withAuthorisation > 0))
        }
    }

    // MARK: - The list of open payments

    private static func id(_ sequence: UInt64) -> TransactionID {
        payment(17, 2, 5, sequence: sequence, instructing: 1).id
    }

    @Test("a payment ends once, with the line or with the reply")
    func once() {
        var open = OpenPayments()
        open.add(Self.id(7), intended: 100, sent: 110)
        let unknown = open.end(Self.id(8))?.intended
        let other = open.end(payment(18, 2, 5, sequence: 7, instructing: 1).id)
        let first = open.end(Self.id(7))?.intended
        let second = open.end(Self.id(7))?.intended
        #expect(unknown == nil && other == nil && first == 100 && second == nil)
    }

    @Test("a payment that is sent twice ends twice")
    func twice() {
        var open = OpenPayments()
        open.add(Self.id(7), intended: 100, sent: 110)
        open.add(Self.id(7), intended: 200, sent: 210)
        let ends = (0..<3).map { _ in open.end(Self.id(7))?.intended }
        #expect(ends == [100, 100, nil])
        // It may be sent again after its end.
        open.add(Self.id(7), intended: 300, sent: 310)
        let last = open.end(Self.id(7))?.intended
        #expect(last == 300)
    }

    @Test("payments leave and end in any order")
    func order() {
        var open = OpenPayments()
        var random = SeededRandom(seed: 1)
        let sequences = (0..<50_000).map { UInt64(1_000_000 + $0) }
        for sequence in sequences.shuffled(using: &random) {
            open.add(Self.id(sequence), intended: sequence, sent: sequence)
        }
        var ended = 0
        for sequence in sequences.shuffled(using: &random) where open.end(Self.id(sequence))?.intended == sequence {
            ended += 1
        }
        let left = open.endOldest(sentBefore: .max)?.id
        #expect(ended == sequences.count && left == nil)
    }

    @Test("payments without an end are found when their time is over")
    func overdue() {
        var open = OpenPayments()
        for number in UInt64(1)...3 { open.add(Self.id(number), intended: number * 10, sent: number * 1_010) }
        let ended = open.end(Self.id(1))?.intended
        let early = open.endOldest(sentBefore: 2_020)?.id
        let second = open.endOldest(sentBefore: 2_021)
        let third = open.endOldest(sentBefore: 2_021)?.id
        let late = open.end(Self.id(2))?.intended
        #expect(ended == 10 && early == nil && third == nil && late == nil)
        #expect(second?.id == Self.id(2) && second?.payment.intended == 20)
    }

    // MARK: - A load

    private static func configuration(_ cluster: LoopbackCluster, _ plan: LoadPlan) throws -> LoadConfiguration {
        var configuration = try LoadRunnerTests.configuration(cluster, plan)
        configuration.authorisations = .always
        return configuration
    }

    @Test("a payment lasts until its bank has responded, and counts once", arguments: [1, 50])
    func answered(batch: Int) async throws {
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: .milliseconds(30)))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(2_000, seconds: 0.5))
        configuration.batch = batch
        configuration.journalPath = "/tmp/suanpan-authorised-\(getpid())-\(batch).journal"
        defer { unlink(configuration.journalPath!) }
        let result = try await LoadRunner.run(configuration)
        #expect(
            result.sent == 1_000 && result.withAuthorisation == 1_000 && result.accepted == 1_000 && result.unknown == 0
        )
        #expect(result.rejected.isEmpty && result.p50Ms >= 30)
        #expect(result.text.contains("with authorisation") && JSON.text(result).contains("\"withAuthorisation\":1000"))
        let journal = LoadRunnerTests.lines(configuration.journalPath!)
        #expect(journal.count == 1_000 && Set(journal).count == 1_000)
        #expect(journal.allSatisfy { $0.contains("\"outcome\":\"accepted\"") })
    }

    @Test("a line that overtakes the reply ends the payment", arguments: [1, 50], [true, false])
    func overtaken(batch: Int, replyFollows: Bool) async throws {
        let cluster = try LoopbackCluster(
            behaviour: .init(delay: .milliseconds(200), holdsUntil: replyFollows ? 0 : .max, bankTime: .zero))
        defer { try? cluster.stop() }
        // A client sends only one request of a shard while its node seems silent. So if no reply ever comes, only the
        // first payment is certain to leave.
        let count = replyFollows ? 1_000 : 1
        var configuration = try Self.configuration(cluster, .rate(Double(count) * 2, seconds: 0.5))
        configuration.batch = batch
        configuration.timeoutSeconds = 60
        let result = try await LoadRunner.run(configuration)
        #expect(result.sent == count && result.accepted == count && result.unknown == 0, "\(result)")
    }

    @Test("the payments of one debtor can be measured apart from the others")
    func apart() async throws {
        let dead = Population.generate().banks[0].participant
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: .milliseconds(30), offline: dead))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(2_000, seconds: 0.5))
        let together = try await LoadRunner.run(configuration)
        #expect(together.apart.isEmpty && together.rejected.keys.sorted() == ["debtorOffline"])
        configuration.apart = dead
        let result = try await LoadRunner.run(configuration)
        let refused = try #require(result.apart["debtorOffline"])
        #expect(result.apart.count == 1 && refused.count > 100 && refused.p99Ms > 0)
        #expect(result.rejected.isEmpty && result.accepted + refused.count == 1_000)
    }

    @Test("a bank that is offline counts against the network, unless a fault has stopped it or its shard's quorum")
    func bankTimeouts() async throws {
        let dead = Population.generate().banks[0].participant
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: .milliseconds(30), offline: dead))
        defer { try? cluster.stop() }
        func run(banks: [ParticipantID?], shards: Set<ShardID> = []) async throws -> LoadResult {
            let configuration = try Self.configuration(cluster, .rate(2_000, seconds: 0.5))
            configuration.excuses.update(stoppedBanks: banks, shardsWithoutQuorum: shards)
            return try await LoadRunner.run(configuration)
        }
        let blamed = try await run(banks: [ParticipantID(2_999)])
        let count = try #require(blamed.rejected["debtorOffline"])
        #expect(blamed.availability == Availability(served: 1_000 - count, unserved: [.bankTimeout: count]))
        #expect(blamed.availabilityWithQuorum == blamed.availability && blamed.p99WithQuorumMs >= 30)
        #expect(try await run(banks: [dead]).availability == Availability(served: 1_000))
        let all = try await run(banks: [nil])
        #expect(all.availability.share == 1 && all.longestOutageMs == 0)
        let stopped = try await run(banks: [], shards: Set((1...6).map { ShardID($0) }))
        #expect(stopped.availability == blamed.availability && stopped.availabilityWithQuorum.offered < 10)
    }

    @Test("the journal and the slowest payments have the steps of a payment")
    func steps() async throws {
        struct Line: Decodable {
            let due, final: UInt64
            let reserved, answered: UInt64?
        }
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: .milliseconds(30)))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 0.3))
        configuration.journalPath = "/tmp/suanpan-steps-\(getpid()).journal"
        defer { unlink(configuration.journalPath!) }
        let result = try await LoadRunner.run(configuration)
        let lines = try LoadRunnerTests.lines(configuration.journalPath!).map {
            try JSON.decode(Line.self, from: $0.utf8)
        }
        let dues = lines.map(\.due).sorted()
        #expect((298_000...300_000).contains(dues[299] - dues[0]) && dues[0] > 1_700_000_000_000_000)
        #expect(lines.allSatisfy { $0.final >= 30_000 && $0.reserved! <= $0.final && $0.answered! <= $0.final })
        let slowest = try #require(result.slowest)
        #expect(slowest[0].finalMs == Double(lines.map(\.final).max()!) / 1_000 && slowest[0].outcome == "accepted")
        for (position, one) in slowest.enumerated() {
            #expect(!slowest[..<position].contains { $0.shard == one.shard && $0.time.overlaps(one.time) })
        }
    }

    @Test("a time-out that the table's response time causes is the bank's own", arguments: [5, 60_000])
    func table(responseMs: Int) async throws {
        let cluster = try LoopbackCluster(behaviour: .init(firstAnswer: .debtorTimeout))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 0.2))
        let csv = "id,share,p50Ms,p99Ms\n101,3,\(responseMs),\(responseMs)\n102,1,\(responseMs),\(responseMs)\n"
        let table = try BankTable(InputFile(path: "banks.csv", bytes: Array(csv.utf8)))
        (configuration.banks, configuration.population.banks) = (table, table.shares)
        let late = Atomic<UInt64>(0)
        configuration.slowMs = { 1 }
        configuration.interval = { late.add($0.slow, ordering: .relaxed) }
        let result = try await LoadRunner.run(configuration)
        let lateCount = late.load(ordering: .relaxed)
        // Only the payouts, which no bank of the table pays, can be late beside such slow banks.
        #expect(responseMs == 5 || lateCount < result.sent / 4)
        let banks = try #require(result.banks)
        #expect(banks[0].sent > 2 * banks[1].sent && banks[1].sent > 0 && banks.allSatisfy { $0.served == 0 })
        #expect(banks.allSatisfy { $0.ownTimeouts == (responseMs == 5 ? 0 : $0.sent) })
        #expect(result.failedAtBanks == banks[0].ownTimeouts + banks[1].ownTimeouts)
    }

    @Test("without a line the outcome is unknown")
    func silent() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: nil))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 0.3))
        configuration.timeoutSeconds = 0.5
        configuration.journalPath = "/tmp/suanpan-silent-\(getpid()).journal"
        defer { unlink(configuration.journalPath!) }
        let result = try await LoadRunner.run(configuration)
        #expect(result.sent == 300 && result.unknown == 300 && result.accepted == 0 && result.rejected.isEmpty)
        #expect(Set(result.unanswered).count == 300 && result.p50Ms >= 500)
        let journal = LoadRunnerTests.lines(configuration.journalPath!)
        #expect(journal.count == 300 && journal.allSatisfy { $0.contains("\"outcome\":\"unknown\"") })
    }

    @Test("a second without responses of banks says so", arguments: [TimeAmount?.none, .milliseconds(5)])
    func noAnswers(bankTime: TimeAmount?) async throws {
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: bankTime))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 2.1))
        configuration.timeoutSeconds = 2
        let live = Mutex<[String]>([])
        configuration.live = { line in live.withLock { $0.append(line) } }
        _ = try await LoadRunner.run(configuration)
        let lines = live.withLock { $0 }
        let second = try #require(lines.first { $0.hasPrefix("2 s:") })
        #expect(second.contains("no bank responds") == (bankTime == nil), "\(second)")
    }

    @Test("payments that wait for their bank count as pending")
    func pending() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(bankTime: nil))
        defer { try? cluster.stop() }
        for plan in [LoadPlan.rate(1_000, seconds: 0.3), .maximum(seconds: 0.3)] {
            var configuration = try Self.configuration(cluster, plan)
            configuration.timeoutSeconds = 3_600
            let isOver = Atomic(false)
            configuration.phase = { isOver.store($0 == .draining, ordering: .relaxed) }
            configuration.stops = { isOver.load(ordering: .relaxed) ? 1 : 0 }
            configuration.maximumPending = 100
            let result = try await LoadRunner.run(configuration)
            #expect(result.sent == 100 && result.unknown == 100)
            #expect(result.notSent == (plan.steps[0].rate == nil ? 0 : 200))
        }
    }
}
