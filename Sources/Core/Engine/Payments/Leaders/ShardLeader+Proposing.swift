import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// How a leader closes its open entry and proposes it to Raft.
///
/// The leader closes the entry at the end of a round (`Batching`). It does not wait for the entries in flight, so a
/// payment takes one round trip, however long that is. Only if they have the records of two full entries, the open
/// entry waits, and grows to thousands of payments.
///
/// Sections (credit batches, markers) go into the same entries as payments. Without payments, credits wait for at most
/// `Limits.flushInterval`, and then get an entry of their own. New settlement windows, which an entry names in its
/// header, get one in the next round.
///
/// With little load, the number of entries matters, because each entry costs every replica a write and a sync. A
/// payment from one shard to another takes two entries. The first entry contains the payment, and its flush mark closes
/// the batch with the credit. The second entry contains the batch, in the log of the destination. The confirmation that
/// comes back waits for another entry that it can join (`Limits.confirmationInterval`).
extension ShardLeader {
    /// If entries wait longer than this before they are even sent, the shard is overloaded.
    static let longestWait = MonotonicTime.Span.milliseconds(200)

    /// Notes whether full links keep entries from a quorum. More payments would then only make larger entries, which
    /// hold up the votes of all shards. Runs at every tick.
    func watchLinks() {
        waitsForLinks = false
        guard !proposed.isEmpty, links.peers.contains(where: { $0.isConnected && $0.outflow.hasBacklog }) else {
            return
        }
        let sent = group.raft.sentToQuorum
        waitsForLinks = proposed.first { $0.index > sent }.map { now - $0.entry.closedAt > Self.longestWait } ?? false
    }

    /// Clients shed what is refused as `overloaded`. So a leader says that only when the ranking has found it slow, and
    /// no better voter. Until then clients keep their payments, because a successor may soon take them all.
    var fullLinksRefusal: Refusal {
        let stays = group.standing.handicaps[.slow] && !group.raft.isTransferring
        return Refusal(stays ? .overloaded : .unavailable, message: "the links of the shard's leader are full")
    }

    /// Whether another entry may be proposed now. Also false while the leader transfers its leadership, or while its
    /// clock is unverified. Entries then wait.
    private func pipelineHasRoom() -> Bool {
        proposedRecords < context.configuration.pipelineRecords && group.mayPropose(in: context)
    }

    /// Whether nothing is due but the credits of other shards, which may still find payments to join.
    private func awaitsPayments() -> Bool {
        open.records == 0 && now - lastProposal < Limits.flushInterval && !hasWaitingUpdate && waitingMarkers.isEmpty
            && !isBehind(router.windows) && (now - lastFlush < Limits.flushInterval || !ledger.hasOpenCredits)
    }

    /// Whether the last entry is so recent that entries at this pace would use up `Limits.maximumUncommittedEntries`
    /// before a slow quorum commits them. Payments would then wait for a further sync. Fewer and larger entries do not.
    private func outrunsQuorum() -> Bool {
        let most = Limits.maximumUncommittedEntries
        guard let oldest = proposed.first?.entry.closedAt, now - oldest > Limits.tickInterval * UInt64(most) else {
            return false
        }
        return (now - lastProposal) * UInt64(max(1, most - proposed.count)) < now - oldest
    }

    /// Proposes the closed entries, and then the open entry if it is due. Called at the end of every loop iteration.
    func proposeIfDue(endsRound: Bool) {
        if endsRound, !isOpenEntryDue, !awaitsPayments(), !outrunsQuorum() { isOpenEntryDue = true }
        guard isOpenEntryDue || !closed.isEmpty else { return }
        // The limit for unsynced bytes applies to all shards of the node together.
        guard isReady, replicas.unsyncedBytes < Limits.maximumUnsyncedBytes else { return }
        while !closed.isEmpty {
            guard isReady, pipelineHasRoom() else { return }
            proposeFirst()
        }
        guard isReady, isOpenEntryDue, pipelineHasRoom() else { return }
        isOpenEntryDue = false
        // On a full disk, the leader still decides the payments that it has accepted. Credits and markers wait until
        // the disk has room or another node leads.
        if !replicas.isDiskFull { addWaitingSections() }
        guard !open.isEmpty else { return }
        close()
        proposeFirst()
    }

