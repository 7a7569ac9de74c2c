import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanTLS
import SuanpanText
import SuanpanWorkload
import Synchronization
import Testing

@Suite("A load against nodes behind real sockets", .serialized)
struct LoadRunnerTests {
    static func configuration(_ cluster: LoopbackCluster, _ plan: LoadPlan) throws -> LoadConfiguration {
        let population = Population.generate()
        let identities = try population.instructing.prefix(3).map {
            ClientIdentity(
                credentials: try cluster.credentials([.participant($0.participant)]), participants: [$0.participant])
        }
        return LoadConfiguration(topology: cluster.topology, identities: identities, population: population, plan: plan)
    }

    static func lines(_ path: String) -> [String] {
        guard let file = fopen(path, "r") else { return [] }
        defer { fclose(file) }
        var text = ""
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case let count = fread(&buffer, 1, buffer.count, file), count > 0 {
            text += String(decoding: buffer[..<count], as: UTF8.self)
        }
        return text.split(separator: "\n").map(String.init)
    }

    @Test("a rate is kept, every payment ends, and journal and series hold all of it", arguments: [1, 50])
    func rate(batch: Int) async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(2_000, seconds: 1.2))
        configuration.batch = batch
        let live = Mutex<[String]>([])
        configuration.live = { line in live.withLock { $0.append(line) } }
        configuration.journalPath = "/tmp/suanpan-load-\(getpid())-\(batch).journal"
        configuration.seriesPath = "/tmp/suanpan-load-\(getpid())-\(batch).csv"
        configuration.processes = [getpid()]
        defer {
            unlink(configuration.seriesPath!)
            unlink(configuration.journalPath!)
        }
        let result = try await LoadRunner.run(configuration)
        #expect(result.sent == 2_400 && result.accepted == 2_400 && result.unknown == 0 && result.notSent == 0)
        #expect(result.seconds >= 1.199 && abs(result.offeredRate * result.seconds - 2_400) < 1)
        #expect(result.p50Ms > 0 && result.p50Ms <= result.p99Ms && result.p99Ms <= result.maxMs)
        #expect(result.cpuMicrosPerTransaction > 0)
        let journal = Self.lines(configuration.journalPath!)
        #expect(journal.count == 2_400)
        #expect(Set(journal).count == 2_400)
        #expect(journal.allSatisfy { $0.hasPrefix("{\"id\":\"") && $0.contains("\"outcome\":\"accepted\"") })
        let series = Self.lines(configuration.seriesPath!)
        #expect(series.count >= 2 && series[0].hasPrefix("second,offered,"))
        #expect(!live.withLock { $0 }.isEmpty)
    }

    @Test func eachStepCountsThePaymentsThatWereDueInIt() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        let rates = (0..<1_440).map { [2_000.0, 0, 4_000][$0 % 3] }
        var plan = LoadPlan(steps: rates.map { .init(rate: $0, seconds: 0.001) })
        plan.steps[1_439].seconds = 0.25
        let result = try await LoadRunner.run(Self.configuration(cluster, plan))
        let steps = try #require(result.steps)
        #expect(steps.map(\.availability.served) == rates.dropLast().map { UInt64($0 / 1_000) } + [1_000])
        #expect(steps.allSatisfy { ($0.p50Ms > 0) == ($0.rate > 0) && $0.p50Ms <= $0.p99Ms })
        #expect(steps[1_000].begin == 1 && steps.rows.count == 5 && result.text.contains("worst 5 of 1,440 steps"))
    }

    @Test("without a rate the window stays full", arguments: [1, 200])
    func maximum(batch: Int) async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .maximum(seconds: 3_600))
        configuration.stop(afterAccepting: 10_000)
        configuration.batch = batch
        configuration.window = 5_000
        let result = try await LoadRunner.run(configuration)
        #expect(result.accepted == result.sent && result.accepted > 10_000)
    }

    @Test("the clearing mix ends too, with queries, rejections, and refunds of what was accepted")
    func clearing() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(5_000, seconds: 2))
        configuration.mix = .clearing
        // Under ThreadSanitizer, the load handles fewer than 1,000 payments a second.
        configuration.timeoutSeconds = 60
        let result = try await LoadRunner.run(configuration)
        let declined = result.rejectedCount
        #expect(result.accepted + declined == result.sent && result.unknown == 0, "\(result.text)")
        #expect(result.rejected["amountZero"] != nil)
        #expect(cluster.refunds > 50)
        #expect(result.sent == 10_000, "queries take nothing from the rate")
        #expect(JSON.text(result).contains("\"amountZero\":"))
    }

    @Test("a slow reply shows in the percentiles, from the intended time")
    func slow() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(delay: .milliseconds(30)))
        defer { try? cluster.stop() }
        let result = try await LoadRunner.run(try Self.configuration(cluster, .rate(1_000, seconds: 0.5)))
        #expect(result.accepted == 500 && result.p50Ms >= 30 && result.longestOutageMs >= 30)
    }

    @Test("connections that are reset all the time lose no payment", arguments: [1, 20])
    func resets(batch: Int) async throws {
        let cluster = try LoopbackCluster(behaviour: .init(resetAfter: batch == 1 ? 700 : 50))
        defer { try? cluster.stop() }
        // The load runs at full speed. A fixed rate would overload a build with a sanitizer, and payments would be shed.
        var configuration = try Self.configuration(cluster, .maximum(seconds: 1.5))
        configuration.window = 4_000
        configuration.timeoutSeconds = 60
        configuration.batch = batch
        let result = try await LoadRunner.run(configuration)
        #expect(result.accepted == result.sent && result.sent >= 4_000, "\(result.text)")
        #expect(cluster.resets >= 3)
    }

    @Test("a stop ends the plan early and keeps what was measured")
    func stop() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 3_600))
        let calls = Atomic<Int>(0)
        configuration.stops = { calls.add(1, ordering: .relaxed).newValue > 3 ? 1 : 0 }
        let result = try await LoadRunner.run(configuration)
        #expect(result.interrupted && result.accepted == result.sent && result.sent < 3_600_000)
    }

    @Test(
        "a second without decisions says why, and refused payments are not called rejected",
        arguments: [
            (RefusalCode.notLeader, "no leader for shards 1, 2"), (RefusalCode.diskFull, "disk full on node"),
        ])
    func refused(code: RefusalCode, reason: String) async throws {
        let cluster = try LoopbackCluster(shards: 2, behaviour: .init(refusal: code))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(2_000, seconds: 1))
        configuration.timeoutSeconds = 0.8
        configuration.intervalSeconds = 0.5
        let live = Mutex<[String]>([])
        configuration.live = { line in live.withLock { $0.append(line) } }
        let result = try await LoadRunner.run(configuration)
        let lines = live.withLock { $0 }
        let first = try #require(lines.first { $0.hasPrefix("1 s:") })
        // The columns: 1 s: offered accepted
        #expect(first.split(separator: " ").dropFirst(3).first == "0" && first.contains(reason), "\(first)")
        let refused = result.refusedCount
        #expect(result.rejected.isEmpty && refused > 0 && refused + result.unknown == result.sent)
        #expect(result.unserved?.contains(reason.prefix(9)) == true, "\(result)")
        // The user learns that the load waits, and sees the last replies. The gap lasts from the beginning to the end.
        let wait = try #require(lines.firstIndex { $0.hasPrefix("waiting up to 1 s for ") }, "\(lines)")
        #expect(wait < lines.count - 1 && result.longestOutageMs > 1_500, "\(lines) \(result)")
        #expect(result.p50Ms > 750 && result.p99WithQuorumMs == result.p99Ms, "refused payments have waited")
        #expect(result.slowest?.allSatisfy { $0.finalMs > 750 && $0.reservedMs == nil } == true)
    }

    @Test("a refused certificate is reported, and the banks are not blamed for it")
    func refusedCertificate() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 0.5))
        configuration.authorisations = .always
        configuration.timeoutSeconds = 30
        let stranger = try CertificateAuthority(name: "stranger", validity: LoopbackCluster.validity)
        let holder = CertificateHolder.participant(configuration.identities[0].participants[0])
        let issued = try stranger.issue([holder], cluster: LoopbackCluster.id, validity: LoopbackCluster.validity)
        configuration.identities[0].credentials = TLSCredentials(authority: cluster.authority, issued: issued)
        let live = Mutex<[String]>([])
        configuration.live = { line in live.withLock { $0.append(line) } }
        // The load runs until it reports the refusal. It does so only after a whole interval in which no bank responds.
        configuration.stops = { live.withLock { $0.count { $0.contains("connections are refused") } } }
        let result = try await LoadRunner.run(configuration)
        #expect(result.accepted > 0 && result.unserved != nil)
        #expect(result.refusal?.contains("does not know the CA") == true, "\(result)")
        let lines = live.withLock { $0 }
        #expect(lines.contains { $0.contains("connections are refused") }, "\(lines)")
        #expect(!lines.contains { $0.contains("no bank responds") }, "\(lines)")
    }

    @Test("a second stop ends the wait, and the payments in flight are unknown")
    func stopTwice() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(refusal: .notLeader))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 3_600))
        // A load that waited until its payments expire would hang.
        configuration.timeoutSeconds = 3_600
        // The load polls ten times a second, so it is stopped every 1.5 s.
        let calls = Atomic<Int>(0)
        configuration.stops = { calls.add(1, ordering: .relaxed).newValue / 15 }
        let result = try await LoadRunner.run(configuration)
        #expect(result.interrupted && result.sent > 0 && result.unknown + result.refusedCount == result.sent)
    }

    @Test("a cancelled load does not wait, and still has a result")
    func cancelled() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(refusal: .notLeader))
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 3_600))
        // A load that waited until its payments expire would hang.
        configuration.timeoutSeconds = 3_600
        let (intervals, sink) = AsyncStream.makeStream(of: LoadInterval.self)
        configuration.interval = { sink.yield($0) }
        let load = Task { [configuration] in try await LoadRunner.run(configuration) }
        _ = await intervals.first { $0.sent > 0 }
        load.cancel()
        let result = try await load.value
        #expect(result.interrupted && result.unknown + result.refusedCount == result.sent && result.maxMs > 500)
    }

    @Test("a generator that is late but not busy was not the limit")
    func late() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 1))
        configuration.intervalSeconds = 0.2
        // Like a thread that waits for a core.
        configuration.interval = { _ in usleep(100_000) }
        let result = try await LoadRunner.run(configuration)
        #expect(result.late > result.sent / 10 && !result.generatorLimited)
    }

    @Test("what cannot run says why")
    func errors() async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try Self.configuration(cluster, .rate(1_000, seconds: 1))
        configuration.identities = []
        let failure = await #expect(throws: Failure.self) { try await LoadRunner.run(configuration) }
        #expect(failure?.code == .certificate)
        configuration = try Self.configuration(cluster, .rate(1_000, seconds: 1))
        configuration.journalPath = "/nowhere/journal"
        await #expect(throws: Failure.file(path: "/nowhere/journal", action: "write", code: ENOENT)) {
            try await LoadRunner.run(configuration)
        }
    }
}

extension LoadConfiguration {
    /// Ends the plan when more than so many payments are accepted, however long the machine needs for them.
    mutating func stop(afterAccepting count: UInt64) {
        let accepted = Atomic<UInt64>(0)
        intervalSeconds = 0.1
        interval = { accepted.add($0.accepted, ordering: .relaxed) }
        stops = { accepted.load(ordering: .relaxed) > count ? 1 : 0 }
    }
}
