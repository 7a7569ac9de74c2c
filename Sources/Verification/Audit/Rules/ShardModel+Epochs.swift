import SuanpanClearingModel
import SuanpanText

// Epochs (docs/internals/recovery.md#epochs).

/// Where a shard stood when it began an epoch.
struct EpochStart {
    var epoch: Epoch
    var nextOrdinal: UInt64
    /// The ledger time of the last entry before the epoch. Lost entries have a later one.
    var ledgerTime: UInt64
    /// The open window of the epoch's first entry.
    var window: WindowID
    /// The bits of the `reopen` sections of the epoch.
    var reopenReasons: UInt8 = 0

    // No state has the other fields. For an epoch that began before the replay, they are only bounds.

    /// The ledger time of the epoch's first entry.
    var continuedAt: UInt64
    var firstUnsettled: WindowID
    /// What the totals of the other shards have added and taken back, by currency.
    var corrected: [UInt16: WindowTotals] = [:]
}

extension ShardModel {
    var epoch: Epoch { epochStarts.last?.epoch ?? .zero }

    /// All streams begin again. The credits of unconfirmed batches are resent after the totals, so they are not in the
    /// totals.
    func begin(_ epoch: Epoch, with head: EntryHead) {
        epochStarts.append(
            EpochStart(
                epoch: epoch, nextOrdinal: nextOrdinal, ledgerTime: ledgerTime, window: head.windows.open,
                continuedAt: head.ledgerTime, firstUnsettled: settledThrough.next))
        directory.windows.announce(epoch)
        let start = StreamCursor(number: BatchNumber.start(of: epoch).rawValue)
        for other in 1...shardCount where other != shard {
            var old = outgoing[other]
            let credits = old.unconfirmed.map(\.rows).filter { rows in rows.contains { $0.window > .zero } }
            for row in credits.joined() { old.totals.remove(row) }
            outgoing[other] = Outgoing(
                last: start, confirmed: start, waiting: credits + old.waiting, openLines: old.openLines,
                totals: old.totals, notifiedThrough: 0)
            incoming[other] = Incoming(cursor: start, totals: incoming[other].totals, notifiedThrough: 0)
            streams.begin(from: shard, to: other, confirmed: start.number, closed: start.number, batches: [])
            streams.begin(from: other, to: shard, applied: start.number)
        }
    }

    /// The epoch that explains why the log has no entry with this ledger time; `nil` if none does.
    func epoch(thatLost time: UInt64) -> Epoch? {
        epochStarts.first { start in
            // The kept log may end with entries of a deposed leader, which are later than the lost ones.
            let loss = directory.map?.losses.first { $0.shard == shard && $0.epoch == start.epoch }
            return min(start.ledgerTime, loss?.certainAt ?? .max) < time && time < start.continuedAt
        }?.epoch
    }

    /// Closes the next batch of totals. In a new epoch, each stream begins with them.
    func closeTotals(_ destination: Int) {
        let rest = outgoing[destination].totals.rows(after: outgoing[destination].notifiedThrough)
        let rows = Array(rest.prefix(BatchBytes.maximumLines))
        let notifiedThrough = rows.count < rest.count ? rows[rows.count - 1].participant : .max
        outgoing[destination].notifiedThrough = notifiedThrough
        close(rows, destination, window: .zero, completeThrough: WindowID(notifiedThrough))
    }

    /// Takes over the totals that the source sends. If this shard has credited something else, the difference is booked
    /// in `window`.
    func correct(_ batch: BatchBytes, in window: WindowID) {
        let source = batch.source
        var reported = CreditTotals()
        for row in batch.rows { reported.add(row) }
        let credited = incoming[source].totals
        let notifiedThrough = incoming[source].notifiedThrough
        let rows = credited.rows(after: notifiedThrough) + reported.rows(after: notifiedThrough)
        for participant in Set(rows.map(\.participant)).sorted() where participant <= batch.notifiedThrough {
            let old = credited[participant]
            let new = reported[participant]
            guard new != old else { continue }
            change(participant, in: window) { $0.correct(from: old, to: new) }
            incoming[source].totals[participant] = new
            if new.amount < old.amount { allowDebt(of: participant) }
            guard let last = epochStarts.indices.last else { continue }
            let currency = accounts[row(ParticipantID(participant))].currency
            epochStarts[last].corrected[currency, default: WindowTotals()].add(
                net: Int128(new.amount) - Int128(old.amount))
        }
        incoming[source].notifiedThrough = batch.notifiedThrough
    }

    /// Money was taken back from a participant. It and its sponsor may now owe more than their net debit caps allow.
    private func allowDebt(of participant: UInt32) {
        let row = accountRows.find(UInt64(participant))
        accounts.base[row].wasLowered = true
        let sponsor = Int(accounts.base[row].sponsorRow)
        if sponsor >= 0 { accounts.base[sponsor].wasLowered = true }
    }

    /// Whether the stream to a shard is between two epochs: the destination has not received all totals yet.
    func owesTotals(to destination: ShardModel) -> Bool {
        epoch != destination.epoch || destination.incoming[shard].notifiedThrough < .max
    }
}

extension [ShardModel] {
    /// The epochs that any shard has begun, ascending.
    var epochs: [Epoch] { Set(flatMap { $0.epochStarts.map(\.epoch) }).sorted() }

    /// The windows in which an epoch may have booked something that belongs to another one of them. For a shard that
    /// has not begun the epoch, its present windows count.
    func windows(of epoch: Epoch) -> ClosedRange<WindowID> {
        let ends = flatMap { model -> [WindowID] in
            let start = model.epochStarts.first { $0.epoch >= epoch }
            return [start?.firstUnsettled ?? model.settledThrough.next, start?.window ?? model.windows.open]
        }
        return ends.min()!...ends.max()!
    }

    /// The ranges of windows whose sums are only right together. They ascend, and do not overlap.
    var joinedWindows: [ClosedRange<WindowID>] {
        var ranges = epochs.map(windows(of:))
        // Totals that are on their way have no window.
        if let last = ranges.last, contains(where: { a in contains { $0 !== a && a.owesTotals(to: $0) } }) {
            ranges.append(last.lowerBound...map(\.windows.open).reduce(last.upperBound, Swift.max))
        }
        return ranges.sorted { $0.lowerBound < $1.lowerBound }.reduce(into: []) { joined, next in
            guard let last = joined.last, last.overlaps(next) else { return joined.append(next) }
            joined[joined.count - 1] = last.lowerBound...Swift.max(last.upperBound, next.upperBound)
        }
    }

    /// What an epoch has changed, for people.
    func describe(_ epoch: Epoch) -> String {
        let starts = compactMap { model in model.epochStarts.first { $0.epoch == epoch }.map { (model.shard, $0) } }
        var corrected: [UInt16: WindowTotals] = [:]
        for (currency, totals) in starts.flatMap(\.1.corrected) { corrected[currency, default: .init()].add(totals) }
        let windows = windows(of: epoch)
        let parts =
            starts.map { "shard \($0) goes on at ordinal \($1.nextOrdinal)" }
            + corrected.sorted { $0.key < $1.key }.map {
                "totals added \(Money($1.credits, currency: $0)) and took back \(Money($1.debits, currency: $0))"
            } + ["windows \(windows.lowerBound) to \(windows.upperBound) are checked together"]
        return "epoch \(epoch): " + parts.joined(separator: "; ")
    }
}
