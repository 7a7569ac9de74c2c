import Foundation
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanWorkspace
import Testing

/// Several clusters on one machine, without their processes. Real ones are in ClusterTests.
@Suite(.serialized) struct KnownClustersTests {
    private let temporary: TemporaryDirectory

    init() throws { temporary = try TemporaryDirectory() }

    /// Makes a cluster of one node.
    private func make(_ name: String, address: String? = nil) async throws -> Workspace {
        let workspace = Workspace(path: "\(temporary.path)/\(name)")
        var plan = try TopologyPlan(nodes: 1, shards: 1, replicas: 1)
        if let address { plan.nodes[0].address = address }
        try await workspace.create(NewCluster(plan: plan, participants: 0))
        return workspace
    }

    private func known() -> [String] {
        KnownClusters.all.map(\.root).filter { $0.contains(temporary.path) }.map { String($0.suffix(1)) }
    }

    @Test func aNewClusterLeavesThePortsOfTheOthersAlone() async throws {
        let first = try await make("a")
        async let second = make("b")
        async let third = make("c")
        let ports = try await [first, second, third].map { try $0.state().nodes[0] }.flatMap { [$0.port, $0.admin] }
        #expect(Set(ports).count == 6, "\(ports)")
        #expect(known() == ["a", "b", "c"])
        try await first.purge()
        #expect(known() == ["b", "c"])
    }

    /// Their ports must not depend on the machine on which somebody has made their files.
    @Test func nodesOnOtherMachinesHaveTheUsualPorts() async throws {
        _ = try await make("a")
        let node = try await make("b", address: "192.0.2.1").topology().nodes[0]
        #expect(node.port == 7_401 && node.adminPort == 7_411)
    }

    @Test func aStoppedClusterTakesNewPorts() async throws {
        let cluster = try StandInCluster()
        let workspace = cluster.workspace
        try await workspace.create(StandInCluster.new())
        // This cluster keeps the others away from its ports, but does not use them.
        let base = try await make("b").state().nodes[0].port - 1
        expectFailure(.usage) { try workspace.changePorts(base: 80) }
        try workspace.changePorts(base: base)
        try await cluster.run { _ in }
        let node = try workspace.state().nodes[0]
        #expect(node.port == base + 1 && node.admin == base + 11)
        #expect(try workspace.topology().nodes[0].port == node.port)
    }
}
