import SuanpanAdmin
import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkload

/// What the demo shows on a terminal: the cities, a chart of the throughput, and its steps.
package struct DemoScreen: Sendable {
    package enum Step: String, CaseIterable, Sendable {
        case cluster, machine, midnight, failover, settlement, audit
    }

    /// What each step does, or has found.
    package var steps: [Step: [String]] = [:]
    package var notes: [String] = []
    package var seconds: [LoadInterval] = []
    private let title: String
    private var nodes: [(id: NodeID, city: String, state: String)] = []
    private var marks: [(second: Int, text: String)] = []
    /// The top of the chart in TPS, and its length in seconds.
    private var peak = 1
    private var length = 1
    private var loadBegin = 0

    package init(title: String) { self.title = title }

    /// - Parameter held: the seconds in the chart before those of the plan.
    package mutating func expect(_ plan: DemoPlan, after held: Int = 0) {
        peak = plan.peak
        length = held + Int(plan.seconds) + 1
    }

    /// From now on, marks count their seconds from the present end of the chart.
    package mutating func beginLoad() { loadBegin = seconds.count }

    mutating func see(_ status: ClusterStatus) {
        nodes = status.nodes.map { node in
            let leads = "leads " + status.shards.count { $0.leader == node.id }.counted("shard")
            return (node.id, node.city, node.state == .stopped ? "down" : status.areBack([node.id]) ? leads : "syncing")
        }
    }

    /// Names a second below the chart.
    package mutating func mark(_ text: String, at second: Int) { marks.append((loadBegin + second, text)) }

    mutating func markPowerCut(of node: NodeID, at second: Int) {
        mark("power cut", at: second)
        for position in nodes.indices where nodes[position].id == node { nodes[position].state = "down" }
    }

    /// The screen while the demo runs. A small terminal loses the chart first, and then the top.
    package func live(columns: Int, rows: Int) -> [String] {
        let cities = Table(rows: [nodes.map { "\($0.city), node \($0.id)".padded(to: 20) }, nodes.map(\.state)]).text
        let top = [title, ""] + cities.split(separator: "\n").map { Self.indent + $0 } + [""]
        let bottom = [lastSecond, ""] + Step.allCases.flatMap(lines) + notes
        // The chart keeps its height while the steps grow to eleven lines.
        let height = min(rows - top.count - max(bottom.count, 13 + notes.count), 7)
        let all = top + chart(columns: columns, rows: height) + bottom
        return all.suffix(max(rows, 0)).map { $0.shortened(to: columns) }
    }

    /// What stays at the end: the chart takes what is left of 17 lines.
    package func summary(columns: Int) -> [String] {
        let text = Step.allCases.filter { steps[$0] != nil }.flatMap(lines) + notes
        return [title] + chart(columns: columns, rows: seconds.isEmpty ? 0 : 16 - text.count) + text
    }

    func lines(of step: Step) -> [String] {
        (steps[step] ?? [""]).enumerated().map { ($0 == 0 ? step.rawValue.padded(to: 12) : Self.indent) + $1 }
    }

    private static let indent = "".padded(to: 12)

    private var lastSecond: String {
        guard let last = seconds.last, steps[.settlement] == nil else { return "" }
        let latency = "p50 \(Readable.milliseconds(last.p50Ms)), p99 \(Readable.milliseconds(last.p99Ms))"
        return Self.indent
            + "\(Readable.whole(last.servedPerSecond)) TPS, \(last.rejected.grouped) rejected, \(latency)"
    }

    /// A bar for each second, in eighths of a row. The last row has the marks.
    private func chart(columns: Int, rows: Int) -> [String] {
        let height = rows - 1
        let room = columns - Self.indent.count
        guard height >= 2, room >= 10 else { return [] }
        guard !seconds.isEmpty else { return Array(repeating: "", count: rows) }
        let width = max(min(room / max(length, seconds.count), 3), 1)
        let first = max(seconds.count - room / width, 0)
        let eighths = seconds[first...].map { Int(($0.servedPerSecond / Double(peak) * Double(height * 8)).rounded()) }
        let blocks = Array(" ▁▂▃▄▅▆▇█")
        let bars = (0..<height).reversed().map { row in
            let label = row == height - 1 ? "\(peak.grouped) TPS" : row == 0 ? "0" : ""
            let cells = eighths.map { String(repeating: blocks[min(max($0 - row * 8, 0), 8)], count: width) }
            return "".padded(to: 11 - label.count) + label + "│" + cells.joined()
        }
        let names = marks.filter { $0.second >= first }.reduce("") { line, mark in
            line.padded(to: (mark.second - first) * width) + "↑\(mark.text) "
        }
        return bars + [Self.indent + names]
    }
}

extension String {
    fileprivate func padded(to width: Int) -> String { self + String(repeating: " ", count: max(width - count, 0)) }
}
