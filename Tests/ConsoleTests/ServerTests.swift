import NIOCore
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConsole
import SuanpanHTTP
import Testing

/// What the console serves, and to whom. Serialised: real ports.
@MainActor @Suite(.serialized)
struct ServerTests {
    private nonisolated static let payment = "GET /payment/104-7-20261123-42"
    private nonisolated static let kill = #"{"kill": "3"}"#
    private nonisolated static let others = [
        "POST /payments", "POST /load", "DELETE /load", "POST /nodes/plan", "POST /nodes", "POST /cut-off",
        "POST /settlement",
    ]

    // MARK: - Responses

    @Test func thePageNeedsNoToken() async throws {
        let console = try await OpenConsole()
        for (path, type) in [("/", "text/html"), ("/console.css", "text/css"), ("/console.js", "text/javascript")] {
            let response = console.fetch("GET \(path)", ["X-Suanpan-Token": ""])
            #expect(response.hasPrefix("HTTP/1.1 200 OK\r\n"))
            #expect(response.contains("Content-Type: \(type); charset=utf-8\r\n"))
            #expect(!response.hasSuffix("\r\n\r\n") && !response.contains(console.token))
        }
        #expect(console.fetch("GET /console.css").contains("--blue: #"), "the colours of the reports")
    }

    @Test func responsesOfTheSource() async throws {
        let console = try await OpenConsole()
        #expect(console.fetch(Self.payment).contains("trace of 104-7-20261123-42"))
        #expect(console.fetch("POST /payments", body: "{}").hasSuffix(#"{"id":"17-1-20261123-42"}"#))
    }

