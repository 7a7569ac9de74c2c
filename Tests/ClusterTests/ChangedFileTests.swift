import Foundation
import Testing

/// Files that somebody has changed, removed, or replaced with an older copy.
extension RealProcesses {
    @Test func aChangedPinPaysNobodyTwice() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        let payment = Payment(sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        let original = cluster.text("topology.yaml")
        let pin = try #require(original.firstMatch(of: /participant: 17, shard: ([12])/))
        let other = pin.1 == "1" ? 2 : 1
        try cluster.put("topology.yaml", original.replacing(pin.0, with: "participant: 17, shard: \(other)"))
        func expectRefusal(_ arguments: [String]) throws {
            let refused = try cluster.run(arguments)
            #expect(refused.code == 78 && refused.error.contains("'pins'"), "\(refused)")
        }
        for command in [["pay"] + payment.arguments, ["participants", "position", "17"], ["audit"]] {
            try expectRefusal(command)
        }
        try cluster.down()
        try expectRefusal(["cluster", "up", "--detach"])
        #expect(cluster.processes.isEmpty)

        try FileManager.default.removeItem(atPath: "\(cluster.path)/topology.yaml")
        try cluster.upAgain()
        #expect(try cluster.submit(payment).json["status"] as? String == "duplicate")
    }

    @Test func anOlderRevocationListIsRefused() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let older = cluster.text("certificates/revoked.pem")
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-2"])
        try cluster.put("certificates/revoked.pem", older)
        let node = try cluster.node(1)
        kill(try #require(node.pid), SIGHUP)
        try eventually("the node refuses the list") {
            try cluster.report(of: node)?.certificates?.error?.contains("older than the one in use") == true
        }
        try cluster.down()
        let refused = try cluster.run("cluster", "up", "--detach")
        #expect(refused.code == 78 && refused.error.contains("older than the one in use"), "\(refused)")
        try cluster.put("certificates/revoked.pem", cluster.text("node-1/data/last-revoked.pem"))
        try cluster.upAgain()
    }

    @Test func theCentralBankKeepsItsBooks() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let (name, fund) = ("central-bank.json", ["participants", "fund", "17", "3.00"])
        try cluster.mustRun(fund)
        let (older, olderRevision) = (cluster.text(name), cluster.text("central-bank.revision"))
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["settle"])
        let newest = cluster.text(name)
        func expectRefusal(_ text: String, of commands: [String]...) throws {
            for command in commands {
                let refused = try cluster.run(command)
                #expect(refused.code == 78 && refused.error.contains(text), "\(refused)")
            }
        }
        try FileManager.default.removeItem(atPath: "\(cluster.path)/\(name)")
        try expectRefusal("is missing", of: ["simulate", "central-bank"], ["participants", "withdraw", "17", "1.00"])
        try cluster.put(name, newest.replacing(cluster.clusterID, with: String(repeating: "0", count: 32)))
        try expectRefusal("belongs to cluster", of: fund)
        try cluster.put(name, older)
        try expectRefusal("older copy", of: fund)
        try cluster.put("central-bank.revision", olderRevision)
        try expectRefusal("lacks window 1", of: fund)
        try cluster.put(name, newest)
        try cluster.mustRun(fund)
        for file in [name, "central-bank.revision"] {
            try FileManager.default.removeItem(atPath: "\(cluster.path)/\(file)")
        }
        try expectRefusal("is lost or damaged", of: fund)
    }
}

extension LocalCluster {
    /// Replaces a file of the cluster's directory.
    func put(_ name: String, _ text: String) throws {
        try text.write(toFile: "\(path)/\(name)", atomically: true, encoding: .utf8)
    }
}
