import Foundation
import NIOCore
import SuanpanGateway
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanTLS
import Synchronization
import Testing

private func request(_ line: String, _ headers: String..., body: String = "") -> String {
    let length = body.isEmpty ? [] : ["Content-Length: \(body.utf8.count)"]
    return (["\(line) HTTP/1.1"] + headers + length + ["", body]).joined(separator: "\r\n")
}

/// A request whose body comes in chunks of so many bytes. A chunk of 0 ends it.
private func request(_ line: String, chunks: [Int]) -> String {
    request(line, "Transfer-Encoding: chunked")
        + chunks.map { "\(String($0, radix: 16))\r\n\(String(repeating: "x", count: $0))\r\n" }.joined()
}

struct ServerTests {
    @Test func pipelinedRequestsGetTheirResponsesInOrder() async throws {
        try await RunningServer.run { server in
            let rest = (1...1_500).map { request("PUT /\($0)", body: "abc") }.joined()
            let caller = try await server.connect(as: 7, sending: request("GET /0?hold") + rest + request("HEAD /h"))
            try await server.awaitHolding(1)
            #expect(caller.text.isEmpty)
            server.state.withLock { $0.holds = false }
            caller.send(request("GET /last", "Connection: close"))
            try await caller.awaitEnd()
            let paths = caller.text.split(separator: "<[7] /").dropFirst().map { $0.prefix { $0 != " " } }
            #expect(paths == (0...1_500).map { "\($0)" } + ["last"], "the response to HEAD has no body")
        }
    }

    @Test func theHeadDecidesAboutTheBody() async throws {
        try await RunningServer.run { server in
            let caller = try await server.connect(as: 7, sending: request("PUT /short", body: "12345678901"))
            caller.send(request("POST /long", "Expect: 100-continue", "Content-Length: 100000"))
            try await caller.awaitText("100 Continue")
            caller.send(String(repeating: "x", count: 100_000))
            try await caller.awaitText("/long 100000>")
            caller.send(request("POST /huge", "Content-Length: 100000000"))
            try await caller.awaitEnd()
            #expect(caller.statuses == [413, 100, 200, 413] && caller.text.contains("application/problem+json"))
            try await server.awaitMetric("limit_fill_ratio{limit=\"body_bytes\"} 0.0")
        }
    }

    @Test(arguments: [
        ("garbage\r\n\r\n", 400), ("GET / HTTP/1.1\r\nA: " + String(repeating: "x", count: 20_000), 431),
        (request("PUT /", "Transfer-Encoding: chunked") + "b\r\n12345678901\r\n", 413),
        (request("PUT /", "Expect: 100-continue", "Content-Length: 11"), 413),
        (request("PUT /", "Content-Length: 18446744073709551615"), 413),
    ])
    func anErrorOfFramingEndsTheConnection(text: String, status: Int) async throws {
        try await RunningServer.run { server in
            let caller = try await server.connect(as: 7, sending: request("GET /") + text)
            try await caller.awaitEnd()
            #expect(caller.statuses == [200, status] && caller.text.contains("\"status\":\(status)"))
        }
    }

    @Test func everyWaitHasALimitButThatForTheResponse() async throws {
        let short: (inout GatewayLimits) -> Void = {
            ($0.http.timeout, $0.http.keepAlive) = (.seconds(2), .seconds(2))
            $0.http.slowestBytesPerSecond = 1 << 30
        }
        try await RunningServer.run(limits: short) { server in
            let poll = try await server.connect(as: 7, sending: request("GET /v1/events?hold"))
            let silent = try await server.connect(with: nil)
            let head = try await server.connect(as: 7, sending: "GET / HT")
            let body = try await server.connect(as: 7, sending: request("PUT /", "Content-Length: 5") + "ab")
            let idle = try await server.connect(as: 7, sending: request("GET /"))
            let deaf = try await server.connect(as: 7, sending: request("GET /"))
            try await deaf.awaitText(">")
            try await deaf.channel.setOption(.autoRead, value: false).get()
            deaf.send(request("GET /?pad=16000000"))
            for caller in [silent, head, body, idle] { try await caller.awaitEnd() }
            #expect(head.statuses == [] && body.statuses == [400] && idle.statuses == [200])
            try await server.awaitMetric("connections 1")
            server.state.withLock { $0.holds = false }
            try await poll.awaitText("/v1/events 0>")
        }
    }

