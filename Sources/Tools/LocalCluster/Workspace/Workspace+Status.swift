import ClearingModel
import Wire

extension Workspace {
    /// Queries every node that runs. This is cheap enough for a wait.
    ///
    /// - Parameter topology: saves reading it again.
    package func survey(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let (known, now) = (try state(), try supervision())
        let reports = await NodeStatus.fetch(known.nodes.filter { now?[$0.nodeID]?.isAwake ?? false })
        try Task.checkCancellation()
        return ClusterStatus.of(known, try topology ?? self.topology(), now, reports: reports)
    }

    /// What the nodes that run say about themselves.
    package func reports() async throws -> [NodeStatus] {
        let now = try supervision()
        return await NodeStatus.fetch(try state().nodes.filter { now?[$0.nodeID]?.isAwake ?? false })
    }

    /// Like `survey`. Also inspects the disks and certificates of nodes that are not in sync.
    package func status(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let known = try state()
        var status = try await survey(topology)
        for (index, node) in known.nodes.enumerated() where status.nodes[index].state != .running {
            // A node on an empty disk serves no status, however long it waits.
            if status.nodes[index].state == .unresponsive, !hasData(node.nodeID) {
                status.nodes[index].state = .starting
            }
            status.nodes[index].disk = diskProblem(of: node, isStopped: status.nodes[index].state == .stopped)
        }
        for (index, node) in known.nodes.enumerated() where !status.isInSync(status.nodes[index]) {
            status.nodes[index].certificate = certificates.refusal(of: node.nodeID)
        }
        if let settled = status.settledWindow, let refusal = settlementRefusal(after: settled) {
            status.blockers = (status.blockers ?? []) + [ClusterStatus.Blocked(refusal)]
        }
        return status
    }

    /// Waits until every shard has applied a version of the directory, for 10 s at most. Nodes may be down meanwhile.
    /// Names the shards that have not, as in `shard 2`; `nil` = all have.
    package func shards(behind version: DirectoryVersion) async throws -> String? {
        let topology = try topology()
        var behind: [UInt16] = []
        try await waitUntil(for: .seconds(10)) {
            behind = try await survey(topology).groups(behind: version).map(\.id)
            return behind.isEmpty
        }
        return behind.isEmpty ? nil : ShardList(behind).named
    }
}
