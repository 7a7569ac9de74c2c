import Text

/// What `cluster status --watch` shows: the health, the nodes, and how many shards are in sync. It fits a terminal with
/// 80 columns and 24 rows, however large the cluster is.
package struct ClusterScreen {
    /// The cursor is in the last row.
    private static let rows = 23
    private static let nodeRows = 12

    private var rates = NodeThroughput()

    package init() {}

    /// - Parameter time: when the status was taken, in nanoseconds of the monotonic clock.
    package mutating func text(_ status: ClusterStatus, at time: UInt64, in workspace: Workspace) -> String {
        let nodes = Self.nodes(status, rates: rates.take(status, at: time))
        let shards = Self.lines(status.states(in: workspace))
        let room = Self.rows - nodes.count - shards.count - 2
        var health = status.health.lines(in: workspace)
        if Self.fitting(health, rows: room).count < health.count {
            health = Self.fitting(health, rows: room - 1) + ["more: suanpan cluster status\(workspace.flag)"]
        }
        return (health + [""] + nodes + [""] + shards).map { "\($0)\n" }.joined()
    }

    /// One row for each node, and the sum. If there are too many nodes, those with a problem come first.
    private static func nodes(_ status: ClusterStatus, rates: [UInt32: UInt64]) -> [String] {
        var nodes = status.nodes
        if nodes.count > nodeRows {
            let isHealthy = { (node: ClusterStatus.Node) in node.state == .running && node.notVoting.isEmpty }
            nodes = Array((nodes.filter { !isHealthy($0) } + nodes.filter(isHealthy)).prefix(nodeRows))
        }
        func text(_ number: UInt64?) -> String { number.map { "\($0)" } ?? "-" }
        var rows = nodes.map { node -> [String] in
            let hasCity = node.dataCentre.hasPrefix(node.city)
            let site = hasCity ? node.dataCentre : "\(node.city) \(node.dataCentre)"
            let free = node.freeBytes.map { "\(Fixed(Double($0) / 1_073_741_824, 1))" }
            return [
                "\(node.id)", site.cellText, node.state.rawValue, text(rates[node.id]), text(node.lag), free ?? "-",
                status.led(by: node),
            ]
        }
        let sum = rates.isEmpty ? nil : rates.values.reduce(0, +)
        if rows.count > 1 { rows.append(["all", "\(status.nodes.count) nodes", "", text(sum), "", "", ""]) }
        let header = ["node", "site", "state", "TPS", "lag", "free GiB", "leads"]
        return lines(Table(header, rows: rows, right: [0, 3, 4, 5]))
    }

    private static func lines(_ table: Table) -> [String] { table.text.split(separator: "\n").map(String.init) }

    /// The first lines that fit. A long command takes more than one row.
    private static func fitting(_ lines: [String], rows: Int) -> [String] {
        var left = rows
        return Array(
            lines.prefix { line in
                left -= (line.count + 79) / 80
                return left >= 0
            })
    }
}
