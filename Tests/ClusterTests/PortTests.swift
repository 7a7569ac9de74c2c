import Foundation
import Testing

/// Several clusters on one machine, and clusters that are made without a start.
extension RealProcesses {
    @Test func twoClustersMadeOneAfterTheOther() throws {
        let first = try LocalCluster.small()
        defer { first.end() }
        try first.down()
        let second = try LocalCluster.small()
        defer { second.end() }
        try first.upAgain()
        #expect(try first.node(1).listener.port != second.node(1).listener.port)
        let list = try first.launch([LocalCluster.binary(), "cluster", "list"]).wait()
        let lines = list.out.split(separator: "\n")
        for cluster in [first, second] {
            #expect(lines.contains { $0.hasPrefix("1/1 ") && $0.hasSuffix(" \(cluster.directory)") }, "\(list)")
        }
        let json = try first.launch([LocalCluster.binary(), "cluster", "list", "--json"]).wait()
        #expect(json.out.contains("\"running\":1,\"workspace\":\"\(first.directory)\"}"), "\(json)")

        // A cluster that this program cannot read may still hold its ports.
        try second.down()
        try #"{"version": 99}"#.write(toFile: "\(second.directory)/cluster.json", atomically: true, encoding: .utf8)
        let other = try first.launch([LocalCluster.binary(), "cluster", "list"]).wait()
        #expect(other.error.contains("not listed: \(second.directory)/cluster.json has version 99"), "\(other)")
    }

    /// Ctrl-C removes a new cluster. A cluster that only gets new ports has payments, and must stay.
    @Test func anInterruptedStartWithNewPortsKeepsThePayments() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        let payment = Payment(sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        try cluster.down()
        // The nodes cannot reach each other, so the start waits for a leader.
        let links = [(1, 2), (1, 3), (2, 3)]
        for (a, b) in links { try cluster.cut(a, b) }
        let up = try cluster.start("cluster", "up", "--ports", "7000")
        try eventually("a node at its new port") { cluster.log(of: 3).contains(":7003 ") }
        up.signal(SIGINT)
        let interrupted = try up.wait()
        #expect(interrupted.code == 130 && interrupted.error.contains("stopped again"), "\(interrupted)")
        for (a, b) in links { try cluster.cut(a, b, false) }
        try cluster.upAgain()
        #expect(try cluster.submit(payment).json["status"] as? String == "duplicate")
    }

    @Test func aClusterThatCannotBeRememberedStarts() throws {
        // The command knows no stopped cluster. In the network of the other tests, it could take the ports of one.
        let cluster = try LocalCluster(ownNetwork: true)
        defer { cluster.end() }
        let program = ["env", "XDG_STATE_HOME=/proc/none", try LocalCluster.binary(), "cluster"]
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "0"]
        let up = try cluster.launch(program + ["up", "--detach", "--dir", cluster.directory] + flags).wait()
        #expect(up.code == 0, "\(up)")
    }

    @Test func filesForOtherMachines() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        // TEST-NET-2 (RFC 5737): nobody's.
        let nodes = zip(1...3, ["198.51.100.1", "198.51.100.2", "node-3"]).map {
            "  - {id: \($0), city: Beijing, dataCentre: A, address: \($1)}\n"
        }
        let text = "version: 1\nshards: 2\nreplicas: 3\nnodes:\n" + nodes.joined()
        let file = try cluster.file("topology.yaml", text)
        let checked = try Outcome(of: [LocalCluster.binary(), "cluster", "create", "--dry-run", "--topology", file])
        #expect(checked.code == 0 && checked.out.contains("node-3"), "\(checked)")
        #expect(checked.error.contains("3 nodes in one data centre"), "\(checked)")
        let up = try cluster.run("cluster", "up", "--topology", file, "--participants", "0")
        #expect(up.code == 78 && up.error.contains("cluster create"), "\(up)")
        #expect(up.error.contains("198.51.100.1 of node 1, 198.51.100.2 of node 2, node-3 of node 3"), "\(up)")
        #expect(!FileManager.default.fileExists(atPath: cluster.path), "neither command makes anything")

        let created = try cluster.run("cluster", "create", "--topology", file, "--participants", "0")
        #expect(created.code == 0 && created.out.contains("docs/operating/deployment.md"), "\(created)")
        #expect(created.error.contains("3 nodes in one data centre"), "\(created)")
        for name in ["topology.yaml", "node-3/node.yaml", "certificates/ca.pem", "certificates/node-3.key"] {
            #expect(!cluster.text(name).isEmpty, "\(name)")
        }
        // A node that started here would be the same node a second time, with an empty disk.
        for (command, node) in [(["restart", "3"], "3"), (["restart", "all"], "N"), (["down"], "N")] {
            let refused = try cluster.run(["cluster"] + command)
            let advice = "'systemctl restart suanpan-node@\(node)'"
            #expect(refused.code == 1 && refused.error.contains(advice), "\(refused)")
        }
        let status = try cluster.run("cluster", "status")
        #expect(status.code == 5 && (status.out + status.error).contains("node 3 is stopped"), "\(status)")
        #expect(cluster.processes.isEmpty)
    }

    @Test func aClusterThatWasOnlyMadeStartsLater() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "30"]
        try cluster.mustRun(["cluster", "create"] + flags)
        #expect(cluster.processes.isEmpty)
        try cluster.upAgain()
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
    }
}

extension TimedProcesses {
    /// This test runs alone. The advice names the first free ports, which the next cluster of another test would take.
    @Test func aPortOfAnotherClusterIsReportedWithARemedy() throws {
        let first = try LocalCluster.small()
        defer { first.end() }
        let second = try LocalCluster.small()
        defer { second.end() }
        try second.down()
        let taken = try first.node(1).listener.port - 1
        let refused = try second.run("cluster", "up", "--detach", "--ports", "\(taken)")
        #expect(refused.code == 78 && refused.error.contains("cluster down --dir \(first.directory)'"), "\(refused)")
        let advice = try #require(refused.error.firstMatch(of: /--ports ([0-9]+)/), "\(refused)")
        let base = try #require(UInt16(advice.1))
        try second.mustRun(["cluster", "up", "--detach", "--ports", "\(base)"])
        #expect(try second.node(1).listener.port == base + 1)
        #expect(second.text("topology.yaml").contains("port: \(base + 1)\n"))
    }
}

extension LocalCluster {
    fileprivate static func small() throws -> LocalCluster { try up(nodes: 1, shards: 1, "--replicas", "1") }
}
