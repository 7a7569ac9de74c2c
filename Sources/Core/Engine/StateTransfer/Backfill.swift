import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// Fetches old entries from peers, for one shard at a time. The retained days need these entries, but this
/// node's log does not have them. Either a snapshot replaced them, or they were damaged. See
/// docs/internals/storage.md#backfill.
///
/// ```
///   missing(of:) ──▶ repairRequest ──▶ a peer that has applied them ──▶ repairReply ──▶ checked ──▶ log.appendRepair
///       ▲                                                                                                  │
///       └───────────────── next missing entries, as soon as the `CopyBudget` allows ◀──────────────────────┘
/// ```
/// Raft does not learn about these entries. A checkpoint already includes them, and they acknowledge nothing.
final class Backfill: NodePart {
    private static let timeout = MonotonicTime.Span.seconds(2)
    /// How long a shard waits after a round before the next round starts.
    private static let retry = MonotonicTime.Span.seconds(30)

    /// The work for one shard. It is not saved, because the log itself shows which entries are missing.
    private struct Round {
        let shard: ClearingShard
        /// This round does not request entries before the cursor. They are fetched, or no peer has them.
        var cursor: LogIndex {
            didSet {
                fetch.reset()
                next = nil
            }
        }
        var fetch = PeerFetch(timeout: Backfill.timeout)
        /// The entries of the last request.
        var requested = IndexRange(from: .zero, through: .zero)
        /// The lowest entry after `cursor` that one of the tried peers has.
        var next: LogIndex?
        var fetched = 0

        /// The asked peer lacks the entry at `cursor`.
        mutating func skipPeer(next: LogIndex?) {
            fetch.skipAsked()
            if let next { self.next = min(self.next ?? next, next) }
        }
    }

    private var round: Round?
    /// When the next request may be sent.
    private var due = MonotonicTime(0)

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

    // MARK: Once a second

    /// Counts the missing entries of all shards, and starts a round for the first shard that lacks some.
    func watch() {
        for shard in replicas.groups.clearing where !shard.group.lacksState {
            shard.missingEntries = replicas.missingEntries(of: shard).reduce(0) { $0 + $1.count }
        }
        guard round == nil,
            let shard = replicas.groups.clearing.first(where: { $0.missingEntries > 0 && $0.backfillAfter <= now })
        else { return }
        round = Round(shard: shard, cursor: .zero)
        due = now
        context.emit(.backfillBegins, of: shard.shard, ["entries": "\(shard.missingEntries)"])
    }

    /// The shard's replica is removed.
    func forget(_ shard: ShardID) { if round?.shard.shard == shard { round = nil } }

    // MARK: Every tick

    /// Requests the next entries, if it is time.
    ///
    /// - Parameter mayRequest: whether no more important work is in progress.
    func tick(mayRequest: @autoclosure () -> Bool) {
        guard let round, now >= due, !round.fetch.awaitsReply(over: links) else { return }
        // A replica that a recovery has left out is removed after this round, so its silence must not count as a no.
        let isLeftOut = round.fetch.asked.map(replicas.leftOutReplicas(of: round.shard.group).contains) ?? false
        if !isLeftOut { self.round!.fetch.skipAsked() }
        if mayRequest() { requestNext() }
    }

    private func requestNext() {
        guard let round else { return }
        guard let gap = replicas.missingEntries(of: round.shard).first(where: { $0.through >= round.cursor }) else {
            return end()
        }
        let from = max(gap.from, round.cursor)
        if from > round.cursor { self.round!.cursor = from }
        let tried = self.round!.fetch.tried
        let group = round.shard.group
        let sources = replicas.copySources(of: group)
        guard let node = self.round!.fetch.ask(among: sources, leader: group.raft.leader?.node, now: now) else {
            // If no peer could be tried, some peer may still have the entries. Then the round waits and skips nothing.
            due = now + (tried.isEmpty ? Self.timeout : .milliseconds(20))
            return tried.isEmpty ? () : skip()
        }
        let range = IndexRange(from: from, through: gap.through)
        self.round!.requested = range
        context.metrics.backfillRequests += 1
        links.requestEntries(group.shard, range, of: node)
    }

    /// No peer has the entry at the cursor. Continues with the next entry that some peer has.
    private func skip() {
        guard let round else { return }
        let reached = replicas.log.start(of: round.shard.shard).index
        guard let next = round.next, next > round.cursor, next <= reached else { return end() }
        self.round!.cursor = next
    }

    private func end() {
        guard let ended = round else { return }
        round = nil
        // The next round tries again to fetch the entries that are still missing.
        ended.shard.backfillAfter = now + Self.retry
        ended.shard.hasTriedBackfill = true
        context.emit(.backfillEnds, of: ended.shard.shard, ["entries": "\(ended.fetched)"])
    }

    // MARK: Replies

    /// Accepts a peer's reply, if it belongs to the current request.
    func receive(_ reply: RepairReply, from node: NodeID, mayRequest: @autoclosure () -> Bool) {
        guard let round, round.shard.shard == reply.shard, round.fetch.asked == node,
            round.requested.from == reply.from
        else { return }
        guard let last = reply.entries.last else {
            self.round!.skipPeer(next: reply.next)
            if mayRequest() { requestNext() }
            return
        }
        if let reason = mismatch(
            in: reply, round.requested, round.shard, logStart: replicas.log.start(of: reply.shard).term)
        {
            context.emit(.backfillRefused, of: reply.shard, ["from": "\(node)", "reason": reason])
            return self.round!.skipPeer(next: nil)
        }
        let ranges = replicas.missingEntries(of: round.shard)
        let wanted = reply.entries.filter { entry in ranges.contains { $0.contains(entry.index) } }
        replicas.log.appendRepair(wanted, shard: reply.shard)
        context.metrics.backfilledEntries += UInt64(wanted.count)
        self.round!.cursor = last.index.next
        self.round!.fetched += wanted.count
        budget.spend(reply.entries.reduce(0) { $0 + $1.payload.count }, rate: replicas.copyRate, now: now)
        if mayRequest() { requestNext() }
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
