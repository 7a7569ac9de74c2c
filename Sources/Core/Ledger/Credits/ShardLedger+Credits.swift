import SuanpanClearingModel

// An example. Shard 1 accepts three payments of 5.00 from A to B. B belongs to shard 2.
//
// 1. On shard 1, the cell of B now contains 15.00 from 3 payments.
// 2. An entry of shard 1 has a flush mark, which closes batch 1. The batch is for the open window, and has one line: B,
//    15.00, 3 payments.
// 3. The leader of shard 1 sends the batch to the leader of shard 2.
// 4. Shard 2 has applied no batch of shard 1 yet: its cursor is 0. So its leader logs the batch in its next entry.
// 5. Every replica of shard 2 applies the batch. It credits B, and sets the cursor to batch 1.
// 6. The leader of shard 2 confirms the batch with this cursor.
// 7. The leader of shard 1 logs the confirmation. Every replica of shard 1 applies it, and forgets batch 1.
//
// After a cut-off, a batch says that no further credits of the old window follow. If there is nothing to pay, this
// batch has no lines. A shard closes a window when all other shards have said so.
//
// Messages may be lost, duplicated or late. B is still credited exactly once, because batch 1 is applied only while the
// cursor is
// 0. A confirmation that arrives twice changes nothing.
//
// If one of the two shards loses entries that the other one has seen, the batches no longer fit. Then a new epoch
// begins the stream again (ShardLedger+Epochs.swift).

extension ShardLedger {
    /// Whether a flush mark would close a batch now, also one without lines after a cut-off. If so, the leader sets a
    /// flush mark as soon as `Limits.flushInterval` has passed since the last one.
    package var hasClosableCredits: Bool { closableDestination(from: 1) != nil }

    /// Whether any credits are in no batch yet. This includes credits for which no batch can be closed now.
    package var hasOpenCredits: Bool {
        let streams: [OutgoingCreditStream] = outgoing
        return (1...shardCount).contains { openCredits.lineCounts[$0] > 0 || !streams[$0].waiting.isEmpty }
    }

    /// The first destination from this one on that has room for another batch, and is owed one: with credits, with
    /// totals, or with the end of an earlier window.
    private func closableDestination(from first: Int) -> Int? {
        let streams: [OutgoingCreditStream] = outgoing
        return (first...shardCount).first { other in
            let isOwed: Bool =
                openCredits.lineCounts[other] > 0 || !streams[other].waiting.isEmpty
                || streams[other].notifiedThrough < .highest
                || other != Int(shard.rawValue) && streams[other].completeThrough.next < windowState.open
            return isOwed && streams[other].halt == .running
                && streams[other].unconfirmed.count < Limits.maximumUnconfirmedBatches
        }
    }

    /// Closed batches that the destination has not confirmed, oldest first. A leader sends them again until it does.
    package func unconfirmedBatches(to destination: ShardID) -> [CreditBatch] {
        outgoing[Int(destination.rawValue)].unconfirmed
    }

    package func inspectStream(with other: ShardID) -> StreamInspection {
        var found = StreamInspection()
        found.applied = incomingCursor(from: other)
        found.closed = lastClosed(to: other).number
        found.confirmed = confirmed(by: other).number
        return found
    }

    package func incomingCursor(from source: ShardID) -> CreditCursor { incoming[Int(source.rawValue)].cursor }
    package func lastClosed(to destination: ShardID) -> CreditCursor { outgoing[Int(destination.rawValue)].last }
    package func confirmed(by destination: ShardID) -> CreditCursor { outgoing[Int(destination.rawValue)].confirmed }

    /// The confirmation that a leader sends to a source for all applied batches; `nil` if there are none.
    package func confirmation(for source: ShardID) -> CreditConfirmation? {
        let cursor = incomingCursor(from: source)
        guard cursor.number.count > 0 else { return nil }
        return CreditConfirmation(source: source, destination: shard, cursor: cursor)
    }

