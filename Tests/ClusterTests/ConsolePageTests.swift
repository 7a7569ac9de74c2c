import Foundation
import SuanpanWire
import Testing

/// The console of a real cluster, as a browser and an attacker see it.
extension RealProcesses {
    @Test func theConsoleShowsAClusterAndInjectsFaults() throws {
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
        for attacker in [ConsolePage(port: port, token: nil), ConsolePage(port: port, token: "wrong")] {
            let refusal = try attacker.fetch("GET", "/events") { $0.contains("\r\n\r\n") }
            #expect(refusal.contains(" 40") && !refusal.contains("\ndata: "), "\(refusal)")
        }
        let events = try page.fetch("GET", "/events") { $0.contains("\ndata: ") && $0.contains("\"health\"") }
        #expect(events.contains(" 200 ") && events.contains("text/event-stream"), "\(events.prefix(300))")

        try eventually("the trace of the payment") {
            let trace = try page.fetch("GET", "/payment/\(payment.id)") { $0.contains("</table>") }
            return trace.contains("accepted") && trace.contains("nodes 1, 2, 3") && !trace.contains("unknown")
        }

        // A fault outlives the console.
        let plan = try page.fetch("POST", "/faults/plan", #"{"kill": "3"}"#) { $0.contains("}") }
        #expect(plan.contains("effects"), "\(plan)")
        #expect(try cluster.node(3).state == "running", "a plan breaks nothing")
        let kill = try page.fetch("POST", "/faults", #"{"kill": "3"}"#) { $0.contains("}") }
        #expect(kill.contains("kill of node 3"), "\(kill)")
        #expect(try cluster.node(3).state == "stopped")
        console.signal(SIGINT)
        let end = try console.wait()
        #expect(end.code == 130 && end.error.contains("faults still active: kill of node 3"), "\(end)")
        let faults = try cluster.run("fault", "list")
        #expect(faults.out.contains("fault heal") && faults.out.contains("kill of node 3"), "\(faults)")
        try cluster.mustRun(["fault", "heal"])
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func eachNodeReportsItsLatencies() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.kill(.leader(of: 1))
        try eventually("the failover time, and the round-trip time between the two other nodes") {
            let reports = try cluster.status().nodes.compactMap { try cluster.report(of: $0) }
            let failover = reports.flatMap(\.shards).first { $0.id == 1 && $0.isLeader }?.failoverMs
            let links = reports.compactMap { $0.speed?.links.count }
            return failover ?? 0 > 0 && links == [1, 1]
        }
        var failovers = 0.0
        for node in try cluster.status().nodes where node.state == "running" {
            let speed = try #require(try cluster.report(of: node)?.speed)
            #expect(speed.syncs.counts.reduce(0, +) > 0 && speed.syncs.counts.count == speed.syncs.limits.count + 1)
            failovers += try cluster.metrics(of: node.id)["suanpan_failover_seconds_count"] ?? 0
        }
        #expect(failovers > 0)
    }

    @Test func aConsoleBesideACluster() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        // Far from the ports of all clusters, and below 32768, where Linux begins to give ports to callers.
        let port = 31_000 + UInt16(getpid() % 1_000)
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "30"]
        let up = try cluster.start(["cluster", "up", "--console", "--console-port", "\(port)"] + flags)
        try eventually("the address of the console") {
            guard up.isRunning else { throw Failure("\(try up.wait())") }
            return up.out.contains("console: http://127.0.0.1:\(port)/#")
        }
        let start = try ConsolePage(port: port, token: nil).fetch("GET", "/") { $0.contains("</html>") }
        #expect(start.contains(" 200 "), "\(start)")
        up.signal(SIGINT)
        #expect(try up.wait().code == 130)
        try eventually("the console has ended too") { cluster.processes.isEmpty }

        // A detached console survives killed nodes. The next start replaces it, and 'down' ends it.
        for last in [["fault", "kill", "all"], ["cluster", "down"]] {
            let detached = try cluster.mustRun(["cluster", "up", "--detach", "--console", "--console-port", "\(port)"])
            #expect(detached.out.contains("console: http://127.0.0.1:\(port)/#"), "\(detached)")
            try cluster.mustRun(last)
            #expect(cluster.processes.count == (last[1] == "down" ? 0 : 4), "supervisor, banks, gateway, console")
        }
    }
}

/// Calls the console as its page does.
private struct ConsolePage {
    let port: UInt16
    let token: String?

    /// Reads until the response is long enough, or has ended.
    func fetch(
        _ method: String, _ path: String, _ body: String = "", until isEnough: (String) -> Bool
    ) throws -> String {
        let socket = try RawSocket(connectingTo: "127.0.0.1", port: port)
        var lines = ["\(method) \(path) HTTP/1.1", "Host: 127.0.0.1:\(port)", "Origin: http://127.0.0.1:\(port)"]
        if let token { lines.append("X-Suanpan-Token: \(token)") }
        if !body.isEmpty { lines += ["Content-Type: application/json", "Content-Length: \(body.utf8.count)"] }
        socket.send(Array((lines.joined(separator: "\r\n") + "\r\n\r\n" + body).utf8))
        var response: [UInt8] = []
        while !isEnough(String(decoding: response, as: UTF8.self)), let more = socket.receive() { response += more }
        return String(decoding: response, as: UTF8.self)
    }
}
