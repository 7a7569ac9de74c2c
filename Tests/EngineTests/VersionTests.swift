import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanWire
import Testing

@Suite("Programs of other versions")
struct VersionTests {
    @Test("a client that speaks another protocol is refused, with the reason")
    func otherProtocol() throws {
        let cluster = EngineCluster(.sample())
        try cluster.require(cluster.allGroupsAreLed)
        let client = TestClient([.participant(ParticipantID(1))])
        var hello = Hello(cluster: cluster.topology.cluster, side: .client, name: "older")
        (hello.minimumVersion, hello.maximumVersion) = (1, 1)
        cluster.connect(client, to: NodeID(1), hello: hello)
        cluster.settle()
        let refusal = try #require(client.refusals[0])
        #expect(refusal.code == .unsupportedVersion && client.connection == nil)
        #expect(refusal.message.contains("protocol version 9, and the other one version 1"), "\(refusal)")
    }

    @Test("a node that writes other entries is refused, with the reason")
    func otherEntries() throws {
        let cluster = EngineCluster(.sample())
        try cluster.require(cluster.allGroupsAreLed)
        // A later program takes the place of node 3.
        cluster.kill(NodeID(3))
        let peer = TestPeer(ReplicaID(3), of: cluster.machine(NodeID(1)), cluster)
        peer.sendNotice(schema: 17)
        cluster.settle()
        let refusal = try #require(peer.client.refusals[0])
        #expect(refusal.code == .unsupportedVersion && peer.client.connection == nil)
        #expect(refusal.message.hasPrefix("node 3 writes entries of schema 17, and node 1 of schema 16"), "\(refusal)")
    }
}
