import ClearingModel
import Foundation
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
        #expect(up.error.contains("cluster rejoin 3"))
        let back = try cluster.run("cluster", "rejoin", "3", "--wipe")
        #expect(back.code == 0, "\(back)")
        up.signal(SIGINT)
        #expect(try up.wait().code == 130)
        #expect(cluster.processes.isEmpty)
    }

    @Test func aNodeThatWasFormattedByHandIsTakenIn() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.kill(.node(3))
        try FileManager.default.removeItem(atPath: "\(cluster.path)/node-3/data")
        let node = [try LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-3/node.yaml"]
        let unsaid = try cluster.launch(node + ["--format"]).wait()
        #expect(unsaid.code == 64 && unsaid.error.contains("--format needs --incarnation"), "\(unsaid)")
        let format = try cluster.launch(node + ["--format", "--incarnation", "2"]).wait()
        #expect(format.code == 0, "\(format)")
        let process = try cluster.launch(node)
        try eventually("the node says that no leader has added it") {
            (try? HTTP.get("/healthz", port: cluster.node(3).adminPort).body)?.contains(
                "no leader has added it to the shard")
                == true
        }
        try eventually("the others are connected to it") {
            [1, 2].allSatisfy { cluster.log(of: $0).hasEvent("peer_connected", "peer=3.2") }
        }
        // A number that nobody has would cost every shard a replica.
        let mistyped = try cluster.run("cluster", "rejoin", "3", "--incarnation", "7")
        #expect(mistyped.code == 1 && mistyped.error.contains("connected as incarnation 2"), "\(mistyped)")
        let taken = try cluster.run("cluster", "rejoin", "3", "--incarnation", "2")
        #expect(taken.code == 0 && taken.out.contains("3.2"), "\(taken)")
        // The supervisor does not know the number that was given by hand; it never gives one twice.
        let runs = try cluster.run("cluster", "rejoin", "3")
        #expect(runs.code != 0, "\(runs)")
        let absent = try cluster.run("cluster", "rejoin", "3", "--incarnation", "1")
        #expect(absent.code == 1 && absent.error.contains("older than 2"), "\(absent)")
        // With it and one other there is a quorum.
        try cluster.kill(.node(2))
        try eventually("a payment is decided") { try cluster.submit(Payment(sequence: 1)).code == 0 }
        process.signal(SIGTERM)
        #expect(try process.wait().code == 0)
        #expect(try cluster.run("cluster", "rejoin", "9", "--incarnation", "2").code == 64)
    }

    /// A payer that takes a refusal of the retry for the outcome pays twice.
    @Test func aRefusedVoidLeavesOpenWhatBecameOfThePayment() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        try cluster.kill(.node(1))
        try cluster.kill(.node(2))
        let id = "\(Payment(sequence: 7).id)"
        let payment = ["pay"] + Payment(sequence: 7).arguments
        for arguments in [["payment", id], ["payment", id, "--void"], payment] {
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
        let file = "\(cluster.path)/topology.yaml"
        // TEST-NET-2 (RFC 5737): nobody's.
        try cluster.text("topology.yaml").replacingOccurrences(of: address, with: "198.51.100.1")
            .write(toFile: file, atomically: true, encoding: .utf8)
        let node = try cluster.launch([
            LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-1/node.yaml",
        ]).wait()
        #expect(node.code == 1 && node.error.contains("has no address 198.51.100.1"), "\(node)")
        // Only its replies show whether such a node runs.
        let list = try cluster.run("participants", "list")
        #expect(list.code != 0 && !list.error.contains("cluster up"), "\(list)")
    }
}
