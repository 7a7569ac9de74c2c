import SuanpanBackup
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanSettlement
import SuanpanWire
import SuanpanWorkspace

/// Drives a disaster recovery with the nodes and the central bank of a workspace. The nodes may run on any machine.
package struct Recoverer: Sendable {
    private let admin: Admin
    private var workspace: Workspace { admin.workspace }
    /// The nodes on other machines whose disks are gone.
    package var lost: [NodeID] = []
    /// Whether an epoch begins also if every shard has a leader.
    package var isForced = false
    /// The directory of a backup. A lost shard is restored from it if the nodes have less of the shard's log.
    package var backup: String?
    /// Whether all disks must be empty, or from an interrupted restore.
    package var needsEmptyDisks = false
    package var progress: @Sendable (String) -> Void = { _ in }
    /// How long the nodes may take after the confirmation, and after each restored shard.
    package var timeout = Duration.seconds(120)

    package init(_ admin: Admin) { self.admin = admin }

    /// - Parameter confirm: gets the plan before anything is changed. It throws an error to stop there.
    /// - Returns: what was done; `nil` = nothing was lost.
    package func run(confirm: (DisasterRecovery.Plan) async throws -> Void) async throws -> DisasterRecovery.Plan? {
        let probe = try NodeProbe(workspace)
        let known = try workspace.topology()
        let state = try workspace.state()
        let files = backup.map(BackupDirectory.init)
        if let backup { progress("verifying the backup in \(backup)") }
        let verified = try files.map { try VerifiedBackup($0, cluster: known.cluster) }
        var epoch = Epoch.zero
        // On this machine, a node is lost if it is stopped and its data is gone.
        let running = try admin.processes?.runningNodes()
        let withData = try admin.stoppedWithData()
        let gone = state.nodes.map(\.id).filter { running?.contains($0) == false && !withData.contains($0) }
        let saved = verified.map { backup in
            // New machines may have other addresses.
            var content = backup.content
            content.map.topology.nodes = content.map.topology.nodes.map { known.node($0.id) ?? $0 }
            return content
        }
        var recovery = DisasterRecovery(
            nodes: known.nodes, lost: running == nil ? lost : gone, backup: saved, isForced: isForced,
            recorded: try workspace.centralBank().epoch, number: .random(in: 1 ... .max), now: Clocks.monotonic())
        var deadline: ContinuousClock.Instant?
        while true {
            try Task.checkCancellation()
            switch recovery.step {
            case .send(let request, let node):
                do throws(Failure) {
                    recovery.heard(try await probe.send(request, to: known.node(node.id) ?? node))
                } catch {
                    guard error.code == .nodeUnreachable else { throw Failure(.recoveryRefused, "\(error)") }
                    recovery.heard(nil)
                }
            case .pause:
                if let deadline, .now > deadline {
                    throw Failure.timeout(
                        waitingFor: "the recovery", timeout,
                        state: "\(recovery.waitingFor). See 'suanpan cluster status', and repeat the command")
                }
                try await Task.sleep(for: .milliseconds(100))
                recovery.resume(now: Clocks.monotonic())
            case .confirm(let plan):
                // No directory has led in the epoch of an interrupted restore.
                let led = saved?.ends.first?.term.epoch ?? .zero
                if needsEmptyDisks, let living = plan.map.survivors.first(where: { $0.since <= led }) {
                    throw isLiving(living.replica.node)
                }
                await warn(of: plan)
                try await confirm(plan)
                epoch = plan.map.epoch
                try files?.save(plan.map)
                try await workspace.atCentralBank { $0.record(plan.map.epoch) }
                // Two of these disks could be a quorum until they hear of the epoch. So they must not even start.
                try workspace.update { state in
                    for disk in plan.lostDisks { state.update(disk.node) { $0.lostIncarnation = disk.incarnation } }
                }
                recovery.confirm()
                deadline = .now + timeout
            case .restore(let source, let node):
                progress("restoring \([source.shard].named) on node \(node.id)")
                var restore = BackupRestore(source, epoch: epoch, from: verified!)
                while case .send(let request) = restore.step {
                    try Task.checkCancellation()
                    let reply = await probe.call(request, to: known.node(node.id) ?? node)
                    if case .failure(let error) = reply {
                        guard error.code == .nodeUnreachable else {
                            throw Failure(.recoveryRefused, "\(error). Repeat the command")
                        }
                        try await Task.sleep(for: .seconds(1))
                    }
                    restore.heard(try? reply.get())
                }
                if case .failed(let error) = restore.step { throw error }
                recovery.restored()
                deadline = .now + timeout
            case .done(nil) where needsEmptyDisks: throw isLiving(nil)
            case .done(let plan): return plan
            case .refused(let refusal):
                throw Failure(.recoveryRefused, text(of: refusal, stopped: withData))
            }
        }
    }

    /// Says what the plan's table does not show.
    private func warn(of plan: DisasterRecovery.Plan) async {
        let nodes = (try? await admin.reports()) ?? []
        for source in plan.sources where !source.needsBackup {
            let node = nodes.first { $0.node == source.node.rawValue }
            let lacksRuns = node?.shards.first { $0.id == source.shard.rawValue }?.missingRunRecords != nil
            guard lacksRuns || node?.missingEntries.contains(where: { $0.shard == source.shard.rawValue }) == true
            else { continue }
            progress(
                "node \(source.node) lacks older payments of \([source.shard].named), so their ids stay unavailable. "
                    + "To go on from a backup instead, move its data away")
        }
        let oldest = plan.sources.map(\.end.ledgerTime).filter { $0 > .zero }.min()
        guard let oldest, oldest.rawValue + Limits.longestOutage < Clocks.wall().rawValue else { return }
        progress(
            "the logs are days old: while this runs, confirm the date with 'suanpan window calendar confirm'")
    }

    private func isLiving(_ node: NodeID?) -> Failure {
        Failure(
            .recoveryRefused,
            (node.map { "node \($0) has data" } ?? "every shard has a leader")
                + ", and a restore needs empty disks. Nothing was changed. For single shards, see 'suanpan cluster "
                + "recover --backup DIR'")
    }

    /// - Parameter stopped: the stopped nodes of this machine whose data is still there.
    private func text(of refusal: DisasterRecovery.Refusal, stopped: [NodeID]) -> String {
        let reason: String
        switch refusal {
        case .silent(let nodes) where admin.processes == nil:
            reason =
                "no reply from \(nodes.named). A node may only be partitioned from here, and commit with other nodes: "
                + "check it. If its disk is gone, add --lost \(nodes[0])"
        case .silent where !stopped.isEmpty:
            reason = """
                stopped nodes still have their data. Start these nodes first:
                    suanpan cluster restart \(stopped.target)
                If a node cannot read its disk any more, move \(workspace.root)/node-N/data away, and type this \
                command again
                """
        case .silent(let nodes):
            reason =
                "node \(nodes[0]) runs and is unresponsive: 'suanpan cluster unpause \(nodes[0])' resumes a "
                + "paused node, 'suanpan cluster restart \(nodes[0])' starts it again"
        case .running(let node): reason = "node \(node) is not lost, it runs with its data: leave out --lost \(node)"
        case .givenUp(let node):
            reason = "node \(node) runs on a disk that the cluster has given up: stop it, and move its data away"
        case .nothingLeft(let shard):
            reason =
                (shard.isDirectory ? "the directory" : "shard \(shard)")
                + ": no node has a usable replica. Bring one of its disks back, or add --backup"
        case .noPlace(let shard, let nodes):
            reason = "only the backup has \([shard].named): start one of \(nodes.named) on an empty disk"
        case .otherFounding(let node):
            reason = "node \(node) belongs to another founding than the other nodes, or than the backup"
        case .exhausted: reason = "the cluster was recovered too often: continue in a new one"
        case .overtaken:
            return "another recovery has begun, a replica was damaged meanwhile, or a disk to restore is still or "
                + "again empty: repeat the command"
        }
        return reason + ". Nothing was changed"
    }
}
