import Foundation
import Testing

/// A command is suspended, as with Ctrl-Z, and other commands stop and start its cluster. When the command continues,
/// it must leave that cluster alone. The locks of the cluster hold the command at the step that a test needs.
extension RealProcesses {
    private static let up = [
        "cluster", "up", "--nodes", "3", "--shards", "1", "--participants", "30", "--no-authorisation",
    ]

    /// - Parameter lock: the launcher has got Ctrl-C, and waits for this lock. With `nil`, it only watches its nodes.
    @Test(arguments: [nil, "faults.lock", "cluster.lock"])
    func aSuspendedLauncherLeavesANewerStartAlone(waitingFor lock: String?) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let launcher = try cluster.upInForeground(Self.up)
        if let lock {
            try cluster.holding(lock) {
                launcher.signal(SIGINT)
                try launcher.awaitOpening(lock)
                try launcher.suspend()
            }
        } else {
            try launcher.suspend()
        }
        try cluster.down()
        try cluster.upAgain()
        try cluster.mustRun(["cluster", "power-off", "3"])
        let nodes = try cluster.status().nodes.map(\.pid)
        let late = try hangUp(launcher)
        #expect(late.code == 0 && late.error.contains("another command has stopped the cluster"), "\(late)")
        #expect(try cluster.status().nodes.map(\.pid) == nodes && !nodes.contains(nil))
        let faults = try cluster.run("cluster", "faults")
        #expect(faults.out.contains("node 3"), "\(faults)")
    }

    /// An interrupted start removes its new cluster. But this cluster has cleared a payment meanwhile.
    @Test(arguments: ["status", "down", "kill all"])
    func aSuspendedStartKeepsAClusterThatOthersHaveUsed(lastCommand: String) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try FileManager.default.createDirectory(atPath: cluster.path, withIntermediateDirectories: false)
        let start = try cluster.holding("cluster.lock") {
            let start = try cluster.start(Self.up)
            try start.awaitOpening("cluster.lock")
            try start.suspend()
            return start
        }
        try cluster.upAgain()
        let payment = Payment(sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        _ = try cluster.run(["cluster"] + lastCommand.split(separator: " ").map(String.init))
        let nodes = try cluster.status().nodes.map(\.pid)
        let late = try hangUp(start)
        #expect(late.code == 1 && late.error.contains("another command has stopped or started"), "\(late)")
        #expect(try cluster.status().nodes.map(\.pid) == nodes)
        if nodes.contains(nil) { try cluster.upAgain() }
        #expect(try cluster.submit(payment).json["status"] as? String == "duplicate")
    }

    /// Closes the terminal of a suspended command. The command gets both signals.
    private func hangUp(_ command: Child) throws -> Outcome {
        command.signal(SIGHUP)
        command.signal(SIGCONT)
        return try command.wait()
    }
}
