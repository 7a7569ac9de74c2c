import SuanpanBackup
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Takes a backup into a replica that waits for its recovery, one shard at a time. Each reply names the part that the
/// replica lacks next. That follows from the replica alone, so a restore can be interrupted anywhere.
///
/// The checkpoint arrives like a snapshot, and the sorted runs like those of a peer. They come last, because a run
/// counts only when the ledger has reached its end.
final class RestoreTarget: NodePart {
    private static let longestWait = MonotonicTime.Span.seconds(1)
    private static let timeout = MonotonicTime.Span.seconds(30)

    private struct Session {
        let request: RestoreRequest
        let heardAt: MonotonicTime
        /// The end of the node's log after this request.
        let written: LogSequence
        /// `nil` = the request has its reply.
        var address: ReplyAddress?
    }

    private var session: Session?
    private var snapshotID: UInt64 = 0

    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let snapshotReceiver: SnapshotReceiver

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ snapshotReceiver: SnapshotReceiver) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.snapshotReceiver = snapshotReceiver
    }

    /// Whether the restore will bring this run, so that no peer is asked for it.
    func brings(_ run: SortedRunName) -> Bool { session?.request.base.runs.contains(run) ?? false }

    func serve(_ request: RestoreRequest, _ address: ReplyAddress) throws(WireError) {
        if let other = session?.address { replicas.refuse(other, shard: .directory, .overloaded) }
        session = nil
        guard let group = replica(for: request, address) else { return }
        switch request.part {
        case .base: break
        case .checkpoint:
            var reader = WireReader(request.bytes.bytes)
            let (sent, bytes) = try SnapshotChunk.decode(&reader)
            var chunk = sent
            if chunk.offset == 0 { snapshotID = context.token() }
            chunk.shard = group.shard
            chunk.id = snapshotID
            snapshotReceiver.receive(chunk, bytes, from: me, ReplyAddress.nobody.connection)
        case .entries(let index):
            let entries = try Piece.entries(in: request.bytes, after: index, term: request.term)
            if index == group.raft.commit, group.raft.holeIndex == nil {
                replicas.raft(of: group) { $0.restore(entries, &$1) }
            } else if let gap = gap(in: group, request), gap.from == index.next {
                replicas.log.appendRepair(entries.filter { gap.contains($0.index) }, shard: group.shard)
            }
        case .run(let name, let offset):
            guard let repair = replicas.runs.repair, repair.name == name, repair.wantedOffset == offset else { break }
            repair.take(request.bytes.bytes)
        }
        session = Session(request: request, heardAt: now, written: replicas.log.appendedThrough, address: address)
    }

    /// The replica that waits for this restore. If there is none, the request is refused.
    private func replica(for request: RestoreRequest, _ address: ReplyAddress) -> Group? {
        let shard = request.stretch.end.shard
        let group = replicas.groups[shard]
        if phase != .running || replicas.isDiskFull {
            replicas.refuse(address, shard: .directory, replicas.isDiskFull ? .diskFull : .unavailable)
        } else if request.node != me.node || request.epoch != context.map.epoch
            || group?.raft.mayGoOnAlone != true
        {
            let message = "no replica of shard \(shard) waits here for the recovery of epoch \(request.epoch)"
            replicas.refuse(address, shard: .directory, .unauthorised, message: message)
        } else {
            return group
        }
        return nil
    }

    /// Replies as soon as the replica wants more. Call it after the entries of a loop iteration are applied.
    func replyIfDue() {
        // The first condition copies nothing, and this runs in every loop iteration.
        guard session?.heardAt != nil, let current = session else { return }
        if now - current.heardAt >= Self.timeout, current.address == nil { session = nil }
        guard let address = current.address else { return }
        guard let group = replica(for: current.request, address) else { return session = nil }
        let wanted = wanted(by: group, current)
        guard wanted != .base || now - current.heardAt >= Self.longestWait else { return }
        links.send(
            RestoreReply(applied: group.appliedEnd, isDone: wanted == nil, wanted: wanted ?? .base), to: address)
        if wanted == nil { session = nil } else { session?.address = nil }
    }

    /// `.base` = the replica is busy; `nil` = it has everything.
    private func wanted(by group: Group, _ session: Session) -> BackupPart? {
        let base = session.request.base
        let stretch = session.request.stretch
        let hasHole = group.raft.holeIndex != nil
        let isSynced = replicas.log.syncedThrough >= session.written
        guard hasHole ? isSynced : group.applied >= group.commit, replicas.isLogBegun(of: group),
            replicas.unsyncedBytes < Limits.maximumUnsyncedBytes / 2
        else { return .base }
        let own = replicas.readableEnd(of: group)
        let isShared = replicas.shares(stretch.end, group)
        let connects = replicas.connects(group, at: own, to: stretch)
        guard stretch.hasBase || connects, isShared || own.isBehind(stretch.end) else { return nil }
        if hasHole {
            if let gap = gap(in: group, session.request) { return .entries(after: gap.from.previous) }
            // The backup goes further, so it takes the place of the hole and of all after it.
            if !isShared { replicas.endLogAtHole(of: group) }
            if !isShared || replicas.log.holes(of: group.shard).isEmpty { return .base }
        }
        if group.applied < base.checkpoint, !connects || own.index == .zero {
            let offset = snapshotReceiver.wantedOffset(of: group.shard, at: base.checkpoint)
            return offset.map { .checkpoint(base.checkpoint, offset: $0) } ?? .base
        }
        if !hasHole, group.applied < stretch.start.index {
            replicas.raft(of: group) { $0.restoreCommit(through: stretch.start.index, &$1) }
            return .base
        }
        if !hasHole, group.applied < stretch.end.index { return .entries(after: group.applied) }
        guard isSynced else { return .base }
        if let gap = gap(in: group, session.request) { return .entries(after: gap.from.previous) }
        guard let shard = group.clearing else { return nil }
        for kind in SortedRunKind.allCases { shard.runs(kind).adopt(base.runs) }
        guard base.runs.contains(where: { shard.runs($0.kind).awaitsRepair($0) }) else { return nil }
        replicas.runs.continueRepairs(now: now)
        guard let repair = replicas.runs.repair, brings(repair.name), let offset = repair.wantedOffset else {
            return .base
        }
        return .run(repair.name, offset: offset)
    }

    /// The first entries that the backup has, and that lie in a hole or are missing before the log's start.
    private func gap(in group: Group, _ request: RestoreRequest) -> IndexRange? {
        let stretch = request.stretch
        guard replicas.shares(stretch.end, group) else { return nil }
        let gaps = replicas.log.holes(of: group.shard) + (group.clearing.map(replicas.missingEntries) ?? [])
        return gaps.lazy.map {
            IndexRange(from: max($0.from, stretch.start.index.next), through: min($0.through, stretch.end.index))
        }.first { $0.from <= $0.through }
    }
}

extension SortedRunRepair {
    fileprivate var wantedOffset: Int? { wanted.map { $0.lowerBound * SortedRunFileCheck.blockBytes } }
}
