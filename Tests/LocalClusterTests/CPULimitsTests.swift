import ClearingModel
import Foundation
import LocalCluster
import Testing

/// Real control groups around a stand-in for the node. ClusterTests measures how much time a real node gets.
struct CPULimitsTests {
    private let temporary: TemporaryDirectory
    private let workspace: Workspace
    private let one = NodeID(1)

    init() throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: temporary.path + "/cluster")
    }

    /// A new cluster with one node. The first thing that the node does is to write down its groups.
    private func cluster() throws -> Launcher {
        var launcher = Launcher(workspace: workspace) { path, _, _ in
            try Data().write(to: URL(fileURLWithPath: path + "/identity"))
        } progress: { _ in
        }
        let script = """
            #!/bin/sh
            cat /proc/self/cgroup > \(temporary.path)/groups.new
            mv \(temporary.path)/groups.new \(temporary.path)/groups
            exec sleep 60

            """
        launcher.binary = temporary.program("node.sh", script)
        let plan = try TopologyPlan(nodes: 1, shards: 1, replicas: 1)
        try launcher.create(Launcher.Request(plan: plan, participants: 0))
        return launcher
    }

    /// Starts the node, and returns its groups at its first moment.
    private func start(_ launcher: Launcher) throws -> String {
        try? FileManager.default.removeItem(atPath: "\(temporary.path)/groups")
        try launcher.startNode(one, foreground: false)
        let groups = Deadline(seconds: 10).await(every: 5) { temporary.read("groups") }
        return try #require(groups)
    }

    /// The groups of the node now.
    private func groups() throws -> String {
        let process = try #require(try workspace.state().node(one)?.process)
        return try #require(FileStore.read("/proc/\(process.pid)/cgroup"))
    }

    @Test(.enabled(if: (try? CPULimits.check(cpus: 0.5)) != nil, "only root can limit the CPU"))
    func aNodeIsInItsGroupFromItsFirstMoment() throws {
        let launcher = try cluster()
        let id = try workspace.state().cluster
        let machine = try #require(CPUCgroups.ofThisMachine)
        let folder = "\(machine.top)/suanpan-\(id)"
        let group = "/suanpan-\(id)/node-1\n"

        #expect(try !start(launcher).contains(group))
        try launcher.limitCPU(cpus: 0.5)
        #expect(try groups().contains(group), "a running node moves")
        #expect(try workspace.status(workspace.topology()).cpuLimit?.cpus == 0.5)
        _ = try launcher.kill([one])
        #expect(try start(launcher).contains(group))

        try workspace.removeCPULimits()
        #expect(try !groups().contains(group), "the node goes on without a limit")
        #expect(try workspace.state().cpus == nil)
        #expect(!FileManager.default.fileExists(atPath: folder))

        // The shares end with the cluster.
        try launcher.limitCPU(cpus: 0.2)
        #expect(FileManager.default.fileExists(atPath: folder))
        #expect(try launcher.down())
        #expect(try workspace.state().cpus == nil)
        #expect(!FileManager.default.fileExists(atPath: folder))
    }
}
