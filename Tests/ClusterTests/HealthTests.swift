import Foundation
import Testing

/// `cluster status`, the pages of the nodes, their logs and a load tell the truth at every moment of a failure.
extension RealProcesses {
    @Test func clocksThatAreDaysAheadAndARefusedSettlement() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        try cluster.mustRun(["window", "cut-off"])
        let books = "\(cluster.path)/central-bank.json"
        try "damaged".write(toFile: books, atomically: true, encoding: .utf8)
        #expect(try cluster.run("settle").code != 0)
        try cluster.awaitHealth("degraded: window 1 cannot be settled", code: 4)
        try FileManager.default.removeItem(atPath: books)
        try cluster.mustRun(["settle"])
        try cluster.awaitHealth("healthy: ", code: 0)

        try cluster.mustRun(["fault", "clock", "1", "--ahead", "240h"])
        try cluster.awaitHealth("degraded: the clock of node 1 has jumped by ", code: 4)
        try cluster.restart(.node(1))
        try cluster.awaitHealth("down: the directory and shard 1 cannot clear payments\n", code: 5)
        let refused = try cluster.run(
            "window", "calendar", "confirm", "--day", Payment(sequence: 1).id.day.compactText)
        let date = try #require(refused.error.firstMatch(of: /shows\s+([0-9]{8})/), "\(refused)").1
        #expect(refused.code == 1)
        try cluster.mustRun(["window", "calendar", "confirm", "--day", String(date)])
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func deadBanksGatewaysAndCardLinksAreNotHealthy() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, gateways: 1, "--card-link")
        defer { cluster.end() }
        for (target, text) in [("banks", "the simulated banks are stopped"), ("gateway:1", "gateway 1 is stopped")] {
            try cluster.mustRun(["fault", "kill", target])
            try cluster.awaitHealth("degraded: \(text)", code: 4)
            #expect(try cluster.run("cluster", "status", "--json").json["health"] as? String == "degraded")
            // A restart does not wait for them.
            try cluster.restart(.node(1))
            try cluster.mustRun(["fault", "heal"])
            try cluster.awaitHealth("healthy: ", code: 0)
        }
        // The card link cannot start while a directory is in the place of its lock.
        try cluster.down()
        let lock = "\(cluster.path)/gateway/card-link-3006.lock"
        try FileManager.default.removeItem(atPath: lock)
        try FileManager.default.createDirectory(atPath: lock, withIntermediateDirectories: false)
        try cluster.upAgain()
        try cluster.awaitHealth("degraded: the card link is not ready", code: 4)
        try FileManager.default.removeItem(atPath: lock)
        try cluster.mustRun(["cluster", "restart", "cards"])
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func aPartitionedNodeAndThenALostQuorum() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, ownNetwork: true)
        defer { cluster.end() }
        try cluster.awaitHealth("healthy: 9 of 9 replicas in sync\n", code: 0)
        try eventually("node 3 is ready") { try cluster.page("/healthz", of: 3).contains(" 200 OK") }

        for node in [1, 2] { try cluster.cut(3, node) }
        let degraded = """
            degraded: the links of node 3 to nodes 1, 2 are cut: check its network
            node 3 is not voting in the directory and shards 1 2
              it has no leader: start the other nodes, or repair the network

            """
        try cluster.awaitHealth(degraded, code: 4)
        try cluster.expectOut(3, of: ["directory", "1", "2"], why: "it has no leader")
        try eventually("node 3 says what it misses") { cluster.log(of: 3).contains("event=no_leader") }
        let log = cluster.log(of: 3)
        #expect(log.contains("shards=\"directory 1 2\" unreachable=\"node 1: ") && log.contains("; node 2: "), "\(log)")

        // Two nodes are the last quorum.
        let warning = "the directory and shards 1 2 will have no quorum: payments wait until the fault is over"
        let paused = try cluster.run("fault", "pause", "2")
        #expect(paused.code == 0 && paused.error.contains(warning), "\(paused)")
        try cluster.heal()
        for node in [1, 2] { try cluster.cut(3, node, false) }
        let healed = try cluster.run("cluster", "status", "--wait", "30s")
        #expect(healed.code == 0 && healed.out.hasPrefix("healthy: "), "\(healed)")
        try eventually("node 3 says that it is back") {
            cluster.log(of: 3).contains("event=leaders_restored")
        }

        let load = try cluster.start("load", "--rate", "200", "--for", "5s")
        try eventually("a second of the load") { load.error.contains("1 s: ") }
        let killed = try cluster.run("fault", "kill", "2,3")
        #expect(killed.code == 0 && killed.error.contains(warning), "\(killed)")
        try cluster.awaitHealth("down: the directory and shards 1 2 cannot clear payments\n", code: 5)
        try eventually("the load says why nothing is decided") { load.error.contains("no leader for shards 1, 2") }
        try cluster.mustRun(["cluster", "restart", "2,3"])
        // The cluster was the limit, not the generator: the load is not void.
        let loaded = try load.wait()
        #expect(loaded.code == 0, "\(loaded)")
    }

    /// Disks come back as they were before a payment: first the disk of one node, then those of a quorum.
    @Test func replicasWhoseDisksForgotAPayment() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        try eventually("the preferred leader leads") { try cluster.leader(of: 1) == 1 }
        let payment = Payment(sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        try eventually("every node has confirmed the payment") {
            let shards = try cluster.report(of: cluster.node(1))?.shards ?? []
            return shards.contains { shard in
                shard.id == 1 && shard.replicas.allSatisfy { $0.match >= shard.commit }
            }
        }
        // Once a second, a node tells its peers how long its log is.
        let confirmed = Date()
        try eventually("the nodes have done that") { Date().timeIntervalSince(confirmed) > 3 }
        try cluster.kill(.node(3))
        let end = try cluster.logOffset(of: payment, on: 3)
        try cluster.endLog(of: 3, at: end)
        try cluster.restart(.node(3))
        try eventually("a peer notices it") { cluster.log(of: 3).contains("event=disk_copied_back") }
        try cluster.awaitHealth("healthy: ", code: 0)

        // A node writes once a second what is committed. Only then can it contradict the others after a restart.
        let healed = Date()
        try eventually("node 1 has written what is committed") { Date().timeIntervalSince(healed) > 2 }
        try cluster.kill(.all)
        try cluster.endLog(of: 2, at: cluster.logOffset(of: payment, on: 2))
        try cluster.endLog(of: 3, at: end)
        // With a witness of the payment, the two would decide nothing.
        try FileManager.default.removeItem(atPath: "\(cluster.path)/witness.json")
        try cluster.mustRun(["cluster", "restart", "2,3"])
        try eventually("another payment takes its place") { try cluster.submit(Payment(sequence: 2)).code == 0 }
        try cluster.restart(.node(1))
        // The recovery of node 3 has added entries to the directory too.
        try cluster.awaitHealth("degraded: node 1 is not voting in the directory", code: 4)
        try eventually("both replicas halt") { cluster.log(of: 1).ranges(of: "event=replica_halted").count == 2 }
        let health = try cluster.page("/healthz", of: 1)
        #expect(health.contains(" 503 ") && health.ranges(of: "committed entries differ").count == 2, "\(health)")
    }
}

