import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Merchants")
struct MerchantTests {
    @Test("of an acquirer that floods the directory are not logged, and those of the others are")
    func flood() throws {
        let cluster = try Scenario(nodes: 1, shards: 1).cluster
        let client = TestClient([.participant(ParticipantID(1)), .participant(ParticipantID(2))])
        cluster.connect(client, to: NodeID(1))
        func error(of one: Merchant) throws -> DirectoryError? {
            var writer = WireWriter()
            DirectoryChangeRequest(changes: [.ownMerchant(one)]).encode(request: one.id.rawValue, into: &writer)
            cluster.send(writer.bytes, from: client)
            cluster.run(milliseconds: 20)
            let reply: DirectoryChangeReply? = client.reply(to: one.id.rawValue)
            return try #require(reply).failures.first?.error
        }
        for count in 1...Limits.merchantChanges + 5 {
            let expected: DirectoryError? = count > Limits.merchantChanges ? .tooManyChanges : nil
            #expect(try error(of: merchant(1_000_000 + UInt64(count))) == expected)
        }
        #expect(try error(of: merchant(2_000_001, of: 2)) == nil)
        cluster.run(milliseconds: 1_000)
        #expect(try error(of: merchant(1_000_100)) == nil)
    }

    @Test("and profiles are shown to every participant, and the rest of the directory is not")
    func everybodyMayList() throws {
        let scenario = try Scenario()
        let cluster = scenario.cluster
        let profile = ParticipantProfile(participant: ParticipantID(1), name: "Lotus Pay");
        scenario.change([.merchant(merchant(5_001)), .profile(profile)])
        cluster.run(milliseconds: 200)
        let wallet = TestClient([.participant(ParticipantID(2))])
        cluster.connect(wallet, to: try #require(cluster.leader(of: .directory)))
        let subjects: [(request: UInt64, subject: DirectoryListRequest.Subject)] = [
            (1, .merchants), (2, .participants), (3, .permissions), (4, .profiles), (5, .blocks),
        ]
        for (request, subject) in subjects {
            var writer = WireWriter()
            DirectoryListRequest(subject).encode(request: request, into: &writer)
            cluster.send(writer.bytes, from: wallet)
        }
        cluster.run(milliseconds: 200)
        let reply: DirectoryListReply? = wallet.reply(to: 1)
        #expect(reply?.items == [.merchant(merchant(5_001))])
        #expect((wallet.reply(to: 4) as DirectoryListReply?)?.items == [.profile(profile)]);
        #expect([2, 3, 5].allSatisfy { wallet.refusals[$0]?.code == .unauthorised })
    }
}
