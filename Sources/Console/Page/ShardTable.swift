import ClearingModel
import LocalCluster
import Reports

/// A row for each shard, and a column for each node: who leads, who follows, and whose replica does not count.
struct ShardTable {
    /// If there are more shards, only those with a problem have a row.
    private static let mostShards = 32
    private static let mostRows = 24

    private struct Row {
        var group: ClusterStatus.Group
        /// One for each node; `nil` = no replica.
        var cells: [Cell?]

        var isFine: Bool { group.leader != nil && cells.allSatisfy { $0?.isFine ?? true } }
    }

    private struct Cell {
        /// In the page's style.
        var look: String
        /// What people hear who cannot see the mark.
        var word: String
        var isFine: Bool
    }

    private let nodes: [ClusterStatus.Node]
    private let rows: [Row]

    init(_ status: ClusterStatus) {
        nodes = status.nodes
        rows = status.groups.map { group in
            Row(group: group, cells: status.nodes.map { Self.cell($0, group) })
        }
    }

    private static func cell(_ node: ClusterStatus.Node, _ group: ClusterStatus.Group) -> Cell? {
        guard group.replicas.contains(node.id) else { return nil }
        guard node.state == .running else { return Cell(look: "away", word: node.state.rawValue, isFine: false) }
        if let notVoting = node.notVoting.first(where: { $0.shard == group.id }) {
            return Cell(look: "out", word: "does not count, because \(notVoting.reason.why)", isFine: false)
        }
        let part = group.leader == node.id ? "leads" : "follows"
        return Cell(look: part, word: part, isFine: true)
    }

    var markup: Markup {
        let degraded = rows.filter { !$0.isFine }
        let isFolded = rows.count > Self.mostShards + 1
        // Shards without a leader come first.
        let worst = degraded.filter { $0.group.leader == nil } + degraded.filter { $0.group.leader != nil }
        let shown = isFolded ? Array(worst.prefix(Self.mostRows)) : rows
        let hidden = degraded.count - shown.count
        let more: Markup = isFolded && hidden > 0 ? "<p class='soft'>\(hidden) more shards have a problem.</p>\n" : ""
        return "<p>\(summary)</p>\n\(shown.isEmpty ? "" : table(shown))\(more)"
    }

    private var summary: Markup {
        let waiting = rows.filter { $0.group.leader == nil }.map { ShardID($0.group.id) }
        let weak = rows.filter { $0.group.leader != nil && !$0.isFine }.map { ShardID($0.group.id) }
        if waiting.isEmpty, weak.isEmpty { return "Every shard has a leader and all its replicas." }
        let first: Markup = waiting.isEmpty ? "" : "<span class='bad'>No leader: \(waiting.named).</span> "
        let second: Markup = weak.isEmpty ? "" : "<span class='doubt'>Fewer replicas: \(weak.named).</span>"
        return "\(first)\(second)"
    }

    private func table(_ rows: [Row]) -> Markup {
        let names = nodes.map { node -> Markup in "<th title='\(node.dataCentre)'>\(Int(node.id))</th>" }
        return """
            <div class='wide'><table class='shards'>
            <tr><th>shard</th>\(names)<th title='How long the shard stood still when it got its leader'>pause</th></tr>
            \(rows.map(line))</table></div>
            <p class='soft keys'><i class='leads'></i> leads <i class='follows'></i> follows <i class='out'></i> \
            does not count <i class='away'></i> node is away</p>

            """
    }

    private func line(_ row: Row) -> Markup {
        let cells = zip(nodes, row.cells).map { node, cell -> Markup in
            guard let cell else { return "<td></td>" }
            let title = "node \(node.id) \(cell.word)"
            return "<td><i class='\(cell.look)' title='\(title)'>\(cell.look)</i></td>"
        }
        let time: String = row.group.failoverMs.map(Readable.milliseconds) ?? ""
        let pause: Markup = row.group.leader == nil ? "<td class='bad'>no leader</td>" : "<td>\(time)</td>"
        let name = "\(ShardID(row.group.id))"
        return "<tr data-key='\(name)'><th>\(name)</th>\(cells)\(pause)</tr>\n"
    }
}
