import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

/// Receives snapshots. A node receives one snapshot at a time.
///
/// ```
///  chunk ──▶ checked, added to the new ledger ──▶ written to incoming-….part ──▶ acknowledged ──▶ next chunk
///
///  last chunk ──▶ ledger complete ──▶ header, sync, rename: the file is a checkpoint now ──▶ durable
///             ──▶ the log starts after the snapshot, Raft knows it, the new ledger is used ──▶ installed
/// ```
/// Until the checkpoint is durable, the group does not change. After a later crash, the log replay finds the checkpoint
/// and starts from it, even if the old log contradicts it. The work is divided among the chunks, so that no iteration
/// of the event loop takes long.
final class SnapshotReceiver: NodePart {
    private static let timeout = MonotonicTime.Span.seconds(30)

    private struct Transfer {
        let from: ReplicaID
        let connection: ConnectionID
        var content: ReceivedSnapshot
        /// Number of bytes that are written to the file.
        var written: UInt64 = 0
        var heardAt: MonotonicTime
        /// True while the log turns the complete file into a checkpoint.
        var isFinishing = false

        var shard: ShardID { content.first.shard }
        var head: SnapshotHead { content.first.head }
        /// True when all chunks have arrived. The rest of the work does not need the sender.
        var isReceived: Bool { content.ledger != nil }
    }