    @Test func aCallerThatLeavesEndsItsPollButNotItsPayment() async throws {
        try await RunningServer.run { server in
            let callers = [
                try await server.connect(as: 7, sending: request("GET /v1/events?hold")),
                try await server.connect(as: 7, sending: request("PUT /v1/payments/1?hold")),
                try await server.connect(as: 7, sending: request("PUT /v1/payments/2", "Content-Length: 5") + "ab"),
            ]
            try await server.awaitMetric("open_requests 3")
            try await server.awaitHolding(2)
            for caller in callers { caller.close() }
            try await server.awaitMetric("connections 0")
            try await server.awaitMetric("open_requests 1")
            server.state.withLock { $0.holds = false }
            try await server.awaitMetric("open_requests 0")
            #expect(server.state.withLock({ $0.cancelled }) == 1)
        }
    }

    @Test(arguments: ["connections", "requests", "body_bytes"])
    func aCallerAtItsLimitKeepsNobodyElseOut(limit: String) async throws {
        let small: (inout GatewayLimits) -> Void = {
            switch limit {
            case "connections": $0.connections.each = 2
            case "requests": $0.requests.each = 2
            default: $0.bytes.each = 20
            }
        }
        try await RunningServer.run(limits: small) { server in
            let held = request("PUT /?hold", body: "1234567890")
            let first = try await server.connect(as: 7, sending: held)
            _ = try await server.connect(as: 7, sending: held)
            try await server.awaitHolding(2)
            let third = try await server.connect(as: 7, sending: held)
            try await third.awaitText("'\(limit)'")
            #expect(third.statuses == [429] && third.text.contains("Retry-After: 1"))
            try await server.awaitMetric("limit_fill_ratio{limit=\"\(limit)\"} 1.0")
            try await server.connect(as: 8, sending: request("PUT /", body: "1")).awaitText("<[8] / 1>")
            server.state.withLock { $0.holds = false }
            first.send(request("PUT /again", body: "1"))
            try await first.awaitText("/again 1>")
        }
    }

    @Test func onlyTheCompleteBodiesOfBulkRequestsCountAsWork() async throws {
        try await RunningServer.run(limits: { $0.bulkBytes.each = 100_000 }) { server in
            defer { server.state.withLock { $0.holds = false } }
            let body = String(repeating: "x", count: 70_000)
            _ = try await server.connect(as: 7, sending: request("POST /", "Content-Length: 70000"))
            _ = try await server.connect(as: 7, sending: request("POST /?hold", body: body))
            try await server.awaitHolding(1)
            try await server.connect(as: 7, sending: request("POST /", body: body)).awaitText("'bulk_bytes'")
            try await server.connect(as: 7, sending: request("POST /v1/authorisations", body: body)).awaitText(" 200 ")
            try await server.connect(as: 8, sending: request("POST /", body: body)).awaitText(" 200 ")
        }
    }

    @Test func chunksCountByTheirRealSize() async throws {
        try await RunningServer.run(limits: { $0.bytes.each = 400_000 }) { server in
            defer { server.state.withLock { $0.holds = false } }
            for _ in 1...10 { _ = try await server.connect(as: 7, sending: request("POST /?hold", chunks: [7, 3, 0])) }
            try await server.awaitHolding(10)
            try await server.awaitMetric("limit_fill_ratio{limit=\"bulk_requests\"} 0.0")

            // A long body is bulk work from its 65th KiB on, even if it never ends.
            let long = request("POST /", chunks: [60_000, 10_000])
            var slow: [RawCaller] = []
            for _ in 1...4 { slow.append(try await server.connect(as: 7, sending: long)) }
            try await server.awaitMetric("limit_fill_ratio{limit=\"bulk_requests\"} 1.0")
            try await server.connect(as: 7, sending: long).awaitText("'bulk_requests'")
            try await server.connect(as: 8, sending: long + "0\r\n\r\n").awaitText("/ 70000>")
            for caller in slow { caller.close() }
            server.state.withLock { $0.holds = false }
            try await server.awaitMetric("limit_fill_ratio{limit=\"body_bytes\"} 0.0")
        }
    }

