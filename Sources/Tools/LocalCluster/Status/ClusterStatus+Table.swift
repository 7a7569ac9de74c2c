import Text

extension ClusterStatus {
    /// The health, the nodes, the shards, and the banks. They fit 80 columns.
    ///
    /// - Parameter everyShard: whether each shard has a row. Otherwise one row names all shards in the same state, so
    ///   that the health does not scroll away.
    package func table(in workspace: Workspace, everyShard: Bool = false) -> String {
        let nodeRows = nodes.map { node -> [String] in
            [
                String(node.id), node.city.cellText, node.dataCentre.cellText,
                String(node.admin.split(separator: ":").last ?? ""), node.pid.map(String.init) ?? "-",
                node.state.rawValue, led(by: node),
            ]
        }
        return health.text(in: workspace) + "\n"
            + Table(["node", "city", "data centre", "admin", "pid", "state", "leads"], rows: nodeRows).text + "\n"
            + (everyShard ? shardRows.text : "") + states(in: workspace, withShards: !everyShard).text
    }

    private var shardRows: Table {
        let rows = groups.map { group -> [String] in
            [
                ShardList([group.id]).short, group.leader.map(String.init) ?? "none",
                String(group.term), String(group.commit), String(group.applied),
                group.replicas.map(String.init).joined(separator: " "), String(group.directoryVersion),
            ]
        }
        return Table(["shard", "leader", "term", "commit", "applied", "replicas", "directory"], rows: rows, right: [1])
    }

    /// One row for all shards in the same state, one for the banks, and one for the CPU limit.
    func states(in workspace: Workspace, withShards: Bool = true) -> Table {
        let banks = banks.map { [["banks", $0.text(in: workspace)]] } ?? []
        let cpuLimit = cpuLimit.map { [["CPU limit", $0.text]] } ?? []
        return Table(rows: (withShards ? shardStates : []) + banks + cpuLimit)
    }

    private var shardStates: [[String]] {
        let waiting = Set(leaderless.map(\.id))
        let blocked = Set((blockers ?? []).flatMap(\.shards))
        let underReplicated = underReplicated.subtracting(waiting)
        let inSync = Set(groups.map(\.id)).subtracting(waiting).subtracting(underReplicated).subtracting(blocked)
        let states = [
            ("no leader", waiting), ("blocked", blocked), ("under-replicated", underReplicated), ("in sync", inSync),
        ]
        return states.filter { !$0.1.isEmpty }.map { [$0.0, ShardList(Array($0.1)).named] }
    }

    /// The shards that a node leads.
    func led(by node: Node) -> String { ShardList(groups.filter { $0.leader == node.id }.map(\.id)).short }
}

extension ClusterStatus.Banks {
    fileprivate func text(in workspace: Workspace) -> String {
        if pid == nil { return "stopped: suanpan cluster restart banks\(workspace.flag)" }
        guard let authorising else { return "starting" }
        return authorising == 0 ? "waiting for participants" : "authorising for \(authorising) participants"
    }
}

extension ClusterStatus.CPULimit {
    fileprivate var text: String { "\(cpus) cores per node, throttled for \(Fixed(throttledSeconds, 1)) s" }
}

extension String {
    /// A name for a cell of a table. A topology file may have names of any length.
    var cellText: String { count > 12 ? "\(prefix(11))…" : self }
}
