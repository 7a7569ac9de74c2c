import Glibc
import NIOCore
import NIOEmbedded
import NIOPosix
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanTLS
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("The client library", .serialized)
struct SuanpanClientTests {
    @Test("payments, queries, orders and refusals")
    func calls() async throws {
        let cluster = try LoopbackCluster(behaviour: .init(refusing: 2))
        defer { try? cluster.stop() }
        let client = try cluster.client()
        defer { client.close() }
        let instructions = (1...40).map {
            payment(UInt32(100 + $0), 3, 5, sequence: UInt64($0), instructing: 1, kind: .payout)
        }
        let completions = try await client.submit(instructions)
        #expect(completions.map(\.id) == instructions.map(\.id))
        for completion in completions {
            guard case .decided(let decision) = completion.result else { return #expect(Bool(false), "\(completion)") }
            #expect(decision.outcome == .accepted)
        }
        let operation = try await client.send(
            OperateRequest(.transferLeadership(shard: ShardID(1), to: nil), at: NodeID(1)))
        #expect(operation == OperateReply(.started, message: "as requested"))
        let changes = (1...2_500).map { DirectoryChange.participant(bank(UInt32($0), netDebitCap: 1)) }
        let change = try await client.change(changes)
        #expect(change.applied == 1_000 && change.reply.failures.map(\.change) == [1_001], "nothing follows a refusal")
        do {
            _ = try await client.position(of: ParticipantID(1))
            #expect(Bool(false))
        } catch {
            guard case .refused(let refusal) = error else { return #expect(Bool(false), "\(error)") }
            #expect(refusal.code == .unauthorised)
        }
    }

    @Test("a query goes to each id's shard, and keeps the order of the ids")
    func query() async throws {
        let cluster = try LoopbackCluster(nodes: 1)
        defer { try? cluster.stop() }
        let client = try cluster.client()
        defer { client.close() }
        let ids = (1...30).map {
            TransactionID(
                debtor: ParticipantID(UInt32($0)), instructing: ParticipantID(1), day: BusinessDay(1), sequence: 1)
        }
        let answers = try await client.query(ids)
        #expect(answers.count == 30)
        for (id, answer) in zip(ids, answers) {
            #expect(answer.status == .notFound && answer.shard == cluster.topology.slots.route(id))
        }
    }

    @Test("nobody there: no reply within the time given, with the reason")
    func nobody() async throws {
        let cluster = try LoopbackCluster(nodes: 1)
        try cluster.stop()
        let client = try cluster.client(timeout: .milliseconds(300))
        defer { client.close() }
        let error = await #expect(throws: ClientError.self) { try await client.cluster(node: NodeID(1)) }
        #expect(error.map { "\($0)" } == "refused: no reply from node 1")
    }

    @Test("after a refusal by the node or by the client, the certificate is loaded again", arguments: [true, false])
    func renewal(refusedByNode: Bool) async throws {
        let cluster = try LoopbackCluster(nodes: 1)
        defer { try? cluster.stop() }
        let roles = [CertificateHolder.participant(ParticipantID(1))]
        let old = try CertificateAuthority(name: "old", validity: LoopbackCluster.validity)
        let issued = try old.issue(roles, cluster: LoopbackCluster.id, validity: LoopbackCluster.validity)
        let outdated = TLSCredentials(authority: refusedByNode ? cluster.authority : old, issued: issued)
        let renewed = try cluster.credentials(roles)
        let client = try SuanpanClient(
            topology: cluster.topology, identities: [ClientIdentity(credentials: outdated, renew: { renewed })],
            timeout: .seconds(600))
        defer { client.close() }
        let id = TransactionID(
            debtor: ParticipantID(2), instructing: ParticipantID(1), day: BusinessDay(1), sequence: 1)
        #expect(try await client.query([id])[0].status == .notFound)
    }

    private func authorised(_ sequence: UInt64) -> Instruction {
        var record = payment(101, 3, 5, sequence: sequence, instructing: 1, kind: .payout)
        record.requestAuthorisation()
        return record
    }

    @Test("'pay' waits for the bank's response, and a decline is no error", arguments: [nil, Outcome.accountBlocked])
    func finalOutcome(decline: Outcome?) async throws {
        let cluster = try LoopbackCluster(nodes: 1, behaviour: .init(bankTime: .milliseconds(50), firstAnswer: decline))
        defer { try? cluster.stop() }
        #expect(try await cluster.client().pay(authorised(1)).outcome == decline ?? .accepted)
    }

    @Test("a payment that is still reserved has an unknown outcome: after the timeout, a cancellation or 'close'")
    func unknownOutcome() async throws {
        let cluster = try LoopbackCluster(nodes: 1, behaviour: .init(bankTime: nil))
        defer { try? cluster.stop() }
        let client = try cluster.client()
        let (record, cancelled) = (authorised(1), ClientError.outcomeUnknown(.cancelled))
        #expect(try await client.submit(record).outcome == .reserved)
        // If the machine is so slow that not even `reserved` arrives in time, the call times out in another way.
        while true {
            let late = await #expect(throws: ClientError.self) { try await client.pay(record, within: .seconds(1)) }
            if case .outcomeUnknown(.notFinal) = try #require(late) { break }
        }
        let submits = cluster.submits
        let (first, second) = (Task { try await client.pay(record) }, Task { try await client.pay(record) })
        while cluster.submits < submits + 2 { await Task.yield() }
        first.cancel()
        await #expect(throws: cancelled) { try await first.value }
        client.close()
        await #expect(throws: cancelled) { try await second.value }
        await #expect(throws: cancelled) { try await client.windows() }
    }

    @Test("a slow reader of events leaves them with the node, and gets all of them later")
    func backpressure() async throws {
        let frames = 400
        let cluster = try LoopbackCluster(nodes: 1, shards: 1, behaviour: .init(backlog: frames))
        defer { try? cluster.stop() }
        let client = try cluster.client()
        var batches = client.events().makeAsyncIterator()
        _ = try await batches.next()
        // Longer than the silence after which the client leaves a node.
        try await Task.sleep(for: .seconds(4))
        #expect(try cluster.unsentBytes() > frames / 2 * FeedFrame.maximumLines * PaymentNotification.size)
        for _ in 1..<frames { #expect(try await batches.next()?.events.count == FeedFrame.maximumLines) }
        #expect(try await batches.next()?.events.isEmpty == true, "nothing comes twice")
        client.close()
        #expect(try await batches.next() == nil)
    }

    @Test("an event loop that has ended gets no more work")
    func closeWhileConnecting() async {
        await #expect(processExitsWith: .success) {
            // With this setting such work ends the process. Without it, NIO only prints an error.
            setenv("SWIFTNIO_STRICT", "true", 1)
            try SuanpanClientTests.closeAtOnce()
        }
    }

    /// Begins to connect to nodes that are gone, and ends the event loop at the same moment.
    private static func closeAtOnce() throws {
        let cluster = try LoopbackCluster()
        let topology = cluster.topology
        let identity = ClientIdentity(credentials: try cluster.credentials([.participant(ParticipantID(1))]))
        try cluster.stop()
        for _ in 1...5 {
            let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
            let loop = group.next()
            try loop.submit {
                let owner = Nobody()
                let driver = try ClientDriver(
                    loop: loop, topology: topology, identities: Array(repeating: identity, count: 10),
                    configuration: ClientConfiguration(), owner: owner)
                driver.start()
                driver.close()
            }.wait()
            try group.syncShutdownGracefully()
            // Work that is late comes within this time.
            usleep(20_000)
        }
    }

    @Test("timers that fire although they were cancelled leave one timer behind")
    func oneTimer() throws {
        let cluster = try LoopbackCluster()
        let identity = ClientIdentity(credentials: try cluster.credentials([.participant(ParticipantID(1))]))
        try cluster.stop()
        let loop = EmbeddedEventLoop()
        let owner = TickCounter()
        var configuration = ClientConfiguration()
        configuration.keepAllConnected = false
        let driver = try ClientDriver(
            loop: loop, topology: cluster.topology, identities: [identity], configuration: configuration, owner: owner)
        driver.start()
        for _ in 1...50 { driver.handleScheduledCallback(eventLoop: loop) }
        owner.ticks = 0
        // The shortest pause between two ticks.
        loop.advanceTime(by: .microseconds(200))
        #expect(owner.ticks == 1)
        driver.close()
        try loop.syncShutdownGracefully()
    }

    /// Wants ticks as often as possible, and counts them.
    private final class TickCounter: ClientDriverOwner {
        var ticks = 0
        let tickInterval: MonotonicTime.Span? = MonotonicTime.Span(nanoseconds: 0)
        func driver(_ driver: ClientDriver, ended output: ClientOutput) {}
        func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) { ticks += isTick ? 1 : 0 }
    }

    /// Wants nothing from its driver.
    private final class Nobody: ClientDriverOwner {
        func driver(_ driver: ClientDriver, ended output: ClientOutput) {}
        func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {}
    }
}

extension LoopbackCluster {
    /// A client of participant 1.
    func client(timeout: Duration = .seconds(600)) throws -> SuanpanClient {
        let identity = ClientIdentity(credentials: try credentials([.participant(ParticipantID(1))]))
        return try SuanpanClient(topology: topology, identities: [identity], timeout: timeout)
    }
}
