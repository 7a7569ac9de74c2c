import Foundation
import Testing

/// What once lost money, or stopped a cluster that had all it needed.
extension RealProcesses {
    /// Two disks are lost. If the nodes came back under their old numbers, they would outvote the third.
    @Test func twoEmptyDisksLoseNothing() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let load = try Load(cluster, rate: 1_000, seconds: 3)
        #expect(Load.ends.contains(try load.finish().code))
        // Only the disk of node 3 stays, so that disk must have every payment.
        try cluster.awaitCaughtUp()
        try cluster.down()
        for node in [1, 2] {
            try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data")
        }
        // It waits for leaders in vain, and keeps the nodes running.
        let up = try cluster.start(["cluster", "up"])
        try up.awaitWhileRunning("the wait of node 2") {
            try cluster.run("cluster", "status").out.contains("node 2 is starting, and its disk is empty")
        }
        let waiting = try cluster.node(2).adminPort
        try eventually("node 2 is not ready") { (try? HTTP.get("/healthz", port: waiting).status) == 503 }
        let refused = try cluster.run("admin", "recover")
        #expect(refused.code == 1 && refused.failure == .notConfirmed, "\(refused)")
        #expect(refused.out.contains("node 3"), "\(refused)")
        #expect(try cluster.status().shards.allSatisfy { $0.leader == nil })

