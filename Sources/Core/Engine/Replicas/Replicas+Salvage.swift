import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// How much of its past a replica lacks, and for how many seconds no other replica has had more.
struct Shortage {
    /// By then, the reports of the peers are fresh, and they have named their sorted runs.
    static let patience = 4

    var entries: UInt64 = 0
    var runRecords: UInt64 = 0
    var seconds = 0

    var isEmpty: Bool { entries == 0 && runRecords == 0 }
    func covers(_ other: Shortage) -> Bool { entries >= other.entries && runRecords >= other.runRecords }
}

/// What a disaster recovery can keep of a damaged replica (docs/internals/recovery.md#epochs).
///
/// ```
///   ──── missing ──── checkpoint ──────── hole ────────
///        is given up                      ends the log        unless another disk or the backup has it
/// ```
extension Replicas {
    // MARK: Above the checkpoint

    /// How far the replica can apply its log, if the holes up to `filled` are filled.
    func readableEnd(of group: Group, filled: LogIndex = .zero) -> LogEnd {
        let reached = max(group.applied, filled)
        let last = group.raft.lastIndex
        let hole = log.holes(of: group.shard).first { $0.through > reached }
        let index = min(last, hole.map { max($0.from.previous, reached) } ?? last)
        let term = hole == nil ? nil : log.term(of: group.shard, at: index)
        return LogEnd(group.shard, index: index, term: term ?? group.raft.lastTerm, ledgerTime: group.lastLedgerTime)
    }

    /// Gives up everything after `readableEnd`.
    func endLogAtHole(of group: Group) {
        let end = readableEnd(of: group).index
        let last = group.raft.lastIndex
        raft(of: group) { $0.endLog(after: end, &$1) }
        guard group.raft.lastIndex < last else { return }
        group.commit = min(group.commit, end)
        context.emit(.logEnded, of: group.shard, ["from": "\(end.next)", "through": "\(last)"])
    }

    /// Whether a backup's entry belongs to the replica's history. Then all earlier ones do too (Raft §5.3).
    func shares(_ entry: LogEnd, _ group: Group) -> Bool {
        if let term = log.term(of: group.shard, at: entry.index) {
            // In a hole, only the term of the last entry is known.
            return term == entry.term
                && !log.holes(of: group.shard).contains { $0.from <= entry.index && entry.index < $0.through }
        }
        // Before the log's start, a committed entry is this replica's unless a recovery has lost it.
        let next = group.clearing?.ledger.epochStarts.first { $0.epoch > entry.term.epoch }
        return entry.index <= group.applied && entry.term <= log.start(of: group.shard).term
            && entry.ledgerTime <= next?.ledgerTime ?? entry.ledgerTime
    }

    /// Whether the replica gets to the start of a stretch without a checkpoint, if it gets to `end`.
    func connects(_ group: Group, at end: LogEnd, to stretch: SavedStretch) -> Bool {
        stretch.start.index <= end.index && (shares(stretch.start, group) || shares(stretch.end, group))
    }

    /// What `readableEnd` would be after a restore of these stretches; `nil` = none of them fits the replica.
    func end(of group: Group, mendedWith saved: [SavedStretch]) -> LogEnd? {
        let own = saved.filter { $0.end.shard == group.shard }
        var mended: LogEnd?
        // Whether a stretch has taken the place of the log's end.
        var isReplaced = false
        for stretch in own.dropFirst(own.lastIndex(where: \.hasBase) ?? 0) {
            let end = mended ?? readableEnd(of: group)
            let follows = isReplaced ? stretch.start.index <= end.index : connects(group, at: end, to: stretch)
            guard stretch.hasBase || follows else { continue }
            if !isReplaced, shares(stretch.end, group) {
                mended = readableEnd(of: group, filled: stretch.end.index)
                mended?.ledgerTime = max(end.ledgerTime, stretch.end.ledgerTime)
            } else if end.isBehind(stretch.end) {
                mended = stretch.end
                isReplaced = true
            }
        }
        return mended
    }

    // MARK: Below the checkpoint

    func missingPast(of shard: ClearingShard) -> MissingPast {
        let ledger = shard.ledger
        var missing = MissingPast.blank
        missing.entries = shortage(of: shard).entries
        missing.idDays = ledger.businessDays(needing: .ids, in: shard.idRuns.gaps(below: ledger.border))
        missing.refundDays = ledger.businessDays(needing: .refunds, in: shard.refundRuns.gaps(below: ledger.border))
        return missing
    }

    private func shortage(of shard: ClearingShard) -> Shortage {
        Shortage(
            entries: UInt64(missingEntries(of: shard).reduce(0) { $0 + $1.count }), runRecords: shard.missingRunRecords)
    }

    /// Compares what each replica lacks with what the other voters lack. Runs once a second.
    func watchShortages() {
        for shard in groups.clearing {
            let group = shard.group
            var own = shortage(of: shard)
            defer { shard.shortage = own }
            guard !own.isEmpty, shard.shortage.covers(own) else { continue }
            let voters = group.raft.membership.voters.filter { $0 != me }
            let reports = voters.compactMap { links.peer($0.node)?.report?[group.shard] }
            let theirs = reports.map { Shortage(entries: $0.missingEntries, runRecords: $0.missingRunRecords) }
            let hasAsked =
                (own.entries == 0 || shard.hasTriedBackfill || copySources(of: group).isEmpty)
                && !shard.idRuns.hasUntriedRuns && !shard.refundRuns.hasUntriedRuns
            guard hasAsked, !group.raft.awaitsRecovery, theirs.allSatisfy({ $0.covers(own) }) else { continue }
            // A voter that is away may have the only copy.
            own.seconds = shard.shortage.seconds + (reports.count == voters.count ? 1 : 0)
        }
    }

    /// Whether the replica lacks a part of its past, and no other replica can give it any of that.
    func lacksPermanently(_ shard: ClearingShard) -> Bool {
        shard.shortage.seconds >= Shortage.patience && shard.shortage.covers(shortage(of: shard))
    }

    /// Whether an operator has given up all that the replica permanently lacks: it lies before the shard's last
    /// recovery.
    func hasGivenUpPast(_ shard: ClearingShard) -> Bool {
        guard lacksPermanently(shard), let loss = context.map.losses.last(where: { $0.shard == shard.shard }),
            loss.givesUpPast, let end = shard.ledger.epochStarts.first(where: { $0.epoch >= loss.epoch })?.nextOrdinal
        else { return false }
        let gaps = [shard.idRuns, shard.refundRuns].flatMap { $0.gaps(below: shard.ledger.border) }
        return missingEntries(of: shard).allSatisfy { $0.from <= loss.kept } && gaps.allSatisfy { $0.lowerBound < end }
    }
}