    /// Moves waiting sections into the open entry, as long as they fit. A full entry gets them too. Under overload
    /// every entry is full, so the sections would otherwise never reach the log.
    func addWaitingSections() {
        // The flush mark takes effect after the entry's payments. So the credits of these payments leave at once. The
        // first entry after a cut-off also notifies the other shards that no more credits of the last window follow.
        if isBehind(router.windows)
            || now - lastFlush >= Limits.flushInterval
                && (open.records > 0 || ledger.hasClosableCredits || owesTime())
        {
            open.flush = true
            lastFlush = now
        }
        while let marker = waitingMarkers.first, open.builder.add(marker) {
            waitingMarkers = Array(waitingMarkers.dropFirst())
        }
        if hasWaitingUpdate, let update = waitingUpdate, update.clusterVersion <= nextVersion, open.builder.add(update)
        {
            waitingUpdate = nil
        }
        // Confirmations are not urgent, because this shard only uses them to forget batches. So they wait until there
        // is another reason to write an entry. They become urgent when credits cannot leave because too many batches
        // are unconfirmed.
        guard
            !open.isEmpty || now - lastProposal >= Limits.confirmationInterval
                || incoming.contains(where: { !$0.waiting.isEmpty })
                || (ledger.hasOpenCredits && !ledger.hasClosableCredits)
        else { return }
        addCredits(&outgoing, &incoming, to: &open.builder)
    }

    private func addCredits(
        _ outgoing: inout [OutgoingProgress], _ incoming: inout [IncomingProgress], to builder: inout EntryBuilder
    ) {
        for destination in 1..<outgoing.count {
            guard let confirmation = outgoing[destination].waitingConfirmation else { continue }
            guard builder.add(confirmation) else { return }
            outgoing[destination].stagedConfirmation = confirmation.cursor.number
            outgoing[destination].waitingConfirmation = nil
        }
        // Credits must not count before their window is open here too. Otherwise a participant could spend money in one
        // window that it gets in the next one. The entry will name the windows that this node knows, or newer ones.
        for source in 1..<incoming.count where !incoming[source].waiting.isEmpty {
            while let batch = incoming[source].waiting.first, batch.version <= nextVersion,
                batch.directoryVersion <= ledger.directoryVersion,
                batch.window <= router.windows.open, builder.add(batch)
            {
                incoming[source].waiting.removeFirst()
            }
        }
    }

    /// Stamps and seals the open entry. The leader proposes the entry as soon as the pipeline has room.
    func close() {
        var sequence: EntrySequence = sequence
        defer { self.sequence = sequence }
        sequence.version = nextVersion
        sequence.windows.raise(to: router.windows)
        let requests = open.requests
        let records = open.records
        let shift = timeouts.stamp(sequence.nextTime(at: wall), at: context.wallReadAt)
        let payload = open.seal(&sequence, wall: wall, timeShift: shift)
        let entry = SealedEntry(
            requests: requests, records: records, windows: sequence.windows, closedAt: now, timeShift: shift)
        closed.append((payload, entry))
    }

    private func proposeFirst() {
        guard case .accepted(let index, let term) = replicas.propose(closed[0].payload, in: group) else {
            // This replica is losing or transferring its leadership. The next entries continue the time and the
            // ordinals of this entry, which is not in the log. So the leader refuses all requests that it has not
            // proposed yet.
            return refuseUnproposed()
        }
        let entry = closed.removeFirst().entry
        proposed.append((index, term, entry))
        proposedRecords += entry.records
        lastProposal = now
    }
}
