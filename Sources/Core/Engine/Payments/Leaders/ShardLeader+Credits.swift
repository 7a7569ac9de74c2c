import SuanpanClearingModel
import SuanpanLedger

/// How a leader handles numbered credit batches. As the source, the leader sends each batch until the destination
/// confirms the batch. As the destination, the leader accepts each batch once and confirms the batch after applying it.
extension ShardLeader {
    /// The first entry of an epoch begins all streams again. Until then a leader leaves them alone.
    private var streamsCredits: Bool { isReady && ledger.epoch == group.term.epoch }

    /// Sends closed batches that the destination's leader has not received yet, and the confirmations that this shard
    /// owes. If a message cannot be sent now, the leader tries again after the next tick.
    func sendCredits() {
        guard mayOweCredits, streamsCredits else { return }
        mayOweCredits = false
        sendBatches(of: ledger.outgoing, &outgoing)
        sendConfirmations(&incoming)
    }

    private func sendConfirmations(_ incoming: inout [IncomingProgress]) {
        for source in 1..<incoming.count where incoming[source].owesConfirmation {
            guard let confirmation = ledger.confirmation(for: ShardID(UInt16(source))) else { continue }
            // A confirmation includes all earlier ones, so each may take another way.
            if router.deliver(.confirmation(confirmation), way: context.random.next()) {
                incoming[source].owesConfirmation = false
            }
        }
    }

    private func sendBatches(of streams: [OutgoingCreditStream], _ outgoing: inout [OutgoingProgress]) {
        let leaders: LeaderTable = links.leaders
        for slot in 1..<streams.count where streams[slot].last.number > streams[slot].confirmed.number {
            let target: NodeID? = leaders[ShardID(UInt16(slot))]?.node
            if target != outgoing[slot].target || isOverdue(sentAt: outgoing[slot].waitsSince, to: target) {
                outgoing[slot].beginAgain(at: target, now: now)
            }
            guard streams[slot].last.number > outgoing[slot].sent else { continue }
            send(streams[slot].unconfirmed, after: streams[slot].confirmed.number, &outgoing[slot])
        }
    }

    private func send(_ batches: [CreditBatch], after confirmed: BatchNumber, _ progress: inout OutgoingProgress) {
        for position in batches.indices where batches[position].number > progress.sent {
            guard router.deliver(.batch(batches[position]), way: progress.way) else { return }
            if progress.sent <= max(confirmed, progress.arrivedConfirmation) { progress.waitsSince = now }
            progress.sent = batches[position].number
            context.metrics.creditBatchesSent += 1
        }
    }

    /// A confirmation needs a round trip, a commit of the destination, and then one of this shard.
    private func isOverdue(sentAt: MonotonicTime, to node: NodeID?) -> Bool {
        let wait = now - sentAt
        return wait >= Limits.creditResendInterval
            && wait >= Limits.creditResendInterval + (commitTime + (node.map(links.delay) ?? .zero)) * 2
    }

    /// Receives a batch from another shard's leader. The leader accepts only the next batch of the stream. If the batch
    /// was applied before, the leader confirms it again. If an earlier batch is missing, the leader ignores this batch,
    /// because the source will send both again.
    ///
    /// A batch that contradicts the stream (`mismatch`) is also logged. So every replica halts the stream and reports
    /// it.
    ///
    /// This shard may have lost the entry with a batch that it had confirmed. The source no longer has this batch, so
    /// the stream stops although it is not halted. The leader notices the gap.
    func receive(_ batch: CreditBatch) {
        guard streamsCredits else { return }
        isQuiet = false
        let slot = Int(batch.source.rawValue)
        let gap = incoming[slot].gap
        incoming[slot].gap = nil
        switch ledger.admission(of: batch, after: incoming[slot].staged) {
        case .alreadyApplied:
            // The batch may be in the log without being applied. Then the confirmation must wait until it is applied.
            guard batch.number <= ledger.incomingCursor(from: batch.source).number else { return }
            RareEvent.creditBatchRepeated.happened()
            if batch.number <= incoming[slot].inherited, let leader = links.leaders[batch.source],
                leader.term > batch.sourceTerm
            {
                RareEvent.creditBatchRepeatedAfterFailovers.happened()
            }
            incoming[slot].owesConfirmation = true
            mayOweCredits = true
        case .apply, .waitsForDirectory, .waitsForWindow, .waitsForVersion, .mismatch:
            guard incoming[slot].waiting.count < Limits.maximumUnconfirmedBatches else { return }
            incoming[slot].staged = batch.cursor
            incoming[slot].waiting.append(batch)
        case .notYet: incoming[slot].gap = (gap?.since ?? now, now)
        case .otherEpoch, .halted, .wrongDestination: break
        }
    }

