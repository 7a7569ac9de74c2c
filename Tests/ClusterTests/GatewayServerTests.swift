import Foundation
import Testing

/// What curl sees of a gateway's server when callers or the cluster misbehave, and when it stops.
extension RealProcesses {
    @Test func aGatewayWithstandsItsCallersAndStopsCleanly() throws {
        let cluster = try LocalCluster.up(shards: 1, gateways: 1)
        defer { cluster.end() }
        // By hand, so that the test sees its exit code.
        let gateway = try cluster.start("gateway", "--number", "2", "--port", "0")
        try gateway.awaitWhileRunning("the gateway listens") { gateway.error.contains("gateway_listening") }
        let port = try #require(gateway.error.firstMatch(of: /\sport=(\d+)/)).1
        let admin = try #require(gateway.error.firstMatch(of: /admin_port=(\d+)/).flatMap { UInt16($0.1) })
        let address = "https://localhost:\(port)"
        let files = "\(cluster.directory)/certificates"
        func curl(as participant: Int, _ path: String, _ flags: String...) throws -> Child {
            let own = "\(files)/participant-\(participant)"
            return try cluster.launch(
                ["curl", "-sS", "--noproxy", "*", "--write-out", " %{http_code} %{size_upload}", address + path]
                    + ["--cacert", "\(files)/ca.pem", "--cert", "\(own).pem", "--key", "\(own).key"] + flags)
        }
        func awaitOpenRequests(_ count: Int) throws {
            try eventually("\(count) open requests") {
                try HTTP.get("/metrics", port: admin).body.contains("\nsuanpan_gateway_open_requests \(count)\n")
            }
        }
        var bank = try cluster.gateway(as: 3001)
        bank.address = address
        #expect(try bank.get("/healthz").body == "ok\n")

        // A huge body gets its response at once, whether curl waits for permission or not.
        let huge = try cluster.file("huge", "")
        #expect(truncate(huge, 100 << 20) == 0)
        #expect(try curl(as: 3001, "/v1/payments/1", "-T", huge).wait().out.hasSuffix(" 413 0"))
        let unannounced = try curl(as: 3001, "/v1/payments/1", "-T", huge, "-H", "Expect:").wait()
        #expect(unannounced.out.contains("\"code\":\"tooLarge\""), "\(unannounced)")

        // Four batches that never arrive use up their caller's share, and nothing else.
        let slow = try (0..<4).map { _ in try curl(as: 3001, "/v1/batches", "-H", "Content-Length: 9999", "-d", "x") }
        try awaitOpenRequests(4)
        let fifth = try bank.post("/v1/batches", "x", type: "text/csv")
        #expect(fifth.status == 429 && fifth.headers["retry-after"] == "1", "\(fifth)")
        let order = #"{"amount":"5200","currency":"CNY","creditor":{"participant":3002}}"#
        #expect(try bank.put("/v1/payments/\(bank.id("secret-reference"))", order).status == 200)
        for caller in slow { caller.end() }
        try awaitOpenRequests(0)

        // A poll that begins after the last event waits. A revocation ends it.
        func poll(as participant: Int) throws -> Child {
            let first = try curl(as: participant, "/v1/events?wait=20").wait().out
            let next = try #require(first.firstMatch(of: /"next":"([^"]+)"/), "\(first)").1
            return try curl(as: participant, "/v1/events?wait=60&after=\(next)")
        }
        let (revoked, waiting) = (try poll(as: 3002), try poll(as: 3001))
        try awaitOpenRequests(2)
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-3002"])
        #expect(try revoked.wait().code != 0)
        let again = try curl(as: 3002, "/v1/windows").wait()
        #expect(again.error.contains("revoked"), "\(again)")

        for node in [1, 2] { try cluster.kill(.node(node)) }
        try eventually("no quorum") { try HTTP.get("/healthz", port: admin).status == 503 }
        #expect(try bank.get("/healthz").body.hasPrefix("cluster: "))
        let metrics = try HTTP.get("/metrics", port: admin).body
        #expect(metrics.contains("suanpan_gateway_requests_total{route=\"PUT /v1/payments/*\",status=\"200\"} 1\n"))
        #expect(!(metrics + gateway.error).contains("secret-reference"))

        // Without a quorum this payment stays open, until the stop cancels it.
        let open = try curl(as: 3001, "/v1/payments/\(bank.id("late"))?wait=60", "-X", "PUT", "-d", order)
        try awaitOpenRequests(2)
        gateway.signal(SIGTERM)
        let (polled, paid) = (try waiting.wait(seconds: 20), try open.wait(seconds: 20))
        #expect(polled.out.contains("\"events\":[]") && polled.out.hasSuffix(" 200 0"), "\(polled)")
        #expect(paid.out.contains("\"status\":\"unknown\"") && paid.out.contains(" 202 "), "\(paid)")
        #expect(try gateway.wait().code == 0)
    }
}
