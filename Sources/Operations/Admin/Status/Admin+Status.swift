import SuanpanClearingModel
import SuanpanWire

extension Workspace {
    /// Queries every node that runs. This is cheap enough for a wait.
    ///
    /// - Parameter topology: saves reading it again.
    package func survey(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let (known, now) = (try state(), try supervision())
        var nodes = try Nodes(of: self, topology)
        let replies = await nodes.statuses(known, now)
        try Task.checkCancellation()
        return ClusterStatus.of(known, nodes.topology, now, replies: replies)
    }

    /// What the nodes that run say about themselves.
    package func reports() async throws -> [NodeStatus] {
        var nodes = try Nodes(of: self)
        return try await nodes.statuses(state(), supervision()).reports
    }

    /// Like `survey`. Also requests the moves, and inspects the disks and certificates of nodes that are not in sync.
    package func status(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let known = try state()
        func look() async throws -> ClusterStatus {
            var status = try await survey(topology)
            guard let leader = status.directory.leader else { return status }
            status.changes = try await Nodes(of: self, topology).census(of: NodeID(leader)).flatMap { .init($0) }
            return status
        }
        var status = try await look()
        // The nodes reply at slightly different times, so a step of a move can look like a failure.
        for _ in 0..<2 where status.mayBeBetweenSteps {
            try await Task.sleep(for: .milliseconds(100))
            status = try await look()
        }
        for (index, node) in status.nodes.enumerated() where node.state != .running && status.isElsewhere != true {
            guard let entry = known.node(NodeID(node.id)) else { continue }
            status.nodes[index].disk = diskProblem(of: entry, isStopped: node.state == .stopped)
        }
        for (index, node) in status.nodes.enumerated() where !status.isInSync(node) {
            status.nodes[index].certificate = certificates.refusal(of: NodeID(node.id))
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
