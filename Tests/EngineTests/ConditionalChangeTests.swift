import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

/// An operator's connection to the node that leads the directory at first.
final class DirectoryConnection {
    let scenario: Scenario
    let leader: NodeID
    let client: TestClient
    private var lastRequest: UInt64 = 0
    var cluster: EngineCluster { scenario.cluster }

    init(nodes: Int = 3, as holder: CertificateHolder = .operator("test")) throws {
        scenario = try Scenario(nodes: nodes, shards: 1)
        leader = try #require(scenario.cluster.leader(of: .directory))
        client = TestClient([holder])
        cluster.connect(client, to: leader)
        cluster.settle()
    }

    /// No loop iteration ends, so the node commits nothing before the next request. Returns the request's id.
    @discardableResult
    func send(_ request: some Request) -> UInt64 {
        lastRequest += 1
        var writer = WireWriter()
        request.encode(request: lastRequest, into: &writer)
        cluster.send(writer.bytes, from: client)
        return lastRequest
    }

    func reply<Sent: Request>(to request: Sent) throws -> Sent.Reply {
        let id = send(request)
        cluster.run(milliseconds: 20)
        return try #require(client.reply(to: id), "\(client.refusals[id] as Any)")
    }

    /// `nil` = no reply has come.
    func failures(of request: UInt64) -> [DirectoryChangeReply.Failure]? {
        (client.reply(to: request) as DirectoryChangeReply?)?.failures
    }

    /// Silences the leader's links, and lets the other nodes elect a successor while the leader stands still. So it
    /// does not know that it is deposed. Returns an operator's connection to the successor.
    func depose() throws -> TestClient {
        let old = cluster.machine(leader)
        let others = cluster.machines.map(\.node).filter { $0 != leader }
        cluster.silent = Set(others.map { [leader, $0].sorted() })
        func leads(_ node: NodeID) -> Bool {
            cluster.machine(node).engine?.groupStatuses().contains { $0.shard.isDirectory && $0.part == .leader }
                == true
        }
        try cluster.require(others.contains(where: leads))
        cluster.run(milliseconds: 10)
        try #require(leads(old.node), "the old leader must not have noticed yet")
        let successor = TestClient([.operator("test")])
        cluster.connect(successor, to: try #require(others.first(where: leads)))
        return successor
    }

    /// Sends a request to the successor, and lets it commit. No time passes.
    func perform<Sent: Request>(_ request: Sent, at successor: TestClient) throws -> Sent.Reply {
        lastRequest += 1
        var writer = WireWriter()
        request.encode(request: lastRequest, into: &writer)
        cluster.send(writer.bytes, from: successor)
        cluster.settle()
        return try #require(successor.reply(to: lastRequest))
    }
}

@Suite("A conditional change of the directory")
struct ConditionalChangeTests {
    private let active = DirectoryChange.participant(bank(7))
    private let suspended = DirectoryChange.participant(bank(7, status: .suspended))
    private let capped = DirectoryChange.participant(bank(7, netDebitCap: 5))

    private func change(_ read: DirectoryChange?, to new: DirectoryChange) -> ConditionalChangeRequest {
        ConditionalChangeRequest(changes: [ConditionalChange(from: read, to: new)])
    }

    private func bank7(_ connection: DirectoryConnection) throws -> DirectoryChange? {
        try connection.reply(to: DirectoryListRequest(.participants, cursor: 6, maximumItems: 1)).items.first
    }

    @Test("sees an earlier change that is logged, but not applied yet", arguments: [1, 3, 5], [false, true])
    func waitsForEarlierChanges(nodes: Int, isFirstPlain: Bool) throws {
        let connection = try DirectoryConnection(nodes: nodes)
        let first =
            isFirstPlain
            ? connection.send(DirectoryChangeRequest(changes: [suspended]))
            : connection.send(change(active, to: suspended))
        let second = connection.send(change(active, to: capped))
        connection.cluster.run(milliseconds: 20)
        #expect(connection.failures(of: first) == [])
        #expect(connection.failures(of: second) == [.init(change: 0, error: .conflict, present: suspended)])
        #expect(try bank7(connection) == suspended)
    }

