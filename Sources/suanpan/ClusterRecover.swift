import ArgumentParser
import ClearingModel
import ClientConnection
import CommandSupport
import LocalCluster
import Text
import Wire

struct ClusterRecover: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Go on with the replica that is left, where the majority of a shard's disks is lost for good.",
        discussion: """
            Without --accept-loss it changes nothing: it shows which replica each shard would go on with. With \
            --accept-loss, payments that only the lost disks had are gone, even if they were acknowledged. What they \
            have credited to participants of other shards is taken back.

            With --credits it only restarts the credits between shards that have stopped. 'suanpan cluster status' \
            shows them.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Do it, and lose what only the lost disks had.") var acceptLoss = false
    @Flag(help: "Restart credits between shards that have stopped, and nothing else.") var credits = false
    @Option(help: "On several machines: a node whose disk is gone. Each one that does not answer has to be named.")
    var lost: [UInt32] = []
    @Option(help: "How long the whole command may take.") var timeout = DurationOption(seconds: 120)
    @Flag(help: "Print the shards without a leader as JSON, or the credits that have stopped.") var json = false

    /// An election takes one or two seconds. A shard that has no leader for this long will not get one by itself.
    private static let standstillSeconds = 6

    /// Follows every command that a message suggests, so that the command finds this cluster.
    private var flag: String { location.directory.flag }

    func run() throws {
        let launcher = Launcher.interruptible(location.directory)
        do {
            try recover(launcher)
        } catch LaunchError.interrupted {
            for way in try launcher.waysBack() { tell(way) }
            launcher.explainInterruption(
                next: "recover" + (credits ? " --credits" : "") + (acceptLoss ? " --accept-loss" : ""))
            throw LaunchError.interrupted
        }
        for way in try launcher.waysBack() { tell(way) }
    }

    private func recover(_ launcher: Launcher) throws {
        let deadline = Deadline(seconds: timeout.wholeSeconds)
        let client = try Access.asOperator(location.directory, timeoutSeconds: 3)
        defer { client.close() }
        let restarts = CreditRestarts(client: client, directory: location.directory, deadline: deadline)
        if credits { return try recoverCredits(restarts) }
        Terminal.note("looking for shards without a leader; this takes up to \(Self.standstillSeconds) s")
        var survey = try standstill(client)
        let standing = survey.leaderless
        if json, standing.isEmpty { Terminal.out("[]") }
        if !standing.isEmpty {
            try goOnAlone(survey, client, launcher)
            survey = try standstill(client)
        }
        guard survey.leaderless.isEmpty else {
            throw LaunchError.failed(
                "some shards still have no leader: 'suanpan cluster status\(flag)' shows them; try again")
        }
        // These replicas run, but do not vote yet. They come from this recovery, or from an earlier one that was
        // interrupted.
        let waiting = survey.waiting
        for (replica, shards) in waiting { try client.replace(replica, in: shards, isStarting: true, deadline) }
        var lossy: [ShardID] = []
        if acceptLoss {
            lossy = try recovered(standing, client.topology)
            try restarts.restart(restarts.streams(with: lossy))
        }
        if standing.isEmpty, waiting.isEmpty {
            tell("every shard has a leader, and every running replica votes: there is nothing to recover")
            let stopped = try stoppedWithData(launcher)
            if !stopped.isEmpty { tell("stopped nodes start with 'suanpan cluster restart \(stopped.target)\(flag)'") }
            return
        }
        tell("recovered: every shard has a leader")
        if !lossy.isEmpty {
            tell(
                "subscribers must begin again with a cursor from before the loss: "
                    + "'suanpan payment subscribe N --from start\(flag)'")
        }
        if !waiting.isEmpty { tell("voting again: \(waiting.map(\.replica.node).named)") }
    }

    /// The shards that may have lost payments. An earlier recovery may have been interrupted before it restarted their
    /// credits. The nodes that it has given up are still marked.
    private func recovered(_ standing: [ShardID], _ topology: ClusterTopology) throws -> [ShardID] {
        let lost = try location.directory.state().nodes.filter { $0.rejoin == .needed }.map(\.nodeID)
        return topology.placements.filter { placement in
            standing.contains(placement.shard) || placement.nodes.contains { lost.contains($0) }
        }.map(\.shard)
    }

    /// Restarts the credits that have stopped. Without `--accept-loss`, only shows them.
    private func recoverCredits(_ restarts: CreditRestarts) throws {
        let directory = location.directory
        let stopped = try directory.stoppedCredits()
        if json {
            let rows = stopped.map { one -> JSONObject in
                ["source": one.source, "destination": one.destination, "why": one.why]
            }
            Terminal.out(rows.json)
        }
        let isElsewhere = try directory.isElsewhere()
        if stopped.isEmpty, !isElsewhere { return tell("no credits have stopped: there is nothing to restart") }
        for one in stopped { tell(one.text) }
        if isElsewhere {
            tell("the nodes run on other machines, so all credits are meant: a restart does not harm those that run")
        }
        guard acceptLoss else {
            throw LaunchError.failed(
                "nothing was changed. After a restart, each creditor has exactly what the debtors' shards have paid: "
                    + "missing money is added, and money of lost payments is taken back. "
                    + "'suanpan cluster recover --credits --accept-loss\(flag)' does it")
        }
        try restarts.restart(isElsewhere ? restarts.streams(with: restarts.client.clearingShards) : restarts.stopped())
        tell("the credits have begun again")
    }

    /// With `--json`, standard output has only the JSON.
    private func tell(_ text: String) { json ? Terminal.note(text) : Terminal.out(text) }

    /// For every shard without a leader, tells the best remaining replica to continue alone. The nodes of these shards
    /// that do not run have to come back as new replicas.
    private func goOnAlone(_ survey: StatusPoll, _ client: SuanpanClient, _ launcher: Launcher) throws {
        try requireEveryDisk(survey, launcher)
        let best = try survey.best(client.topology)
        Terminal.out(json ? Self.json(best, survey) : Self.table(best, survey))
        guard acceptLoss else {
            throw LaunchError.failed(
                "nothing was changed. Payments that only the lost disks had would be gone, even if they were "
                    + "acknowledged. If none of these disks can be brought back, "
                    + "'suanpan cluster recover --accept-loss\(flag)' goes on with the replicas above")
        }
        let placed = Set(survey.leaderless.flatMap { client.topology.placement(of: $0)!.nodes })
        let absent = placed.subtracting(survey.replicas.map(\.node)).sorted()
        // Mark these nodes before the first shard continues. Otherwise two of them could start in between with their
        // old data. They would be a majority of the old group, and would decide payments on their own.
        let before = try launcher.giveUp(absent)
        var isChanged = false
        do {
            for (shard, copy) in best {
                let reply = try client.operate(.recoverShard(shard), at: .node(copy.node))
                guard reply.result == .started else {
                    throw LaunchError.failed("node \(copy.node) does not go on with shard \(shard): \(reply.message)")
                }
                isChanged = true
            }
        } catch {
            // Undo the mark only if the node has refused. If the node has not answered, the shard may have continued.
            if !isChanged, error is LaunchError { try launcher.takeBack(before) }
            throw error
        }
    }

    /// Watches the cluster until every group has a leader, or the time is over. Then `leaderless` contains only the
    /// groups that had no leader during the whole time.
    private func standstill(_ client: SuanpanClient) throws -> StatusPoll {
        let maximumWait = Deadline(seconds: Self.standstillSeconds)
        // A node that has just lost the others still leads for a moment. Such a leader must not count.
        Deadline.pause(milliseconds: Int((Limits.electionTimeoutMaximum * 2).milliseconds))
        var waiting = Set(client.topology.placements.map(\.shard))
        while true {
            var survey = StatusPoll(client, try nodes(of: client.topology))
            waiting.formIntersection(survey.leaderless)
            survey.leaderless = waiting.sorted()
            if waiting.isEmpty || maximumWait.hasPassed { return survey }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            Deadline.pause(milliseconds: 200)
        }
    }

    private func nodes(of topology: ClusterTopology) throws -> [NodeID] {
        let directory = location.directory
        return try directory.isElsewhere() ? topology.nodes.map(\.id) : directory.state().running.map(\.nodeID)
    }

    /// Throws an error if a disk that may still have data cannot be read now. That disk may have payments that the
    /// others lack.
    private func requireEveryDisk(_ survey: StatusPoll, _ launcher: Launcher) throws {
        let directory = location.directory
        if try directory.isElsewhere() {
            let unnamed = survey.silent.filter { !lost.contains($0.rawValue) }
            guard unnamed.isEmpty else {
                throw LaunchError.failed(
                    "no answer from \(unnamed.named). A node may only be cut off from here, and decide payments with "
                        + "other nodes: look at it. If its disk is gone, add --lost \(unnamed[0]). Nothing was changed")
            }
            return
        }
        if let silent = survey.silent.first {
            throw LaunchError.failed(
                "node \(silent) runs and does not answer: 'suanpan cluster unpause \(silent)\(flag)' wakes a paused "
                    + "node, 'suanpan cluster restart \(silent)\(flag)' starts it again. Nothing was changed")
        }
        let stopped = try stoppedWithData(launcher)
        guard stopped.isEmpty else {
            throw LaunchError.failed(
                """
                some shards have no leader, and stopped nodes still have their data. Start these nodes first:
                    suanpan cluster restart \(stopped.target)\(flag)
                If a node cannot read its disk any more, move \(directory.root)/node-N/data away, and type this \
                command again. Nothing was changed.
                """)
        }
    }

    private static func json(_ best: [(shard: ShardID, copy: StatusPoll.Copy)], _ survey: StatusPoll) -> String {
        let shards = best.map { one -> JSONObject in
            [
                "id": one.shard.rawValue, "replicasLeft": survey.copies(of: one.shard).count,
                "node": one.copy.node.rawValue, "lastIndex": one.copy.status.lastIndex.rawValue,
                "ledgerTime": one.copy.status.ledgerTime.rawValue,
            ]
        }
        return shards.json
    }

    /// The stopped nodes of this machine whose data is still there.
    private func stoppedWithData(_ launcher: Launcher) throws -> [NodeID] {
        try launcher.directory.isElsewhere() ? [] : launcher.stoppedWithData()
    }

    private static func table(_ best: [(shard: ShardID, copy: StatusPoll.Copy)], _ survey: StatusPoll) -> String {
        Table(
            ["shard", "replicas left", "goes on with", "last entry", "last decision (UTC)"],
            rows: best.map { shard, copy in
                let time = copy.status.ledgerTime
                return [
                    shard.isDirectory ? "directory" : "\(shard)", "\(survey.copies(of: shard).count)",
                    "node \(copy.node)", "\(copy.status.lastIndex)", "\(time.date) \(time.timeOfDay.dropLast(4))",
                ]
            }
        ).text
    }
}
