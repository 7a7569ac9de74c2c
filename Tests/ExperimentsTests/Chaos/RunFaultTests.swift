import SuanpanClearingModel
import SuanpanFaults
import SuanpanVerdicts
import Testing

/// Which nodes a fault means, and what a run notes about them.
struct RunFaultTests {
    private let all: [NodeID] = [1, 2, 3, 4, 5, 6]

    private func target(_ text: String) throws -> Target { try #require(Target(text)) }

    @Test func targetsBecomeNumbers() throws {
        func numbers(_ target: Target, _: [NodeID]) -> [NodeID] {
            (target == .busiest ? [3] : [5, 6]).map { NodeID($0) }
        }
        let kill = try Fault.kill(.busiest).fixed(numbers)
        #expect(kill == .kill(try target("3")) && kill.fixedNodes(of: all) == [3])
        let cut = try Fault.partition(.between(.busiest, .city("Shenzhen"), isOneWay: true)).fixed(numbers)
        #expect(cut == .partition(.between(try target("3"), try target("5,6"), isOneWay: true)))
        #expect(cut.fixedNodes(of: all) == [3, 5, 6])
        #expect(try Fault.partition(.ring).fixed(numbers) == .partition(.ring))
        #expect(Fault.partition(.ring).fixedNodes(of: all) == all)
        let clock = try Fault.clock(.busiest, milliseconds: 3_000).fixed(numbers)
        #expect(clock == .clock(try target("3"), milliseconds: 3_000))
    }

    @Test func samplesBecomeSpans() {
        var spans = RunSpans<NodeID>()
        for (time, value) in [(0.0, "up"), (0.1, "up"), (0.2, "down"), (0.3, "down"), (0.4, "up")] {
            spans.see(2, value, at: time)
            spans.see(1, "up", at: time)
        }
        #expect(
            spans.all == [
                RunRecord.Span<NodeID>(of: 1, value: "up", begin: 0, end: 0.4),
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
        #expect([line].near([fault]).isEmpty && [line].near([]).isEmpty)
        fault.end = 8
        #expect([line].near([fault]) == [line] && [line].near([], or: [1...2, 0...9, 3...4]) == [line])
    }
}
