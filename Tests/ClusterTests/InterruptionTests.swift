import Foundation
import Testing

/// Commands that end in the middle say what is left, and the next command continues from there.
extension RealProcesses {
    @Test func interruptedCommandsCanContinue() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let up = ["cluster", "up", "--nodes", "3", "--shards", "2", "--participants", "30"]
        /// Ends the command while it makes the cluster's files.
        func cutShort(with signal: Int32) throws -> Outcome {
            let command = try cluster.start(up)
            try eventually("the first moment of the start") { command.error.contains("certificates for") }
            command.signal(signal)
            return try command.wait()
        }
        #expect(try cutShort(with: SIGKILL).code == 128 + SIGKILL)
        try eventually("no process is left") { cluster.processes.isEmpty }
        try cluster.mustRun(["cluster", "purge"])
        try FileManager.default.createDirectory(atPath: cluster.path, withIntermediateDirectories: false)
        let interrupted = try cutShort(with: SIGINT)
        #expect(interrupted.code == 130 && cluster.processes.isEmpty, "\(interrupted)")
        #expect(interrupted.error.contains("nothing is left of the new cluster"), "\(interrupted)")
        #expect(FileManager.default.fileExists(atPath: cluster.path), "the directory was there before")
        try cluster.mustRun(up + ["--detach"])
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)

        let restart = try blocking(1, of: cluster) {
            let restart = try cluster.start("cluster", "restart", "1,2")
            try restart.awaitWhileRunning("the stop of node 1") { restart.error.contains("node 1: stopping") }
            restart.signal(SIGINT)
            // The signal must reach the supervisor before the node is back.
            usleep(500_000)
            return restart
        }
        let restarted = try restart.wait()
        let states = "node 1: started\nnot restarted: node 2\nto continue: suanpan cluster restart 2 "
        #expect(restarted.code == 130 && restarted.error.contains(states), "\(restarted)")
        try runSuggestedCommand(cluster, after: restarted)
        try eventually("all nodes run") { try cluster.status().nodes.allSatisfy { $0.state == "running" } }

        let stopped = try blocking(2, of: cluster) {
            let down = try cluster.start("cluster", "down")
            try down.awaitWhileRunning("only node 2 is left") {
                try cluster.status().nodes.filter { $0.state != "stopped" }.map(\.id) == [2]
            }
            down.signal(SIGINT)
            return try down.wait()
        }
        #expect(stopped.code == 130 && stopped.error.contains("to continue: suanpan cluster down"), "\(stopped)")
        try runSuggestedCommand(cluster, after: stopped)
        try eventually("no process is left") { cluster.processes.isEmpty }

        try cluster.expectValidAudit()
        for node in [2, 3] {
            try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data/identity")
        }
        let refused = try cluster.run("cluster", "up", "--detach")
        #expect(refused.code == 78, "\(refused)")
        #expect(refused.error.contains("running: node 1."), "\(refused)")
        for node in [2, 3] {
            #expect(refused.error.contains("node \(node) cannot start, because its file 'identity'"), "\(refused)")
        }
    }

    @Test func olderCommandsLeaveAStoppedClusterAlone() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let first = try cluster.upInForeground(
            ["cluster", "up", "--nodes", "3", "--shards", "1", "--participants", "30", "--no-authorisation"])
        let (restart, down) = try blocking(1, of: cluster) {
            let restart = try cluster.start("cluster", "restart", "all")
            try restart.awaitWhileRunning("the stop of node 1") { restart.error.contains("node 1: stopping") }
            let down = try cluster.start("cluster", "down")
            try down.awaitWhileRunning("the stop of node 2") { try cluster.node(2).state == "stopped" }
            return (restart, down)
        }
        #expect(try down.wait().code == 0)
        let restarted = try restart.wait()
        #expect(restarted.code == 69 && restarted.failure == .notRunning, "\(restarted)")
        let left = try first.wait()
        #expect(left.code == 0 && left.error.contains("another command has stopped the cluster"), "\(left)")
        #expect(cluster.processes.isEmpty)
    }

    /// Keeps a node from ending meanwhile: the node reads its certificate again, and finds a pipe that stays silent.
    func blocking<Result>(_ node: Int, of cluster: LocalCluster, _ body: () throws -> Result) throws -> Result {
        let pid = try #require(try cluster.node(node).pid)
        let path = "\(cluster.path)/certificates/node-\(node).pem"
        try #require(rename(path, path + ".kept") == 0 && mkfifo(path, 0o600) == 0)
        kill(pid, SIGHUP)
        var pipe: Int32 = -1
        try eventually("node \(node) reads its certificate") {
            pipe = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            return pipe >= 0
        }
        defer { close(pipe) }
        try #require(rename(path + ".kept", path) == 0)
        return try body()
    }

    /// Runs the command that an interrupted command has suggested.
    private func runSuggestedCommand(_ cluster: LocalCluster, after interrupted: Outcome) throws {
        let line = interrupted.error.split(separator: "\n").first { $0.hasPrefix("to continue: suanpan ") }
        let words = try #require(line, "\(interrupted)").split(separator: " ").dropFirst(3).map(String.init)
        let outcome = try cluster.launch([LocalCluster.binary()] + words).wait()
        #expect(outcome.code == 0, "\(outcome)")
    }
}