    @Test("is not overtaken by later plain writes")
    func laterChangesWaitBehind() throws {
        let connection = try DirectoryConnection()
        connection.send(DirectoryChangeRequest(changes: [.participant(bank(20))]))
        let conditional = connection.send(change(active, to: capped))
        let later = connection.send(DirectoryChangeRequest(changes: [suspended]))
        connection.cluster.run(milliseconds: 20)
        #expect(connection.failures(of: conditional) == [] && connection.failures(of: later) == [])
        #expect(try bank7(connection) == suspended)
    }

    @Test("can be repeated, and is logged each time")
    func repetition() throws {
        let connection = try DirectoryConnection()
        let first = try connection.reply(to: change(active, to: suspended))
        let second = try connection.reply(to: change(active, to: suspended))
        #expect(first.failures == [] && second.failures == [] && second.version == first.version.next)
    }

    @Test("is not acknowledged by a deposed leader, although its old item has the new value")
    func deposedLeader() throws {
        let connection = try DirectoryConnection()
        let successor = try connection.depose()
        #expect(try connection.perform(change(active, to: suspended), at: successor).failures == [])
        let logged = connection.send(change(suspended, to: active))
        let queued = connection.send(change(active, to: capped))
        connection.cluster.run(milliseconds: 2_000)
        let refusals = connection.client.refusals
        #expect(refusals[logged]?.code == .notLeader && refusals[logged]?.inDoubt == true)
        #expect(refusals[queued]?.code == .notLeader && refusals[queued]?.inDoubt == false)
    }

    @Test("takes a slot while it waits, so the queue is bounded")
    func boundedQueue() throws {
        let connection = try DirectoryConnection()
        let requests = (0..<100).map { _ in connection.send(change(active, to: active)) }
        let engine = try #require(connection.cluster.machine(connection.leader).engine)
        #expect(engine.limitFills.contains { $0 == ("directory_commands", 1) })
        connection.cluster.run(milliseconds: 50)
        #expect(requests.count { connection.failures(of: $0) == [] } == Limits.directoryCommands)
        #expect(connection.client.refusals.values.count { $0.code == .overloaded } == 100 - Limits.directoryCommands)
    }

    @Test("gets few large replies at a time, also after it has waited")
    func largeConflicts() throws {
        let connection = try DirectoryConnection()
        let name = String(repeating: "x", count: Limits.merchantName)
        connection.send(DirectoryChangeRequest(changes: (1...1_000).map { .merchant(merchant($0, name: name)) }))
        let changes = (1...1_000).map { ConditionalChange(from: nil, to: .merchant(merchant($0))) }
        let requests = (0..<5).map { _ in connection.send(ConditionalChangeRequest(changes: changes)) }
        connection.cluster.run(milliseconds: 20)
        #expect(connection.failures(of: requests[0])?.count == 1_000)
        #expect(requests.dropFirst().allSatisfy { connection.client.refusals[$0]?.code == .overloaded })
    }

    @Test("of an acquirer keeps the rules for its own merchants")
    func ownMerchant() throws {
        let connection = try DirectoryConnection(as: .participant(ParticipantID(1)))
        let open = merchant(1_000_001)
        let stopped = merchant(1_000_001, status: .suspended)
        #expect(try connection.reply(to: change(nil, to: .ownMerchant(open))).failures == [])
        connection.scenario.change([.merchant(stopped)])
        let renamed = DirectoryChange.ownMerchant(merchant(1_000_001, name: "New"))
        #expect(try connection.reply(to: change(.merchant(open), to: renamed)).failures.map(\.error) == [.conflict])
        let again = try connection.reply(to: change(.merchant(stopped), to: renamed))
        #expect(again.failures.map(\.error) == [.merchantSuspended])
    }
}
