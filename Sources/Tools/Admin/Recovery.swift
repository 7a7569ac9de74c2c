import ClearingModel
import LocalCluster
import SuanpanClient
import Wire

/// The unsafe recovery of shards that have lost a quorum of disks, and of their credit streams
/// (docs/internals/decisions/0007-bootstrap-and-empty-disks.md). The nodes may run on any machine.
package struct Recovery: Sendable {
    /// The replica from which a shard without a leader continues.
    package struct Source: Encodable, Sendable {
        package let id: ShardID
        package let replicasLeft: Int
        package let node: NodeID
        package let lastIndex: LogIndex
        package let ledgerTime: UInt64
    }

    /// An election takes one or two seconds. A shard that has no leader for this long will not get one by itself.
    package static let outageSeconds = 6

    private let workspace: Workspace
    private let client: SuanpanClient
    private let acceptLoss: Bool
    private let lost: [NodeID]
    private let end: ContinuousClock.Instant
    private let report: @Sendable (String) -> Void
    private var restarts: CreditRestarts { CreditRestarts(client: client, workspace: workspace) }
    /// Follows every command that a message suggests, so that the command finds this cluster.
    private var flag: String { workspace.flag }

    /// - Parameters:
    ///   - acceptsLoss: without it, nothing is changed.
    ///   - lost: the nodes on other machines whose disks are gone.
    package init(
        _ workspace: Workspace, acceptsLoss: Bool, lost: [NodeID], timeout: Duration,
        report: @escaping @Sendable (String) -> Void
    ) throws {
        self.workspace = workspace
        client = try Access.asOperator(workspace, timeout: .seconds(3))
        acceptLoss = acceptsLoss
        self.lost = lost
        end = .now + timeout
        self.report = report
    }

    /// - Parameter show: gets the shards without a leader, before anything is changed.
    package func recoverShards(show: ([Source]) -> Void) async throws {
        var poll = try await observe()
        let leaderless = poll.leaderless
        if leaderless.isEmpty {
            show([])
        } else {
            try await recoverUnsafely(poll, show: show)
            poll = try await observe()
        }
        guard poll.leaderless.isEmpty else {
            throw LaunchError.failed(
                "some shards still have no leader: 'suanpan cluster status\(flag)' shows them; try again")
        }
        // These shards may also come from an earlier recovery that was interrupted.
        let lossy = try workspace.state().recovering
        guard acceptLoss || lossy.isEmpty else {
            throw LaunchError.failed(
                "the recovery of \(lossy.named) was interrupted: 'suanpan cluster recover --accept-loss\(flag)' "
                    + "finishes it")
        }
        if lossy.isEmpty {
            report("every shard has a leader: there is nothing to recover")
            let stopped = try stoppedWithData()
            if !stopped.isEmpty {
                report("stopped nodes start with 'suanpan cluster restart \(stopped.target)\(flag)'")
            }
            return
        }
        if lossy.contains(.directory) { try await skipLostVersions(poll) }
        try await restarts.restart(restarts.streams(with: lossy), timeout: end - .now)
        try workspace.update { $0.recovering = [] }
        report("recovered: every shard has a leader")
        report(
            "subscribers must begin again with a cursor from before the loss: "
                + "'suanpan payment subscribe N --from start\(flag)'")
        let lost = try workspace.state().nodes.filter { $0.lostIncarnation != nil }.map(\.nodeID)
        let absent = lost.filter { !poll.replying.contains($0) }
        guard !absent.isEmpty else { return }
        let start = try workspace.isElsewhere() ? "" : ": 'suanpan cluster restart \(absent.target)\(flag)'"
        report("start \(absent.named) on empty disks, which are then refilled\(start)")
    }

    /// A shard ignores changes whose versions it has had before. So the recovered directory uses up the versions that
    /// it has lost, and no later change, such as a block, is ignored.
    private func skipLostVersions(_ poll: StatusPoll) async throws {
        let newest = poll.newestDirectory
        let page = try await client.send(DirectoryListRequest(.participants, maximumItems: 1))
        if newest > page.version, case .participant(let any)? = page.items.first {
            // Lifting a block that does not exist takes a version, and changes nothing.
            let nothing = AccountBlock(participant: any.id, account: .random(in: 1 ... .max), scope: .lifted)
            let count = Int(newest.rawValue - page.version.rawValue)
            try await workspace.change(Array(repeating: .block(nothing), count: count))
        }
        report(
            "the directory may have lost its newest changes: import participants, permissions and blocks again, and "
                + "compare 'suanpan oversight block list\(flag)' with the authorities' orders")
    }

    /// Restarts the credits that have stopped. Without `--accept-loss`, only shows them.
    package func restartCredits(show: ([NodeStatus.StoppedCredits]) -> Void) async throws {
        let stopped = try await workspace.reports().stoppedCredits
        show(stopped)
        let isElsewhere = try workspace.isElsewhere()
        if stopped.isEmpty, !isElsewhere { return report("no credits have stopped: there is nothing to restart") }
        for one in stopped { report(one.text) }
        if isElsewhere {
            report("the nodes run on other machines, so all credits are meant: a restart does not harm those that run")
        }
        guard acceptLoss else {
            throw LaunchError.failed(
                "nothing was changed. After a restart, each creditor has exactly what the debtors' shards have paid: "
                    + "missing money is added, and money of lost payments is taken back. "
                    + "'suanpan cluster recover --credits --accept-loss\(flag)' does it")
        }
        let streams = isElsewhere ? restarts.streams(with: client.clearingShards) : try await restarts.stopped()
        try await restarts.restart(streams, timeout: end - .now)
        report("the credits have begun again")
    }

    /// For every shard without a leader, starts an unsafe recovery from the most up-to-date remaining replica. The
    /// nodes of these shards that do not run have to come back on empty disks.
    private func recoverUnsafely(_ poll: StatusPoll, show: ([Source]) -> Void) async throws {
        try requireEveryDisk(poll)
        let sources = try poll.best().map { shard, replica in
            Source(
                id: shard, replicasLeft: poll.survivors(of: shard).count, node: replica.node,
                lastIndex: replica.status.lastIndex, ledgerTime: replica.status.ledgerTime.rawValue)
        }
        show(sources)
        guard acceptLoss else {
            throw LaunchError.failed(
                "nothing was changed. Payments that only the lost disks had would be gone, even if they were "
                    + "acknowledged. If none of these disks can be brought back, "
                    + "'suanpan cluster recover --accept-loss\(flag)' recovers from the replicas above")
        }
        // A task of its own is not cancelled half way.
        try await Task { try await recover(from: sources, without: poll.lostDisks) }.value
    }

    private func recover(from sources: [Source], without lost: [ReplicaID]) async throws {
        // Mark these disks before the first shard continues. Otherwise two of them could start in between with their
        // old data. They would be a quorum of the old Raft group, and would decide payments on their own.
        let before = try workspace.state()
        try workspace.update { state in
            for disk in lost { state.update(disk.node) { $0.lostIncarnation = disk.incarnation } }
            state.recovering = Set(state.recovering + sources.map(\.id)).sorted()
        }
        var isChanged = false
        do {
            for source in sources {
                let reply = try await client.send(OperateRequest(.recoverShard(source.id), at: source.node))
                guard reply.result == .started else {
                    throw LaunchError.failed(
                        "node \(source.node) refuses to recover shard \(source.id): \(reply.message)")
                }
                isChanged = true
            }
        } catch {
            // Undo the mark only if the node has refused. If the node has not replied, the shard may have continued.
            if !isChanged, error is LaunchError {
                try workspace.update { ($0.nodes, $0.recovering) = (before.nodes, before.recovering) }
            }
            throw error
        }
    }

    /// Watches the cluster until every group has a leader, or the time is over. Then `leaderless` contains only the
    /// groups that had no leader during the whole time.
    private func observe() async throws -> StatusPoll {
        let timeout = ContinuousClock.now + .seconds(Self.outageSeconds)
        // A node that has just lost the others still leads for a moment. Such a leader must not count.
        try await Task.sleep(for: .milliseconds((Limits.electionTimeoutMaximum * 2).milliseconds))
        var waiting = Set(client.topology.placements.map(\.shard))
        while true {
            var poll = try await StatusPoll(client, workspace)
            waiting.formIntersection(poll.leaderless)
            poll.leaderless = waiting.sorted()
            if waiting.isEmpty || .now >= timeout { return poll }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Throws an error if a disk that may still have data cannot be read now. That disk may have payments that the
    /// others lack.
    private func requireEveryDisk(_ poll: StatusPoll) throws {
        if try workspace.isElsewhere() {
            let unnamed = poll.unresponsive.filter { !lost.contains($0) }
            guard unnamed.isEmpty else {
                throw LaunchError.failed(
                    "no reply from \(unnamed.named). A node may only be partitioned from here, and commit with "
                        + "other nodes: check it. If its disk is gone, add --lost \(unnamed[0]). Nothing was changed")
            }
            return
        }
        if let node = poll.unresponsive.first {
            throw LaunchError.failed(
                "node \(node) runs and is unresponsive: 'suanpan cluster unpause \(node)\(flag)' resumes a paused "
                    + "node, 'suanpan cluster restart \(node)\(flag)' starts it again. Nothing was changed")
        }
        let stopped = try stoppedWithData()
        guard stopped.isEmpty else {
            throw LaunchError.failed(
                """
                some shards have no leader, and stopped nodes still have their data. Start these nodes first:
                    suanpan cluster restart \(stopped.target)\(flag)
                If a node cannot read its disk any more, move \(workspace.root)/node-N/data away, and type this \
                command again. Nothing was changed.
                """)
        }
    }

    /// The stopped nodes of this machine whose data is still there.
    private func stoppedWithData() throws -> [NodeID] { try workspace.isElsewhere() ? [] : workspace.stoppedWithData() }
}
