import ClearingModel
import Client
import Glibc
import NIOCore
import NIOPosix
import SuanpanClient
import TLS
import TestKit
import Testing
import Wire

@Suite("The client for commands", .serialized)
struct SuanpanClientTests {
    @Test("payments, queries, orders and refusals")
    func calls() throws {
        let cluster = try LoopbackCluster(behaviour: .init(refusing: 2))
        defer { try? cluster.stop() }
        let client = try SuanpanClient(
            topology: cluster.topology, credentials: try cluster.credentials([.participant(ParticipantID(1))]),
            timeoutSeconds: 5)
        defer { client.close() }
        let instructions = (1...40).map {
            payment(UInt32(100 + $0), 3, 5, sequence: UInt64($0), instructing: 1, kind: .payout)
        }
        let completions = try client.submit(instructions)
        #expect(completions.map(\.id) == instructions.map(\.id))
        for completion in completions {
            guard case .decided(let decision) = completion.result else { return #expect(Bool(false), "\(completion)") }
            #expect(decision.outcome == .accepted)
        }
        let operation = try client.operate(.recoverShard(ShardID(1)), at: .node(NodeID(1)))
        #expect(operation == OperateReply(.started, message: "as requested"))
        let changes = (1...2_500).map { DirectoryChange.participant(bank(UInt32($0), netDebitCap: 1)) }
        let change = try client.change(changes)
        #expect(change.applied == 1_000 && change.reply.failures.map(\.change) == [1_001], "nothing follows a refusal")
        do {
            _ = try client.position(of: ParticipantID(1))
            #expect(Bool(false))
        } catch let error as ClientError {
            guard case .refused(let refusal) = error else { return #expect(Bool(false), "\(error)") }
            #expect(refusal.code == .unauthorised)
        }
    }

    @Test("a query goes to each id's shard, and keeps the order of the ids")
    func query() throws {
        let cluster = try LoopbackCluster(nodes: 1)
        defer { try? cluster.stop() }
        let client = try SuanpanClient(
            topology: cluster.topology, credentials: try cluster.credentials([.participant(ParticipantID(1))]))
        defer { client.close() }
        let ids = (1...30).map {
            TransactionID(
                debtor: ParticipantID(UInt32($0)), instructing: ParticipantID(1), day: BusinessDay(1), sequence: 1)
        }
        let answers = try client.query(ids)
        #expect(answers.count == 30)
        for (id, answer) in zip(ids, answers) {
            #expect(answer.status == .notFound && answer.shard == cluster.topology.slots.route(id))
        }
    }

    @Test("nobody there: no reply within the time given, with the reason")
    func nobody() throws {
        let cluster = try LoopbackCluster(nodes: 1)
        let credentials = try cluster.credentials([.participant(ParticipantID(1))])
        try cluster.stop()
        let client = try SuanpanClient(topology: cluster.topology, credentials: credentials, timeoutSeconds: 0.3)
        defer { client.close() }
        let error = #expect(throws: ClientError.self) { try client.cluster(node: NodeID(1)) }
        #expect(error.map { "\($0)" } == "refused: no reply from node 1")
    }

    @Test("after a refusal by the node or by the client, the certificate is loaded again", arguments: [true, false])
    func renewal(refusedByNode: Bool) throws {
        let cluster = try LoopbackCluster(nodes: 1)
        defer { try? cluster.stop() }
        let roles = [CertificateHolder.participant(ParticipantID(1))]
        let old = try CertificateAuthority(name: "old", validity: LoopbackCluster.validity)
        let issued = try old.issue(roles, cluster: LoopbackCluster.id, validity: LoopbackCluster.validity)
        let outdated = TLSCredentials(authority: refusedByNode ? cluster.authority : old, issued: issued)
        let renewed = try cluster.credentials(roles)
        let client = try SuanpanClient(
            topology: cluster.topology, identities: [ClientIdentity(credentials: outdated, renew: { renewed })],
            timeoutSeconds: 5)
        defer { client.close() }
        let id = TransactionID(
            debtor: ParticipantID(2), instructing: ParticipantID(1), day: BusinessDay(1), sequence: 1)
        #expect(try client.query([id])[0].status == .notFound)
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

    /// Wants nothing from its driver.
    private final class Nobody: ClientDriverOwner {
        func driver(_ driver: ClientDriver, ended output: ClientOutput) {}
        func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {}
    }
}
