import SuanpanAdmin
import SuanpanClearingModel
import SuanpanReports

/// A row for each shard, and a column for each node: who leads, who follows, and whose replica is not voting.
struct ShardTable {
    /// If there are more shards, only those with a problem have a row.
    private static let mostShards = 32
    private static let mostRows = 24

    let status: ClusterStatus

    var markup: Markup {
        let waiting = status.leaderless
        let underReplicated = status.underReplicated
        let weak = status.groups.filter { $0.leader != nil && underReplicated.contains($0.id) }
        let behind = Set(status.nodes.flatMap(status.shards(behindOn:))).subtracting(underReplicated)
        let slow = status.groups.filter { behind.contains($0.id) }
        let blocked = status.groups.filter { status.blockedShards.contains($0.id) }
        let kinds = [
            ("bad", "No leader", waiting), ("bad", "Blocked", blocked), ("doubt", "Under-replicated", weak),
            ("doubt", "Catching up", slow),
        ]
        let problems: [Markup] =
            kinds
            .filter { !$0.2.isEmpty }
            .map { mark, name, groups in "<span class='\(mark)'>\(name): \(groups.named).</span> " }
        let summary = problems.isEmpty ? ["Every shard has a leader, and all replicas are in sync."] : problems
        let troubled = kinds.flatMap(\.2).reduce(into: [ClusterStatus.Group]()) {
            if !$0.contains($1) { $0.append($1) }
        }
        let shown =
            status.shards.count > Self.mostShards ? Array(troubled.prefix(Self.mostRows)) : status.groups
        let hidden = troubled.count - shown.count
        let more: Markup = hidden > 0 ? "<p class='soft'>\(hidden) more shards have a problem.</p>\n" : ""
        return "<p>\(summary)</p>\n\(shown.isEmpty ? "" : table(shown))\(more)"
    }

    private func table(_ groups: [ClusterStatus.Group]) -> Markup {
        let names = status.nodes.map { node -> Markup in "<th title='\(node.dataCentre)'>\(node.id.description)</th>" }
        return """
            <div class='wide'><table class='shards'>
            <tr><th>shard</th>\(names)<th title='The last failover time of the shard'>failover</th></tr>
            \(groups.map(row))</table></div>
            <p class='soft keys'><i class='leader'></i> leader <i class='follower'></i> follower \
            <i class='learner'></i> learner <i class='not-voting'></i> not voting <i class='down'></i> down</p>

            """
    }

    private func row(_ group: ClusterStatus.Group) -> Markup {
        let cells = status.nodes.map { node -> Markup in
            guard group.replicas.contains(node.id) || share(of: group, on: node) != nil else { return "<td></td>" }
            let (cssClass, words) = part(of: node, in: group)
            return "<td><i class='\(cssClass)' title='node \(node.id.description) \(words)'>\(cssClass)</i></td>"
        }
        let time: String = group.failoverMs.map(Readable.milliseconds) ?? ""
        let failover: Markup = group.leader == nil ? "<td class='bad'>no leader</td>" : "<td>\(time)</td>"
        let name = "\(group.id)"
        return "<tr data-key='\(name)'><th>\(name)</th>\(cells)\(failover)</tr>\n"
    }

    /// How much a node has of a replica that moves to it; `nil` = there is no such move.
    private func share(of group: ClusterStatus.Group, on node: ClusterStatus.Node) -> Double? {
        status.changes?.moves.first { $0.shard == group.id && $0.to == node.id }?.share
    }

    /// A class of console.css, and the text for tooltips and screen readers.
    private func part(of node: ClusterStatus.Node, in group: ClusterStatus.Group) -> (String, String) {
        guard node.state == .running else { return ("down", node.state.rawValue) }
        if let share = share(of: group, on: node) {
            return ("learner", "learner, \(Readable.whole(100 * share))% copied")
        }
        if let notVoting = node.notVoting.first(where: { $0.shard == group.id }) {
            return ("not-voting", "not voting, because \(notVoting.reason.why)")
        }
        return group.leader == node.id ? ("leader", "leader") : ("follower", "follower")
    }
}
