import Foundation
import Testing

extension RealProcesses {
    @Test func aRehearsalChangesNothing() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (saved, temporary) = ("\(cluster.root)/saved", "\(cluster.root)/temporary")
        try #require(cluster.submit(Payment(sequence: 1, creditor: 2)).code == 0)
        try cluster.backUpOnce(into: saved)
        let files = try FileManager.default.contentsOfDirectory(atPath: saved).sorted()
        try FileManager.default.createDirectory(atPath: temporary, withIntermediateDirectories: true)
        let command = ["env", "TMPDIR=\(temporary)", try LocalCluster.binary(), "backup", "rehearse", saved, "--json"]
        let rehearsal = try cluster.launch(command).wait(seconds: 120)
        try #require(rehearsal.code == 0, "\(rehearsal)")
        #expect((rehearsal.json["audit"] as? [String: Any])?["payments"] as? Int == 1, "\(rehearsal)")
        #expect(rehearsal.json["recoveryPoint"] != nil && rehearsal.json["recoverySeconds"] != nil)
        #expect(try FileManager.default.contentsOfDirectory(atPath: saved).sorted() == files)
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary).isEmpty)
        #expect(try cluster.submit(Payment(sequence: 2, creditor: 2)).code == 0)
        #expect(!cluster.log(of: 1).contains("epoch_begins"))
    }

    @Test func theDiskOfARehearsalIsNeverTaken() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let (saved, copy) = ("\(cluster.root)/saved", "\(cluster.root)/copy")
        let (real, test) = (Payment(sequence: 1, creditor: 2), Payment(sequence: 2, creditor: 2))
        try cluster.backUpOnce(into: copy)
        try #require(cluster.submit(real).code == 0)
        try cluster.backUpOnce(into: saved)
        try cluster.down()
        try cluster.inRoot("rm -r cluster/node-*/data && cp -a cluster production")

        // Somebody rehearses by hand, with copies of the backup and of the workspace.
        try cluster.mustRun(["admin", "restore", copy, "--accept-loss"])
        try cluster.upAgain()
        try #require(cluster.submit(test).code == 0)
        let backup = try cluster.start("backup", saved)
        try backup.awaitWhileRunning("the backup's refusal") { backup.error.contains("another history") }
        backup.end()
        try cluster.down()
        try cluster.inRoot("mv cluster/node-1/data production/node-1 && rm -r cluster && mv production cluster")

        let refused = try cluster.run("admin", "restore", saved, "--accept-loss")
        #expect(refused.failure == .recoveryRefused && refused.error.contains("rehearsal"), "\(refused)")
        // A rehearsal with the real backup would have left its map there.
        try cluster.inRoot("cp -a saved used && cp copy/map-* used")
        let outlived = try cluster.run("admin", "restore", "\(cluster.root)/used", "--accept-loss")
        #expect(outlived.failure == .recoveryRefused && outlived.error.contains("rehearsal"), "\(outlived)")
        try cluster.inRoot("mv cluster/node-1/data left")
        try cluster.mustRun(["admin", "restore", saved, "--accept-loss"])
        try cluster.upAgain()
        #expect(try cluster.submit(real).json["status"] as? String == "duplicate")
        #expect(try cluster.submit(test).json["status"] as? String == "decided")

        try cluster.kill(.node(1))
        try cluster.inRoot("rm -r cluster/node-1/data && mv left cluster/node-1/data")
        let sibling = try cluster.launchNode(in: "cluster/node-1")
        try cluster.awaitSplit("runs on node 1")
        #expect(sibling.isRunning && cluster.log(of: 2).contains("another history"))
    }

    @Test func theStatusNamesNodesThatWereCalledLostAndRun() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        for node in 1...2 { try cluster.cut(node, 3) }
        try cluster.mustRun(["fault", "kill", "1,2"])
        try cluster.inRoot("for n in 1 2; do mv cluster/node-$n/data lost-$n; done; cp cluster/cluster.json before")
        try cluster.mustRun(["admin", "recover", "--accept-loss"])
        // The machines of the lost nodes know nothing of the recovery.
        try cluster.inRoot("for n in 1 2; do mv lost-$n cluster/node-$n/data; done")
        try cluster.inRoot("cp cluster/cluster.json after && mv before cluster/cluster.json")
        _ = try cluster.start("cluster", "restart", "1,2")
        try cluster.awaitSplit("2 lost")
        // The workspace of the recovery needs no node of the new epoch for that.
        try cluster.kill(.node(3))
        try cluster.inRoot("mv after cluster/cluster.json")
        try cluster.awaitSplit("2 lost")
    }

    @Test(arguments: [1, 3]) func theStatusNamesTwoMachinesOfOneNode(node: Int) throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        try cluster.kill(.node(node))
        try cluster.inRoot(
            "cp -a cluster/node-\(node) cluster/twin && sed -i 's/^listen:.*/listen: \"127.77.9.9:6001\"/; "
                + "s/^adminPort:.*/adminPort: 6002/' cluster/twin/node.yaml")
        try cluster.restart(.node(node))
        #expect(try cluster.run("cluster", "status", "--json").json["splits"] == nil)
        let twin = try cluster.launchNode(in: "cluster/twin")
        try cluster.awaitSplit("two machines run as node \(node)")
        twin.end()
        try eventually("the end of the split") { try cluster.run("cluster", "status", "--json").json["splits"] == nil }
    }
}

extension LocalCluster {
    fileprivate func backUpOnce(into target: String) throws {
        let backup = try start("backup", target)
        try backup.awaitWhileRunning("a current backup") { backup.error.contains("is current") }
        backup.end()
    }

    /// Runs a shell script in the folder above the workspace.
    fileprivate func inRoot(_ script: String) throws {
        let outcome = try launch(["sh", "-ec", "cd \"$0\"; \(script)", root]).wait()
        try #require(outcome.code == 0, "\(outcome)")
    }

    /// Starts a node of which the supervisor knows nothing.
    fileprivate func launchNode(in folder: String) throws -> Child {
        try launch([Self.binary(), "node", "--config", "\(root)/\(folder)/node.yaml"])
    }

    fileprivate func awaitSplit(_ text: String) throws {
        try eventually("a status that says '\(text)'") {
            let status = try run("cluster", "status", "--json").json
            let reasons = status["reasons"] as? [String] ?? []
            return status["health"] as? String != "healthy"
                && reasons.contains { $0.hasPrefix("the cluster is split") && $0.contains(text) }
        }
    }
}
