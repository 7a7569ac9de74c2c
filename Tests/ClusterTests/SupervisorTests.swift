import Foundation
import Testing

/// Supervisors and commands that are killed, suspended, or run at the same time.
extension RealProcesses {
    private static let up = ["cluster", "up", "--nodes", "3", "--shards", "1", "--participants", "30"]

    @Test(arguments: [true, false])
    func nothingStaysBehindAKilledSupervisor(isDetached: Bool) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let limits = TimedProcesses.canLimitCPU ? ["--cpus", "1"] : []
        let up = Self.up + ["--card-link", "--console", "--console-port", "0"] + limits
        if isDetached { try cluster.mustRun(up + ["--detach"]) } else { _ = try cluster.upInForeground(up) }
        let payment = Payment(sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        try cluster.mustRun(["fault", "partition", "1"])
        try cluster.pause(.node(2))
        // Swift ends a thread that has been idle for five seconds. No child may end together with such a thread.
        sleep(6)
        #expect(cluster.processes.count == 9, "supervisor, nodes, banks, gateway, card link, issuer and console")
        let supervisor = try cluster.supervisor()
        let groups = ["/sys/fs/cgroup/cpu", "/sys/fs/cgroup"].map { "\($0)/suanpan-\(supervisor)" }
        #expect(groups.contains { access($0, F_OK) == 0 } == TimedProcesses.canLimitCPU)

        kill(supervisor, SIGKILL)
        try eventually("the end of all processes") { cluster.processes.isEmpty }
        try eventually("the end of all cgroups") { groups.allSatisfy { access($0, F_OK) != 0 } }
        #expect(try cluster.run("fault", "list").out == "no injected faults\n")
        try cluster.awaitHealth("down: no node is running", code: 5)
        try cluster.upAgain()
        try cluster.awaitHealth("healthy: ", code: 0)
        #expect(try cluster.submit(payment).json["status"] as? String == "duplicate")
    }

    @Test func aKilledStartLeavesNothing() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let start = try cluster.start(Self.up + ["--detach"])
        try start.awaitWhileRunning("the first node") { FileManager.default.fileExists(atPath: "\(cluster.path)/logs") }
        start.signal(SIGKILL)
        try eventually("the end of all processes") { cluster.processes.isEmpty }
        #expect(!FileManager.default.fileExists(atPath: cluster.path))
        try cluster.mustRun(Self.up + ["--detach"])
    }

    @Test func aKilledRestartLeavesNoNodeStopped() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let before = try cluster.status().nodes.map(\.pid)
        try blocking(1, of: cluster) {
            let restart = try cluster.start("cluster", "restart", "all")
            try restart.awaitWhileRunning("the stop of node 1") { restart.error.contains("node 1: stopping") }
            restart.end()
        }
        try eventually("a new process of node 1") { try ![nil, before[0]].contains(cluster.node(1).pid) }
        try cluster.awaitHealth("healthy: ", code: 0)
        #expect(try cluster.status().nodes.map(\.pid)[1...] == before[1...])
    }

    @Test func commandsAtOnce() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        func codes(_ commands: [[String]]) throws -> [Int32] {
            try commands.map { try cluster.start($0) }.map { try $0.wait(seconds: 120).code }
        }
        #expect(try codes(Array(repeating: Self.up + ["--detach"], count: 3)) == [0, 0, 0])
        #expect(cluster.processes.count == 6, "supervisor, nodes, banks and gateway")

        // Rolling restarts take turns, so a quorum always runs.
        let restarts = try (1...3).map { try cluster.start("cluster", "restart", "\($0)") }
        try eventually("the end of the restarts", seconds: 120) {
            let nodes = try cluster.status().nodes
            #expect(nodes.count { $0.pid == nil } <= 1)
            return !restarts.contains(where: \.isRunning)
        }
        #expect(try restarts.map { try $0.wait().code } == [0, 0, 0])

        let faults = ["kill", "pause", "power-off"].map { ["fault", $0, "2", "--for", "300ms"] }
        #expect(try codes(faults + [["fault", "heal"]]) == [0, 0, 0, 0])
        try cluster.awaitHealth("healthy: ", code: 0)
        #expect(try codes([["cluster", "down"], ["cluster", "down"]]) == [0, 0])
        #expect(cluster.processes.isEmpty)
    }

    @Test func aSuspendedSupervisorKeepsItsCluster() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let supervisor = try cluster.upInForeground(Self.up)
        try supervisor.suspend()
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        for command in try [["up"], ["down"], ["purge"]].map({ try cluster.start(["cluster"] + $0) }) {
            let refused = try command.wait()
            #expect(refused.code == 1 && refused.error.contains("'kill -CONT \(supervisor.pid)'"), "\(refused)")
        }
        supervisor.signal(SIGCONT)
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test(.enabled(if: geteuid() == 0, "only root can be another user"))
    func anotherUserGetsNoReply() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let script = """
            import os, socket, sys
            folder = os.stat(sys.argv[1])
            os.setuid(int(sys.argv[2]))
            connection = socket.socket(socket.AF_UNIX)
            connection.connect(f"\\0suanpan-{folder.st_dev}-{folder.st_ino}")
            print(len(connection.recv(1)))
            """
        for (user, bytes) in [("0", "1\n"), ("65534", "0\n")] {
            let outcome = try cluster.launch(["python3", "-c", script, cluster.directory, user]).wait()
            #expect(outcome.out == bytes, "\(outcome)")
        }
    }
}

extension LocalCluster {
    /// The process id of the supervisor: the parent of the first node that runs.
    func supervisor() throws -> pid_t {
        let node = try #require(try status().nodes.compactMap(\.pid).first)
        let status = String(
            decoding: FileManager.default.contents(atPath: "/proc/\(node)/status") ?? Data(), as: UTF8.self)
        return try #require(status.firstMatch(of: /PPid:\s+([0-9]+)/).flatMap { pid_t($0.1) })
    }
}