    @Test func commands() async throws {
        let console = try await OpenConsole()
        let plan = console.fetch("POST /faults/plan", body: Self.kill)
        #expect(plan.hasSuffix(#"{"effects":["kill breaks shard 1"]}"#))
        #expect(console.cluster.wait { $0.begun.isEmpty })
        #expect(console.fetch("POST /faults", body: Self.kill).hasSuffix(#"{"number":1,"text":"kill of node 1"}"#))
        #expect(console.cluster.wait { $0.begun == [.kill(.node(NodeID(3)))] })
        for _ in 0..<2 { _ = console.fetch("POST /faults", body: #"{"partition": {"from": "1", "to": "2"}}"#) }
        #expect(console.fetch("DELETE /faults/1").hasSuffix(#"{"ended":["kill of node 1"]}"#))
        #expect(
            console.fetch("DELETE /faults").hasSuffix(#"{"ended":["partition of node 1","partition of node 1"]}"#))
    }

    @Test func changesOfTheNodes() async throws {
        let console = try await OpenConsole()
        let body = #"{"decommission": {"node": 3}}"#
        #expect(console.fetch("POST /nodes/plan", body: body).hasSuffix(#"["decommission(node: 3) moves shard 1"]}"#))
        #expect(console.fetch("POST /nodes", body: #"{"decommission": 3}"#).hasPrefix("HTTP/1.1 400"))
        #expect(console.fetch("POST /nodes", body: body).hasPrefix("HTTP/1.1 200"))
        #expect(console.cluster.wait { $0.changes == [.decommission(node: 3)] })
        #expect(console.watch().receive(until: "No replica is moving").contains("Decommission a node"))
        console.cluster.change { $0.problem = "too few nodes" }
        #expect(console.fetch("POST /nodes/plan", body: body).hasSuffix(#"{"error":"too few nodes"}"#))
    }

    @Test(arguments: ["GET /", "GET /nothing", payment, "POST /faults/plan", "GET /events"])
    func everyResponseProtectsTheUser(line: String) async throws {
        let console = try await OpenConsole()
        let caller = Caller(console.port)
        caller.send(console.request(line, body: Self.kill))
        let head = caller.receive(until: "\r\n\r\n")
        let sources = "default-src 'self'; img-src 'self' data:"
        for header in [
            "Content-Security-Policy: \(sources); frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
            "X-Content-Type-Options: nosniff", "Cache-Control: no-store", "Referrer-Policy: no-referrer",
            "Cross-Origin-Resource-Policy: same-origin",
        ] {
            #expect(head.contains("\r\n\(header)\r\n"))
        }
    }

    @Test func errorsOfTheSourceReachTheUser() async throws {
        let console = try await OpenConsole()
        console.cluster.change { $0.problem = "no \"node\" runs" }
        for response in [
            console.fetch(Self.payment), console.fetch("POST /faults", body: Self.kill),
            console.fetch("DELETE /faults"),
        ] {
            #expect(response.hasPrefix("HTTP/1.1 409") && response.hasSuffix(#"{"error":"no \"node\" runs"}"#))
        }
    }

    // MARK: - Refusals

    /// `PORT` stands for the port of the console.
    @Test(arguments: [
        ("Host", "evil.example"), ("Host", "evil.example:PORT"), ("Host", "127.0.0.1"), ("Host", "127.0.0.1:1"),
        ("Host", ""), ("Host", "127.0.0.1:PORT\r\nHost: evil.example"), ("Origin", "http://evil.example"),
        ("Origin", "null"), ("Origin", "https://127.0.0.1:PORT"), ("Origin", "http://127.0.0.1:1"),
    ])
    func otherPagesAreRefused(header: String, value: String) async throws {
        let console = try await OpenConsole()
        let changes = [header: value.replacing("PORT", with: "\(console.port)")]
        for response in [console.fetch("GET /", changes), console.fetch("POST /faults", changes, body: Self.kill)] {
            #expect(response.hasPrefix("HTTP/1.1 403") && response.contains(#"{"error":"#))
        }
        #expect(console.cluster.wait { $0.begun.isEmpty })
    }

    @Test func theOwnPageIsAdmitted() async throws {
        let console = try await OpenConsole()
        for host in ["127.0.0.1:\(console.port)", "localhost:\(console.port)"] {
            let response = console.fetch("POST /faults", ["Host": host, "Origin": "http://\(host)"], body: Self.kill)
            #expect(response.hasPrefix("HTTP/1.1 200"))
        }
    }

    /// A container's port mapping or a proxy gives the console another name and port. Tests/System/image-test.sh tries
    /// 0.0.0.0, in a network of its own.
    @Test(arguments: [("http", "localhost:8080"), ("http", "192.0.2.1:7390"), ("https", "console.example")])
    func onAnotherAddressAnyNameServesButOnlyItsOwnPage(scheme: String, host: String) async throws {
        let console = try await OpenConsole(host: "127.0.0.2")
        #expect(console.address == "http://127.0.0.2:\(console.port)/#\(console.token)")
        let origin = "\(scheme)://\(host)"
        let attacks: [[String: String]] = [
            ["Host": host, "Origin": origin, "X-Suanpan-Token": ""], ["Host": host, "Origin": "http://evil.example"],
            ["Host": host, "Origin": "null"], ["Host": "\(host)\r\nHost: evil.example"], ["Host": ""],
        ]
        for attack in attacks {
            #expect(console.fetch("POST /faults", attack, body: Self.kill).hasPrefix("HTTP/1.1 403"))
        }
        #expect(console.cluster.wait { $0.begun.isEmpty })
        let page = console.fetch("GET /", ["Host": host, "X-Suanpan-Token": ""])
        #expect(page.hasPrefix("HTTP/1.1 200") && !page.contains(console.token))
        let response = console.fetch("POST /faults", ["Host": host, "Origin": origin], body: Self.kill)
        #expect(response.hasPrefix("HTTP/1.1 200"))
    }

    @Test(arguments: ["127.0.0.1", "127.0.0.2"])
    func onlyTheTokenOpens(host: String) async throws {
        let console = try await OpenConsole(host: host)
        #expect(console.token.wholeMatch(of: #/[0-9a-f]{32}/#) != nil)
        let other = try await OpenConsole()
        #expect(other.token != console.token)
        let lines = ["GET /events", Self.payment, "POST /faults/plan", "POST /faults", "DELETE /faults"] + Self.others
        for token in ["", String(console.token.dropLast()), console.token + "0", other.token] {
            for line in lines {
                let response = console.fetch(line, ["X-Suanpan-Token": token], body: Self.kill)
                #expect(response.hasPrefix("HTTP/1.1 403") && response.contains("the token is missing or wrong"))
            }
        }
        #expect(console.cluster.wait { $0.begun.isEmpty && $0.calls["payment"] == nil })
    }

    @Test(arguments: [
        ("GET /nothing", 404), ("GET /faults", 405), ("PUT /faults", 405), ("POST /events", 405), ("HEAD /", 405),
        ("OPTIONS /faults", 405), ("GET //", 404), ("GET /../etc/passwd", 404), ("GET /payment/", 404),
        ("GET /payment/%ZZ", 400), ("DELETE /faults/plan", 405), ("DELETE /faults/x", 404), ("DELETE /faults/", 404),
        ("GET /console.css/", 404),
    ])
    func thereIsNothingElse(line: String, status: Int) async throws {
        let console = try await OpenConsole()
        #expect(console.fetch(line).hasPrefix("HTTP/1.1 \(status)"))
        #expect(console.cluster.wait { $0.calls["command"] == nil })
    }

    @Test func invalidCommands() async throws {
        let console = try await OpenConsole()
        let form = ["Content-Type": "application/x-www-form-urlencoded"]
        #expect(console.fetch("POST /faults", form, body: Self.kill).hasPrefix("HTTP/1.1 415"))
        #expect(console.fetch("POST /faults", ["Content-Type": ""], body: Self.kill).hasPrefix("HTTP/1.1 415"))
        let charset = ["Content-Type": "application/json; charset=utf-8"]
        #expect(console.fetch("POST /faults/plan", charset, body: Self.kill).hasPrefix("HTTP/1.1 200"))
        let spaces = String(repeating: " ", count: 16_384 - Self.kill.count)
        #expect(console.fetch("POST /faults/plan", body: Self.kill + spaces).hasPrefix("HTTP/1.1 200"))
        #expect(console.fetch("POST /faults/plan", body: Self.kill + spaces + " ").hasPrefix("HTTP/1.1 413"))
        let long = String(repeating: " ", count: 4 << 20)
        #expect(console.fetch("POST /faults", body: Self.kill + long).hasPrefix("HTTP/1.1 413"))
        let wrong = console.fetch("POST /faults", body: #"{"kill": "everybody"}"#)
        #expect(wrong.hasPrefix("HTTP/1.1 400") && wrong.contains(#"{"error":"'everybody' is no target; give node "#))
        for body in ["", "{}", #"{"rate": 0}"#, #"{"rate": 80001}"#, #"{"rate": "100"}"#] {
            #expect(console.fetch("POST /load", body: body).hasPrefix("HTTP/1.1 400"))
        }
        #expect(console.fetch("GET /payment/17-1-20261123-INV%2F42").hasSuffix("trace of 17-1-20261123-INV/42"))
        let id = console.fetch("GET /payment/42")
        #expect(id.hasPrefix("HTTP/1.1 400") && id.contains("'42' is no transaction id"))
        #expect(console.cluster.wait { $0.begun.isEmpty })
    }

    @Test func aConsoleThatOnlyShows() async throws {
        let console = try await OpenConsole(isReadOnly: true)
        for line in ["POST /faults/plan", "POST /faults", "DELETE /faults", "DELETE /faults/1"] + Self.others {
            let response = console.fetch(line, body: Self.kill)
            #expect(response.hasPrefix("HTTP/1.1 403") && response.contains("without --read-only"))
        }
        #expect(console.fetch(Self.payment).hasPrefix("HTTP/1.1 200"))
        #expect(console.cluster.wait { $0.calls["command"] == nil && $0.calls["preview"] == nil })
    }

    // MARK: - Connections

    @Test func whatIsNoRequestGetsAResponse() async throws {
        let console = try await OpenConsole()
        // The second text has the first bytes of TLS.
        for text in ["garbage\r\n\r\n", "\u{16}\u{3}\u{1}"] {
            let caller = Caller(console.port)
            caller.send(text)
            let response = caller.receive()
            #expect(response.hasPrefix("HTTP/1.1 400") && response.contains("X-Content-Type-Options: nosniff"))
        }
    }

    @Test func aConnectionTakesOneRequest() async throws {
        let console = try await OpenConsole()
        let caller = Caller(console.port)
        caller.send(String(repeating: console.request("POST /faults", body: Self.kill), count: 10))
        #expect(caller.receive().contains(#""number":1,"#))
        #expect(console.fetch("POST /faults", body: Self.kill).contains(#""number":2,"#))
    }

    @Test func aRequestMustArriveInTime() async throws {
        let console = try await OpenConsole { $0.http.timeout = .milliseconds(100) }
        let caller = Caller(console.port)
        caller.send("GET / HTTP/1.1\r\nHost:")
        #expect(caller.receive().isEmpty)
    }

    @Test func idleCallersKeepNobodyOut() async throws {
        let console = try await OpenConsole { $0.http.connections = 4 }
        let watcher = console.watch()
        _ = watcher.receive(until: "data:")
        let silent = (0..<8).map { _ in Caller(console.port) }
        #expect(console.fetch("GET /").hasPrefix("HTTP/1.1 200"))
        #expect(silent[0].receive().isEmpty)
        // The watcher has been there for longer than all others, but it is not idle.
        _ = console.fetch("POST /faults", body: Self.kill)
        #expect(watcher.receive(until: "kill of node 1").contains("kill of node 1"))
    }

    @Test func aBrowserThatHasLeftTakesNoRoom() async throws {
        let console = try await OpenConsole { limits in
            limits.http.connections = 1
            // Otherwise the next event would show that it has left.
            limits.pollInterval = .seconds(3_600)
        }
        _ = console.watch().receive(until: "has a leader")
        #expect(comesTrue { console.fetch("GET /").hasPrefix("HTTP/1.1 200") })
    }

    @Test func aPortThatIsInUse() async throws {
        let console = try await OpenConsole()
        let error = await #expect(throws: Failure.self) {
            try await ConsoleServer(source: console.cluster, port: console.port, isReadOnly: false)
        }
        #expect(error?.description.contains("port \(console.port) is in use") == true)
        #expect(error?.description.contains("--port") == true)
    }
}
