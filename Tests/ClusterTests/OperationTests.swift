import Foundation
import SuanpanClearingModel
import Testing

/// What operators do when something is missing: a disk, a quorum, an address, descriptors.
extension RealProcesses {
    @Test func aClusterWithDataComesUpWithoutTheNodeThatLostItsDisk() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.down()
        try FileManager.default.removeItem(atPath: "\(cluster.path)/node-3/data/identity")
        let up = try cluster.start("cluster", "up")
        try eventually("the others lead") {
            guard up.isRunning else { throw Failure("\(try up.wait())") }
            guard up.error.contains("running: nodes 1, 2.") else { return false }
            return try cluster.status().shards.allSatisfy { $0.leader != nil }
        }
        #expect(up.error.contains("to a safe place; suanpan cluster restart 3"))
        let back = try cluster.run("cluster", "restart", "3", "--wipe")
        #expect(back.code == 0, "\(back)")
        up.signal(SIGINT)
        #expect(try up.wait().code == 130)
        #expect(cluster.processes.isEmpty)
    }

    @Test func aClusterIsBootstrappedOnce() throws {
        let cluster = try LocalCluster(ownNetwork: true)
        defer { cluster.end() }
        try cluster.mustRun([
            "cluster", "create", "--nodes", "3", "--shards", "1", "--participants", "0", "--gateways", "0",
        ])
        let beforeInit = cluster.text("cluster.json")
        func start(_ node: Int) throws -> Child {
            let file = "\(cluster.directory)/node-\(node)/node.yaml"
            let child = try cluster.launch([LocalCluster.binary(), "node", "--config", file])
            try child.awaitWhileRunning("the wait of node \(node)") { child.error.contains("event=node_waiting") }
            return child
        }
        func stop(_ nodes: [Child]) throws {
            for node in nodes { node.signal(SIGTERM) }
            for node in nodes { #expect(try node.wait().code == 0) }
        }
        func expectRefusal(_ text: String, code: Int32 = 1, _ command: String...) throws {
            let refused = try cluster.run(["cluster"] + command)
            #expect(refused.code == code && refused.error.contains(text), "\(refused)")
        }
        var nodes = try [1, 2].map(start)
        nodes[0].signal(SIGHUP)
        try eventually("a reload on an empty disk") { nodes[0].error.contains("event=certificates_reloaded") }
        try expectRefusal("node 3 does not reply", "init", "--timeout", "1s")
        nodes.append(try start(3))
        try cluster.mustRun(["cluster", "init"])
        try eventually("a link") { nodes.contains { $0.error.contains("event=peer_connected") } }
        #expect(try cluster.run("cluster", "init").failure == .alreadyBootstrapped)
        // The nodes know it too.
        try cluster.put("cluster.json", beforeInit)
        #expect(try cluster.run("cluster", "init").failure == .alreadyBootstrapped)

        try stop(nodes)
        for node in 1...3 { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        try expectRefusal("no node has its data any more", code: 78, "up", "--detach")
        nodes = try [1, 2, 3].map(start)
        #expect(try cluster.run("cluster", "init").failure == .alreadyBootstrapped)
        try stop(nodes)
        for node in 1...3 { #expect(cluster.text("node-\(node)/data/identity").isEmpty) }
    }

    /// A payer that takes a refusal of the retry for the outcome pays twice.
    @Test func aRefusedVoidLeavesOpenWhatBecameOfThePayment() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        try cluster.kill(.node(1))
        try cluster.kill(.node(2))
        let id = "\(Payment(sequence: 7).id)"
        let payment = ["pay"] + Payment(sequence: 7).arguments
        for arguments in [["payment", id], ["payment", "void", id], payment] {
            let outcome = try cluster.run(arguments + ["--timeout", "2s"])
            #expect(outcome.code == 2, "\(outcome)")
            #expect(outcome.out.contains("may have been accepted") && !outcome.out.contains("free"), "\(outcome)")
        }
        let found = try cluster.run("payment", id, "--timeout", "2s", "--json")
        #expect(found.code == 2 && found.json["outcome"] as? String == "unknown", "\(found)")
    }

    @Test func aFloodedPortEndsNoNode() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let entry = try cluster.node(1)
        try cluster.down()
        let command = "ulimit -n 620; exec \"$0\" node --config \"$1\""
        let node = try cluster.launch([
            "sh", "-c", command, LocalCluster.binary(), "\(cluster.directory)/node-1/node.yaml",
        ])
        try eventually("the node is healthy") { (try? HTTP.get("/healthz", port: entry.adminPort).status) == 200 }
        let flood = try (0..<150).map { _ in
            try RawSocket(connectingTo: entry.listener.address, port: entry.listener.port)
        }
        try withExtendedLifetime(flood) {
            try eventually("some are refused") { node.error.contains("event=handshake_evicted") }
            #expect(try HTTP.get("/healthz", port: entry.adminPort).status == 200)
        }
        node.signal(SIGTERM)
        #expect(try node.wait().code == 0)
    }

    /// Idle clients of one participant locked out everybody else, and commands said "no leader in the directory".
    @Test func idleClientsLockNobodyOut() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.down()
        let up = "ulimit -n 620 && exec \"$0\" cluster up --detach --dir \"$1\""
        #expect(try cluster.launch(["sh", "-c", up, LocalCluster.binary(), cluster.directory]).wait().code == 0)
        let (target, hog) = (try cluster.node(1).listener, try cluster.credentials(of: 1))
        let hello = cluster.hello(try #require(ClusterID(cluster.clusterID)))
        // More than the node's connection limit, and more than it can refuse at the same time.
        let idle = try (0..<150).map { _ in
            let probe = try TLSProbe(target, hog)
            _ = try probe.isAnswered(hello)
            return probe
        }
        let own = try cluster.run(["pay", "--json", "--timeout", "2s"] + Payment(sequence: 1).arguments)
        #expect(own.code != 0 && own.out.contains("tooManyConnections"), "\(own)")
        #expect(try cluster.metrics(of: 1)["suanpan_limit_fill_ratio{limit=\"connections\"}"] == 1)
        try cluster.mustRun(["participants", "set", "3", "--net-debit-cap", "0.05"])
        try cluster.mustRun(["participants", "list"])
        let other = try cluster.submit(Payment(debtor: 2, instructing: 2, sequence: 1, creditor: 3))
        #expect(other.code == 0, "\(other)")
        withExtendedLifetime(idle) {}
    }

    @Test func anAddressThatIsNotThereYetIsTriedAgain() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let address = try cluster.node(1).listener.address
        try cluster.down()
        // TEST-NET-2 (RFC 5737): nobody's.
        for file in ["topology.yaml", "node-1/node.yaml"] {
            try cluster.put(file, cluster.text(file).replacingOccurrences(of: address, with: "198.51.100.1"))
        }
        let node = try cluster.launch([
            LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-1/node.yaml",
        ]).wait()
        #expect(node.code == 1 && node.error.contains("has no address 198.51.100.1"), "\(node)")
        // Only its replies show whether such a node runs.
        let list = try cluster.run("participants", "list")
        #expect(list.code != 0 && !list.error.contains("cluster up"), "\(list)")
    }
}
