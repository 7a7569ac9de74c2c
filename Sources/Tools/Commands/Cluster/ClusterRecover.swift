import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import SuanpanClient
import Text
import Wire

struct ClusterRecover: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Recover shards that have lost a quorum of disks (unsafe recovery).",
        discussion: """
            Without --accept-loss it changes nothing: it shows from which replica each shard would recover. With \
            --accept-loss, payments that only the lost disks had are gone, even if they were acknowledged. What they \
            have credited to participants of other shards is reversed.

            With --credits it only restarts the halted credit streams that 'suanpan cluster status' shows.

            Example:
              suanpan cluster recover
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Recover, and lose what only the lost disks had.") var acceptLoss = false
    @Flag(help: "Only restart halted credit streams between shards.") var credits = false
    @Option(help: "On several machines: a node whose disk is gone. Name each unresponsive node.")
    var lost: [UInt32] = []
    @Option(help: "How long the whole command may take.") var timeout = DurationOption(seconds: 120)
    @Flag(help: "Print the leaderless shards, or the halted streams, as JSON.") var json = false

    /// An election takes one or two seconds. A shard that has no leader for this long will not get one by itself.
    private static let outageSeconds = 6

    /// Follows every command that a message suggests, so that the command finds this cluster.
    private var flag: String { location.workspace.flag }

    func run() throws {
        let launcher = Launcher.interruptible(location.workspace)
        do {
            try recover(launcher)
        } catch LaunchError.interrupted {
            for advice in try launcher.rejoinAdvice() { report(advice) }
            launcher.explainInterruption(
                next: "recover" + (credits ? " --credits" : "") + (acceptLoss ? " --accept-loss" : ""))
            throw LaunchError.interrupted
        }
        for advice in try launcher.rejoinAdvice() { report(advice) }
    }

    private func recover(_ launcher: Launcher) throws {
        let deadline = Deadline(seconds: timeout.wholeSeconds)
        let client = try Access.asOperator(location.workspace, timeoutSeconds: 3)
        defer { client.close() }
        let restarts = CreditRestarts(client: client, workspace: location.workspace, deadline: deadline)
        if credits { return try recoverCredits(restarts) }
        Terminal.note("looking for shards without a leader; this takes up to \(Self.outageSeconds) s")
        var poll = try observe(client)
        let leaderless = poll.leaderless
        if json, leaderless.isEmpty { Terminal.out("[]") }
        if !leaderless.isEmpty {
            try recoverUnsafely(poll, client, launcher)
            poll = try observe(client)
        }
        guard poll.leaderless.isEmpty else {
            throw LaunchError.failed(
                "some shards still have no leader: 'suanpan cluster status\(flag)' shows them; try again")
        }
        // These replicas run, but do not vote yet. They come from this recovery, or from an earlier one that was
        // interrupted.
        let waiting = poll.waiting
        for (replica, shards) in waiting { try client.replace(replica, in: shards, isStarting: true, deadline) }
        var lossy: [ShardID] = []
        if acceptLoss {
            lossy = try recovered(leaderless, client.topology)
            try restarts.restart(restarts.streams(with: lossy))
        }
        if leaderless.isEmpty, waiting.isEmpty {
            report("every shard has a leader, and every running replica votes: there is nothing to recover")
            let stopped = try stoppedWithData(launcher)
            if !stopped.isEmpty {
                report("stopped nodes start with 'suanpan cluster restart \(stopped.target)\(flag)'")
            }
            return
        }
        report("recovered: every shard has a leader")
        if !lossy.isEmpty {
            report(
                "subscribers must begin again with a cursor from before the loss: "
                    + "'suanpan payment subscribe N --from start\(flag)'")
        }
        if !waiting.isEmpty { report("voting again: \(waiting.map(\.replica.node).named)") }
    }

    /// The shards that may have lost payments. An earlier recovery may have been interrupted before it restarted their
    /// credits. The nodes that it has marked as lost are still marked.
    private func recovered(_ leaderless: [ShardID], _ topology: ClusterTopology) throws -> [ShardID] {
        let lost = try location.workspace.state().nodes.filter { $0.rejoin == .needed }.map(\.nodeID)
        return topology.placements.filter { placement in
            leaderless.contains(placement.shard) || placement.nodes.contains { lost.contains($0) }
        }.map(\.shard)
    }

    /// Restarts the credits that have stopped. Without `--accept-loss`, only shows them.
    private func recoverCredits(_ restarts: CreditRestarts) throws {
        let workspace = location.workspace
        let stopped = try workspace.stoppedCredits()
        if json {
            let rows = stopped.map { one -> JSONObject in
                ["source": one.source, "destination": one.destination, "why": one.why]
            }
            Terminal.out(rows.json)
        }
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
        try restarts.restart(isElsewhere ? restarts.streams(with: restarts.client.clearingShards) : restarts.stopped())
        report("the credits have begun again")
    }

    /// With `--json`, standard output has only the JSON.
    private func report(_ text: String) { json ? Terminal.note(text) : Terminal.out(text) }

    /// For every shard without a leader, starts an unsafe recovery from the most up-to-date remaining replica. The
    /// nodes of these shards that do not run have to come back as new replicas.
    private func recoverUnsafely(_ poll: StatusPoll, _ client: SuanpanClient, _ launcher: Launcher) throws {
        try requireEveryDisk(poll, launcher)
        let best = try poll.best(client.topology)
        Terminal.out(json ? Self.json(best, poll) : Self.table(best, poll))
        guard acceptLoss else {
            throw LaunchError.failed(
                "nothing was changed. Payments that only the lost disks had would be gone, even if they were "
                    + "acknowledged. If none of these disks can be brought back, "
                    + "'suanpan cluster recover --accept-loss\(flag)' recovers from the replicas above")
        }
        let placed = Set(poll.leaderless.flatMap { client.topology.placement(of: $0)!.nodes })
        let absent = placed.subtracting(poll.replicas.map(\.node)).sorted()
        // Mark these nodes before the first shard continues. Otherwise two of them could start in between with their
        // old data. They would be a quorum of the old Raft group, and would decide payments on their own.
        let before = try launcher.markLost(absent)
        var isChanged = false
        do {
            for (shard, replica) in best {
                let reply = try client.operate(.recoverShard(shard), at: .node(replica.node))
                guard reply.result == .started else {
                    throw LaunchError.failed("node \(replica.node) refuses to recover shard \(shard): \(reply.message)")
                }
                isChanged = true
            }
        } catch {
            // Undo the mark only if the node has refused. If the node has not replied, the shard may have continued.
            if !isChanged, error is LaunchError { try launcher.unmarkLost(before) }
            throw error
        }
    }

    /// Watches the cluster until every group has a leader, or the time is over. Then `leaderless` contains only the
    /// groups that had no leader during the whole time.
    private func observe(_ client: SuanpanClient) throws -> StatusPoll {
        let maximumWait = Deadline(seconds: Self.outageSeconds)
        // A node that has just lost the others still leads for a moment. Such a leader must not count.
        Deadline.pause(milliseconds: Int((Limits.electionTimeoutMaximum * 2).milliseconds))
        var waiting = Set(client.topology.placements.map(\.shard))
        while true {
            var poll = StatusPoll(client, try nodes(of: client.topology))
            waiting.formIntersection(poll.leaderless)
            poll.leaderless = waiting.sorted()
            if waiting.isEmpty || maximumWait.hasPassed { return poll }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            Deadline.pause(milliseconds: 200)
        }
    }

    private func nodes(of topology: ClusterTopology) throws -> [NodeID] {
        let workspace = location.workspace
        return try workspace.isElsewhere() ? topology.nodes.map(\.id) : workspace.state().running.map(\.nodeID)
    }

    /// Throws an error if a disk that may still have data cannot be read now. That disk may have payments that the
    /// others lack.
    private func requireEveryDisk(_ poll: StatusPoll, _ launcher: Launcher) throws {
        let workspace = location.workspace
        if try workspace.isElsewhere() {
            let unnamed = poll.unresponsive.filter { !lost.contains($0.rawValue) }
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
        let stopped = try stoppedWithData(launcher)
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

    private static func json(_ best: [(shard: ShardID, replica: StatusPoll.Replica)], _ poll: StatusPoll) -> String {
        let shards = best.map { one -> JSONObject in
            [
                "id": one.shard.rawValue, "replicasLeft": poll.survivors(of: one.shard).count,
                "node": one.replica.node.rawValue, "lastIndex": one.replica.status.lastIndex.rawValue,
                "ledgerTime": one.replica.status.ledgerTime.rawValue,
            ]
        }
        return shards.json
    }

    /// The stopped nodes of this machine whose data is still there.
    private func stoppedWithData(_ launcher: Launcher) throws -> [NodeID] {
        try launcher.workspace.isElsewhere() ? [] : launcher.stoppedWithData()
    }

    private static func table(_ best: [(shard: ShardID, replica: StatusPoll.Replica)], _ poll: StatusPoll) -> String {
        Table(
            ["shard", "replicas left", "recovers from", "last entry", "last decision (UTC)"],
            rows: best.map { shard, replica in
                let time = replica.status.ledgerTime
                return [
                    shard.isDirectory ? "directory" : "\(shard)", "\(poll.survivors(of: shard).count)",
                    "node \(replica.node)", "\(replica.status.lastIndex)", "\(time.date) \(time.timeOfDay.dropLast(4))",
                ]
            }
        ).text
    }
}
