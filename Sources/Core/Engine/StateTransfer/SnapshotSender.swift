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
final class SnapshotSender: NodePart {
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
        var isReading = false
        var sent: UInt64 = 0
        var acknowledged: UInt64 = 0
        var heardAt: MonotonicTime
    }

    private var transfer: Transfer?
    /// True while the log opens a checkpoint, even if the transfer has ended in the meantime.
    private var isOpening = false

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
    }

    var isIdle: Bool { transfer == nil }

    /// Whether no checkpoint of a shard is in use.
    func isDone(with shard: ShardID) -> Bool { !isOpening && transfer?.shard != shard }

    /// The last entry that the snapshot includes. The follower will need the log after this entry.
    var position: (shard: ShardID, index: LogIndex)? { transfer.map { ($0.shard, $0.index) } }

    /// A follower needs entries that the log no longer has, or it has lost its state. Raft and the follower repeat
    /// their request every second until the snapshot is installed.
    ///
    /// - Parameter reaching: the follower needs a state that includes this entry.
    func begin(of group: Group, to follower: ReplicaID, reaching: LogIndex = .zero) {
        guard transfer == nil, !isOpening, group.isLeader, let peer = links.peer(follower.node),
            peer.replica == follower, let connection = peer.connection
        else { return }
        let start = max(group.raft.firstIndex.previous, reaching)
        // While all voters are there, a learner has the time to begin where an audit of the kept days begins.
        let isUnhurried = replicas.mayTakeTime(follower, in: group)
        let usable = replicas.log.checkpoints(of: group.shard).filter { $0.index >= start }
        let applied = peer.report?[group.shard]?.applied ?? .zero
        guard let chosen = (isUnhurried ? usable.last { $0.index > applied } : nil) ?? usable.first else {
            return replicas.takeCheckpoint(group)
        }
        // A copy of a disputed state would count as a second opinion, and outvote the replica that is right.
        let isDisputed = group.comparison.disputes.contains { $0.dispute?.subject != .entries }
        guard !isDisputed || chosen.index <= replicas.confirmed(in: group) else { return }
        transfer = Transfer(
            shard: group.shard, follower: follower, connection: connection.id, id: context.random.next(),
            index: chosen.index, reaching: reaching, heardAt: now)
        context.emit(.snapshotBegins, of: group.shard, ["replica": "\(follower)", "index": "\(chosen.index)"])
        isOpening = true
        replicas.openCheckpoint(of: group.shard, at: chosen.index) { [unowned self] in opened(group.shard, $0) }
    }

    /// A checkpoint is open, or no checkpoint is usable.
    private func opened(_ shard: ShardID, _ opened: OpenCheckpoint?) {
        isOpening = false
        guard let current = transfer else {
            return replicas.log.closeCheckpoint(shard: shard, ops: &context.effects.disk)
        }
        guard let group = replicas.groups[shard], group.isLeader else { return drop("leadership lost") }
        guard let opened, opened.info.index >= max(group.raft.firstIndex.previous, current.reaching) else {
            replicas.takeCheckpoint(group)
            return drop("no checkpoint covers what is needed")
        }
        transfer?.content = opened
        transfer?.index = opened.info.index
        transfer?.heardAt = now
        readNextPiece()
    }

    /// Reads the next piece, unless too many bytes are unacknowledged.
    private func readNextPiece() {
        guard let current = transfer, let content = current.content, !current.isReading,
            current.section < content.sections.count
        else { return }
        let node = current.follower.node
        let chunk = UInt64(links.pieceBytes(for: node, atMost: context.configuration.snapshotChunkBytes))
        // One chunk may always be under way, so a snapshot finishes on a link that entries keep full.
        let window = links.peer(node).map { $0.room > 0 } == true ? chunk * Self.window : 1
        guard current.sent - current.acknowledged < window else { return }
        let section = content.sections[current.section]
        transfer?.isReading = true
        let count = Int(min(chunk, section.length - current.offset))
        replicas.readCheckpoint(section, offset: current.offset, count: count) { [unowned self] piece in
            if transfer?.id == current.id { send(piece) }
        }
    }

    /// Sends a piece as a chunk after the log has read it.
    private func send(_ piece: Slab?) {
        guard var current = transfer, let content = current.content else { return }
        current.isReading = false
        let section = content.sections[current.section]
        if let piece {
            current.checksum = crc32c(piece.bytes, from: current.checksum)
            current.offset += UInt64(piece.count)
        }
        guard let piece, current.offset < section.length || current.checksum == section.checksum else {
            replicas.log.distrustCheckpoint(section, ops: &context.effects.disk, events: &replicas.logEvents)
            return drop("its checkpoint is damaged")
        }
        let head = SnapshotChunk(
            shard: current.shard, id: current.id,
            head: content.info.head,
            stateBytes: content.stateBytes, indexBytes: content.totalBytes - content.stateBytes,
            checksum: piece.checksum, offset: current.sent)
        links.sendFrame(.snapshotChunk, to: current.follower.node) {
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
        readNextPiece()
    }

    func receive(_ reply: SnapshotReply, from replica: ReplicaID) {
        guard let current = transfer, current.id == reply.id, current.shard == reply.shard, current.follower == replica
        else { return }
        transfer?.heardAt = now
        switch reply.status {
        case .received:
            guard reply.received <= current.sent else {
                return drop("an acknowledgement of bytes that were not sent")
            }
            transfer?.acknowledged = max(current.acknowledged, reply.received)
            readNextPiece()
        case .installed:
            context.emit(.snapshotInstalled, of: reply.shard, ["replica": "\(replica)", "index": "\(current.index)"])
            transfer = nil
            replicas.log.closeCheckpoint(shard: reply.shard, ops: &context.effects.disk)
        case .refused: drop("refused")
        case .wanted: break
        }
    }

    /// Ends a transfer if the follower is silent for too long, or if this node no longer leads the group.
    func watch() {
        guard let transfer else { return }
        if now - transfer.heardAt >= Self.timeout { return drop("no reply") }
        if replicas.groups[transfer.shard]?.isLeader != true { drop("leadership lost") }
    }

    func connectionEnded(_ connection: ConnectionID, _ why: String) {
        if transfer?.connection == connection { drop(why) }
    }

    private func drop(_ why: String) {
        guard let dropped = transfer else { return }
        transfer = nil
        // If the checkpoint is still being opened, `opened` closes it later.
        if !isOpening { replicas.log.closeCheckpoint(shard: dropped.shard, ops: &context.effects.disk) }
        context.emit(.snapshotEnded, of: dropped.shard, ["replica": "\(dropped.follower)", "reason": why])
    }
}
