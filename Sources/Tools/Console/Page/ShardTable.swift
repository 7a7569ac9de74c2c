import ClearingModel
import LocalCluster
import Reports

/// A row for each shard, and a column for each node: who leads, who follows, and whose replica is not voting.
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
        /// In console.css.
        var cssClass: String
        /// The text for tooltips and screen readers.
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
        guard node.state == .running else { return Cell(cssClass: "down", word: node.state.rawValue, isFine: false) }
        if let notVoting = node.notVoting.first(where: { $0.shard == group.id }) {
            return Cell(cssClass: "not-voting", word: "not voting, because \(notVoting.reason.why)", isFine: false)
        }
        let part = group.leader == node.id ? "leader" : "follower"
        return Cell(cssClass: part, word: part, isFine: true)
    }

    var markup: Markup {
        let degraded = rows.filter { !$0.isFine }
        let isCollapsed = rows.count > Self.mostShards + 1
        // Shards without a leader come first.
        let worst = degraded.filter { $0.group.leader == nil } + degraded.filter { $0.group.leader != nil }
        let shown = isCollapsed ? Array(worst.prefix(Self.mostRows)) : rows
        let hidden = degraded.count - shown.count
        let more: Markup =
            isCollapsed && hidden > 0 ? "<p class='soft'>\(hidden) more shards have a problem.</p>\n" : ""
        return "<p>\(summary)</p>\n\(shown.isEmpty ? "" : table(shown))\(more)"
    }

    private var summary: Markup {
        let waiting = rows.filter { $0.group.leader == nil }.map { ShardID($0.group.id) }
        let weak = rows.filter { $0.group.leader != nil && !$0.isFine }.map { ShardID($0.group.id) }
        if waiting.isEmpty, weak.isEmpty { return "Every shard has a leader, and all replicas are in sync." }
        let first: Markup = waiting.isEmpty ? "" : "<span class='bad'>No leader: \(waiting.named).</span> "
        let second: Markup = weak.isEmpty ? "" : "<span class='doubt'>Under-replicated: \(weak.named).</span>"
        return "\(first)\(second)"
    }

    private func table(_ rows: [Row]) -> Markup {
        let names = nodes.map { node -> Markup in "<th title='\(node.dataCentre)'>\(Int(node.id))</th>" }
        return """
            <div class='wide'><table class='shards'>
            <tr><th>shard</th>\(names)<th title='The last failover time of the shard'>failover</th></tr>
            \(rows.map(line))</table></div>
            <p class='soft keys'><i class='leader'></i> leader <i class='follower'></i> follower \
            <i class='not-voting'></i> not voting <i class='down'></i> node down</p>

            """
    }

    private func line(_ row: Row) -> Markup {
        let cells = zip(nodes, row.cells).map { node, cell -> Markup in
            guard let cell else { return "<td></td>" }
            let title = "node \(node.id) \(cell.word)"
            return "<td><i class='\(cell.cssClass)' title='\(title)'>\(cell.cssClass)</i></td>"
        }
        let time: String = row.group.failoverMs.map(Readable.milliseconds) ?? ""
        let failover: Markup = row.group.leader == nil ? "<td class='bad'>no leader</td>" : "<td>\(time)</td>"
        let name = "\(ShardID(row.group.id))"
        return "<tr data-key='\(name)'><th>\(name)</th>\(cells)\(failover)</tr>\n"
    }
}