    @Test func unfinishedChunksAreBounded() async throws {
        try await RunningServer.run(limits: { $0.bytes.each = 1_000 }) { server in
            let slow = try await server.connect(as: 7, sending: request("POST /", chunks: [500, 500]))
            try await server.awaitMetric("limit_fill_ratio{limit=\"body_bytes\"} 1.0")
            // A short body is skipped, and the connection stays open. A long one ends it.
            let caller = try await server.connect(
                as: 7, sending: request("POST /", chunks: [1, 5, 0]) + request("GET /"))
            caller.send(request("POST /", chunks: [20_000]))
            try await caller.awaitEnd()
            #expect(caller.statuses == [429, 200, 429] && caller.text.contains("'body_bytes'"))
            slow.send("0\r\n\r\n")
            try await slow.awaitText("/ 1000>")
        }
    }

    @Test func nobodyGetsMoreThanStaysFree() async throws {
        try await RunningServer.run(limits: { $0.requests.all = 3 }) { server in
            for (participant, status) in [(7, 0), (7, 429), (8, 0), (9, 503)] as [(UInt32, Int)] {
                let before = server.state.withLock({ $0.holding })
                let caller = try await server.connect(as: participant, sending: request("GET /?hold"))
                if status == 0 {
                    try await server.awaitHolding(before + 1)
                } else {
                    try await caller.awaitText(" \(status) ")
                }
            }
        }
    }

    @Test func unreadResponsesCountAsBytes() async throws {
        try await RunningServer.run(limits: { $0.bytes.each = 1 << 20 }) { server in
            let deaf = try await server.connect(as: 7, sending: request("GET /"))
            try await deaf.awaitText(">")
            try await deaf.channel.setOption(.autoRead, value: false).get()
            deaf.send(request("GET /?pad=16000000"))
            try await server.awaitMetric("limit_fill_ratio{limit=\"body_bytes\"} 1.0")
            try await server.connect(as: 7, sending: request("GET /?pad=20000")).awaitText(" 429 ")
        }
    }

    @Test func aRateHasABurstAndRefills() async throws {
        try await RunningServer.run(limits: { $0.requestsPerSecond = 3 }) { server in
            let caller = try await server.connect(as: 7, sending: String(repeating: request("GET /"), count: 50))
            try await RunningServer.until { caller.statuses.count == 50 }
            #expect(caller.statuses.starts(with: [200, 200, 200]) && caller.statuses.contains(429))
            try await server.connect(as: 8, sending: request("GET /")).awaitText(" 200 ")
            try await RunningServer.until {
                caller.send(request("GET /later"))
                return caller.text.contains("/later")
            }
        }
    }

    @Test func theRateCountsItems() async throws {
        try await RunningServer.run(limits: { $0.requestsPerSecond = 2 }) { server in
            let body = #"{"payments": [\#(String(repeating: "{},", count: 999)){}]}"#
            let caller = try await server.connect(
                as: 7, sending: request("POST /v1/payments", body: body) + request("GET /"))
            caller.send(request("GET /v1/authorisations"))
            try await RunningServer.until { caller.statuses.count == 3 }
            #expect(caller.statuses == [200, 429, 200], "payments must not keep a bank from authorising")
        }
    }

    @Test func silentConnectionsKeepNobodyOut() async throws {
        try await RunningServer.run(limits: { ($0.handshakes, $0.http.timeout) = (2, .seconds(60)) }) { server in
            let silent = [try await server.connect(with: nil), try await server.connect(with: nil)]
            try await server.connect(as: 7, sending: request("GET /")).awaitText(" 200 ")
            try await silent[0].awaitEnd()
            silent[1].send(request("GET /"))
            try await silent[1].awaitText("use https://")
        }
    }

    @Test func aRevokedCallerLosesItsConnectionAndABrokenFileChangesNothing() async throws {
        try await RunningServer.run { server in
            let stolen = try server.certificate(of: 7)
            let thief = try await server.connect(with: stolen)
            thief.send(request("GET /v1/events?hold"))
            let owner = try await server.connect(as: 7, sending: request("GET /v1/events?hold"))
            try await server.awaitHolding(2)
            try server.revoke(stolen)
            try await thief.awaitEnd()
            #expect(thief.statuses == [] && owner.channel.isActive)

            server.state.withLock { $0.credentials.revokedPEM = Array("broken".utf8) }
            try await server.awaitMetric("check_failing{check=\"certificates\"} 1")
            try await server.connect(with: stolen).awaitText("certificate revoked")
            try await server.connect(as: 7, sending: request("GET /healthz")).awaitText("\r\nok\n")
        }
    }

