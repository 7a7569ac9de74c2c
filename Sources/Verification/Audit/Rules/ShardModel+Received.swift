import SuanpanClearingModel

// Credits from other shards.
extension ShardModel {
    func apply(_ batch: BatchBytes) {
        let source = batch.source
        guard batch.destination == shard, source >= 1, source <= shardCount else { return }
        guard batch.cursor.epoch == epoch, !incoming[source].isHalted else { return }
        let cursor = incoming[source].cursor
        if batch.cursor.number == cursor.number {
            if batch.cursor.hash != cursor.hash {
                halt(from: source, "another batch \(cursor.name) was applied before")
            }
            return
        }
        if batch.cursor.number < cursor.number {
            if batch.cursor.sourceIndex > cursor.sourceIndex || batch.cursor.sourceTerm > cursor.sourceTerm {
                halt(from: source, "batch \(batch.cursor.name) was closed after batch \(cursor.name)")
            }
            return
        }
        guard batch.cursor.number == cursor.number + 1 else { return }
        guard batch.previousHash == cursor.hash, batch.cursor.sourceIndex >= cursor.sourceIndex,
            batch.cursor.sourceTerm >= cursor.sourceTerm
        else { return halt(from: source, "batch \(batch.cursor.name) does not continue batch \(cursor.name)") }
        guard batch.directoryVersion <= directoryVersion, batch.window <= windows.open else { return }
        guard hasVersion(batch.version, of: "batch \(batch.cursor.name) from shard \(source)") else { return }
        book(batch)
    }

    /// Books the next batch of a stream, unless its lines cannot be right.
    private func book(_ batch: BatchBytes) {
        let source = batch.source
        for row in batch.rows {
            let account = accountRows.find(UInt64(row.participant))
            guard account >= 0, Int(accounts[account].home) == shard else {
                return halt(
                    from: source, "batch \(batch.cursor.name) credits \(row.participant), who belongs elsewhere")
            }
        }
        let complete = incoming[source].completeThrough
        let isInTime = (batch.rows.isEmpty || batch.window > complete) && batch.completeThrough >= complete
        guard batch.isTotals || isInTime else {
            return halt(
                from: source,
                "batch \(batch.cursor.name) for window \(batch.window) is complete through \(batch.completeThrough), "
                    + "but the credits of window \(complete) were complete before")
        }
        // Totals belong to no window. In a new epoch, other credits may belong to a window that is closed.
        let window = max(batch.window, closedThrough.next)
        if batch.isTotals {
            correct(batch, in: window)
        } else {
            for row in batch.rows {
                incoming[source].totals.add(row)
                change(row.participant, in: window) { $0.credit(row.amount, payments: row.payments) }
            }
            incoming[source].completeThrough = batch.completeThrough
        }
        let total = batch.rows.reduce(UInt128(0)) { $0 + $1.amount }
        incoming[source].cursor = batch.cursor
        mix(batch.cursor.hash)
        streams.apply(
            StreamBook.Applied(cursor: batch.cursor, lines: batch.rows.count, total: total, index: index), from: source,
            to: shard)
    }

    private func halt(from source: Int, _ why: String) {
        incoming[source].isHalted = true
        streams.add(
            "\(place): the stream of credits from shard \(source) halts: \(why)", \.destinationFaults, from: source,
            to: shard)
    }

    /// Changes what a participant of this shard has paid and received in a window that is not closed.
    func change(_ participant: UInt32, in window: WindowID, _ change: (inout WindowTotals) -> Void) {
        let row = accountRows.find(UInt64(participant))
        var totals = totals(of: row, in: window)
        let before = totals.net
        change(&totals)
        if window == windows.open {
            accounts.base[row].totals = totals
        } else {
            earlierTotals[window, default: [:]][participant] = totals == WindowTotals() ? nil : totals
        }
        self.change(row, by: totals.net - before)
    }
}
