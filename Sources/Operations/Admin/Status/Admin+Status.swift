import SuanpanClearingModel
import SuanpanWire
import SuanpanWorkspace

extension Admin {
    /// Queries every node that runs. This is cheap enough for a wait.
    ///
    /// - Parameter topology: saves reading it again.
    package func survey(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let known = try workspace.state()
        let now = try processes?.nodes()
        var nodes = try Nodes(of: workspace, topology)
        let isStopped = processes != nil && now == nil
        let replies = isStopped ? [:] : await nodes.statuses(known, now)
        try Task.checkCancellation()
        var status = ClusterStatus.of(nodes.topology, processes: isStopped ? [:] : now, replies: replies)
        status.findSplits(in: replies.reports, known)
        return status
    }

    /// What the nodes that run say about themselves.
    package func reports() async throws -> [NodeStatus] {
        var nodes = try Nodes(of: workspace)
        let now = try processes?.nodes()
        if processes != nil, now == nil { return [] }
        return try await nodes.statuses(workspace.state(), now).reports
    }

    /// Like `compareLogs`. Also requests the moves, and inspects disks and certificates of nodes that are not in sync.
    package func status(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let known = try workspace.state()
        func look() async throws -> ClusterStatus {
            var status = try await compareLogs(topology)
            guard let leader = status.directory.leader else { return status }
            status.changes = try await Nodes(of: workspace, topology).census(of: leader).flatMap { .init($0) }
            return status
        }
        var status = try await look()
        // The nodes reply at slightly different times, so a step of a move can look like a failure.
        for _ in 0..<2 where status.mayBeBetweenSteps {
            try await Task.sleep(for: .milliseconds(100))
            status = try await look()
        }
        for (index, node) in status.nodes.enumerated() where node.state != .running && processes != nil {
            guard let entry = known.node(node.id) else { continue }
            status.nodes[index].disk = workspace.diskProblem(of: entry, isStopped: node.state == .stopped)
        }
        for (index, node) in status.nodes.enumerated() where !status.isInSync(node) {
            status.nodes[index].certificate = workspace.certificates.refusal(of: node.id)
        }
        if let settled = status.settledWindow, let refusal = workspace.settlementRefusal(after: settled) {
            status.blockers = (status.blockers ?? []) + [ClusterStatus.Blocked(refusal)]
        }
        return status
    }

    /// Waits until every shard has applied a version of the directory, for 10 s at most. Nodes may be down meanwhile.
    /// Names the shards that have not, as in `shard 2`; `nil` = all have.
    package func shards(behind version: DirectoryVersion) async throws -> String? {
        let topology = try workspace.topology()
        var behind: [ShardID] = []
        try await waitUntil(for: .seconds(10)) {
            behind = try await survey(topology).groups(behind: version).map(\.id)
            return behind.isEmpty
        }
        return behind.isEmpty ? nil : ShardList(behind).named
    }
}
