import SuanpanClearingModel

extension ShardModel {
    // MARK: - Confirmations

    func applyConfirmation(_ body: UnsafeRawBufferPointer) throws(DecodeError) {
        var reader = ByteReader(body)
        let source = Int(try reader.take(UInt16.self))
        let destination = Int(try reader.take(UInt16.self))
        try reader.zero(UInt32.self, "a confirmation's reserved field")
        let cursor = try StreamCursor(&reader)
        try reader.end("a confirmation")
        guard source == shard, destination >= 1, destination <= shardCount, destination != shard,
            !outgoing[destination].isHalted, cursor.epoch == epoch
        else { return }
        guard cursor.number <= outgoing[destination].last.number else {
            return halt(
                to: destination,
                "it confirms batch \(cursor.name), the last one closed is \(outgoing[destination].last.name)")
        }
        let confirmed = outgoing[destination].confirmed
        guard cursor.number > confirmed.number else {
            if cursor.number == confirmed.number, cursor != confirmed {
                halt(to: destination, "it confirms another batch \(cursor.name) than before")
            }
            return
        }
        let place = Int(cursor.number - confirmed.number) - 1
        guard outgoing[destination].unconfirmed[place].cursor == cursor else {
            return halt(to: destination, "it confirms a batch \(cursor.name) that this shard did not close")
        }
        outgoing[destination].unconfirmed.removeFirst(place + 1)
        outgoing[destination].confirmed = cursor
        streams.confirm(cursor.number, from: shard, to: destination)
        mix(cursor.hash)
    }

    private func halt(to destination: Int, _ why: String) {
        outgoing[destination].isHalted = true
        streams.add(
            "\(place): the stream of credits to shard \(destination) halts: \(why)", \.sourceFaults, from: shard,
            to: destination)
    }

    // MARK: - To other shards

    /// The open window ends. Its open credits will get their own batches.
    func setAsideOpenCredits() {
        for destination in 1...shardCount where outgoing[destination].openLines > 0 {
            outgoing[destination].waiting.append(takeOpen(destination, atMost: .max) { $0.takeAll() })
        }
    }

    /// Takes credits of the open window out of their cells.
    private func takeOpen(_ destination: Int, atMost limit: Int, _ take: (inout CreditRow) -> CreditRow) -> [CreditRow]
    {
        var taken: [CreditRow] = []
        let cells = cells[destination]
        for at in 0..<cells.count where cells.base[at].payments > 0 && taken.count < limit {
            cells.base[at].window = windows.open
            taken.append(take(&cells.base[at]))
            if cells.base[at].payments == 0 { outgoing[destination].openLines -= 1 }
        }
        return taken
    }

    func closeBatches() {
        for destination in 1...shardCount where destination != shard {
            while !outgoing[destination].isHalted, outgoing[destination].unconfirmed.count < 8 {
                if outgoing[destination].notifiedThrough < .max {
                    closeTotals(destination)
                } else if !closeCredits(destination) {
                    break
                }
            }
        }
    }

    /// Closes the next batch of open credits. Returns `false` if the destination knows everything.
    private func closeCredits(_ destination: Int) -> Bool {
        var rows: [CreditRow] = []
        if outgoing[destination].waiting.isEmpty {
            // Without open credits, a batch only says that the windows before the open one are complete.
            let isTold = outgoing[destination].completeThrough.next >= windows.open
            if outgoing[destination].openLines == 0, isTold { return false }
            rows = takeOpen(destination, atMost: BatchBytes.maximumLines) { $0.takeLine() }
        } else {
            for at in outgoing[destination].waiting[0].indices.prefix(BatchBytes.maximumLines) {
                rows.append(outgoing[destination].waiting[0][at].takeLine())
            }
            outgoing[destination].waiting[0].removeAll { $0.payments == 0 }
            if outgoing[destination].waiting[0].isEmpty { outgoing[destination].waiting.removeFirst() }
        }
        for row in rows { outgoing[destination].totals.add(row) }
        let oldest = outgoing[destination].waiting.first?.first?.window ?? windows.open
        outgoing[destination].completeThrough = WindowID(oldest.rawValue - 1)
        close(
            rows, destination, window: rows.first?.window ?? windows.open,
            completeThrough: outgoing[destination].completeThrough)
        return true
    }

    /// - Parameters:
    ///   - window: 0 if the rows are totals.
    ///   - completeThrough: as in `BatchBytes`.
    func close(_ rows: [CreditRow], _ destination: Int, window: WindowID, completeThrough: WindowID) {
        let last = outgoing[destination].last
        var cursor = StreamCursor(number: last.number + 1, sourceIndex: index, sourceTerm: term, hash: 0)
        let bytes = BatchBytes.encode(
            source: shard, destination: destination, cursor: cursor, directoryVersion: directoryCursor,
            previousHash: last.hash, window: window, completeThrough: completeThrough, rows: rows,
            version: clusterVersion)
        cursor.hash = bytes.withUnsafeBytes { key.hash($0) }
        outgoing[destination].last = cursor
        outgoing[destination].unconfirmed.append(Unconfirmed(cursor: cursor, rows: rows))
        mix(cursor.hash)
        streams.close(
            StreamBook.Closed(cursor: cursor, lines: rows.count, amounts: amounts(rows)), from: shard, to: destination)
    }

    /// The sums of these rows, by window and currency. All creditors must be known.
    func amounts(_ rows: [CreditRow]) -> [(key: BookKey, amount: UInt128)] {
        var sums: [(key: BookKey, amount: UInt128)] = []
        for row in rows {
            let currency = accounts[accountRows.find(UInt64(row.participant))].currency
            let key = BookKey(window: row.window, currency: currency)
            if let at = sums.firstIndex(where: { $0.key == key }) {
                sums[at].amount += row.amount
            } else {
                sums.append((key, row.amount))
            }
        }
        return sums
    }

    /// Credits that accepted payments owe and that are not in a batch yet, by window and currency.
    var openCredits: [(key: BookKey, amount: UInt128)] {
        var sums: [(key: BookKey, amount: UInt128)] = []
        for destination in 1...shardCount where destination != shard {
            for rows in outgoing[destination].waiting { sums += amounts(rows) }
            for at in 0..<cells[destination].count where cells[destination][at].payments > 0 {
                let cell = cells[destination][at]
                let currency = accounts[row(ParticipantID(cell.participant))].currency
                sums.append((BookKey(window: windows.open, currency: currency), cell.amount))
            }
        }
        return sums
    }
}
