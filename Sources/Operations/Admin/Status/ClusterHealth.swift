import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// Whether a cluster can lose another node, and what to do if not.
package struct ClusterHealth: Hashable, Sendable {
    package enum Level: String, Sendable {
        /// Every replica is in sync, and money moves.
        case healthy
        /// Every shard clears payments, but some are under-replicated, some money cannot move, or a process that
        /// payers need does not run.
        case degraded
        /// The payments of some shards wait.
        case down
    }

    package let level: Level
    /// What is wrong, and what to do. A text that begins with a space explains the one before. The commands do not name
    /// the workspace yet: `Workspace.words` adds it.
    package let reasons: [String]

    /// The level and its reasons, each with what to do. Lines fit 80 columns, unless a command alone is longer.
    package func text(in workspace: Workspace) -> String {
        (["\(level): \(reasons[0])"] + reasons.dropFirst())
            .flatMap { workspace.words($0).wrapped(indent: "    ") }.map { "\($0)\n" }.joined()
    }
}

extension Workspace {
    /// The words of a text. A whole command is one word: no line break splits it, so that it can be pasted. It ends at
    /// a semicolon, or at the end of the text, and gets the flag that finds the cluster.
    package func words(_ text: String) -> [String] {
        var words: [String] = []
        var isCommand = false
        for word in text.naming(workspace: explicitPath).split(separator: " ", omittingEmptySubsequences: false) {
            if isCommand { words[words.count - 1] += " \(word)" } else { words.append(String(word)) }
            isCommand = (isCommand || word == "suanpan") && !word.hasSuffix(";")
        }
        return words
    }
}

extension ClusterStatus {
    /// The shards in which a node should vote, and does not.
    private func lost(_ node: Node) -> [ShardID] {
        let absent = groups.filter { $0.absent?.contains(node.id) == true }.map(\.id)
        if node.state == .running || node.state == .slow { return absent + node.notVoting.map(\.shard) }
        return absent + groups.filter { $0.replicas.contains(node.id) }.map(\.id)
    }

    /// Whether a node votes in all its shards, and has caught up with them.
    func isInSync(_ node: Node) -> Bool { lost(node).isEmpty && !isBehind(node) }

    /// The nodes whose certificates and history the others accept. Only they can follow the advice that is usual for
    /// their state.
    private var accepted: [Node] {
        nodes.filter { $0.certificate == nil && splits?.map(\.node).contains($0.id) != true }
    }

    /// The shards in which some replica is absent, or not voting.
    package var underReplicated: Set<ShardID> { Set(nodes.flatMap { lost($0) }) }

    package var health: ClusterHealth {
        let health = healthWithoutFaults
        guard let faults else { return health }
        let what = faults.count == 1 ? faults[0] : "\(faults.count) faults"
        return ClusterHealth(
            level: health.level, reasons: health.reasons + ["fault injection, \(what): suanpan fault heal"])
    }

    /// Whether the cluster is healthy, apart from banks, gateways, clients, slow links and disks, and blockers
    /// that do not stop its shards. A wait for the nodes must not wait for those too: a full table or a ledger time
    /// that is ahead may last for hours.
    package var isOperational: Bool {
        var status = self
        status.banks = nil
        status.gateways = nil
        status.isCardLinkReady = nil
        status.badLinks = badLinks?.filter { $0.state != .slow }
        for (index, node) in nodes.enumerated() {
            status.nodes[index].clientTrouble = nil
            if !node.hasStalledDisk { status.nodes[index].slowSyncMs = nil }
        }
        status.blockers = blockers?.filter(\.reason.kind.stopsShard)
        return status.health.level == .healthy
    }

    /// The shards that decide no payment although they have a leader.
    package var blockedShards: [ShardID] {
        (blockers ?? []).filter(\.reason.kind.stopsShard).flatMap(\.shards) + stalled.map(\.id)
    }

    var stalled: [Group] { groups.filter { $0.leader != nil && $0.isStalled == true } }

    /// The status with two more keys for scripts: `health`, which is the word, and its `reasons`.
    package var withHealth: some Encodable { WithHealth(status: self) }

    private struct WithHealth: Encodable {
        enum Key: CodingKey { case health, reasons }

        let status: ClusterStatus

        func encode(to encoder: any Encoder) throws {
            try status.encode(to: encoder)
            var container = encoder.container(keyedBy: Key.self)
            try container.encode(status.health.level.rawValue, forKey: .health)
            try container.encode(status.health.reasons, forKey: .reasons)
        }
    }

