import ServiceLifecycle
import SuanpanAdmin
import SuanpanAudit
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

/// A cluster whose nodes run on other machines. `Scenario.fitted(toElsewhere:)` says which scenarios it can run.
struct RemoteCluster: Testbed {
    let supervisor: SupervisorClient
    let topology: ClusterTopology
    let seenIntervention: Int

    var remoteNodes: [NodeID] { topology.nodes.map(\.id) }
    var conditions: [String: String] { ["machine": "nodes on other machines, load on \(Host.machine)"] }

    func log(of node: NodeID) -> String { "the log on the machine of node \(node)" }

    /// Takes a backup, and audits it with the journal. If there is no backup, the record says why.
    func audit(journal: String, _ record: inout RunRecord, _ checks: Checks) async throws {
        // The audit cannot tell the end of a backup from a loss, so the cluster is asked as well.
        record.confirmation = try await checks.perform("querying the accepted payments", for: .queries) {
            try await Confirmation(journal: journal, in: workspace, progress: $0)
        }
        guard !Task.isShuttingDownGracefully else { return checks.omitted.append(.audit) }
        // A backup has the cluster's secret, and people pass the folder of a run around.
        let temporary = Workspace.temporary()
        let folder = temporary.root
        do {
            record.audit = try await temporary.removing {
                let states = try await checks.perform("taking a backup of the cluster", for: .audit) {
                    try await workspace.backUp(into: folder, progress: $0)
                }
                guard let states else { return nil }
                return try await checks.perform("auditing the backup", for: .audit) {
                    try await workspace.audit(backup: folder, states: states, journal: journal, progress: $0)
                }
            }
        } catch let failure as Failure {
            record.whyNoBackup = failure.message
            // These are limits of this machine. Any other reason casts doubt on the cluster.
            if ![.certificate, .nodeRefused, .file].contains(failure.code) { checks.omitted.append(.audit) }
        }
    }
}

extension Workspace {
    /// Copies all that the shards have committed by now. Returns states of the replicas that the backup includes.
    fileprivate func backUp(into folder: String, progress: Checks.Progress) async throws -> [ReportedState] {
        guard FileStore.exists(certificates.certificate("backup")) else {
            throw Failure(.certificate, "a backup needs backup.pem and backup.key among the workspace's certificates")
        }
        do { try FileStore.makeDirectory(folder, mode: 0o700) } catch {
            throw Failure(.file, "a backup needs a folder in $TMPDIR: \(error)")
        }
        let room = RunBudget.roomForBackup(in: folder)
        let states = await reportedStates()
        // Only a leader knows what is committed.
        let commits = try await poll(for: .seconds(10)) { () -> [UInt64]? in
            let shards = try await survey().groups.sorted { $0.id < $1.id }
            return shards.allSatisfy { $0.leader != nil } ? shards.map(\.commit) : nil
        }
        guard let commits else { throw Failure(.unavailable, "a backup needs a leader in every shard") }
        try await BackupService(self, target: folder).copy(through: commits) { bytes, done in
            progress("copied \((bytes >> 20).grouped) MiB", done)
            guard Double(bytes) > room else { return }
            throw Failure(
                .file,
                "a backup is too large: the memory and the disk of $TMPDIR allow \(room.bytes), which was enough "
                    + "for \(done.wholePercent) of the entries")
        }
        return states
    }
}

extension Confirmation {
    /// The ids of one query. A small one gets its reply even from a slow node between two elections.
    private static let batch = 256

    init(journal: String, in workspace: Workspace, progress: Checks.Progress) async throws {
        self.init()
        let slots = try workspace.topology().slots
        let shards = try await onThread {
            Auditor.acceptedPayments(in: journal).map { Array(Dictionary(grouping: $0, by: slots.route).values) }
        }
        guard let shards else { throw Failure(.experiment, "the journal \(journal) cannot be read") }
        let count = shards.reduce(0) { $0 + $1.count }
        let client = try workspace.admin.asRegulator(timeout: .seconds(30))
        defer { client.close() }
        // A shard that is unavailable must not hide what the others know.
        for ids in shards {
            var isAvailable = true
            for first in stride(from: 0, to: ids.count, by: Self.batch) {
                try Task.checkCancellation()
                let part = Array(ids[first...].prefix(Self.batch))
                let decisions = isAvailable ? try? await client.query(part) : nil
                isAvailable = decisions != nil
                add(decisions, of: part.count)
                progress("queried \(accepted.counted("payment"))", Double(accepted) / Double(count))
            }
        }
    }
}
