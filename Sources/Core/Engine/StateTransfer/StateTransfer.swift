import SuanpanClearingModel

/// Copies what a replica lacks between this node and its peers or a backup: snapshots, damaged and old entries, and
/// sorted runs. It calls only `Replicas` and `Links`.
final class StateTransfer: NodePart {
    let context: NodeContext
    let links: Links
    let replicas: Replicas

    /// Snapshots, old entries and sorted runs that arrive share this budget.
    private let budget = CopyBudget()
    let snapshotSender: SnapshotSender
    let snapshotReceiver: SnapshotReceiver
    let backfill: Backfill
    let runCopier: SortedRunCopier
    let backupSource: BackupSource
    let restoreTarget: RestoreTarget

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
        snapshotSender = SnapshotSender(context, links, replicas)
        snapshotReceiver = SnapshotReceiver(context, links, replicas, budget)
        backfill = Backfill(context, links, replicas, budget)
        backupSource = BackupSource(context, links, replicas)
        restoreTarget = RestoreTarget(context, links, replicas, snapshotReceiver)
        runCopier = SortedRunCopier(context, links, replicas, budget, restoreTarget)
    }

    func tick() {
        runCopier.requestBlocks()
        backfill.tick(mayRequest: mayBackfill)
        backupSource.serveWaiting()
    }

    /// Runs once a second.
    func watch() {
        runCopier.watch()
        repairHoles()
        requestStates()
        snapshotSender.watch()
        snapshotReceiver.watch()
        backfill.watch()
        replicas.watchShortages()
        replicas.expireSegments(snapshot: snapshotSender.position)
    }

    /// Continues the snapshot or the restore that has waited for its replica. Call it after the entries are applied.
    func continueInstalls() {
        snapshotReceiver.finish()
        restoreTarget.replyIfDue()
    }

    /// The checkpoint may be a snapshot that has arrived. It may also make old segments useless.
    func checkpointDurable(_ group: Group, _ index: LogIndex) {
        snapshotReceiver.checkpointDurable(group, index)
        replicas.expireSegments(snapshot: snapshotSender.position)
    }

    func receive(_ reply: SnapshotReply, from replica: ReplicaID) {
        guard reply.status == .wanted else { return snapshotSender.receive(reply, from: replica) }
        wanted(reply.shard, reaching: LogIndex(reply.received), by: replica)
    }

    /// Ends the transfers of snapshots over a connection.
    func connectionEnded(_ connection: ConnectionID, _ why: String) {
        snapshotSender.connectionEnded(connection, why)
        snapshotReceiver.connectionEnded(connection, why)
    }

    /// Whether no snapshot of a shard is being sent or received.
    func isDone(with shard: ShardID) -> Bool { snapshotSender.isDone(with: shard) && snapshotReceiver.shard != shard }

    /// Repairs, snapshots and sorted runs are more important than the backfill.
    var mayBackfill: Bool {
        phase == .running && now >= budget.due && replicas.hasRoomForCopies
            && replicas.unsyncedBytes < Limits.maximumUnsyncedBytes / 8
            && replicas.runs.repair == nil && snapshotSender.isIdle && snapshotReceiver.isIdle
            && replicas.groups.all.allSatisfy { replicas.log.holes(of: $0.shard).isEmpty }
    }
}
