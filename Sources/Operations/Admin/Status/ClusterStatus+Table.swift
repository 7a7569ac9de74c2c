import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

extension ClusterStatus {
    /// The health, the nodes, the shards, their moves, the banks and the gateways. They fit 80 columns.
    ///
    /// - Parameter everyShard: whether each shard has a row. Otherwise one row names all shards in the same state, so
    ///   that the health does not scroll away.
    package func table(in workspace: Workspace, everyShard: Bool = false) -> String {
        // There is no room for a third column about the place.
        let namesMachines = nodes.contains { $0.machine != nil }
        let siteHeader = namesMachines ? ["node", "data centre", "machine"] : ["node", "city", "data centre"]
        let nodeRows = nodes.map { node -> [String] in
            let process = [String(node.admin.split(separator: ":").last ?? ""), node.pid.map(String.init) ?? "-"]
            let (wide, narrow) = namesMachines ? (node.dataCentre, node.machineName) : (node.city, node.dataCentre)
            return [node.id.description, wide.shortened(to: 12), narrow.shortened(to: 12)]
                + (isElsewhere == true ? [node.address.shortened(to: 21)] : process)
                + [node.state.rawValue, ShardList(groups.filter { $0.leader == node.id }.map(\.id)).short]
        }
        let place = isElsewhere == true ? ["address"] : ["admin", "pid"]
        var states = (everyShard ? [] : shardStates) + (changes?.rows ?? [])
        if let versionText { states.append(["version", versionText.shortened(to: 60)]) }
        if nodes.compactMap(\.versions?.active).max() == .first {
            states += Self.faultsOfFirstVersion.map { ["", $0] }
        }
        if let backup {
            let age = backup.ageSeconds.map { "\(Int($0.rounded()).timeText) old" } ?? "incomplete or stopped"
            states.append(["backup", "\(age), in \(backup.place)".shortened(to: 60)])
        }
        if let banks { states.append(["banks", banks.text]) }
        for gateway in gateways ?? [] {
            let stopped = "stopped: suanpan cluster restart gateways"
            let running = gateway.isPaused == true ? "paused" : gateway.address ?? "starting"
            states.append(["gateway \(gateway.number)", gateway.pid == nil ? stopped : running])
        }
        if let days = workspace.certificates.gatewayServerDaysLeft, days < 30 {
            let end = days < 0 ? "has expired" : "expires in \(days.counted("day"))"
            states += [
                ["certificate", "that of the gateways \(end):"],
                ["", "suanpan admin certificates renew gateway-server"],
            ]
        }
        if let cpuLimit {
            let seconds = Fixed(cpuLimit.throttledSeconds, 1)
            states.append(["CPU limit", "\(cpuLimit.cpus) cores per node, throttled for \(seconds) s"])
        }
        return health.text(in: workspace) + "\n"
            + Table(siteHeader + place + ["state", "leads"], rows: nodeRows).text + "\n"
            + (everyShard ? shardRows.text : "") + Table(rows: states).text.naming(workspace: workspace.explicitPath)
    }

    private static let faultsOfFirstVersion = [
        "until the upgrade, refunds pass a payee's block, payments that",
        "cannot be paid reveal blocks, banks miss a sender's",
        "cancellation, and gateways with old files take revoked keys",
    ]

    /// The active cluster version, and how far an upgrade has come.
    private var versionText: String? {
        let all = nodes.compactMap(\.versions)
        guard let active = all.map(\.active).max() else { return nil }
        let highest = all.map(\.highest).reduce(.highest, max)
        if let required = all.map(\.required).max(), required > active {
            return "\(active), upgrading to \(required): suanpan admin upgrade"
        }
        guard highest > active else { return "\(active)" }
        let old = nodes.filter { $0.versions?.highest != highest }.map(\.id)
        return old.isEmpty
            ? "\(active), ready for \(highest): suanpan admin upgrade"
            : "\(active); not ready for \(highest): \(old.named)"
    }

    private var shardRows: Table {
        let rows = groups.map { group -> [String] in
            [
                ShardList([group.id]).short, group.leader?.description ?? "none",
                String(group.term), String(group.commit), String(group.applied),
                group.replicas.map(\.description).joined(separator: " "), String(group.directoryVersion),
            ]
        }
        return Table(["shard", "leader", "term", "commit", "applied", "replicas", "directory"], rows: rows, right: [1])
    }

    /// One row for all shards in the same state.
    private var shardStates: [[String]] {
        let waiting = Set(leaderless.map(\.id))
        let blocked = Set((blockers ?? []).flatMap(\.shards) + blockedShards)
        let underReplicated = underReplicated.subtracting(waiting)
        let lacking = Set(nodes.flatMap { $0.lacksRuns ?? [] })
        let behind = Set(nodes.flatMap(shards(behindOn:))).subtracting(lacking).subtracting(underReplicated)
        let slow = behind.subtracting(nodes.filter { $0.slowSyncMs == nil }.flatMap(shards(behindOn:)))
        let inSync = Set(groups.map(\.id)).subtracting([waiting, underReplicated, blocked, lacking, behind].joined())
        let states = [
            ("no leader", waiting), ("blocked", blocked), ("under-replicated", underReplicated),
            ("runs missing", lacking), ("catching up", behind.subtracting(slow)), ("on a slow disk", slow),
            ("in sync", inSync),
        ]
        return states.filter { !$0.1.isEmpty }.map { [$0.0, ShardList(Array($0.1)).named] }
    }
}

extension ClusterStatus.Banks {
    fileprivate var text: String {
        if pid == nil { return "stopped: suanpan cluster restart banks" }
        if isPaused == true { return "paused: suanpan cluster restart banks" }
        guard let authorising else { return "starting" }
        return authorising == 0 ? "waiting for participants" : "authorising for \(authorising) participants"
    }
}
