import SuanpanClearingModel
import SuanpanGrowth
import SuanpanWire
import Testing

@Suite("Cluster versions")
struct UpgradeTests {
    private let next = ClusterVersion.highest.next

    @Test("an upgrade names every node that is silent or too old")
    func notReady() throws {
        let map = ClusterMap(try topology(), bootstrapID: 1)
        var census = Census(map: map, reports: map.incarnations.map { NodeReport(replica: $0, mapNumber: 1) })
        for position in census.reports.indices { census.reports[position].highestVersion = next }
        let upgraded = try census.checked(.upgrade(next))
        #expect(upgraded.requiredVersion == next && upgraded.activeVersion == .highest)
        #expect(try Census(map: upgraded, reports: []).checked(.upgrade(.first)).requiredVersion == next)

        census.reports[1].highestVersion = .highest
        census.reports.removeFirst()
        let text = #expect(throws: MapEditError.self) { try census.checked(.upgrade(next)) }?.description ?? ""
        #expect(
            text.contains("node 1 does not report")
                && text.contains("node 2 knows only version \(ClusterVersion.highest)"), "\(text)")
        #expect(!text.contains("node 3"))
    }

    @Test("a restore refuses a program that lacks the backup's version", arguments: [nil, NodeID(2)])
    func oldProgram(of node: NodeID?) throws {
        var map = ClusterMap(try topology(), bootstrapID: 1)
        if node == nil { map.requiredVersion = next }
        var recovery = DisasterRecovery(
            nodes: map.topology.nodes, lost: [], backup: .init(map: map, ends: []), recorded: .zero, number: 8,
            now: .zero)
        while case .send(let request, _) = recovery.step {
            var reply = RecoveryReply(ReplicaID(node: request.node, incarnation: .zero))
            reply.highestVersion = request.node == node ? .zero : next
            recovery.heard(reply)
        }
        #expect(recovery.step == .refused(.oldProgram(node, map.requiredVersion)))
    }
}
