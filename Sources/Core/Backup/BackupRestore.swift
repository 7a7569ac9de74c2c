import SuanpanClearingModel
import SuanpanGrowth
import SuanpanLogStore
import SuanpanWire

/// The step `.restore` of a `DisasterRecovery`: gives one replica the data of a backup that it lacks. The node says
/// what it wants next. The stretches of a damaged backup are offered one after the other.
///
/// ```
///   checkpoint, if the replica is behind it ──▶ entries ──▶ older entries of the kept days ──▶ runs ──▶ done
/// ```
package struct BackupRestore {
    package enum Step {
        /// Send this to its node, and call `heard`.
        case send(RestoreRequest)
        case done
        case failed(BackupError)
    }

    /// A node replies within a second, so this many replies without progress take two minutes.
    private static let patience = 120

    package private(set) var step: Step
    /// The last entry that the replica has applied.
    package private(set) var applied = LogIndex.zero
    private let store: Store
    private let source: DisasterRecovery.Source
    private let epoch: Epoch
    /// The stretches that are left. The first one is being restored.
    private var stretches: [Stretch]
    private let cluster: ClusterID
    private var checkpoint: LoadedCheckpoint?
    private var idleReplies = 0
    /// How often the node has begun each file. It begins anew when it could not write.
    private var beginnings: [BackupPart: Int] = [:]

    /// - Parameter epoch: the epoch of the disaster recovery's plan.
    package init(_ source: DisasterRecovery.Source, epoch: Epoch, from backup: VerifiedBackup) {
        store = backup.store
        cluster = backup.content.map.topology.cluster
        self.source = source
        self.epoch = epoch
        // The newest base comes first. The stretches before it can then only add old entries.
        let all = backup.stretches.filter { $0.history.shard == source.shard }
        let newest = all.lastIndex { $0.base != nil } ?? 0
        stretches = Array(all[newest...] + all[..<newest])
        step = .done
        if !stretches.isEmpty { step = .send(first) }
    }

    private var history: History { stretches[0].history }
    private var base: StoredBase { stretches[0].base ?? ("", .blank) }
    private var first: RestoreRequest {
        RestoreRequest(to: source.node, epoch: epoch, stretch: stretches[0].saved, base: base.base)
    }

    /// - Parameter reply: `nil` = none has come. Pause for a second before the next request.
    package mutating func heard(_ reply: RestoreReply?) {
        do { step = try next(after: reply) } catch { step = .failed(error) }
    }

    private mutating func next(after reply: RestoreReply?) throws(BackupError) -> Step {
        let stalled = BackupError.stalled(history.shard, first.node)
        guard let reply, reply.isDone || reply.wanted != .base else {
            idleReplies += 1
            guard idleReplies < Self.patience else { throw stalled }
            return .send(first)
        }
        idleReplies = 0
        applied = reply.applied.index
        var request = first
        request.part = reply.wanted
        switch reply.wanted {
        case .checkpoint(_, offset: 0), .run(_, offset: 0):
            beginnings[reply.wanted, default: 0] += 1
            guard beginnings[reply.wanted, default: 0] <= 8 else { throw stalled }
        default: break
        }
        switch reply.wanted {
        case .base:
            if source.needsBackup, history.end == source.end, applied >= history.end.index {
                guard applied == history.end.index, reply.applied.agrees(with: history.end) else { throw conflict }
            }
            stretches.removeFirst()
            checkpoint = nil
            return stretches.isEmpty ? .done : .send(first)
        case .checkpoint(_, let offset): request.bytes = try chunk(at: offset)
        case .entries(let index):
            (request.term, request.bytes) = try entries(after: index, at: index == applied ? reply.applied : nil)
        case .run(let name, let offset):
            request.bytes = try store.files.read(Name.run(name), offset: offset, count: BackupPart.chunkBytes)
        }
        return .send(request)
    }

    private var conflict: BackupError { .conflict(history.shard, first.node) }

    private mutating func chunk(at offset: Int) throws(BackupError) -> Slab {
        if checkpoint == nil { checkpoint = try store.checkpoint(of: base, cluster: cluster) }
        let info = checkpoint!.info
        let state = checkpoint!.state
        let index = checkpoint!.index
        let rest = offset < state.count ? state.bytes[offset...] : index.bytes.dropFirst(offset - state.count)
        let bytes = UnsafeRawBufferPointer(rebasing: rest.prefix(BackupPart.chunkBytes))
        var writer = WireWriter()
        SnapshotChunk(
            shard: info.shard, id: 0,
            head: info.head,
            stateBytes: UInt64(state.count), indexBytes: UInt64(index.count), checksum: crc32c(bytes),
            offset: UInt64(offset)
        ).encode(into: &writer)
        writer.raw(bytes)
        return Slab(writer)
    }

    /// As many entries of one term as fit in a frame.
    ///
    /// - Parameter own: the node's entry at `index`, which must be the backup's.
    private func entries(after index: LogIndex, at own: LogEnd?) throws(BackupError) -> (Term, Slab) {
        guard history.start.index <= index, index < history.end.index else { throw conflict }
        let pieces = history.pieces[history.position(of: index.next)...]
        let piece = pieces[pieces.startIndex]
        let bytes = try store.bytes(of: piece)
        var mark = piece.before
        var skipped = 0
        _ = try? Piece.scan(bytes, after: piece.before, term: piece.end.term) { entry, _, payload in
            if entry.index <= index {
                mark = entry
                skipped += 8 + payload.count
            }
        }
        guard own?.agrees(with: mark) ?? true else { throw conflict }
        var builder = SlabBuilder(capacity: max(bytes.count, BackupPart.chunkBytes))
        withExtendedLifetime(bytes) { builder.append(UnsafeRawBufferPointer(rebasing: bytes.bytes[skipped...])) }
        for next in pieces.dropFirst() {
            guard next.end.term == piece.end.term, next.length <= builder.room else { break }
            let more = try store.bytes(of: next)
            withExtendedLifetime(more) { builder.append(more.bytes) }
        }
        return (piece.end.term, builder.seal())
    }
}
