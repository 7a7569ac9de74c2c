import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Merchants")
struct MerchantTests {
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
