import SuanpanExperiments
import SuanpanFaults
import Testing

/// Which nodes and shards a fault means, and what a run notes about them.
struct RunFaultTests {
    private let all: [UInt32] = [1, 2, 3, 4, 5, 6]

    private func target(_ text: String) throws -> Target { try #require(Target(text)) }

    @Test func targetsBecomeNumbers() throws {
        func numbers(_ target: Target) -> [UInt32] { target == .busiest ? [3] : [5, 6] }
        let kill = try Fault.kill(.busiest).fixed(numbers)
        #expect(kill == .kill(try target("3")) && kill.fixedNodes(of: all) == [3])
        let cut = try Fault.partition(.between(.busiest, .site("Shenzhen"), isOneWay: true)).fixed(numbers)
        #expect(cut == .partition(.between(try target("3"), try target("5,6"), isOneWay: true)))
        #expect(cut.fixedNodes(of: all) == [3, 5, 6])
        #expect(try Fault.partition(.ring).fixed(numbers) == .partition(.ring))
        #expect(Fault.partition(.ring).fixedNodes(of: all) == all)
        let clock = try Fault.clock(.busiest, milliseconds: 3_000).fixed(numbers)
        #expect(clock == .clock(try target("3"), milliseconds: 3_000))
    }

    @Test func aFaultOfNodesAffectsWhatTheyLead() throws {
        let freeze = Fault.pause(try target("3,4"))
        #expect(freeze.affects(leader: 3, replicas: [1, 3, 5], of: all))
        #expect(!freeze.affects(leader: 1, replicas: [1, 3, 5], of: all))
        let clients = Fault.partition(.clients(try target("3")))
        #expect(clients.affects(leader: 3, replicas: [1, 3, 5], of: all))
        #expect(!clients.affects(leader: 1, replicas: [1, 3, 5], of: all))
    }

    @Test func aPartitionAffectsShardsOnBothSides() throws {
        let around = Fault.partition(.around(try target("1,2")))
        #expect(around.affects(leader: 1, replicas: [1, 3, 5], of: all))
        #expect(around.affects(leader: 3, replicas: [1, 3, 5], of: all))
        #expect(!around.affects(leader: 3, replicas: [3, 4, 5], of: all))
        #expect(!around.affects(leader: 1, replicas: [1, 2], of: all))

        let between = Fault.slow(.between(try target("1"), try target("3"), isOneWay: true), Fault.Pace())
        #expect(between.affects(leader: 3, replicas: [1, 3, 5], of: all))
        #expect(!between.affects(leader: 5, replicas: [1, 3, 5], of: all))

        // In a ring of six, node 1 still reaches the nodes 2 and 6.
        let ring = Fault.partition(.ring)
        #expect(ring.affects(leader: 1, replicas: [1, 2, 3], of: all))
        #expect(!ring.affects(leader: 1, replicas: [6, 1, 2], of: all))
    }

    @Test func samplesBecomeSpans() {
        var spans = RunSpans()
        for (time, value) in [(0.0, "up"), (0.1, "up"), (0.2, "down"), (0.3, "down"), (0.4, "up")] {
            spans.see(2, value, at: time)
            spans.see(1, "up", at: time)
        }
        #expect(
            spans.all == [
                RunRecord.Span(of: 1, value: "up", begin: 0, end: 0.4),
                RunRecord.Span(of: 2, value: "up", begin: 0, end: 0.2),
                RunRecord.Span(of: 2, value: "down", begin: 0.2, end: 0.4),
                RunRecord.Span(of: 2, value: "up", begin: 0.4, end: 0.4),
            ])
    }

    @Test func linesOfALog() throws {
        // 2026-11-23T12:00:00Z
        let start: UInt64 = 1_795_435_200_000
        let text = "2026-11-23T12:00:07.250Z INFO node=3 event=leader_elected"
        let line = try #require(RunRecord.LogLine(text, of: 3, start: start))
        #expect(line == RunRecord.LogLine(time: 7.25, node: 3, text: "INFO node=3 event=leader_elected"))
        let json = #"{"time":"2026-11-23T12:00:07.250Z","event":"leader_elected"}"#
        #expect(
            RunRecord.LogLine(json, of: 3, start: start)
                == RunRecord.LogLine(time: 7.25, node: 3, text: #"{"event":"leader_elected"}"#))
        #expect(RunRecord.LogLine("Fatal error: it is 12:00 on 2026-11-23", of: 3, start: start) == nil)

        var fault = RunRecord.Fault(number: 1, kind: .kill, text: "", mechanism: "", nodes: [3], begin: 5)
        #expect(!line.isNear([fault]) && !line.isNear([]))
        fault.end = 8
        #expect(line.isNear([fault]))
    }
}