    private var transfer: Transfer?

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let budget: CopyBudget

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ budget: CopyBudget) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.budget = budget
    }

    var isIdle: Bool { transfer == nil }
    /// The shard whose snapshot is arriving.
    var shard: ShardID? { transfer?.shard }

    /// For a restore: where the next chunk of this snapshot must begin; `nil` = no chunk is wanted now.
    func wantedOffset(of shard: ShardID, at index: LogIndex) -> Int? {
        guard let transfer else { return 0 }
        guard !transfer.isReceived, transfer.shard == shard, transfer.written == transfer.content.received
        else { return nil }
        return transfer.head.index == index ? Int(transfer.written) : 0
    }

    func receive(
        _ chunk: SnapshotChunk, _ bytes: UnsafeRawBufferPointer, from replica: ReplicaID, _ connection: ConnectionID
    ) {
        guard let group = replicas.groups[chunk.shard],
            !group.comparison.disputes.contains(where: { $0.node == replica.node })
        else { return respond(chunk, .refused, replica) }
        guard wants(chunk.head, group) else {
            // This replica has overtaken the snapshot. The transfer ends now, so that another transfer can start.
            if let transfer, transfer.content.first.id == chunk.id, !transfer.isReceived {
                return dropOvertaken()
            }
            return respond(chunk, .refused, replica)
        }
        if let transfer, transfer.content.first.id != chunk.id || transfer.connection != connection {
            // Another node sends a snapshot, or the same node starts again. A snapshot that has arrived completely is
            // not replaced.
            let isReplaceable = !transfer.isReceived && (transfer.from == replica || transfer.shard == chunk.shard)
            guard isReplaceable, chunk.offset == 0 else { return respond(chunk, .refused, replica) }
            forget()
        }
        if transfer == nil {
            guard chunk.offset == 0, chunk.stateBytes + chunk.indexBytes <= replicas.freeBytes ?? .max else {
                return respond(chunk, .refused, replica)
            }
            transfer = Transfer(
                from: replica, connection: connection, content: ReceivedSnapshot(first: chunk), heardAt: now)
            replicas.log.beginSnapshot(
                shard: chunk.shard, index: chunk.head.index,
                sectionBytes: chunk.indexBytes > 0 ? [chunk.stateBytes, chunk.indexBytes] : [chunk.stateBytes],
                ops: &context.effects.disk)
        }
        guard transfer!.content.isContinued(by: chunk), crc32c(bytes) == chunk.checksum else {
            if transfer?.isReceived == false { forget() }
            return respond(chunk, .refused, replica)
        }
        transfer!.heardAt = now
        do throws(CheckpointError) {
            try transfer!.content.take(bytes, context.configuration)
        } catch {
            return drop("\(error)", refuse: true)
        }
        budget.spend(bytes.count, rate: replicas.copyRate, now: now)
        replicas.log.appendSnapshot(bytes, ops: &context.effects.disk)
    }

    /// The received bytes are written, so the sender may continue.
    func written(_ shard: ShardID, _ index: LogIndex, _ bytes: UInt64) {
        guard let current = transfer, current.shard == shard, current.head.index == index else { return }
        transfer!.written = bytes
        respond(current.content.first, .received, current.from, received: bytes)
        finish()
    }

    func unwritten(_ shard: ShardID, _ index: LogIndex, _ error: DiskError) {
        guard let transfer, transfer.shard == shard, transfer.head.index == index else { return }
        drop("it cannot be written: \(error)", refuse: true)
    }

    /// Whether the snapshot is newer than this replica's state and checkpoints, and can be used.
    private func wants(_ head: SnapshotHead, _ group: Group) -> Bool {
        replicas.fits(head, group) && replicas.log.checkpoints(of: group.shard).allSatisfy { $0.index < head.index }
    }

    // MARK: Installation

    /// Turns the received snapshot into a checkpoint. If the group is writing another checkpoint, the snapshot waits
    /// for it. It also waits for the hard state: a snapshot would hide from the next start why a replica is recovering.
    func finish() {
        // The first condition copies nothing, and this runs in every loop iteration.
        guard transfer?.isFinishing == false, let current = transfer, let ledger = current.content.ledger,
            current.written == current.content.totalBytes,
            let group = replicas.groups[current.shard], !group.isCheckpointing,
            group.waitingCheckpoint == nil, group.raft.hardStateIsDurable
        else { return }
        guard wants(current.head, group) else { return dropOvertaken() }
        transfer!.isFinishing = true
        group.isCheckpointing = true
        replicas.log.finishSnapshot(at: current.head, version: ledger.clusterVersion, ops: &context.effects.disk)
    }

    /// A checkpoint is durable. If it is the snapshot, the group uses the snapshot's state from now on.
    func checkpointDurable(_ group: Group, _ index: LogIndex) {
        guard let current = transfer, current.isFinishing, current.shard == group.shard, current.head.index == index,
            let ledger = current.content.ledger
        else { return }
        let head = current.head
        // The replica may have overtaken the snapshot in the meantime. Then it keeps its own ledger.
        guard replicas.fits(head, group) else { return dropOvertaken() }
        replicas.install(ledger, head, in: group)
        transfer = nil
        context.emit(.snapshotApplied, of: group.shard, ["index": "\(head.index)"])
        respond(current.content.first, .installed, current.from, received: current.content.received)
    }

    func checkpointFailed(_ group: Group, _ index: LogIndex) {
        guard let transfer, transfer.isFinishing, transfer.shard == group.shard, transfer.head.index == index
        else { return }
        drop("it could not be written", refuse: true)
    }

    // MARK: End of a transfer

    /// This replica has applied more entries than the snapshot includes.
    private func dropOvertaken() {
        RareEvent.snapshotOvertaken.happened()
        drop("this replica has caught up without it", refuse: true)
    }

    /// Ends a transfer if its sender is silent for too long.
    func watch() {
        guard let transfer, !transfer.isReceived, now - transfer.heardAt >= Self.timeout else { return }
        drop("the sender fell silent", refuse: false)
    }

    func connectionEnded(_ connection: ConnectionID, _ why: String) {
        guard let transfer, transfer.connection == connection, !transfer.isReceived else { return }
        drop(why, refuse: false)
    }

    private func drop(_ why: String, refuse: Bool) {
        guard let dropped = transfer else { return }
        forget()
        context.emit(.snapshotDropped, of: dropped.shard, ["reason": why])
        if refuse { respond(dropped.content.first, .refused, dropped.from) }
    }

    private func forget() {
        transfer = nil
        replicas.log.dropSnapshot(ops: &context.effects.disk)
    }

    private func respond(
        _ chunk: SnapshotChunk, _ status: SnapshotReply.Status, _ replica: ReplicaID, received: UInt64 = 0
    ) {
        let reply = SnapshotReply(shard: chunk.shard, status: status, id: chunk.id, received: received)
        links.sendFrame(.snapshotReply, to: replica.node) { reply.encode(into: &$0) }
    }
}
