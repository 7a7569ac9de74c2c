import ClearingModel

// Restarts of credit streams (docs/internals/decisions/0015-credit-stream-restart.md).

extension ShardModel.Outgoing {
    /// Begins again. The credits of unconfirmed batches are resent after the totals, so they are not in the totals.
    mutating func restart(_ start: StreamCursor) {
        let credits = unconfirmed.map(\.rows).filter { rows in rows.contains { $0.window > .zero } }
        for row in credits.joined() { totals.remove(row) }
        self = Self(
            last: start, confirmed: start, waiting: credits + waiting, openLines: openLines, totals: totals,
            notifiedThrough: 0)
    }
}

extension ShardModel {
    func applyRestart(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        let destination = Int(try reader.take(UInt16.self))
        try reader.zero(UInt16.self, "a restart's reserved field")
        let number = UInt64(try reader.take(UInt32.self))
        try reader.end("a restart")
        guard number <= StreamCursor.maximumRestart else { throw DecodeError("restart \(number) of a stream") }
        guard destination >= 1, destination <= shardCount, destination != shard,
            number > outgoing[destination].last.restart
        else { return }
        let start = StreamCursor(restart: number)
        outgoing[destination].restart(start)
        streams.begin(from: shard, to: destination, confirmed: start.number, closed: start.number, batches: [])
        // The totals contain payments of all windows so far.
        streams.join(through: windows.open)
        findings.note("\(place): the credits to shard \(destination) start again, restart \(number)")
    }

    /// Closes the next batch of totals. A restarted stream begins with them.
    func closeTotals(_ destination: Int) {
        let rest = outgoing[destination].totals.rows(after: outgoing[destination].notifiedThrough)
        let rows = Array(rest.prefix(BatchBytes.maximumLines))
        let notifiedThrough = rows.count < rest.count ? rows[rows.count - 1].participant : .max
        outgoing[destination].notifiedThrough = notifiedThrough
        close(rows, destination, window: .zero, completeThrough: WindowID(notifiedThrough))
    }

    /// Takes over the totals that the source sends. If this shard has credited something else, the difference is booked
    /// in `window`, as far as it is not taken back in later ones.
    func correct(_ batch: BatchBytes, in window: WindowID) {
        let source = batch.source
        var reported = CreditTotals()
        for row in batch.rows { reported.add(row) }
        let credited = incoming[source].totals
        let notifiedThrough = incoming[source].notifiedThrough
        let rows = credited.rows(after: notifiedThrough) + reported.rows(after: notifiedThrough)
        var (added, taken) = (UInt128(0), UInt128(0))
        for participant in Set(rows.map(\.participant)).sorted() where participant <= batch.notifiedThrough {
            let (old, new) = (credited[participant], reported[participant])
            guard new != old else { continue }
            let rest = takeBackAhead(from: old, to: new, source: source)
            change(participant, in: window) { $0.correct(from: rest, to: new) }
            incoming[source].totals[participant] = new
            if new.amount >= old.amount {
                added += new.amount - old.amount
            } else {
                taken += old.amount - new.amount
                allowDebt(of: participant)
            }
        }
        incoming[source].notifiedThrough = batch.notifiedThrough
        guard added > 0 || taken > 0 else { return }
        findings.note(
            "\(place): restart \(batch.cursor.restart) of the credits from shard \(source) corrects window \(window): "
                + "\(added) minor units added, \(taken) taken back")
    }

    /// Takes an excess back from the windows after the first unclosed one, the latest first. Returns what is left of
    /// the old total.
    private func takeBackAhead(from old: CreditRow, to new: CreditRow, source: Int) -> CreditRow {
        #if SUANPAN_MUTATIONS
            if Mutation.active == .takeBackEarly { return old }
        #endif
        var rest = old
        for (window, var totals) in incoming[source].ahead.sorted(by: { $0.key > $1.key }) {
            var taken = totals[old.participant]
            taken.amount = rest.amount > new.amount ? min(taken.amount, rest.amount - new.amount) : 0
            taken.payments = rest.payments > new.payments ? min(taken.payments, rest.payments - new.payments) : 0
            let before = rest
            rest.amount -= taken.amount
            rest.payments -= taken.payments
            change(old.participant, in: window) { $0.correct(from: before, to: rest) }
            totals.remove(taken)
            incoming[source].ahead[window] = totals == CreditTotals() ? nil : totals
        }
        return rest
    }

    /// Money was taken back from a participant. It and its sponsor may now owe more than their net debit caps allow.
    private func allowDebt(of participant: UInt32) {
        let row = accountRows.find(UInt64(participant))
        accounts.base[row].wasLowered = true
        let sponsor = Int(accounts.base[row].sponsorRow)
        if sponsor >= 0 { accounts.base[sponsor].wasLowered = true }
    }

    /// Whether a stream was restarted, and its destination has not received all totals yet.
    func isRestarting(to destination: ShardModel) -> Bool {
        let restart = outgoing[destination.shard].last.restart
        let end = destination.incoming[shard]
        return restart > end.cursor.restart || restart == end.cursor.restart && end.notifiedThrough < .max
    }
}
