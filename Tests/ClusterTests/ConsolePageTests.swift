import Foundation
import Testing
import Wire

/// The console of a real cluster, as a browser and a thief see it.
extension RealProcesses {
    @Test func theConsoleShowsAndBreaksACluster() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let payment = Payment(sequence: 1, creditor: 2)
        #expect(try cluster.submit(payment).code == 0)

        // The first port of the cluster's own block, which no node uses.
        let port = try cluster.node(1).listener.port - 1
        let console = try cluster.start("console", "--port", "\(port)")
        try eventually("the address of the console") {
            guard console.isRunning else { throw Failure("\(try console.wait())") }
            return console.out.hasSuffix("\n")
        }
        let address = try #require(console.out.wholeMatch(of: /http:\/\/127\.0\.0\.1:(\d+)\/#(\S+)\n/))
        #expect(address.1 == "\(port)")
        let page = ConsolePage(port: port, token: String(address.2))

        // Without the token, nobody sees anything.
        for thief in [ConsolePage(port: port, token: nil), ConsolePage(port: port, token: "wrong")] {
            let refusal = try thief.ask("GET", "/events") { $0.contains("\r\n\r\n") }
            #expect(refusal.contains(" 40") && !refusal.contains("\ndata: "), "\(refusal)")
        }
        let events = try page.ask("GET", "/events") { $0.contains("\ndata: ") && $0.contains("\"health\"") }
        #expect(events.contains(" 200 ") && events.contains("text/event-stream"), "\(events.prefix(300))")

        try eventually("the story of the payment") {
            let story = try page.ask("GET", "/payment/\(payment.id)") { $0.contains("credited") }
            return story.contains("accepted") && story.contains("nodes 1, 2, 3") && !story.contains("not known")
        }

        // A fault outlives the console.
        let plan = try page.ask("POST", "/faults/plan", #"{"kill": "3"}"#) { $0.contains("}") }
        #expect(plan.contains("effects"), "\(plan)")
        #expect(try cluster.node(3).state == "running", "a plan breaks nothing")
        let kill = try page.ask("POST", "/faults", #"{"kill": "3"}"#) { $0.contains("}") }
        #expect(kill.contains("kill of node 3"), "\(kill)")
        #expect(try cluster.node(3).state == "stopped")
        console.signal(SIGINT)
        let end = try console.wait()
        #expect(end.code == 130 && end.error.contains("still broken on purpose: kill of node 3"), "\(end)")
        let faults = try cluster.run("cluster", "faults")
        #expect(faults.out.contains("cluster heal") && faults.out.contains("kill of node 3"), "\(faults)")
        try cluster.mustRun(["cluster", "heal"])
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func eachNodeTellsItsSpeed() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.kill(.leader(of: 1))
        try eventually("the pause of the shard, and the way between the two other nodes") {
            let reports = try cluster.status().nodes.compactMap { try cluster.report(of: $0) }
            let pause = reports.flatMap(\.shards).first { $0.id == 1 && $0.isLeader }?.failoverMs
            let links = reports.compactMap { $0.speed?.links.count }
            return pause ?? 0 > 0 && links == [1, 1]
        }
        var pauses = 0.0
        for node in try cluster.status().nodes where node.state == "running" {
            let speed = try #require(try cluster.report(of: node)?.speed)
            #expect(speed.syncs.counts.reduce(0, +) > 0 && speed.syncs.counts.count == speed.syncs.limits.count + 1)
            pauses += try cluster.metrics(of: node.id)["suanpan_failover_seconds_count"] ?? 0
        }
        #expect(pauses > 0)
    }

    @Test func aConsoleBesideACluster() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let detached = try cluster.run("cluster", "up", "--detach", "--console")
        #expect(detached.code == 64 && detached.error.contains("suanpan console"), "\(detached)")

        // Far from the ports of all clusters, and below 32768, where Linux begins to give ports to callers.
        let port = 31_000 + UInt16(getpid() % 1_000)
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "30"]
        let up = try cluster.start(["cluster", "up", "--console", "--console-port", "\(port)"] + flags)
        try eventually("the address of the console") {
            guard up.isRunning else { throw Failure("\(try up.wait())") }
            return up.out.contains("console: http://127.0.0.1:\(port)/#")
        }
        let start = try ConsolePage(port: port, token: nil).ask("GET", "/") { $0.contains("</html>") }
        #expect(start.contains(" 200 "), "\(start)")
        up.signal(SIGINT)
        #expect(try up.wait().code == 130)
        try eventually("the console has ended too") { cluster.processes.isEmpty }
    }
}

/// Asks the console as its page does.
private struct ConsolePage {
    let port: UInt16
    let token: String?

    /// Reads until the answer is long enough, or has ended.
    func ask(
        _ method: String, _ path: String, _ body: String = "", until isEnough: (String) -> Bool
    ) throws -> String {
        let socket = try RawSocket(connectingTo: "127.0.0.1", port: port)
        var lines = ["\(method) \(path) HTTP/1.1", "Host: 127.0.0.1:\(port)", "Origin: http://127.0.0.1:\(port)"]
        if let token { lines.append("X-Suanpan-Token: \(token)") }
        if !body.isEmpty { lines += ["Content-Type: application/json", "Content-Length: \(body.utf8.count)"] }
        socket.send(Array((lines.joined(separator: "\r\n") + "\r\n\r\n" + body).utf8))
        var answer: [UInt8] = []
        while !isEnough(String(decoding: answer, as: UTF8.self)), let more = socket.receive() { answer += more }
        return String(decoding: answer, as: UTF8.self)
    }
}