    private var healthWithoutFaults: ClusterHealth {
        if nodes.allSatisfy({ $0.state == .stopped }) {
            let elsewhere =
                "no node can be reached: check the network, and start the nodes on their machines. If they have new "
                + "addresses, see 'admin readdress'"
            return ClusterHealth(
                level: .down, reasons: [isElsewhere == true ? elsewhere : "no node is running: suanpan cluster up"])
        }
        var reasons = splitReasons + certificateReasons
        let restart = "suanpan cluster restart NODES"
        let cures: [(NodeState, String?)] = [
            (.stopped, restart), (.paused, "suanpan fault heal"), (.unresponsive, restart), (.starting, nil),
        ]
        for (state, command) in cures {
            reasons += line(state.rawValue, command) {
                $0.state == state && $0.disk == nil && $0.why == nil && !lost($0).isEmpty
            }
        }
        reasons += silenceReasons + diskReasons + linkReasons(among: accepted.map(\.id)) + slownessReasons
        reasons += dayReasons + notVotingReasons
        reasons += line("catching up") {
            $0.state == .running && $0.notVoting.isEmpty && $0.slowSyncMs == nil && !isInSync($0)
                && fetchingRuns($0).isEmpty
        }
        for node in accepted where !fetchingRuns(node).isEmpty {
            let shards = ShardList(fetchingRuns(node))
            reasons.append(
                "node \(node.id) lacks sorted runs or old entries of \(shards.named), and fetches them: wait")
        }
        reasons += creditReasons + blockerReasons
        if !stalled.isEmpty, reasons.isEmpty {
            reasons.append("the leader of \(stalled.named) is stalled: check its disk, CPU and links")
        }
        let waiting = Set(leaderless.map(\.id) + blockedShards).sorted()
        if !waiting.isEmpty {
            if reasons.isEmpty { reasons = ["leader election in progress: wait"] }
            reasons.insert("\(waiting.named) cannot clear payments", at: 0)
        }
        reasons += helperReasons
        if reasons.isEmpty {
            let replicas = groups.map(\.replicas.count).reduce(0, +)
            return ClusterHealth(level: .healthy, reasons: ["\(replicas) of \(replicas) replicas in sync"])
        }
        return ClusterHealth(level: waiting.isEmpty && withoutDay.isEmpty ? .degraded : .down, reasons: reasons)
    }

    /// Why shards have no open business day. The first one opens when the shard has heard from the directory.
    package var dayReasons: [String] {
        let isNew = { (group: Group) in group.directoryVersion == 0 }
        let causes = [
            (withoutDay.filter(isNew), "the directory has not responded"),
            (withoutDay.filter { !isNew($0) }, "compare the clocks of the nodes"),
        ]
        return causes.filter { !$0.0.isEmpty }.map { groups, cause in
            "no business day is open in \(groups.named): \(cause)"
        }
    }

    /// One line for each process of the workspace that payers need beside the nodes, and that does not serve them.
    private var helperReasons: [String] {
        func line(_ subject: String, _ target: String, pid: Int32?, isPaused: Bool?) -> String {
            guard pid == nil || isPaused == true else { return "\(subject) starting: wait" }
            return "\(subject) \(pid == nil ? "stopped" : "paused"): suanpan cluster restart \(target)"
        }
        var reasons: [String] = []
        if let banks, !banks.isReady {
            reasons.append(line("the simulated banks are", "banks", pid: banks.pid, isPaused: banks.isPaused))
        }
        for gateway in gateways ?? [] where gateway.address == nil || gateway.isPaused == true {
            reasons.append(
                line("gateway \(gateway.number) is", "gateways", pid: gateway.pid, isPaused: gateway.isPaused))
        }
        if isCardLinkReady == false { reasons.append("the card link is not ready: suanpan cluster restart cards") }
        return reasons
    }

    /// Two lines if credits have stopped: what to do, and the first of them.
    private var creditReasons: [String] {
        guard let stopped = stoppedCredits, let first = stopped.first else { return [] }
        return [
            "no settlement window closes, because credits have stopped: suanpan admin recover --copied-back",
            "  \(first)" + (stopped.count > 1 ? ", and \(stopped.count - 1) more" : ""),
        ]
    }

    /// One line for each kind of blocker.
    private var blockerReasons: [String] {
        // If one shard is unavailable, all others wait for its credits. Such consequences are not reported.
        let hasCause = !leaderless.isEmpty || !blockedShards.isEmpty || stoppedCredits != nil
        var consequences: [Blocker.Kind] = hasCause ? [.creditsDelayed, .windowNotClosing] : []
        if copiedBack != nil { consequences.append(.clockAheadOfLog) }
        return (blockers ?? []).filter { !consequences.contains($0.reason.kind) }.map { blocked in
            let prefix = blocked.shards.isEmpty ? "" : "in \(ShardList(blocked.shards).named), "
            return "\(prefix)\(blocked.reason.why): \(blocked.reason.advice)"
        }
    }