        let recovered = try cluster.run("admin", "recover", "--accept-loss")
        #expect(recovered.code == 0, "\(recovered)")
        try cluster.settleDifference()
        try cluster.awaitHealth("healthy: ", code: 0)
        try cluster.awaitCaughtUp()
        try cluster.expectValid(journal: load.journal, acknowledged: try Journal.read(load.journal))
        // The two vote again: one of them and node 3 are enough, and so are both without it.
        try cluster.kill(.node(3))
        try eventually("a payment is decided") { try cluster.submit(Payment(sequence: 1)).code == 0 }
    }

    /// With 1,000 descriptors a node, idle strangers and clients took the places of the nodes' own links.
    @Test func noCrowdKeepsNodesApart() throws {
        RawSocket.allowThousands()
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        try cluster.down()
        let up = "ulimit -n 1000 && exec \"$0\" cluster up --detach --dir \"$1\""
        let started = try cluster.launch(["sh", "-c", up, LocalCluster.binary(), cluster.directory]).wait()
        #expect(started.code == 0, "\(started)")
        let nodes = try cluster.status().nodes.map(\.listener)
        let strangers = try (0..<1_500).map {
            try RawSocket(connectingTo: nodes[$0 % 3].address, port: nodes[$0 % 3].port)
        }
        let clients = try cluster.start("load", "--rate", "100", "--for", "40s", "--connections", "1500", "--json")
        try eventually("the places for clients are taken", seconds: 30) {
            guard clients.isRunning else { throw Failure("\(try clients.wait())") }
            return clients.error.contains("1 s:")
        }
        for victim in [1, 2] {
            _ = try cluster.strike(victim)
            let begin = Date()
            try cluster.restart(.node(victim))
            try eventually("every shard has a leader", seconds: 10) {
                try cluster.status().shards.allSatisfy { $0.leader != nil }
            }
            try eventually("node \(victim) follows", seconds: 10) {
                try cluster.report(of: cluster.node(victim))?.shards
                    .allSatisfy { $0.commit > 0 && $0.role != "candidate" } ?? false
            }
            print("node \(victim) is back among 3,000 connections after", Date().timeIntervalSince(begin), "s")
        }
        clients.signal(SIGINT)
        _ = try clients.wait()
        #expect(try cluster.submit(Payment(sequence: 3)).code == 0)
        withExtendedLifetime(strangers) {}
    }

    /// After a partition TCP backs off about as long as it lasted: a quorum was alive and connected, and the cluster
    /// stood still. So a node must replace the connection instead of waiting for it.
    @Test func aHealedLinkGetsANewConnection() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, ownNetwork: true)
        defer { cluster.end() }
        try cluster.cut(1, 2)
        try eventually("node 2 gives the silent connection up") { cluster.log(of: 2).contains("event=link_timeout") }
        func connections() -> Int { cluster.log(of: 2).ranges(of: /event=peer_connected.* peer=1\./).count }
        let before = connections()
        try cluster.cut(1, 2, false)
        try eventually("a new connection") { connections() > before }
        _ = try cluster.strike(3)
        try eventually("nodes 1 and 2 go on") {
            try cluster.status().shards.allSatisfy { $0.leader != nil && $0.leader != 3 }
                && cluster.submit(Payment(sequence: 5)).code == 0
        }
    }

    /// A wipe removed good data, and then found no quorum.
    @Test func nothingIsWipedBeforeTheOthersHaveAQuorum() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let load = try Load(cluster, rate: 1_000, seconds: 2)
        #expect(Load.ends.contains(try load.finish().code))
        try cluster.awaitCaughtUp()
        try cluster.kill(.node(2))
        try cluster.kill(.node(3))
        // Node 1 still leads for a moment.
        let early = try cluster.run("admin", "recover")
        #expect(early.code == 1 && early.error.contains("suanpan cluster restart 2,3"), "\(early)")
        let identity = { (node: Int) in
            FileManager.default.contents(atPath: "\(cluster.path)/node-\(node)/data/identity")
        }
        let before = identity(3)
        let refused = try cluster.run("cluster", "restart", "3", "--wipe")
        #expect(refused.code == 1 && refused.failure == .wouldLoseData, "\(refused)")
        #expect(before != nil && identity(3) == before)

        try cluster.restart(.node(2))
        try cluster.mustRun(["cluster", "restart", "3", "--wipe"])
        try cluster.awaitHealth("healthy: ", code: 0)
        // If the directory's leader changes during the admission, an incarnation is given and never used.
        try eventually("node 3 has a new disk") { try cluster.report(of: cluster.node(3))?.incarnation ?? 0 >= 2 }
        try cluster.awaitCaughtUp()

        // Two disks are permanently lost; a third one that still has data has to be looked at first.
        for node in [1, 2, 3] { try cluster.kill(.node(node)) }
        let (data, moved) = ("\(cluster.path)/node-1/data", "\(cluster.path)/node-1/moved")
        try FileManager.default.moveItem(atPath: data, toPath: moved)
        try FileManager.default.removeItem(atPath: "\(cluster.path)/node-2/data")
        #expect(try cluster.run("admin", "recover").error.contains("suanpan cluster restart 3"))
        try cluster.restart(.node(3))
        let status = try cluster.run("cluster", "status")
        let advice = "node 1 is stopped, and its disk is empty:\n    suanpan admin recover "
        #expect(status.code == 5 && status.out.contains(advice), "\(status)")
        // Whether Ctrl-C still interrupts anything or not: the next command finishes the recovery.
        let recover = try cluster.start("admin", "recover", "--accept-loss")
        try eventually("the replicas to recover from are chosen") { recover.out.contains("recovers from") }
        recover.signal(SIGINT)
        let interrupted = try recover.wait()
        #expect([0, 130].contains(interrupted.code), "\(interrupted)")
        try cluster.mustRun(["admin", "recover", "--accept-loss"])
        try cluster.mustRun(["admin", "reopen", "--force"])
        #expect(try cluster.submit(Payment(sequence: 9)).code == 0)
        // Each shard has one replica now, and all of them are on a node that runs.
        try cluster.settleDifference()
        try cluster.awaitHealth("degraded: node 1 is stopped, and ", code: 4)
        // A disk that is found again contradicts the shards.
        try FileManager.default.moveItem(atPath: moved, toPath: data)
        let found = try cluster.run("cluster", "restart", "1")
        #expect(found.code == 78 && found.error.contains("to a safe place; suanpan cluster restart 1"), "\(found)")
        try cluster.mustRun(["cluster", "restart", "1", "--wipe"])
        try cluster.restart(.node(2))
        try cluster.awaitHealth("healthy: ", code: 0)
        try cluster.awaitCaughtUp()
        try cluster.expectValid(journal: load.journal, acknowledged: try Journal.read(load.journal))
    }
}

extension LocalCluster {
    func settleDifference() throws {
        let shown = try run("settle")
        let digest = try #require(shown.error.firstMatch(of: /settle --confirm (\w+)/), "\(shown)").1
        try mustRun(["settle", "--confirm", "\(digest)"])
    }
}
