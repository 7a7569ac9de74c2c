import ArgumentParser
import SuanpanAdmin
import SuanpanAudit
import SuanpanBackup
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanGrowth
import SuanpanSupervisor
import SuanpanWorkspace

struct BackupRehearse: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rehearse", abstract: "Restore a backup into a temporary cluster, and audit that.",
        discussion: """
            All nodes run on this machine, in $TMPDIR, and are removed afterwards. They have a certificate authority \
            of their own, so nothing of the real cluster can connect to them. The backup is only read. The exit code \
            is that of 'suanpan audit'.

            Example:
              suanpan backup rehearse saved
            """)
    @Argument(help: "The directory of the backup.", completion: .directory) var target: String
    @Option(help: "How long to wait for each step of the nodes.") var timeout = DurationOption(seconds: 600)
    @OptionGroup var output: OutputOptions

    private struct Report: Encodable {
        let restored: RecoveryPreview
        /// The earliest and the latest end of a clearing shard. A shard ends early if it was idle, or not backed up.
        let recoveryPoint, lastDecision: WallTime
        /// From the start of the restore until every shard had a leader, and until it had all its replicas.
        let recoverySeconds, replicationSeconds: Double
        let audit: AuditReport
    }

    func run() async throws {
        // A restore would go on without damaged files. A rehearsal must fail because of them.
        Terminal.note("reading the backup in \(target)")
        let new = try cluster(like: VerifiedBackup(BackupDirectory(target)).content.map.topology)
        let workspace = Workspace.temporary()
        let report = try await workspace.removing {
            try await untilInterrupted {
                try FileStore.makeDirectory(workspace.root, mode: 0o700)
                return try await Supervisor.run(workspace, creating: new) { try await rehearse(in: workspace, $0) }
            }
        }
        output.render(
            report,
            text: """
                \(report.restored.text)
                recovery point: \(report.recoveryPoint.decision) to \(report.lastDecision.decision) UTC, by shard
                recovery time: \(report.recoverySeconds) s; \(report.replicationSeconds) s until all replicas are in sync

                \(report.audit.text)
                """)
        if report.audit.verdict != .valid { throw ExitCode(report.audit.verdict.exitCode) }
    }

    /// The same cluster with addresses of this machine. Like every new workspace, it gets its own authority.
    private func cluster(like topology: ClusterTopology) throws -> NewCluster {
        var plan = TopologyPlan(
            shards: topology.shardCount, replicas: topology.placements[0].nodes.count,
            nodes: topology.nodes.map { PlannedNode(id: $0.id, city: $0.city, dataCentre: $0.dataCentre) })
        plan.cluster = topology.cluster
        plan.calendar = topology.calendar
        plan.retainedDays = topology.retainedDays
        plan.placements = topology.placements
        plan.slots = topology.slots.shards
        plan.pins = topology.slots.pins
        var new = try NewCluster(plan: plan, participants: 0)
        new.isTemporary = true
        return new
    }

    private func rehearse(in workspace: Workspace, _ supervisor: SupervisorClient) async throws -> Report {
        try await supervisor.startAll(forRestore: true)
        try await workspace.awaitRecoveryReplies(for: timeout.duration)
        let began = ContinuousClock.now
        func seconds() -> Double { ((ContinuousClock.now - began) / .milliseconds(100)).rounded() / 10 }
        var recoverer = Recoverer(workspace.admin)
        recoverer.backup = target
        recoverer.isRehearsal = true
        recoverer.timeout = timeout.duration
        recoverer.progress = { Terminal.note($0) }
        let restored = try await recoverer.run { _ in }.map { RecoveryPreview($0) } ?? RecoveryPreview()
        let recoverySeconds = seconds()
        Terminal.note("refilling the other replicas")
        // Health would be too much to wait for: the backup may have a shard that is down, or a wait for transfers.
        var lacking: [ShardID] = []
        try await waitUntil(for: timeout.duration) {
            let status = try await workspace.survey()
            let behind = status.underReplicated.union(status.nodes.flatMap(status.shards(behindOn:)))
            lacking = restored.shards.map(\.id).filter(behind.contains)
            return lacking.isEmpty
        }
        guard lacking.isEmpty else {
            throw Failure.timeout(waitingFor: "all replicas", timeout.duration, state: "some of \(lacking.named) lag")
        }
        let replicationSeconds = seconds()
        try await supervisor.stopAll()
        defer { Terminal.progress(nil) }
        let ends = restored.shards.filter { !$0.id.isDirectory }.map(\.ledgerTime)
        return Report(
            restored: restored, recoveryPoint: ends.min() ?? .zero, lastDecision: ends.max() ?? .zero,
            recoverySeconds: recoverySeconds, replicationSeconds: replicationSeconds,
            audit: try await workspace.audit(journal: nil) { Terminal.progress($0, done: $1) })
    }
}