    /// One line for all nodes with the same problem: the nodes, and the command that fixes it. Without a command, it
    /// resolves by itself. `NODES` in the command stands for their numbers.
    private func line(_ problem: String, _ command: String? = nil, where hasProblem: (Node) -> Bool) -> [String] {
        let ids = accepted.filter(hasProblem).map(\.id)
        guard !ids.isEmpty else { return [] }
        let elsewhere =
            isElsewhere == true ? "check the network, and \(ids.count == 1 ? "its machine" : "their machines")" : nil
        let advice = command.map { elsewhere ?? $0.replacing("NODES", with: ids.target) } ?? "wait"
        return ["\(ids.named) \(ids.count == 1 ? "is" : "are") \(problem): \(advice)"]
    }

    /// One line for each node that has sent no status, if it is known why. A node that starts says it in a sentence.
    private var silenceReasons: [String] {
        accepted.filter { $0.disk == nil }.compactMap { node in
            node.why.map { node.state == .starting ? $0 : "node \(node.id) is \(node.state): \($0)" }
        }
    }

    /// One line for each node that its peers hear and others do not, and one for each slow disk.
    private var slownessReasons: [String] {
        accepted.flatMap { node -> [String] in
            var reasons: [String] = []
            if node.state == .slow {
                reasons.append("node \(node.id) is slow to reach from here, but its peers hear it: check the network")
            }
            switch node.clientTrouble {
            case .cutOff: reasons.append("clients cannot reach node \(node.id): check their network")
            case .slow: reasons.append("clients get late replies from node \(node.id), or none: check their network")
            case .wasSlow: reasons.append("clients have lately missed node \(node.id): wait, or check their network")
            case nil: break
            }
            if let wait = node.slowSyncMs {
                reasons.append("the disk of node \(node.id) is slow, and a write waits \(Int(wait)) ms: check the disk")
            }
            return reasons
        }
    }

    /// One line for each node that its peers refuse.
    private var certificateReasons: [String] {
        nodes.compactMap { node in
            node.certificate.map { "peers refuse node \(node.id), because \($0.why): \($0.advice)" }
        }
    }

    /// One line for each node without usable data.
    private var diskReasons: [String] {
        let diskless = Set(nodes.filter { $0.disk != nil }.map(\.id))
        // An empty disk is refilled only if the others have a quorum.
        let needsRecovery = leaderless.contains { group in
            // Without any data, there is nothing to recover from.
            diskless.count < nodes.count && group.replicas.count { diskless.contains($0) } > group.replicas.count / 2
        }
        return accepted.compactMap { node in
            guard let disk = node.disk, !lost(node).isEmpty else { return nil }
            let advice = needsRecovery ? "suanpan admin recover" : disk.advice
            return "node \(node.id) is \(node.state), and \(disk.why): \(advice)"
        }
    }

    /// Two lines for each reason why replicas of running nodes are not voting: where, and what to do.
    private var notVotingReasons: [String] {
        let outs = accepted.flatMap { node in node.notVoting.map { (node: node.id, shard: $0.shard, reason: $0.reason) }
        }
        let same = Dictionary(grouping: outs) { $0.reason }.values
            .sorted { ($0[0].node, $0[0].shard) < ($1[0].node, $1[0].shard) }
        return same.flatMap { outs -> [String] in
            let ids = Set(outs.map { $0.node }).sorted()
            let reason = outs[0].reason
            return [
                "\(ids.named) \(ids.count == 1 ? "is" : "are") not voting in "
                    + ShardList(Array(Set(outs.map { $0.shard }))).named,
                "  \(reason.why): \(reason.advice)",
            ]
        }
    }

    /// Names the shards that clear payments now, and would not if these nodes were gone. `nil` = there are none.
    package func warning(without nodes: [NodeID]) -> String? {
        let gone = Set(nodes)
        return warning(until: "a node is back") { !gone.contains($0) && !gone.contains($1) }
    }

    /// - Parameter reaches: whether two nodes reach each other. A node that is gone does not even reach itself.
    package func warning(until end: String, _ reaches: (NodeID, NodeID) -> Bool) -> String? {
        let lost = groups.filter { group in
            !candidates(for: group) { _, _ in true }.isEmpty && candidates(for: group, reaches).isEmpty
        }
        return lost.isEmpty ? nil : "\(lost.named) will have no quorum: payments wait until \(end)"
    }

    /// The nodes that can lead a group: those that reach a quorum of its replicas.
    package func candidates(for group: Group, _ reaches: (NodeID, NodeID) -> Bool) -> [NodeID] {
        let voters = nodes.filter { node in
            guard group.replicas.contains(node.id) else { return false }
            return !lost(node).contains(group.id)
                || node.notVoting.contains { $0.shard == group.id && $0.reason.stores }
        }.map(\.id)
        return voters.filter { leader in voters.count { reaches(leader, $0) } > group.replicas.count / 2 }
    }
}
