import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanWorkspace
import Testing

/// What `cluster logs` shows.
struct NodeLogsTests {
    private let temporary: TemporaryDirectory
    private let workspace: Workspace

    init() throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: temporary.path)
        for node in [1, 2, 10] {
            try FileManager.default.createDirectory(
                atPath: workspace.nodeDirectory(NodeID(UInt32(node))), withIntermediateDirectories: false)
        }
    }

    private func append(_ text: String, to node: Int) throws {
        let path = workspace.logFile(NodeID(UInt32(node)))
        let old = FileManager.default.contents(atPath: path) ?? Data()
        try (old + Data(text.utf8)).write(to: URL(fileURLWithPath: path))
    }

    private func line(_ second: Int, _ text: String) -> String { "2026-11-23T12:00:0\(second).000Z INFO \(text)\n" }

    @Test func linesAreInTheOrderOfTime() async throws {
        try append(line(1, "a") + line(3, "b") + "a crash has no time\n" + line(5, "c"), to: 1)
        try append(line(2, "d") + line(4, "e"), to: 10)
        // Node 2 has no log yet.
        var logs = NodeLogs([1, 2, 10].map { NodeID($0) }, of: workspace.admin, lines: 20)
        func next() async -> String { await logs.next() }
        let text = """
             1 2026-11-23T12:00:01.000Z INFO a
            10 2026-11-23T12:00:02.000Z INFO d
             1 2026-11-23T12:00:03.000Z INFO b
             1 a crash has no time
            10 2026-11-23T12:00:04.000Z INFO e
             1 2026-11-23T12:00:05.000Z INFO c

            """
        #expect(await next() == text)
        #expect(await next().isEmpty)
    }

    @Test func jsonLinesAreMergedAndStayJSON() async throws {
        func json(_ second: Int) -> String { #"{"time":"2026-11-23T12:00:0\#(second).000Z","event":"started"}"# + "\n" }
        try append(json(1) + json(4), to: 1)
        try append(line(2, "before a restart") + json(3), to: 2)
        var logs = NodeLogs([NodeID(1), NodeID(2)], of: workspace.admin, lines: 20)
        let text = await logs.next()
        #expect(text == json(1) + "2 " + line(2, "before a restart") + json(3) + json(4))
    }

    @Test func newLinesFollow() async throws {
        try append(line(1, "a") + line(2, "b") + line(3, "c"), to: 1)
        var logs = NodeLogs([NodeID(1)], of: workspace.admin, lines: 2)
        func next() async -> String { await logs.next() }
        #expect(await next() == line(2, "b") + line(3, "c"))
        // A line that is not complete waits for its end.
        try append("2026-11-23T12:00:04.000Z ", to: 1)
        #expect(await next().isEmpty)
        try append("INFO d\n" + line(5, "e"), to: 1)
        #expect(await next() == line(4, "d") + line(5, "e"))
        // Somebody has emptied the log.
        try FileManager.default.removeItem(atPath: workspace.logFile(NodeID(1)))
        #expect(await next().isEmpty)
        try append(line(6, "f"), to: 1)
        #expect(await next() == line(6, "f"))
    }

    @Test("the last lines of a log are found, however long it is", arguments: [0, 1, 2_000, 3_000, 4_000])
    func lastLines(count: Int) async throws {
        let all = (1...3_000).map { "line \($0) \(String(repeating: "x", count: $0 % 100))\n" }
        try append(all.joined(), to: 1)
        var logs = NodeLogs([NodeID(1)], of: workspace.admin, lines: count)
        func next() async -> String { await logs.next() }
        #expect(await next() == all.suffix(count).joined())
    }
}
