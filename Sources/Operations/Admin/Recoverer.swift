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
    /// Whether it goes on without `backup` although the cluster knows of one.
    package var skipsBackup = false
    /// Whether all disks must be empty, or from an interrupted restore.
    package var needsEmptyDisks = false
    /// Whether this is `backup rehearse`, which writes nothing to the backup, and has no central bank.
    package var isRehearsal = false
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
        let verified = try files.map { try verify($0, cluster: known.cluster) }
        var epoch = Epoch.zero
        // On this machine, a node is lost if it is stopped and its data is gone.
        let running = try admin.processes?.runningNodes()
        let withData = try admin.stoppedWithData()
        try workspace.requireReadableDisks(of: withData)
        let gone = state.nodes.map(\.id).filter { running?.contains($0) == false && !withData.contains($0) }
        let saved = verified.map { backup in
            // New machines may have other addresses.
            var content = backup.content
            content.map.topology.nodes = content.map.topology.nodes.map { known.node($0.id) ?? $0 }
            content.isReadOnly = files?.isReadOnly == true
            return content
        }
        if let conflict = saved?.map.topology.machineConflict {
            throw Failure.configuration("in the backup's map, \(conflict): correct that in \(workspace.topologyFile)")
        }
        // Without its books, the central bank learns of the epoch from the next settlement.
        let books = try workspace.hasCentralBankFiles() ? workspace.centralBank() : nil
        // Shards on old images have leaders, and need a new epoch all the same.
        let isCopiedBack = needsEmptyDisks ? false : try await admin.compareLogs().copiedBack != nil
        // Only a later epoch overrules a witness.
        let witnessed = [try? workspace.witness(), workspace.centralBankWitness()].flatMap { $0?.positions ?? [] }
        var recovery = DisasterRecovery(
            nodes: known.nodes, lost: running == nil ? lost : gone, backup: saved, isForced: isForced || isCopiedBack,
            recorded: witnessed.map(\.epoch).reduce(books?.epoch ?? ClusterMap.epoch(of: state.mapNumber), max),
            number: .random(in: 1 ... .max), now: Clocks.monotonic())
        // Without the books, nobody knows what was paid out.
        recovery.hasCentralBank = books?.transfers.isEmpty != true
        recovery.earlier = state.recoveries ?? RecoveryRecord()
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
                if recovery.hasFenced { try await confirmDate(of: known) }
                try await Task.sleep(for: .milliseconds(100))
                recovery.resume(now: Clocks.monotonic())
            case .confirm(let plan):
                // No directory has led in the epoch of an interrupted restore.
                let led = saved?.ends.first?.term.epoch ?? .zero
                if needsEmptyDisks, let living = plan.map.survivors.first(where: { $0.since <= led }) {
                    throw isLiving(living.replica.node)
                }
                warnOfAge(of: plan, known.calendar)
                warnOfLostWindows(in: plan)
                try await askForBackup(before: plan, isForced: isForced || isCopiedBack)
                try await confirm(plan)
                epoch = plan.map.epoch
                try record(plan, in: files, after: recovery.earlier)
                if books != nil { try await workspace.atCentralBank { $0.record(plan.map.epoch) } }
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
            case .done(let plan):
                if plan != nil, !isRehearsal { await returnLostTransfers() }
                return plan
            case .refused(let refusal):
                throw Failure(.recoveryRefused, text(of: refusal, stopped: withData))
            }
        }
    }

    /// Records the plan's epoch before any node hears of it, so that a repeated command takes the disks of this one.
    private func record(_ plan: DisasterRecovery.Plan, in files: BackupDirectory?, after earlier: RecoveryRecord) throws
    {
        try workspace.update { state throws(Failure) in
            guard state.recoveries ?? RecoveryRecord() == earlier else {
                throw Failure(.recoveryRefused, text(of: .overtaken, stopped: []))
            }
            var isInBackup = false
            if let files, !isRehearsal {
                isInBackup = (try? files.save(plan.map)) != nil
                if !isInBackup {
                    progress("the backup is read-only: if this is interrupted, repeat it from the same workspace")
                }
            }
            state.recoveries = earlier
            state.recoveries?.begin(plan.map.lineage, isInBackup: isInBackup)
            // Two of these disks could be a quorum until they hear of the epoch. So they must not even start.
            for disk in plan.lostDisks { state.update(disk.node) { $0.lostIncarnation = disk.incarnation } }
        }
    }

    /// The last step of a recovery. If it fails, the shards are recovered nevertheless, and wait.
    package func returnLostTransfers() async {
        do {
            try await admin.returnLostTransfers()
        } catch {
            progress(
                "the lost deposits and withdrawals are not back: \(error). New payments wait until 'admin "
                    + "reopen' succeeds, in the workspace that has the central bank's books")
        }
    }

    /// Warns if money has moved for payments that the plan loses.
    private func warnOfLostWindows(in plan: DisasterRecovery.Plan) {
        // Every cut-off and every settlement gives each group an entry.
        guard let end = plan.sources.map(\.end.ledgerTime).filter({ $0 > .zero }).min() else { return }
        guard let books = try? workspace.centralBank() else {
            return progress("without the central bank's books, nobody has checked whether settled windows are lost")
        }
        guard let first = books.bookings.first(where: { $0.time > end })?.window else { return }
        let windows = first == books.lastWindow ? "window \(first)" : "the windows \(first) to \(books.lastWindow)"
        progress(
            "the central bank has booked at least \(windows) after the end of what is kept. 'suanpan settle' will take "
                + "back the money of all lost payments, so look for a newer backup first")
    }

    /// A recovery takes what is left of a damaged backup. A rehearsal must fail with one.
    private func verify(_ files: BackupDirectory, cluster: ClusterID) throws -> VerifiedBackup {
        if isRehearsal { return try VerifiedBackup(files, cluster: cluster) }
        let backup = try VerifiedBackup(salvaging: files, cluster: cluster)
        if !backup.problems.isEmpty { progress("the backup is damaged, so only its intact parts are used") }
        for problem in backup.problems.prefix(10) { progress("\(problem)") }
        return backup
    }

    private func warnOfAge(of plan: DisasterRecovery.Plan, _ calendar: ClearingCalendar) {
        let oldest = plan.sources.map(\.end.ledgerTime).filter { $0 > .zero }.min()
        let now = Clocks.wall()
        guard !isRehearsal, let oldest, oldest.rawValue + Limits.longestOutage < now.rawValue else { return }
        progress(
            "the logs are days old, so this also confirms that today is \(calendar.day(at: now).compactText). If it is "
                + "not, set the clocks first")
    }

    /// A silent log would never begin the epoch. The operator has accepted the loss, so no witness is asked.
    private func confirmDate(of topology: ClusterTopology) async throws {
        guard let waiting = try? await admin.survey().awaitingDate, !waiting.isEmpty else { return }
        do {
            try await admin.confirm(topology.calendar.day(at: Clocks.wall()), to: waiting, timeout: .seconds(1))
        } catch let failure as Failure where failure.code == .unavailable {
            // The next pause tries again.
        }
    }

    /// Refuses to lose payments that the cluster's backup may have.
    private func askForBackup(before plan: DisasterRecovery.Plan, isForced: Bool) async throws(Failure) {
        // A node that was away may have a map from before the backup began.
        let known = (try? await admin.reports())?.backup?.place ?? plan.map.backup
        guard let place = known.isEmpty ? backup.map({ BackupDirectory($0).place }) : known, !skipsBackup else {
            return
        }
        // A shard with a leader takes nothing from a backup.
        guard !isForced else {
            throw Failure(
                .recoveryRefused,
                "the backup in \(place) may have payments that old images lack. To keep them, move the data of all "
                    + "nodes away, and run 'suanpan admin restore DIR'. To keep what the nodes have, give "
                    + "--without-backup. Nothing was changed")
        }
        guard let backup else {
            throw Failure(
                .recoveryRefused,
                "the cluster has a backup in \(place), which may have payments that the nodes lack. Add --backup DIR, "
                    + "or --without-backup if it is gone for ever. Nothing was changed")
        }
        if BackupDirectory(backup).place != place {
            progress("the backup was last written to \(place): make sure that \(backup) has its newest files")
        }
    }

    private func isLiving(_ node: NodeID?) -> Failure {
        Failure(
            .recoveryRefused,
            (node.map { "node \($0) has data" } ?? "every shard has a leader")
                + ", and a restore needs empty disks. Nothing was changed. For single shards, see 'suanpan admin "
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
                "node \(nodes[0]) runs and is unresponsive: 'suanpan cluster restart \(nodes[0])' starts it again"
        case .running(let node): reason = "node \(node) is not lost, it runs with its data: leave out --lost \(node)"
        case .givenUp(let node):
            reason =
                "node \(node) runs on a disk that other nodes have given up: stop it, and move its data to a safe place. "
                + "But if those nodes are left from a rehearsal, do that with them instead"
        case .otherHistory(let node, let epoch):
            reason =
                "node \(node) is in epoch \(epoch), which is another history than that of "
                + (backup == nil ? "this workspace or of other nodes" : "the backup")
                + ". If its disk is left from a rehearsal, move its data to a safe place, and start it again. If it is "
                + "the real one, see 'The cluster is split' in docs/operating/disasters.md"
        case .nothingLeft(let shard):
            reason =
                (shard.isDirectory ? "the directory" : "shard \(shard)")
                + ": no node has a usable replica. Bring one of its disks back, or add --backup"
        case .noPlace(let shard, let nodes):
            reason = "no node has \([shard].named): start one of \(nodes.named) on an empty disk"
        case .otherBootstrap(let node):
            reason = "node \(node) is from another bootstrap than the other nodes, or than the backup"
        case .oldProgram(nil, let version): reason = "\(VersionError(version, of: "the cluster"))"
        case .oldProgram(let node?, let version):
            reason = "the data need cluster version \(version): restart node \(node) with a program that knows it"
        case .exhausted: reason = "the cluster was recovered too often: continue in a new one"
        case .overtaken:
            return "another recovery has begun, a replica was damaged meanwhile, or a disk to restore is still or "
                + "again empty: repeat the command"
        }
        return reason + ". Nothing was changed"
    }
}
