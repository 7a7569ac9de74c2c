import SuanpanAdmin
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanVerdicts

/// The reader of what the nodes log during a run.
final class LogReader: Workload {
    private let testbed: any Testbed
    private var logs: [(node: NodeID, reader: NodeLogs)] = []
    private var lines: [RunRecord.LogLine] = []
    private var start: WallTime = .zero

    init(_ testbed: any Testbed) { self.testbed = testbed }

    func begin(_ record: RunRecord, _ clock: any RunClock) async {
        start = clock.wall
        await follow(record.nodes.map(\.id))
    }

    private func follow(_ nodes: [NodeID]) async {
        for node in nodes where !logs.contains(where: { $0.node == node }) {
            var reader: NodeLogs = NodeLogs([node], of: testbed.workspace.admin, lines: 0)
            _ = await reader.next()
            logs.append((node, reader))
        }
    }

    /// A remote node forgets its log when its process ends.
    func save(_ nodes: [NodeID], _ status: ClusterStatus) async {
        await follow(nodes)
        await read(nodes.filter { testbed.remoteNodes.contains($0) && status.areBack([$0]) })
    }

    /// Keeps the lines around the faults and the longest outages. With more, the report would become slow.
    func check(_ record: inout RunRecord, _ checks: Checks) async {
        await read(logs.map(\.node))
        let longest = record.outages.sorted { $0.seconds > $1.seconds }.prefix(100).map(\.surroundings)
        record.logs = Array(lines.near(record.faults, or: longest).prefix(2_000 + 100 * record.faults.count))
    }

    private func read(_ nodes: [NodeID]) async {
        for position in logs.indices where nodes.contains(logs[position].node) {
            lines += await logs[position].reader.next().split(separator: "\n").compactMap { line in
                RunRecord.LogLine(String(line), of: logs[position].node, start: start.milliseconds)
            }
        }
    }
}
