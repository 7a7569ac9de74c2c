import Glibc
import SuanpanConsole
import SuanpanHTTP
import SuanpanWire
import SuanpanWorkload
import Testing

/// The events of the console: what browsers receive from the cluster. Serialised: real ports.
@MainActor @Suite(.serialized)
struct WatchTests {
    private nonisolated static let kill = #"{"kill": "1"}"#

    /// The parts of the page that an event has.
    private nonisolated static func sections(_ event: Substring) -> [String] {
        ["health", "map", "shards", "charts", "clearing", "faults"].filter { event.contains("\"\($0)\":\"") }
    }

    @Test func firstEverythingThenWhatHasChanged() async throws {
        let console = try await OpenConsole()
        let browsers = [console.watch(), console.watch()]
        for browser in browsers { _ = browser.receive(until: "has a leader") }
        _ = console.fetch("POST /faults", body: Self.kill)
        for browser in browsers {
            let text = browser.receive(until: "data-heal")
            #expect(text.contains("Content-Type: text/event-stream"))
            let events = text.split(separator: "data: ").dropFirst().map(Self.sections)
            #expect(events.first?.count == 6)
            #expect(events.dropFirst().contains { $0.contains("faults") && !$0.contains("shards") })
        }
    }

    @Test func theConsolePollsOnceAtATime() async throws {
        let console = try await OpenConsole()
        let browser = console.watch()
        for _ in 0..<5 { _ = console.fetch("POST /faults", body: Self.kill) }
        #expect(console.cluster.wait { $0.calls["clearing"] ?? 0 > 5 })
        #expect(console.cluster.wait { $0.atOnce["snapshot"] == 1 && $0.atOnce["clearing"] == 1 })
        #expect(!browser.receive(until: "data:").isEmpty)
    }

    @Test func anErrorIsShownUntilItIsOver() async throws {
        let console = try await OpenConsole()
        let browser = console.watch()
        console.cluster.change { $0.problem = "node 2 returns garbage" }
        #expect(browser.receive(until: "node 2 returns garbage").contains("node 2 returns garbage"))
        console.cluster.change { $0.problem = nil }
        _ = console.fetch("POST /faults", body: Self.kill)
        #expect(browser.receive(until: "kill of node 1").contains("kill of node 1"))
    }

    @Test func aBrowserThatDoesNotReadIsDropped() async throws {
        let console = try await OpenConsole { $0.http.unsentBytes = 128 << 10 }
        console.cluster.change { $0.isRestless = true }
        let reader = console.watch()
        let idler = console.watch()
        let isDropped = comesTrue {
            reader.skip()
            // The console ignores what comes after a request.
            return !idler.send("x")
        }
        #expect(isDropped == true)
        console.cluster.change { $0.isRestless = false }
        _ = console.fetch("POST /faults", body: Self.kill)
        #expect(reader.receive(until: "kill of node 1").contains("kill of node 1"))
    }

    @Test func withoutABrowserTheClusterIsAskedNothing() async throws {
        let console = try await OpenConsole()
        _ = console.fetch("POST /faults", body: Self.kill)
        try await Task.sleep(for: .milliseconds(50))
        #expect(console.cluster.wait { $0.calls == ["command": 1] })
        for _ in 0..<2 {
            var browser: Caller? = console.watch()
            #expect(browser?.receive(until: "data:").isEmpty == false)
            #expect(console.cluster.wait { $0.subscriptions == 1 && $0.calls["meters"] != nil })
            browser = nil
            #expect(console.cluster.wait { $0.subscriptions == 0 })
            // The last polls may still be under way. Then many intervals pass without a call.
            let isQuiet = comesTrue {
                console.cluster.change { $0.calls = [:] }
                usleep(100_000)
                var calls = 0
                console.cluster.change { calls = $0.calls.count }
                return calls == 0
            }
            #expect(isQuiet)
        }
    }

    @Test func manyPaymentsAreOnlySampled() async throws {
        let console = try await OpenConsole { $0.clearingInterval = .seconds(3_600) }
        console.cluster.change { $0.lines = (1...300).map { .of(bank: 17, $0, .accepted) } }
        let browser = console.watch()
        #expect(browser.receive(until: "-300'").contains("CNY 52.00"))
        #expect(console.cluster.wait { $0.subscriptions == 0 && (1_000...2_400).contains($0.sentLines) })
    }

    @Test func aLoadIsBoundedAndEndsWithTheConsole() async throws {
        let console = try await OpenConsole()
        let browser = console.watch()
        #expect(console.fetch("POST /load", body: #"{"rate": 80000}"#).hasPrefix("HTTP/1.1 200"))
        #expect(console.cluster.wait { $0.loads == [.rate(80_000, seconds: 30)] })
        #expect(browser.receive(until: "data-load='stop'").contains("80,000 TPS for 30 s"))
        #expect(console.fetch("POST /load", body: #"{"rate": 100}"#).hasPrefix("HTTP/1.1 409"))
        #expect(console.fetch("DELETE /load").hasPrefix("HTTP/1.1 200"))
        #expect(console.fetch("POST /load", body: #"{"rate": 100}"#).hasPrefix("HTTP/1.1 200"))
        #expect(console.cluster.wait { $0.loads == [.rate(100, seconds: 600)] })
        console.server.cancel()
        await console.server.value
        console.cluster.change { #expect($0.loads.isEmpty) }
    }

    @Test func aLoadThatFailsSaysWhy() async throws {
        let console = try await OpenConsole()
        console.cluster.change { $0.problem = "no banks" }
        _ = console.fetch("POST /load", body: #"{"rate": 100}"#)
        #expect(console.watch().receive(until: "load failed").contains("load failed: no banks"))
    }

    @Test func theEndOfTheConsoleEndsTheEvents() async throws {
        let console = try await OpenConsole()
        let browser = console.watch()
        _ = browser.receive(until: "data:")
        console.server.cancel()
        await console.server.value
        #expect(browser.receive().contains("data:"))
        #expect(console.fetch("GET /").isEmpty)
    }
}
