import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// Fetches old entries from peers, for one shard at a time. The retained days need these entries, but this
/// node's log does not have them. Either a snapshot replaced them, or they were damaged. See
/// docs/internals/decisions/0002-backfill.md.
///
/// ```
///   missing(of:) ──▶ repairRequest ──▶ a peer that has applied them ──▶ repairReply ──▶ checked ──▶ log.appendRepair
///       ▲                                                                                                  │
///       └───────────────── next missing entries, as soon as the `CopyBudget` allows ◀──────────────────────┘
/// ```
/// Raft does not learn about these entries. A checkpoint already includes them, and they acknowledge nothing.
final class Backfill {
    private static let timeout = MonotonicTime.Span.seconds(2)
    /// How long a shard waits after a round before the next round starts.
    private static let retry = MonotonicTime.Span.seconds(30)

    /// The work for one shard. It is not saved, because the log itself shows which entries are missing.
    private struct Round {
        let shard: ClearingShard
        /// This round does not request entries before the cursor. They are fetched, or no peer has them.
        var cursor: LogIndex {
            didSet {
                tried = []
                next = nil
            }
        }
        /// The request that waits for a reply.
        var pending: (node: NodeID, range: IndexRange, at: MonotonicTime)?
        /// Peers that do not have the entry at `cursor`, or do not reply.
        var tried: [NodeID] = []
        /// The lowest entry after `cursor` that one of these peers has.
        var next: LogIndex?
        var fetched = 0

        mutating func hasNothing(_ node: NodeID, next: LogIndex?) {
            pending = nil
            tried.append(node)
            if let next { self.next = min(self.next ?? next, next) }
        }
    }

    private var round: Round?
    /// When the next request may be sent.
    private var due = MonotonicTime(0)
    /// How many records this node had applied a second ago, and whether it has applied many since then.
    private var appliedBefore: UInt64 = 0
    private(set) var isBusy = false

    // MARK: Once a second

    /// Counts the missing entries of all shards, and starts a round for the first shard that lacks some.
    func watch(in engine: Engine) {
        let applied = engine.metrics.appliedRecords
        isBusy = applied - appliedBefore > Limits.busyRecords
        appliedBefore = applied
        for shard in engine.groups.clearing where !shard.group.lacksState {
            shard.missingEntries = engine.missingEntries(of: shard).reduce(0) { $0 + $1.count }
        }
        guard round == nil,
            let shard = engine.groups.clearing.first(where: { $0.missingEntries > 0 && $0.backfillAfter <= engine.now })
        else { return }
        round = Round(shard: shard, cursor: .zero)
        due = engine.now
        engine.emit(.backfillBegins, of: shard.shard, ["entries": "\(shard.missingEntries)"])
    }

    /// The shard's replica is removed.
    func forget(_ shard: ShardID) { if round?.shard.shard == shard { round = nil } }

    // MARK: Every tick

    /// Requests the next entries, if it is time and no more important work is in progress.
    func goOn(in engine: Engine) {
        guard let round, engine.now >= due else { return }
        if let pending = round.pending {
            guard engine.now - pending.at >= Self.timeout || !engine.isConnected(to: pending.node) else { return }
            self.round!.hasNothing(pending.node, next: nil)
        }
        requestNext(in: engine)
    }

    private func requestNext(in engine: Engine) {
        guard engine.mayBackfill, let round else { return }
        guard let gap = engine.missingEntries(of: round.shard).first(where: { $0.through >= round.cursor }) else {
            return end(in: engine)
        }
        let from = max(gap.from, round.cursor)
        if from > round.cursor { self.round!.cursor = from }
        let tried = self.round!.tried
        let group = round.shard.group
        // The leader has the most work, so it is tried last.
        let leader = group.raft.leader?.node
        let reachable = engine.copySources(of: group).filter { !tried.contains($0) }
        guard let node = reachable.first(where: { $0 != leader }) ?? reachable.first else {
            // If no peer could be tried, some peer may still have the entries. Then the round waits and skips nothing.
            due = engine.now + (tried.isEmpty ? Self.timeout : .milliseconds(20))
            return tried.isEmpty ? () : skip(in: engine)
        }
        let range = IndexRange(from: from, through: gap.through)
        self.round!.pending = (node, range, engine.now)
        engine.metrics.backfillRequests += 1
        engine.requestEntries(group.shard, range, of: node)
    }

