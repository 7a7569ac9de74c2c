import Console
import HTTP
import LocalCluster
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
        #expect(console.cluster.wait { $0.calls["snapshot"] ?? 0 > 2 })
        let browsers = [console.watch(), console.watch()]
        for browser in browsers { _ = browser.receive(until: "data: ") }
        _ = console.fetch("POST /faults", body: Self.kill)
        for browser in browsers {
            // Comes some polls after the fault itself.
            let text = browser.receive(until: "no shard lost its leader")
            #expect(text.contains("Content-Type: text/event-stream"))
            let events = text.split(separator: "data: ").dropFirst().map(Self.sections)
            #expect(events.first?.count == 6)
            #expect(events.dropFirst().contains { $0.contains("faults") && !$0.contains("shards") })
        }
    }

    @Test func theConsolePollsOnceAtATime() async throws {
        let console = try await OpenConsole()
        #expect(console.cluster.wait { $0.calls["snapshot"] ?? 0 > 20 })
        // Nobody reads them yet.
        #expect(console.cluster.wait { $0.calls["clearing"] == nil })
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

    @Test func thePageSaysWhatAFaultAffected() async throws {
        let console = try await OpenConsole()
        #expect(console.cluster.wait { $0.calls["snapshot"] ?? 0 > 2 })
        let browser = console.watch()
        _ = console.fetch("POST /faults", body: Self.kill)
        let idle = "kill of node 1: no shard lost its leader"
        #expect(browser.receive(until: idle).contains(idle))
        console.cluster.change { state in
            state.effect = { status in
                status.shards[0].leader = 3
                status.shards[0].failoverMs = 41.8
                status.shards[1].leader = nil
            }
        }
        _ = console.fetch("POST /faults", body: Self.kill)
        let affected = "kill of node 1: shard 1 failed over within 42 ms, shard 2 lost quorum"
        #expect(browser.receive(until: affected).contains(affected))
        _ = console.fetch("DELETE /faults/2")
        #expect(browser.receive(until: "healed: kill of node 1").contains("healed: kill of node 1"))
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
