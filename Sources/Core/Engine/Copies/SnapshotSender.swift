import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// Sends snapshots. A node sends one snapshot at a time, to one follower of one group.
///
/// ```
///  needsSnapshot ──▶ open a usable checkpoint ────▶ read a piece ──▶ send it as a chunk ──▶ … ──▶ installed
///                                                        ▲                    │
///                                                        └────────────────────┘
///  connection lost, silence, damage ──▶ transfer dropped; Raft retries every second
/// ```
/// While the transfer lasts, the checkpoint's file is not deleted. Only one piece is read at a time, so the snapshot
/// needs little memory. The sender compares the checksum of each section before it sends the section's last piece. So a
/// damaged checkpoint never arrives completely.
final class SnapshotSender {
    /// Number of chunks that may be sent without an acknowledgement.
    private static let window: UInt64 = 4
    private static let timeout = MonotonicTime.Span.seconds(30)

    private struct Transfer {
        let shard: ShardID
        let follower: ReplicaID
        let connection: ConnectionID
        let id: UInt64
        var index: LogIndex
        /// The follower needs a state that includes this entry. An older state does not help.
        let reaching: LogIndex
        /// `nil` until the checkpoint is open.
        var content: OpenCheckpoint?
        /// The section that is being sent, the number of its bytes that have been read, and the checksum of these
        /// bytes.
        var section = 0
        var offset: UInt64 = 0
        var checksum: UInt32 = 0
        /// Identifies the read that is in flight.
        var token: UInt64?
        var sent: UInt64 = 0
        var acknowledged: UInt64 = 0
        var heardAt: MonotonicTime
    }

    private var transfer: Transfer?
    /// True while the log opens a checkpoint, even if the transfer has ended in the meantime.
    private var isOpening = false

    var isIdle: Bool { transfer == nil }

    /// Whether no checkpoint of a shard is in use.
    func isDone(with shard: ShardID) -> Bool { !isOpening && transfer?.shard != shard }

    /// The last entry that the snapshot of this shard includes. The follower will need the log after this entry.
    func index(of shard: ShardID) -> LogIndex? { transfer?.shard == shard ? transfer?.index : nil }

    /// A follower needs entries that the log no longer has, or it has lost its state. Raft and the follower repeat
    /// their request every second until the snapshot is installed.
    ///
    /// - Parameter reaching: the follower needs a state that includes this entry.
    func begin(of group: Group, to follower: ReplicaID, reaching: LogIndex = .zero, in engine: Engine) {
        guard transfer == nil, !isOpening, group.isLeader, let peer = engine.peer(follower.node),
            peer.replica == follower, let connection = peer.connection
        else { return }
        let start = max(group.raft.firstIndex.previous, reaching)
        // While all voters are there, a learner has the time to begin where an audit of the kept days begins.
        let isUnhurried = engine.mayTakeTime(follower, in: group)
        let usable = engine.log.checkpoints(of: group.shard).filter { $0.index >= start }
        let applied = peer.report?[group.shard]?.applied ?? .zero
        guard let chosen = (isUnhurried ? usable.last { $0.index > applied } : nil) ?? usable.first else {
            return engine.takeCheckpoint(group)
        }
        // A copy of a disputed state would count as a second opinion, and outvote the replica that is right.
        let isDisputed = group.comparison.disputes.contains { $0.dispute?.subject != .entries }
        guard !isDisputed || chosen.index <= engine.confirmed(in: group) else { return }
        transfer = Transfer(
            shard: group.shard, follower: follower, connection: connection.id, id: engine.random.next(),
            index: chosen.index, reaching: reaching, heardAt: engine.now)
        engine.emit(.snapshotBegins, of: group.shard, ["replica": "\(follower)", "index": "\(chosen.index)"])
        isOpening = true
        engine.log.openCheckpoint(
            shard: group.shard, at: chosen.index, ops: &engine.effects.disk, events: &engine.logEvents.waiting)
    }

