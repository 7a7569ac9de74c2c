import Foundation
import Testing

/// Nodes that come and go.
extension RealProcesses {
    @Test func threeNodesBecomeSixAndThenThreeOthers() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let subscriber = try cluster.start("payment", "subscribe", "all", "--from", "start", "--json")
        let old = Payment(sequence: 1)
        let first = try cluster.submit(old)
        let load = try Load(cluster, rate: 100, seconds: 600)
        try load.awaitSecond(1)

        let preview = try cluster.mustRun(["admin", "add-node", "--count", "3", "--dry-run"])
        #expect(preview.out.contains("3 moves") && cluster.text("node-4/node.yaml").isEmpty, "\(preview)")
        let added = try cluster.start("admin", "add-node", "--count", "3", "--json").wait(seconds: 120)
        try #require(added.code == 0 && added.json["added"] as? [Int] == [4, 5, 6], "\(added)")
        let left = try cluster.start("admin", "decommission", "1,2", "3").wait(seconds: 120)
        try #require(left.code == 0 && left.out.contains("node-3/data"), "\(left)")
        try cluster.mustRun(["cluster", "status", "--wait", "30s"])
        let status = try cluster.status()
        #expect(status.nodes.map(\.id) == [4, 5, 6] && Set(status.nodes.map(\.city)).count == 3)
        #expect(!cluster.text("topology.yaml").contains("- id: 1\n"))

        // The load and the subscriber began when only the first nodes existed.
        try load.awaitMore()
        load.interrupt()
        let loaded = try load.finish()
        #expect(loaded.json["unknown"] as? Int == 0, "\(loaded)")
        let again = try cluster.submit(old)
        #expect(again.json["status"] as? String == "duplicate", "\(again)")
        #expect(again.json["index"] as? Int == first.json["index"] as? Int)
        var audit = again
        try eventually("a valid audit of journal and notifications") {
            let notifications = try cluster.file("notifications.json", subscriber.out)
            audit = try cluster.run("audit", "--journal", load.journal, "--notifications", notifications, "--json")
            return audit.json["missingNotifications"] as? Int == 0
        }
        #expect(audit.code == 0 && audit.json["verdict"] as? String == "valid", "\(audit)")

        subscriber.signal(SIGINT)
        _ = try subscriber.wait()
        #expect(cluster.processes.count == 4, "the supervisor and three nodes")
        try cluster.down()
        try cluster.upAgain()
        #expect(try cluster.status().nodes.map(\.id) == [4, 5, 6])
        try cluster.down()
        try cluster.mustRun(["cluster", "purge"])
        #expect(!FileManager.default.fileExists(atPath: cluster.path))
    }

    @Test func badChangesAreRefusedAndADeadNodeIsReplaced() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        func expectRefusal(_ reason: String, _ outcome: Outcome, sourceLocation: SourceLocation = #_sourceLocation) {
            let isRefused = outcome.failure == .mapChangeRefused && outcome.error.contains(reason)
            #expect(isRefused, "\(outcome)", sourceLocation: sourceLocation)
            let isClean = (cluster.text("node-4/node.yaml") + cluster.text("certificates/node-4.pem")).isEmpty
            #expect(isClean && cluster.processes.count == 4, sourceLocation: sourceLocation)
        }
        func add(_ flags: String...) throws -> Outcome { try cluster.run(["admin", "add-node"] + flags) }
        expectRefusal("node 2 exists", try add("--id", "2"))
        expectRefusal("does not reply", try add("--address", "127.77.9.9:9"))
        expectRefusal("too few connected nodes", try cluster.run("admin", "decommission", "3"))
        expectRefusal("there is no node 7", try cluster.run("admin", "decommission", "7"))

        let other = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { other.end() }
        expectRefusal("node 4 cannot be used", try add("--address", other.node(1).address))
        other.end()

        let second = try cluster.holding("certificates/lock") {
            let second = try cluster.start("admin", "add-node")
            try second.awaitWhileRunning("the preview") { second.out.contains("new") }
            try cluster.mustRun(["admin", "dead-after", "1h"])
            return second
        }
        expectRefusal("another operator", try second.wait())

        // A spare that somebody else starts, in the city of node 3.
        let (city, port) = (try cluster.node(3).city, try cluster.node(3).listener.port)
        let flags = ["--address", "127.77.9.1:\(port + 4)", "--city", city, "--no-rebalance"]
        let prepared = try cluster.mustRun(["admin", "add-node", "--prepare"] + flags)
        #expect(prepared.out.contains("suanpan admin add-node --id 4"), "\(prepared)")
        _ = try cluster.launch([LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-4/node.yaml"])
        try eventually("the spare is added") { try cluster.run(["admin", "add-node"] + flags).code == 0 }
        let crowded = try cluster.run("admin", "decommission", "1")
        #expect(crowded.code == 1 && crowded.error.contains("fewer cities"), "\(crowded)")

        // Ctrl-C ends only the command.
        try cluster.kill(.node(3))
        let rebalance = try cluster.start("admin", "rebalance")
        try rebalance.awaitWhileRunning("the blocker") { rebalance.error.contains("waits for node 3") }
        rebalance.signal(SIGINT)
        let interrupted = try rebalance.wait()
        #expect(interrupted.code == 130 && interrupted.error.contains("rebalance --cancel"), "\(interrupted)")
        try eventually("the status says why") { try cluster.run("cluster", "status").out.contains("waits for node 3") }
        #expect(try cluster.mustRun(["admin", "rebalance", "--cancel"]).out.contains("cancelled"))

        try cluster.mustRun(["admin", "dead-after", "2s"])
        let healed = try cluster.mustRun(["cluster", "status", "--wait", "50s"])
        #expect(healed.out.contains(/dead +node 3/), "\(healed)")
        try eventually("topology.yaml follows") { !cluster.text("topology.yaml").contains(/nodes: \[.*3.*\]/) }
        try cluster.mustRun(["admin", "decommission", "3"])
        #expect(try cluster.status().nodes.map(\.id) == [1, 2, 4])
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
    }
}
