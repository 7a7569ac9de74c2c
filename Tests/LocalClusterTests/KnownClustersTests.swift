import ClearingModel
import Foundation
import LocalCluster
import Testing

/// Several clusters on one machine, without their processes. Real ones are in ClusterTests.
@Suite(.serialized) struct KnownClustersTests {
    private let temporary: TemporaryDirectory

    init() throws { temporary = try TemporaryDirectory() }

    /// Makes a cluster of one node.
    private func make(_ name: String) throws -> Launcher {
        var launcher = Launcher(workspace: Workspace(path: "\(temporary.path)/\(name)")) { path, _, _ in
            try Data().write(to: URL(fileURLWithPath: path + "/identity"))
        } progress: { _ in
        }
        launcher.binary = temporary.program("node.sh", "#!/bin/sh\nexec sleep 60\n")
        let plan = try TopologyPlan(nodes: 1, shards: 1, replicas: 1)
        try launcher.create(Launcher.Request(plan: plan, participants: 0))
        return launcher
    }

    private func known() -> [String] {
        KnownClusters.all.map(\.root).filter { $0.contains(temporary.path) }.map { String($0.suffix(1)) }
    }

    @Test func aNewClusterLeavesThePortsOfAStoppedOneAlone() throws {
        let launchers = try ["a", "b"].map { try make($0) }
        let ports = try launchers.map { try $0.workspace.state().nodes[0] }.flatMap { [$0.port, $0.admin] }
        #expect(Set(ports).count == 4, "\(ports)")
        #expect(known() == ["a", "b"])
        try launchers[0].purge()
        #expect(known() == ["b"])
    }

    /// Their ports must not depend on the machine on which somebody has made their files.
    @Test func nodesOnOtherMachinesHaveTheUsualPorts() throws {
        let here = try make("a")
        let workspace = Workspace(path: "\(temporary.path)/b")
        let launcher = Launcher(workspace: workspace, format: { _, _, _ in }, progress: { _ in })
        var plan = try TopologyPlan(nodes: 1, shards: 1, replicas: 1)
        plan.nodes[0].address = "192.0.2.1"
        try launcher.create(Launcher.Request(plan: plan, participants: 0), isForHere: false)
        let node = try workspace.topology().nodes[0]
        #expect(node.port == 7_401 && node.adminPort == 7_411)
        try launcher.purge()
        try here.purge()
    }

    @Test func aStoppedClusterTakesNewPorts() throws {
        let (launcher, other) = (try make("a"), try make("b"))
        let base = try other.workspace.state().nodes[0].port - 1
        try other.purge()
        let error = #expect(throws: LaunchError.self) { try launcher.changePorts(base: 80) }
        #expect(error?.exitCode == 64)
        try launcher.changePorts(base: base)
        try launcher.start(foreground: false)
        let node = try launcher.workspace.state().nodes[0]
        #expect(node.port == base + 1 && node.admin == base + 11)
        #expect(try launcher.workspace.topology().nodes[0].port == node.port)
        #expect(try launcher.down())
    }
}