    /// A checkpoint is open, or no checkpoint is usable.
    func opened(_ shard: ShardID, _ opened: OpenCheckpoint?, in engine: Engine) {
        isOpening = false
        guard let current = transfer else { return engine.log.closeCheckpoint(shard: shard, ops: &engine.effects.disk) }
        guard let group = engine.groups[shard], group.isLeader else { return drop("leadership lost", in: engine) }
        guard let opened, opened.info.index >= max(group.raft.firstIndex.previous, current.reaching) else {
            engine.takeCheckpoint(group)
            return drop("no checkpoint covers what is needed", in: engine)
        }
        transfer?.content = opened
        transfer?.index = opened.info.index
        transfer?.heardAt = engine.now
        readOn(in: engine)
    }

    /// Reads the next piece, unless too many bytes are unacknowledged.
    private func readOn(in engine: Engine) {
        guard let current = transfer, let content = current.content, current.token == nil,
            current.section < content.sections.count
        else { return }
        let chunk = UInt64(engine.configuration.snapshotChunkBytes)
        guard current.sent - current.acknowledged < chunk * Self.window else { return }
        let section = content.sections[current.section]
        let token = engine.token()
        transfer?.token = token
        engine.log.readCheckpoint(
            section, offset: current.offset, count: Int(min(chunk, section.length - current.offset)), token: token,
            ops: &engine.effects.disk)
    }

    /// Sends a piece as a chunk after the log has read it.
    func pieceRead(_ token: UInt64, _ piece: Slab?, in engine: Engine) {
        guard var current = transfer, current.token == token, let content = current.content else { return }
        current.token = nil
        let section = content.sections[current.section]
        if let piece {
            current.checksum = crc32c(piece.bytes, from: current.checksum)
            current.offset += UInt64(piece.count)
        }
        guard let piece, current.offset < section.length || current.checksum == section.checksum else {
            engine.log.distrustCheckpoint(section, ops: &engine.effects.disk, events: &engine.logEvents.waiting)
            return drop("its checkpoint is damaged", in: engine)
        }
        let head = SnapshotChunk(
            shard: current.shard, id: current.id,
            head: content.info.head,
            stateBytes: content.stateBytes, indexBytes: content.totalBytes - content.stateBytes,
            checksum: piece.checksum, offset: current.sent)
        engine.sendFrame(.snapshotChunk, to: current.follower.node) {
            head.encode(into: &$0)
            $0.raw(piece.bytes)
        }
        current.sent += UInt64(piece.count)
        if current.offset == section.length {
            current.section += 1
            current.offset = 0
            current.checksum = 0
        }
        transfer = current
        readOn(in: engine)
    }

    func receive(_ reply: SnapshotReply, from replica: ReplicaID, in engine: Engine) {
        guard let current = transfer, current.id == reply.id, current.shard == reply.shard, current.follower == replica
        else { return }
        transfer?.heardAt = engine.now
        switch reply.status {
        case .received:
            guard reply.received <= current.sent else {
                return drop("an acknowledgement of bytes that were not sent", in: engine)
            }
            transfer?.acknowledged = max(current.acknowledged, reply.received)
            readOn(in: engine)
        case .installed:
            engine.emit(.snapshotInstalled, of: reply.shard, ["replica": "\(replica)", "index": "\(current.index)"])
            transfer = nil
            engine.log.closeCheckpoint(shard: reply.shard, ops: &engine.effects.disk)
        case .refused: drop("refused", in: engine)
        case .wanted: break
        }
    }

    /// Ends a transfer if the follower is silent for too long, or if this node no longer leads the group.
    func watch(in engine: Engine) {
        guard let transfer else { return }
        if engine.now - transfer.heardAt >= Self.timeout { return drop("no reply", in: engine) }
        if engine.groups[transfer.shard]?.isLeader != true { drop("leadership lost", in: engine) }
    }

    func connectionEnded(_ connection: ConnectionID, _ why: String, in engine: Engine) {
        if transfer?.connection == connection { drop(why, in: engine) }
    }

    private func drop(_ why: String, in engine: Engine) {
        guard let dropped = transfer else { return }
        transfer = nil
        // If the checkpoint is still being opened, `opened` closes it later.
        if !isOpening { engine.log.closeCheckpoint(shard: dropped.shard, ops: &engine.effects.disk) }
        engine.emit(.snapshotEnded, of: dropped.shard, ["replica": "\(dropped.follower)", "reason": why])
    }
}