    /// O(shards), and fast while all streams run: leaders look at it all the time.
    package var haltedStreams: [HaltedStream] {
        var halted: [HaltedStream] = []
        for other in 1...shardCount {
            let id = ShardID(UInt16(other))
            if incoming[other].halt != .running {
                halted.append(HaltedStream(source: id, destination: shard, reason: incoming[other].halt))
            }
            if outgoing[other].halt != .running {
                halted.append(HaltedStream(source: shard, destination: id, reason: outgoing[other].halt))
            }
        }
        return halted
    }

    /// Says what to do with a batch. The leader calls it before it logs the batch, and every replica before it applies
    /// it.
    ///
    /// - Parameter after: the cursor after the batches that the leader has proposed but not applied yet.
    package func admission(of batch: CreditBatch, after proposed: CreditCursor? = nil) -> BatchAdmission {
        let source = Int(batch.source.rawValue)
        guard batch.destination == shard, source <= shardCount else { return .wrongDestination }
        guard batch.number.epoch == epoch else { return .otherEpoch }
        guard incoming[source].halt == .running else { return .halted(incoming[source].halt) }
        let cursor = proposed ?? incoming[source].cursor
        switch IncomingCreditStream.continues(batch, from: cursor) {
        case nil: return .notYet(next: cursor.number.next)
        case false?: return .mismatch
        case true?: break
        }
        if batch.number <= cursor.number { return .alreadyApplied }
        guard batch.directoryVersion <= directoryVersion else { return .waitsForDirectory(batch.directoryVersion) }
        guard batch.window <= windowState.open else { return .waitsForWindow(batch.window) }
        guard batch.version <= clusterVersion else { return .waitsForVersion(batch.version) }
        return .apply
    }
}

// MARK: - Applying

extension ShardLedger {
    func apply(_ batch: CreditBatch) {
        let source = Int(batch.source.rawValue)
        switch admission(of: batch) {
        case .apply: break
        case .mismatch:
            incoming[source].halt = .mismatch
            return
        case .alreadyApplied, .notYet, .otherEpoch, .waitsForDirectory, .waitsForWindow, .waitsForVersion, .halted,
            .wrongDestination:
            ignored.batches += 1
            return
        }
        if let fault = fault(in: batch) {
            incoming[source].halt = fault
            return
        }
        if batch.isTotals { correct(by: batch, batch.lines) } else { credit(batch, from: &incoming[source]) }
        incoming[source].cursor = batch.cursor
        mix(batch.hash)
    }

    private func credit(_ batch: CreditBatch, from stream: inout IncomingCreditStream) {
        for position in 0..<batch.lineCount {
            let line: CreditLine = batch[position]
            let slot = accounts.slot(of: line.participant)!
            stream.received[Int(accounts.rows[slot].fundsRow)] += line
            // In a new epoch, the source may send credits of a window that is closed here.
            book(Int128(line.amount), for: slot, in: max(batch.window, closedThrough.next)) { $0.add(line) }
        }
        stream.completeThrough = batch.completeThrough
    }

    /// Adds an amount to the available liquidity of a participant and of its sponsor.
    func post(_ amount: Int128, to slot: Int) {
        accounts.rows[slot].available += amount
        let sponsor = Int(accounts.rows[slot].sponsorSlot)
        if sponsor >= 0 { accounts.rows[sponsor].available += amount }
    }

    /// Why the whole batch is forbidden; `nil` if it is allowed. A batch is forbidden only if its source broke the
    /// rules. Then the stream halts, and the shard continues with everything else.
    private func fault(in batch: CreditBatch) -> StreamHalt? {
        for position in 0..<batch.lineCount {
            guard let slot = accounts.slot(of: batch[position].participant),
                accounts.rows[slot].rights & AccountRow.isHome != 0
            else { return .unknownCreditor }
        }
        if batch.isTotals { return nil }
        let complete = incoming[Int(batch.source.rawValue)].completeThrough
        let isLate = batch.lineCount > 0 && batch.window <= complete
        return isLate || batch.completeThrough < complete ? .closedWindow : nil
    }