extension LocalCluster {
    /// Waits until `cluster status` begins with this text and ends with this code.
    func awaitHealth(_ text: String, code: Int32) throws {
        var status = try run("cluster", "status")
        do {
            try eventually("the status '\(text)'") {
                if status.code == code, status.out.hasPrefix(text) { return true }
                status = try run("cluster", "status")
                return false
            }
        } catch {
            throw Failure("\(error); \(status)")
        }
    }

    /// Expects that all pages of a node say in which shards it does not count, and why.
    func expectOut(_ node: Int, of shards: [String], why: String) throws {
        let health = try page("/healthz", of: node)
        #expect(health.contains(" 503 "), "\(health)")
        for shard in shards {
            let name = shard == "directory" ? shard : "shard \(shard)"
            #expect(health.contains("\(name): \(why); do: "), "\(health)")
        }
        let metrics = try page("/metrics", of: node).split(separator: "\n").map(String.init)
        let out = metrics.filter { $0.hasPrefix("suanpan_shard_not_voting{") && $0.hasSuffix(" 1") }
        #expect(out == shards.map { "suanpan_shard_not_voting{shard=\"\($0)\"} 1" })
        let status = try page("/status", of: node)
        #expect(status.contains("\"why\":\"\(why)\""), "\(status)")
    }

    /// The whole answer of a node's admin port. A command asks for it, because the nodes may have a network of their
    /// own.
    func page(_ path: String, of node: Int) throws -> String {
        let ask = "exec 3<>/dev/tcp/127.0.0.1/$0 && printf 'GET %s HTTP/1.1\\r\\n\\r\\n' \"$1\" >&3 && cat <&3"
        let port = try self.node(node).adminPort
        return try launch(["bash", "-c", ask, "\(port)", path]).wait().out
    }

    private func logFile(of node: Int) -> String { "\(path)/node-\(node)/data/segment-0000000001.log" }

    /// Where the write batch with this payment begins in the log of a stopped node (docs/reference/log.md).
    func logOffset(of payment: Payment, on node: Int) throws -> Int {
        let file = open(logFile(of: node), O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { throw Failure("cannot open \(logFile(of: node)): \(String(cString: strerror(errno)))") }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 8 << 20)
        let count = pread(file, &bytes, bytes.count, 0)
        let log = bytes.prefix(max(count, 0))
        let id = payment.idBytes
        let record = log.indices.first { log[$0] == id[0] && log[$0...].starts(with: id) }
        let block = try #require(record, "the payment is not in the log of node \(node)") / 4_096 * 4_096
        let group = stride(from: block, to: 0, by: -4_096).first { log[$0...].starts(with: "SPRG".utf8) }
        return try #require(group)
    }

    /// Removes everything from here on from the log of a stopped node, as if it had never been written.
    func endLog(of node: Int, at offset: Int) throws {
        let file = open(logFile(of: node), O_RDWR | O_CLOEXEC)
        guard file >= 0 else { throw Failure("cannot open \(logFile(of: node)): \(String(cString: strerror(errno)))") }
        defer { close(file) }
        let size = lseek(file, 0, SEEK_END)
        guard ftruncate(file, off_t(offset)) == 0, ftruncate(file, size) == 0 else {
            throw Failure("cannot cut \(logFile(of: node)): \(String(cString: strerror(errno)))")
        }
    }
}
