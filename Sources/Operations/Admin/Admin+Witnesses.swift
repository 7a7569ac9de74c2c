import SuanpanBackup
import SuanpanClearingModel
import SuanpanSettlement
import SuanpanWire
import SuanpanWorkspace

/// Compares the logs with their witnesses: the workspace, the central bank's books, and the backup.
extension Admin {
    /// Like `survey`. Also reports logs that lack what a witness knows, and notes the shards' positions.
    @discardableResult
    package func compareLogs(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        // Each witness is read before the survey. Otherwise it might know entries that came after that.
        var witnesses = [(name: "this workspace", witness: try? workspace.witness())]
        let topology = try topology ?? workspace.topology()
        var status = try await survey(topology)
        // The other two take longer to read, and know more than the workspace only if that has missed something.
        if !status.awaitingDate.isEmpty {
            witnesses.append(("the central bank", workspace.centralBankWitness()))
            witnesses.append(("the backup", try? status.localBackup?.witness()))
            status = try await survey(topology)
        }
        // The nodes of another history have a message of their own.
        guard status.splits == nil else { return status }
        let logs = status.groups.compactMap(\.position)
        var findings = witnesses.filter { $0.witness?.cluster == topology.cluster.description }
            .map { (name: $0.name, shards: $0.witness?.lacking(in: logs) ?? []) }
        findings.append(("the backup", status.groups.filter { $0.isBehindBackup == true }.map(\.id)))
        if let (name, shards) = findings.first(where: { !$0.shards.isEmpty }) {
            let blocker = Blocker(
                .copiedBack,
                "the log lacks entries that \(name) has seen, so the nodes run on old copies of their disks",
                do: "bring the newest disks back; or, to give those entries up: suanpan admin recover --copied-back")
            status.blockers = [ClusterStatus.Blocked(shards: shards, blocker)] + (status.blockers ?? [])
        }
        let areConfirmed = logs.count == status.groups.count && status.awaitingDate.isEmpty
        // A workspace that cannot be written is no reason to withhold the status.
        try? workspace.note(logs, of: topology.cluster, areConfirmed: areConfirmed)
        return status
    }

    /// Like `Workspace.atCentralBank`, for an order that follows a decision of the ledger. The books then witness it.
    package func atCentralBank<Reply: Sendable>(
        _ order: @escaping @Sendable (inout CentralBank) throws -> Reply
    ) async throws -> Reply {
        _ = try? await compareLogs()
        return try await workspace.atCentralBank(order)
    }
}

extension ClusterStatus {
    /// The groups whose leaders write nothing until the date is confirmed.
    package var awaitingDate: [ShardID] { blockers?.first { $0.reason.kind == .clockAheadOfLog }?.shards ?? [] }

    /// What `compareLogs` has found; `nil` = no witness knows more than the logs.
    var copiedBack: Blocked? { blockers?.first { $0.reason.kind == .copiedBack } }

    /// The cluster's backup, if it was last written on this machine.
    var localBackup: BackupDirectory? { backup.flatMap { BackupDirectory(place: $0.place) } }
}
