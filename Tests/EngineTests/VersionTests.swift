import SuanpanClearingModel
import SuanpanEngine
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLogTestKit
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
        (hello.minimumVersion, hello.maximumVersion) = (9, 9)
        cluster.connect(client, to: NodeID(1), hello: hello)
        cluster.settle()
        let refusal = try #require(client.refusals[0])
        #expect(refusal.code == .unsupportedVersion && client.connection == nil)
        #expect(
            refusal.message.contains("cluster version \(ClusterVersion.highest), and the other one version 9"),
            "\(refusal)")
    }

    private func upgraded(_ map: ClusterMap) -> ClusterMap {
        var map = map
        map.number += 1
        map.requiredVersion = .highest.next
        return map
    }

    @Test("a node that gets a map of a later version stops, and does not store it")
    func laterMap() throws {
        let cluster = EngineCluster(.sample())
        try cluster.require(cluster.allGroupsAreLed)
        cluster.kill(NodeID(3))
        let machine = cluster.machine(NodeID(1))
        var writer = WireWriter()
        upgraded(cluster.firstMap).encode(into: &writer)
        TestPeer(ReplicaID(3), of: machine, cluster).send(.clusterMap, writer.bytes)
        cluster.settle()
        let failure = try #require(machine.fatal)
        #expect(
            failure.isConfiguration
                && failure.text.hasPrefix("the cluster map needs cluster version \(ClusterVersion.highest.next)"))
        #expect(machine.disk.map?.versionError == nil)
    }

    @Test("a stored map of a later version is not taken for damage", arguments: [FileName.map, .epoch], [false, true])
    func laterFile(file: FileName, isActive: Bool) throws {
        let cluster = EngineCluster(.sample())
        cluster.kill(NodeID(3))
        let machine = cluster.machine(NodeID(3))
        var map = upgraded(cluster.firstMap)
        if isActive { map.activeVersion = map.requiredVersion }
        machine.disk.put(file, MapFile(map).encoded)
        let written = machine.disk.written
        machine.startsAsNewcomer = true
        cluster.start(NodeID(3))
        let failure = try #require(machine.fatal)
        #expect(
            failure.isConfiguration
                && failure.text.hasPrefix("the file '\(file)' needs cluster version \(ClusterVersion.highest.next)"))
        #expect(machine.disk.written == written)
    }
}