    /// Receives a confirmation from the destination's leader. The shard forgets the confirmed batches only after the
    /// confirmation has gone through this shard's log.
    func receive(_ confirmation: CreditConfirmation) {
        guard streamsCredits, confirmation.source == shard else { return }
        let slot = Int(confirmation.destination.rawValue)
        let number = confirmation.cursor.number
        guard number > ledger.confirmed(by: confirmation.destination).number, number > outgoing[slot].stagedConfirmation
        else { return }
        if let waiting = outgoing[slot].waitingConfirmation, waiting.cursor.number >= number { return }
        outgoing[slot].waitingConfirmation = confirmation
        outgoing[slot].waitsSince = now
        isQuiet = false
    }

    func receive(_ update: DirectoryUpdate) {
        guard isReady, !hasWaitingUpdate, update.after == ledger.directoryCursor else { return }
        if ledger.secret != .none, update.secret != .none, update.secret != ledger.secret {
            // The directory has lost what it had decided, and began anew. The shard keeps the secret that it has.
            context.emit(.secretRefused, of: shard, ["action": "suanpan audit"])
        }
        waitingUpdate = update
        isQuiet = false
    }

    /// Fetches directory changes, and prepares the markers that are due.
    ///
    /// - Parameter newest: the newest directory version that this node knows of, and the node that has it.
    func tick(
        newest: (version: DirectoryVersion, node: NodeID)
    ) {
        guard isReady else { return }
        mayOweCredits = true
        watchLinks()
        if !isQuiet { isQuiet = isAtRest(router.windows) }
        if owesTime() || owesVersion { isQuiet = false }
        endReservations()
        pullDirectory(newest)
        learnRules(newest: newest.version)
        // No business day opens or closes before the directory's first page of the epoch. Then it does at once.
        guard ledger.secret != .none, ledger.newestDirectory.epoch >= context.map.epoch else { return }
        let isCheckDue = markersCheckedAt.map { now - $0 >= .seconds(1) } ?? true
        guard isCheckDue || !waitingMarkers.isEmpty else { return }
        // While the clock is unverified, the leader drops its markers. Otherwise they would be logged later, when the
        // clock is trusted again.
        guard group.mayStamp(in: context) else { return waitingMarkers = [] }
        guard isCheckDue, waitingMarkers.isEmpty, hasCalendar(newest.version) else { return }
        markersCheckedAt = now
        waitingMarkers = ledger.dueMarkers(at: wall)
        if !waitingMarkers.isEmpty { isQuiet = false }
    }

    /// Whether the shard has the calendar that was the newest one when the check of the markers became due.
    ///
    /// While the shard had no leader, operators may have extended a business day. If the shard closed the day before it
    /// has this change, the day would be closed permanently. The check waits neither for later changes of the
    /// directory, nor for a version that no connected node has any more.
    private func hasCalendar(_ newest: DirectoryVersion) -> Bool {
        let awaited = min(awaitedCalendar ?? newest, newest)
        awaitedCalendar = ledger.newestDirectory < awaited ? awaited : nil
        return awaitedCalendar == nil
    }

    private func pullDirectory(
        _ newest: (version: DirectoryVersion, node: NodeID)
    ) {
        let cursor = ledger.directoryCursor
        if cursor >= newest.version { return directoryPull = nil }
        let timeout = MonotonicTime.Span.milliseconds(500) + links.delay(to: newest.node)
        if let pull = directoryPull, pull.cursor == cursor, now - pull.sentAt < timeout { return }
        directoryPull = (now, cursor)
        if newest.node == me.node {
            if let update = replicas.directoryUpdate(after: cursor) { receive(update) }
            return
        }
        links.sendFrame(.directoryPull, to: newest.node) {
            $0.id(shard)
            $0.id(cursor)
        }
    }
}
