import Foundation
import SuanpanEngine
import SuanpanMeters
import SuanpanNode
import Testing

extension RealProcesses {
    @Test func bytesThatAreNoTLS() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let node = try cluster.node(1)
        let listener = node.listener
        let refusals = { try cluster.metrics(of: 1)["suanpan_connections_refused_total"] ?? 0 }
        let before = try refusals()

        let texts = [
            "GET / HTTP/1.1\r\n\r\n", "\u{16}\u{3}\u{1}\u{0}\u{5}hello", String(repeating: "\0", count: 70_000),
        ]
        for text in texts {
            let socket = try RawSocket(connectingTo: listener.address, port: listener.port)
            socket.send(Array(text.utf8))
            _ = socket.receiveAll()
            #expect(socket.hasEnded, "the node did not end the connection after '\(text.prefix(20))'")
        }
        // Half a handshake and then nothing more; and one that says nothing at all for as long as the test runs.
        let half = try RawSocket(connectingTo: listener.address, port: listener.port)
        half.send([0x16, 0x03, 0x01, 0x02, 0x00, 0x01])
        half.finishSending()
        _ = half.receiveAll()
        #expect(half.hasEnded)
        let silent = try RawSocket(connectingTo: listener.address, port: listener.port)
        for number in 0..<100 {
            let socket = try RawSocket(connectingTo: listener.address, port: listener.port)
            socket.send(Array("text \(number)".utf8))
            _ = socket.receiveAll()
        }
        try eventually("all refusals in the metrics") { try refusals() >= before + 104 }
        let lines = cluster.log(of: 1).split(separator: "\n").filter { $0.contains("event=handshake_failed") }
        #expect(!lines.isEmpty && lines.allSatisfy { $0.contains("from=") }, "\(cluster.log(of: 1))")
        #expect(lines.count < 50, "the log repeats itself")

