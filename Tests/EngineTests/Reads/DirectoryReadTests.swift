import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("A read of the directory")
struct DirectoryReadTests {
    @Test("is refused by a leader that does not know it is deposed", arguments: [3, 5])
    func deposedLeader(nodes: Int) throws {
        let connection = try DirectoryConnection(nodes: nodes)
        let successor = try connection.depose()
        _ = try connection.perform(DirectoryChangeRequest(changes: [.merchant(merchant(5_001))]), at: successor)
        #expect(try connection.perform(WindowRequest(.cutOff(WindowID(2))), at: successor).result == .done)
        var reads = DirectoryListRequest.Subject.allCases.map { connection.send(DirectoryListRequest($0)) }
        reads.append(connection.send(WindowRequest()))
        // The old leader would say that window 3 is not the next one.
        reads.append(connection.send(WindowRequest(.cutOff(WindowID(3)))))
        connection.cluster.run(milliseconds: 2_000)
        #expect(reads.allSatisfy { connection.client.refusals[$0]?.code == .notLeader })
        let found = try #require(connection.cluster.machine(connection.leader).engine).inspectResources()
        #expect(found.reads == 0 && found.connectionRequests == 0 && found.connectionBytes == 0)
    }

    @Test("by a new settlement agent is not turned away for good by a deposed leader")
    func newAgent() throws {
        let agent = Participant(id: ParticipantID(900), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        let connection = try DirectoryConnection(as: .participant(agent.id))
        _ = try connection.perform(DirectoryChangeRequest(changes: [.participant(agent)]), at: connection.depose())
        let request = connection.send(WindowRequest(.settled(WindowID(1), digest: 1)))
        connection.cluster.run(milliseconds: 2_000)
        #expect(connection.client.refusals[request]?.code == .notLeader)
    }

    @Test("is not needed for the views of one node, which need no quorum")
    func withoutQuorum() throws {
        let connection = try DirectoryConnection()
        for machine in connection.cluster.machines where machine.node != connection.leader {
            connection.cluster.kill(machine.node)
        }
        connection.cluster.run(milliseconds: 2_000)
        #expect(try connection.reply(to: ClusterRequest()).map.topology.nodes.count == 3)
        #expect(try connection.reply(to: CensusRequest(to: .node(connection.leader))).map.topology.nodes.count == 3)
    }

    @Test("gets few large pages at a time, although one round of ReadIndex confirms all requests")
    func largeReplies() throws {
        let connection = try DirectoryConnection(as: .participant(ParticipantID(1)))
        connection.scenario.change((1...1_000).map { .merchant(merchant($0)) })
        let requests = (0..<200).map { _ in connection.send(DirectoryListRequest(.merchants)) }
        connection.cluster.settle()
        let pages = connection.client.frames.filter { $0.0.type == .directoryListReply }.map(\.0.length)
        // The first request begins a round of its own, and all others share the second one.
        let page = try #require(pages.first)
        #expect(pages.reduce(0, +) < 2 * (Limits.largeReplyBytes + page))
        #expect(connection.client.refusals.values.count { $0.code == .overloaded } == requests.count - pages.count)
        #expect(try connection.reply(to: DirectoryListRequest(.merchants)).items.count == 1_000)
    }

    @Test("of one item is not refused behind a large page, but has a limit too")
    func lookUps() throws {
        let connection = try DirectoryConnection(as: .participant(ParticipantID(1)))
        let name = String(repeating: "x", count: Limits.merchantName)
        connection.scenario.change((1...1_000).map { .merchant(merchant($0, name: name)) })
        for _ in 0..<3 { connection.send(DirectoryListRequest(.merchants)) }
        let lookUps = (0..<30_000).map { _ in connection.send(DirectoryListRequest(.merchants, maximumItems: 1)) }
        connection.cluster.settle()
        let refusals = connection.client.refusals
        #expect(refusals[3]?.code == .overloaded && lookUps.prefix(1_000).allSatisfy { refusals[$0] == nil })
        #expect(refusals[lookUps[29_999]]?.code == .overloaded)
    }
}