    /// No peer has the entry at the cursor. Continues with the next entry that some peer has.
    private func skip(in engine: Engine) {
        guard let round else { return }
        let reached = engine.log.start(of: round.shard.shard).index
        guard let next = round.next, next > round.cursor, next <= reached else { return end(in: engine) }
        self.round!.cursor = next
    }

    private func end(in engine: Engine) {
        guard let ended = round else { return }
        round = nil
        // The next round tries again to fetch the entries that are still missing.
        ended.shard.backfillAfter = engine.now + Self.retry
        ended.shard.hasTriedBackfill = true
        engine.emit(.backfillEnds, of: ended.shard.shard, ["entries": "\(ended.fetched)"])
    }

    // MARK: Replies

    /// Accepts a peer's reply, if it belongs to the current request.
    func receive(_ reply: RepairReply, from node: NodeID, in engine: Engine) {
        guard let round, let pending = round.pending, round.shard.shard == reply.shard, pending.node == node,
            pending.range.from == reply.from
        else { return }
        guard let last = reply.entries.last else {
            self.round!.hasNothing(node, next: reply.next)
            return requestNext(in: engine)
        }
        if let reason = mismatch(
            in: reply, pending.range, round.shard, logStart: engine.log.start(of: reply.shard).term)
        {
            engine.emit(.backfillRefused, of: reply.shard, ["from": "\(node)", "reason": reason])
            return self.round!.hasNothing(node, next: nil)
        }
        let ranges = engine.missingEntries(of: round.shard)
        let wanted = reply.entries.filter { entry in ranges.contains { $0.contains(entry.index) } }
        engine.log.appendRepair(wanted, shard: reply.shard)
        engine.metrics.backfilledEntries += UInt64(wanted.count)
        self.round!.pending = nil
        self.round!.cursor = last.index.next
        self.round!.fetched += wanted.count
        engine.noteCopied(reply.entries.reduce(0) { $0 + $1.payload.count })
        requestNext(in: engine)
    }

    /// Checks whether a peer's entries can belong to this log. Returns the reason if they cannot.
    private func mismatch(in reply: RepairReply, _ range: IndexRange, _ shard: ClearingShard, logStart: Term) -> String?
    {
        var index = range.from
        var term = Term.zero
        var ordinal: Ordinal?
        for entry in reply.entries {
            if entry.index != index || index > range.through { return "entry \(entry.index) was not requested" }
            if entry.term < term || entry.term > logStart { return "entry \(index) has term \(entry.term)" }
            if entry.kind == .data {
                guard let header = EntryHeader.peek(entry.payload.bytes) else { return "entry \(index) is no entry" }
                let first = header.firstOrdinal
                guard first == ordinal ?? first, first <= shard.ledger.nextOrdinal,
                    first + header.recordCount <= shard.ledger.nextOrdinal
                else { return "entry \(index) begins with ordinal \(first)" }
                ordinal = first + header.recordCount
            }
            term = entry.term
            index = index.next
        }
        return nil
    }
}

extension Engine {
    /// Repairs, snapshots and runs are more important than the backfill.
    fileprivate var mayBackfill: Bool {
        phase == .running && now >= copyBudget.due && hasRoomForCopies
            && unsyncedBytes < Limits.maximumUnsyncedBytes / 8
            && runs.repair == nil && snapshotSender.isIdle && snapshotReceiver.isIdle
            && groups.all.allSatisfy { log.holes(of: $0.shard).isEmpty }
    }
}