        #expect(try cluster.node(1).pid == node.pid)
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        #expect(try cluster.status().nodes.allSatisfy { $0.state == "running" })
        withExtendedLifetime(silent) {}
    }

    @Test func whatMonitoringSees() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        #expect(Load.ends.contains(try Load(cluster, rate: 200, seconds: 1).finish().code))
        let port = try cluster.node(1).adminPort
        let page = try HTTP.get("/metrics", port: port)
        #expect(page.status == 200 && page.headers.contains("text/plain; version=0.0.4"))
        let known = Metric.all.flatMap { metric in metric.samples.map { (name: $0, metric: metric) } }
        var types: [String: String] = [:]
        var seen: Set<String> = []
        for line in page.body.split(separator: "\n") {
            if let match = line.wholeMatch(of: /# TYPE ([a-z_]+) (counter|gauge|histogram)/) {
                #expect(types.updateValue(String(match.2), forKey: String(match.1)) == nil, "twice: \(line)")
            } else if !line.hasPrefix("# HELP ") {
                let sample = try #require(
                    line.wholeMatch(of: /(suanpan_[a-z_]+)(\{(.*)\})? [-+0-9.eEInf]+/), "no sample: \(line)")
                let name = String(sample.1)
                let metric = try #require(known.first { $0.name == name }?.metric, "not in the list: \(line)")
                let labels = (sample.3 ?? "").matches(of: /([a-z]+)="/).map { String($0.1) }
                #expect(labels == metric.labels || labels.isEmpty && metric.kind == .histogram, "\(line)")
                seen.insert(name)
            }
        }
        #expect(types == Dictionary(uniqueKeysWithValues: Metric.all.map { ($0.name, $0.kind.rawValue) }))
        // Nothing is broken, and a node that leads no shard does not compare clocks.
        let silent = Metric.all.filter { !seen.isSuperset(of: $0.samples) }
        let rare = [
            "suanpan_fault_active", "suanpan_clock_offset_seconds", "suanpan_shard_blocked", "suanpan_node_state",
            "suanpan_move_progress_ratio", "suanpan_stranded_replicas", "suanpan_fork_index",
            "suanpan_backup_age_seconds",
        ]
        #expect(silent.allSatisfy { rare.contains($0.name) }, "no values: \(silent)")

        try eventually("the node is ready") { try HTTP.get("/healthz", port: port).status == 200 }
        #expect(try HTTP.get("/status", port: port).headers.contains("application/json"))
        #expect(try HTTP.get("/nothing", port: port).status == 404)
        for method in ["POST", "PUT", "DELETE", "HEAD", "OPTIONS"] {
            let refused = try HTTP.get("/metrics", port: port, method: method)
            #expect(refused.status == 405 && refused.headers.lowercased().contains("allow: get"), "\(method)")
        }
    }

    @Test func logsAsJSON() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, "--log-format", "json")
        defer { cluster.end() }
        try cluster.down()
        let logs = try cluster.start("cluster", "logs", "--lines", "1000").wait()
        let lines = try logs.out.split(separator: "\n").map {
            try JSONDecoder().decode([String: String].self, from: Data($0.utf8))
        }
        for event in ["started", "peer_connected", "stopped"] {
            #expect(Set(lines.filter { $0["event"] == event }.map { $0["node"] }) == ["1", "2", "3"], "\(event)")
        }
        let times = lines.compactMap { $0["time"] }
        #expect(times.count == lines.count && times == times.sorted())
    }

    @Test func metricsForOtherMachines() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let node = try cluster.node(1)
        try cluster.down()
        // Nobody else has this port at the node's own address: the admin port is on 127.0.0.1.
        let (address, port) = (node.listener.address, node.adminPort)
        try (cluster.text("node-1/node.yaml") + "metrics: \(address):\(port)\n").write(
            toFile: "\(cluster.path)/node-1/node.yaml", atomically: true, encoding: .utf8)
        try cluster.upAgain()
        func metrics() throws -> HTTP.Page { try HTTP.get("/metrics", address: address, port: port) }
        #expect(try metrics().status == 200)
        try eventually("the node leads") { try metrics().body.contains("suanpan_shard_leader{shard=\"1\"} 1\n") }
        // Each new page would have another CPU time.
        try eventually("the same page twice") { try metrics().body == metrics().body }
        try eventually("the node is healthy") { try HTTP.get("/healthz", address: address, port: port).status == 200 }
        #expect(try HTTP.get("/status", address: address, port: port).status == 404)
        #expect(try HTTP.get("/metrics", address: address, port: port, method: "POST").status == 405)
        #expect(try HTTP.get("/status", port: port).status == 200)
    }

    @Test func controlC() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let up = try cluster.start(
            "cluster", "up", "--nodes", "3", "--shards", "2", "--participants", "30", "--no-authorisation", "--json")
        try eventually("the cluster", seconds: 30) {
            guard up.isRunning else { throw Failure("\(try up.wait())") }
            return up.out.contains("\"shards\"")
        }
        // A node that another terminal restarts belongs to the supervisor too.
        try cluster.restart(.node(1))
        let load = try Load(cluster, rate: 500, seconds: 30)
        try load.awaitSecond(1)
        load.interrupt()
        let loaded = try load.finish()
        #expect(loaded.code == 130, "\(loaded)")
        let accepted = try #require(loaded.json["accepted"] as? Int)
        #expect(accepted > 0 && loaded.json["unknown"] as? Int == 0, "\(loaded)")
        #expect(try Journal.read(load.journal).count == accepted)

        up.signal(SIGINT)
        let ended = try up.wait()
        #expect(ended.code == 130 && ended.error.contains("every node stopped gracefully"), "\(ended)")
        #expect(cluster.processes.isEmpty)
    }

    @Test func aSupervisorWithoutNodes() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let up = try cluster.start(
            "cluster", "up", "--nodes", "1", "--replicas", "1", "--shards", "1", "--participants", "0", "--json")
        try eventually("the cluster", seconds: 30) { up.out.contains("\"shards\"") }
        kill(try #require(try cluster.node(1).pid), SIGKILL)
        let ended = try up.wait()
        #expect(ended.code == 1 && ended.failure == .processFailed, "\(ended)")
        #expect(cluster.processes.isEmpty)
    }
}