    @Test func revocationsCountWhileTheGatewaysOwnKeyIsWrong() async throws {
        try await RunningServer.run { server in
            let stolen = try server.certificate(of: 7)
            let thief = try await server.connect(with: stolen)
            thief.send(request("GET /v1/events?hold"))
            try await server.awaitHolding(1)
            server.state.withLock { $0.credentials.keyPEM = stolen.keyPEM }
            try server.revoke(stolen)
            try await thief.awaitEnd()
            try await server.connect(with: stolen).awaitText("certificate revoked")
            try await server.awaitMetric("check_failing{check=\"certificates\"} 1")
        }
    }

    @Test func endlessTrailersAreRefused() async throws {
        try await RunningServer.run { server in
            let head = "PUT /v1/payments/1 HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n"
            let trailers = String(repeating: "A: \(String(repeating: "a", count: 1_000))\r\n", count: 40)
            let caller = try await server.connect(as: 7, sending: head + trailers + "\r\n")
            try await caller.awaitText("HTTP/1.1 4")
        }
    }

    @Test func aSlowStoreIsNotHealthy() async throws {
        try await RunningServer.run { server in
            server.state.withLock { $0.storeDelay = .milliseconds(2_100) }
            try await RunningServer.until {
                try await server.admin("/healthz").text.hasPrefix("store: a read has taken")
            }
        }
    }

    @Test func healthFollowsTheStore() async throws {
        try await RunningServer.run { server in
            #expect(try await server.admin("/healthz").text == "ok\n")
            server.state.withLock { $0.storeError = Problem(.unavailable, "it is full") }
            try await RunningServer.until { try await server.admin("/healthz").status == .serviceUnavailable }
            try await server.connect(as: 7, sending: request("GET /healthz")).awaitText("store: unavailable\n")
            #expect(try await server.admin("/healthz").text == "store: it is full\n")
            try await server.awaitMetric("requests_total{route=\"GET /healthz\",status=\"503\"} 1")
            server.state.withLock { $0.storeError = nil }
            try await RunningServer.until { try await server.admin("/healthz").status == .ok }
        }
    }

    @Test func aStopEndsPollsAndFinishesPayments() async throws {
        try await RunningServer.run { server in
            let idle = try await server.connect(as: 7, sending: request("GET /"))
            try await idle.awaitText(">")
            let poll = try await server.connect(as: 7, sending: request("GET /v1/events?hold"))
            let payment = try await server.connect(as: 7, sending: request("PUT /v1/payments/1?hold"))
            try await server.awaitHolding(2)
            let running = server.state.withLock { $0.task }
            let task = try #require(running)
            task.cancel()
            try await idle.awaitEnd()
            try await poll.awaitEnd()
            await #expect(throws: (any Error).self) { try await server.connect(with: nil) }
            server.state.withLock { $0.holds = false }
            try await task.value
            try await payment.awaitEnd()
            #expect(poll.statuses == [200] && payment.statuses == [200] && payment.text.contains("Connection: close"))
            #expect(server.state.withLock({ $0.cancelled }) == 1)
        }
    }

    @Test func aStreamThatFailsHasNoLastChunk() async throws {
        try await RunningServer.run { server in
            let caller = try await server.connect(
                as: 7, sending: request("GET /?stream") + request("GET /?stream=fails"))
            try await caller.awaitEnd()
            let parts = "\r\n\r\n5\r\nfirst\r\n6\r\nsecond\r\n"
            #expect(caller.text.contains(parts + "0\r\n\r\nHTTP/1.1 200") && caller.text.hasSuffix(parts))
            try await server.awaitMetric("open_requests 0")
        }
    }

    @Test func theWorkOfOneCallerTakesOneThread() async throws {
        try await RunningServer.run { server in
            defer { server.state.withLock { $0.holds = false } }
            for _ in 1...20 { _ = try await server.connect(as: 7, sending: request("GET /?block")) }
            try await server.awaitMetric("open_requests 20")
            try await server.connect(as: 8, sending: request("GET /other")).awaitText("/other")
            try await server.awaitHolding(1)
        }
    }
}