    func apply(_ confirmation: CreditConfirmation) {
        let destination = Int(confirmation.destination.rawValue)
        guard confirmation.source == shard, destination <= shardCount, confirmation.destination != shard else {
            ignored.confirmations += 1
            return
        }
        confirm(confirmation.cursor, of: &outgoing[destination])
    }

    private func confirm(_ cursor: CreditCursor, of stream: inout OutgoingCreditStream) {
        guard stream.halt == .running, cursor.number.epoch == epoch else {
            ignored.confirmations += 1
            return
        }
        if cursor.number > stream.last.number {
            stream.halt = .cursorAhead
            return
        }
        if cursor.number <= stream.confirmed.number {
            if cursor.number == stream.confirmed.number, cursor != stream.confirmed {
                stream.halt = .confirmationMismatch
            }
            ignored.confirmations += 1
            return
        }
        let position = Int(cursor.number.rawValue - stream.confirmed.number.rawValue) - 1
        guard stream.unconfirmed[position].cursor == cursor else {
            stream.halt = .confirmationMismatch
            return
        }
        stream.unconfirmed.removeFirst(position + 1)
        stream.confirmed = cursor
        mix(cursor.hash)
    }

    /// Applies the flush mark: closes batches for every destination that may get another one, in ascending order.
    func closeBatches() {
        var first: Int = 1
        while let destination = closableDestination(from: first) {
            closeBatch(of: &outgoing[destination], for: destination)
            first = destination
        }
        if hasOpenCredits { RareEvent.creditWindowFull.happened() }
    }

    private func closeBatch(of stream: inout OutgoingCreditStream, for destination: Int) {
        if stream.notifiedThrough < .highest {
            let (lines, notifiedThrough) = takeTotals(for: destination, after: stream.notifiedThrough)
            close(lines, &stream, destination, window: .zero, completeThrough: WindowID(notifiedThrough.rawValue))
            stream.notifiedThrough = notifiedThrough
            return
        }
        let (window, lines) = takeLines(of: &stream, for: destination)
        // Credits of this window, and of later ones, may follow.
        let next = stream.waiting.first?[0].window ?? windowState.open
        let completeThrough = WindowID(next.rawValue - 1)
        close(lines, &stream, destination, window: window, completeThrough: completeThrough)
        stream.completeThrough = completeThrough
        for line in lines { sent[Int(accounts.rows[accounts.slot(of: line.participant)!].cell)] += line }
    }

    private func close(
        _ lines: [CreditLine], _ stream: inout OutgoingCreditStream, _ destination: Int, window: WindowID,
        completeThrough: WindowID
    ) {
        let last = stream.last
        let batch = CreditBatch(
            source: shard, destination: ShardID(UInt16(destination)), number: last.number.next,
            sourceIndex: appliedIndex, sourceTerm: appliedTerm, directoryVersion: directoryCursor,
            previousHash: last.hash, window: window, completeThrough: completeThrough, lines: lines, key: hashKey,
            version: clusterVersion)
        stream.last = batch.cursor
        stream.unconfirmed.append(batch)
        mix(batch.hash)
    }

    /// Takes lines of the oldest window that has open credits to a destination. There may be none.
    private func takeLines(
        of stream: inout OutgoingCreditStream, for destination: Int
    ) -> (window: WindowID, lines: [CreditLine]) {
        guard let window = stream.waiting.first?[0].window else {
            return (windowState.open, openCredits.takeLines(for: destination, accounts))
        }
        let lines = stream.waiting[0].takeLines()
        if stream.waiting[0].isEmpty { stream.waiting.removeFirst() }
        return (window, lines)
    }

    /// Starts a new window for the open credits. The credits of the old window wait for batches of their own.
    func rollOpenCredits(to window: WindowID) {
        for destination in 1...shardCount where openCredits.lineCounts[destination] > 0 {
            outgoing[destination].waiting.append(openCredits.credits(to: destination, accounts, removing: true))
        }
        openCredits.window = window
    }
}
