import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// The payments of one shard: their ledger and, while this replica leads, everything that is on its way into the log.
final class ClearingShard {
    unowned let group: Group
    private(set) var ledger: ShardLedger
    let idRuns: RunSet
    let refundRuns: RunSet
    var horizons = Horizons()
    /// The end of the last memtable whose records are durable in this replica's log. It becomes `next` when the log is
    /// durable up to the entry `nextAt`.
    var logged = (end: Ordinal.zero, next: Ordinal.zero, nextAt: LogIndex.zero)
    /// Whether so many runs wait for the disk that the leader takes no new payments. Responses are never held up.
    var areRunsBehind = false
    /// Whether the memtables alone are so many.
    var areMemtablesBehind = false
    // What the leader keeps only in memory. A new leader starts with fresh values.
    var open = OpenEntry()
    /// Entries that are sealed and wait for room in the pipeline, oldest first.
    var closed = Deque<(payload: Slab, entry: SealedEntry)>()
    /// Proposed entries that are not applied yet, oldest first.
    var proposed = Deque<(index: LogIndex, term: Term, entry: SealedEntry)>()
    /// Number of records that the leader has accepted and not applied yet.
    var queuedRecords = 0
    /// Those of them that clients have sent, by account.
    var queue = Shares(limit: Limits.shardQueueRecords)
    /// Ledger time, ordinal and windows for the next entry.
    var sequence = EntrySequence(ledgerTime: .zero, nextOrdinal: .zero, windows: .first)
    var timeouts = TimeoutClock(.zero, appliedAt: .zero)
    /// When this replica has applied its last entry; `nil` = its state is from a checkpoint or a snapshot.
    private var appliedAt: MonotonicTime?
    var proposedRecords: Int { proposed.reduce(0) { $0 + $1.entry.records } }
    /// Whether a round has ended since the open entry was last closed. The entry then waits only for the pipeline.
    var isOpenEntryDue = false
    var lastProposal = MonotonicTime(0)
    var lastFlush = MonotonicTime(0)
    var outgoing: [OutgoingStream]
    var incoming: [IncomingStream]
    /// The open request to the directory: when it was sent, and the version after which changes are wanted.
    var directoryPull: (sentAt: MonotonicTime, cursor: DirectoryVersion)?
    /// The directory update and the markers that wait for the next entry.
    var waitingUpdate: DirectoryUpdate?
    var waitingMarkers: [Marker] = []
    var markersCheckedAt: MonotonicTime?
    /// The directory version whose calendar the next check of the markers waits for.
    var awaitedCalendar: DirectoryVersion?
    /// True if something has changed since `sendCredits` last ran.
    var mayOweCredits = true
    /// True if a tick found this shard at rest, and nothing has arrived or was applied since. Then the end of a loop
    /// iteration has nothing to do for this shard.
    var isQuiet = false
    /// Whether this leader has records in flight that end overdue payments, and when it last checked for such payments.
    var isEndingOverdue = false
    var overdueCheckedAt = MonotonicTime(0)
    var decisions: [Decision] = []
    let feeds = ShardFeeds()
    /// Number of entries that the retained days need and that this replica's log lacks. Counted once a second.
    var missingEntries = 0
    /// The next round of the backfill starts no earlier than this.
    var backfillAfter = MonotonicTime(0)
    /// Whether a round has asked the peers for all that this ledger lacks.
    var hasTriedBackfill = false
    /// Duplicate checks and reads of runs that are under way. The replica is not removed before they end.
    var searches = 0
    var load = Load()
    var rules = RulesWatch()
    var responseDelay = ResponseDelay()
    /// The size of the last checkpoint of this process.
    var checkpointBytes = 0
    /// Whether a checkpoint after the last entry is worth its cost, because it shortens the next restart.
    private(set) var hasLongReplay = false
    var availability = ShardAvailability()

    /// What the leader must know about a sealed entry until the entry is applied.
    struct SealedEntry {
        var requests: [PendingRequest]
        var records: Int
        /// The windows in the entry's header. The next entry continues with them.
        var windows: WindowState
        var closedAt: MonotonicTime
        var timeShift: Int64
    }

    init(of group: Group, ledger: ShardLedger, runs: RunStore) {
        self.group = group
        self.ledger = ledger
        (idRuns, refundRuns) = (runs.set(.ids, of: ledger.shard)!, runs.set(.refunds, of: ledger.shard)!)
        outgoing = Array(repeating: OutgoingStream(), count: ledger.shardCount + 1)
        incoming = Array(repeating: IncomingStream(), count: ledger.shardCount + 1)
        decisions.reserveCapacity(Limits.maximumRecords)
    }

    var shard: ShardID { group.shard }
    var isReady: Bool { group.isReady }
    private var holdsNothing: Bool { proposed.isEmpty && closed.isEmpty && open.isEmpty }
    /// Whether nothing waits to be logged, sent or confirmed. O(shards).
    ///
    /// - Parameter newest: the newest windows that this node has heard of.
    func isAtRest(_ newest: WindowState) -> Bool {
        holdsNothing && waitingUpdate == nil && waitingMarkers.isEmpty && !isBehind(newest) && !ledger.hasOpenCredits
            && !ledger.hasClosableCredits
            && (1..<outgoing.count).allSatisfy { other in
                let id = ShardID(UInt16(other))
                return ledger.confirmed(by: id).number == ledger.lastClosed(to: id).number
                    && outgoing[other].waitingConfirmation == nil && incoming[other].waiting.isEmpty
                    && !incoming[other].owesConfirmation
            }
    }

    /// Whether the last entry of this leader names older windows than these, or has an older epoch. Then another entry
    /// is due, also without payments: windows close and are settled, and epochs begin, only when an entry is applied.
    func isBehind(_ newest: WindowState) -> Bool {
        sequence.windows.open < newest.open || sequence.windows.settled < newest.settled
            || ledger.epoch < group.raft.term.epoch && proposed.isEmpty && closed.isEmpty
    }

    // MARK: Leadership

    func becameReady(in engine: Engine) {
        precondition(holdsNothing, "a new leader holds nothing of its last term")
        queuedRecords = 0
        isOpenEntryDue = true
        lastProposal = .zero
        lastFlush = .zero
        overdueCheckedAt = .zero
        sequence = ledger.sequence
        timeouts = TimeoutClock(ledger.lastLedgerTime, appliedAt: appliedAt ?? engine.now)
        forgetStaged()
        for source in 1..<incoming.count {
            incoming[source].inherited = ledger.incomingCursor(from: ShardID(UInt16(source))).number
        }
        responseDelay = ResponseDelay()
        rules.learning = (engine.now, nil)
        learnRules(newest: engine.newestDirectory.version, in: engine)
        engine.emit(.shardReady, of: shard, ["term": "\(group.raft.term)"])
    }

    /// Refuses every request that this leader holds. Entries that are already proposed may still be committed by the
    /// next leader. So the refusal of their requests says that the result is in doubt. The client then sends the same
    /// ids again.
    func refuseAll(in engine: Engine) {
        let inDoubt = proposed.flatMap { $0.entry.requests }
        if !inDoubt.isEmpty { RareEvent.refusedInDoubt.happened() }
        for request in inDoubt {
            dequeue(request)
            engine.refuse(request, shard: shard, .notLeader, inDoubt: true)
        }
        proposed.removeAll()
        refuseUnproposed(in: engine)
    }

    /// Refuses the requests that are not proposed to Raft yet, and forgets the sections that were prepared with them.
    func refuseUnproposed(in engine: Engine) {
        let unproposed = closed.flatMap { $0.entry.requests } + open.requests
        for request in unproposed {
            dequeue(request)
            engine.refuse(request, shard: shard, .notLeader)
        }
        for dropped in closed { timeouts.takeBack(dropped.entry.timeShift) }
        closed.removeAll()
        open = OpenEntry()
        queuedRecords = proposedRecords
        forgetStaged()
    }

    func dequeue(_ request: PendingRequest) {
        if let account = request.account { queue.add(-request.count, to: account) }
    }

    /// Resets the state of the credit streams and the stamps to what is applied and proposed.
    private func forgetStaged() {
        isQuiet = false
        isEndingOverdue = false
        mayOweCredits = true
        sequence = EntrySequence(
            ledgerTime: sequence.ledgerTime, nextOrdinal: ledger.nextOrdinal + queuedRecords,
            windows: proposed.last?.entry.windows ?? ledger.windowState, horizon: sequence.horizon)
        waitingUpdate = nil
        waitingMarkers = []
        directoryPull = nil
        markersCheckedAt = nil
        awaitedCalendar = nil
        forgetStagedCredits()
    }

    private func forgetStagedCredits() {
        for source in incoming.indices {
            let applied = ledger.incomingCursor(from: ShardID(UInt16(source)))
            // The previous leader may have failed before it sent the confirmation.
            incoming[source] = IncomingStream(
                staged: applied, confirmedSeen: applied.number, owesConfirmation: applied.number.count > 0)
        }
        for destination in outgoing.indices { outgoing[destination] = OutgoingStream() }
    }

    func install(_ restored: ShardLedger) {
        precondition(holdsNothing, "a leader takes no snapshot")
        ledger = restored
        appliedAt = nil
        (backfillAfter, hasTriedBackfill, load) = (MonotonicTime(0), false, Load())
    }

    // MARK: Apply

    /// Ledger time in periods of four seconds. Each shard's periods begin at another moment.
    private var checkpointPeriod: UInt64 {
        (ledger.lastLedgerTime.rawValue + UInt64(shard.rawValue) * 1_530_000) / 4_000_000
    }

    func apply(_ entry: RaftEntry, in engine: Engine) {
        let beginsEpoch = entry.term.epoch > ledger.epoch
        let period = checkpointPeriod
        ledger.apply(entry.payload.bytes, index: entry.index, term: entry.term, decisions: &decisions)
        if beginsEpoch { forgetStagedCredits() }
        hasLongReplay =
            checkpointPeriod != period
            && ledger.appliedBytes - ledger.checkpointedBytes > max(2 * checkpointBytes, 4 << 20)
        appliedAt = engine.now
        engine.metrics.appliedRecords += UInt64(decisions.count)
        engine.learn(ledger.windowState)
        if !feeds.isEmpty { engine.subscriptions.decided(entry, by: self, in: engine) }
        isQuiet = false
        mayOweCredits = true
        guard group.isLeader else { return }
        afterApply(entry)
        responseDelay.applied(through: ledger.nextOrdinal, responded: ledger.respondedSample, now: engine.now)
        availability.count(decisions, now: engine.now)
        for correction in ledger.corrections { emit(correction, in: engine) }
        while let (index, term, sealed) = proposed.first, index <= entry.index {
            proposed.removeFirst()
            guard index == entry.index, term == entry.term, sealed.records == decisions.count else {
                preconditionFailure("proposal \(index) of \(shard) was replaced by another entry")
            }
            queuedRecords -= sealed.records
            engine.metrics.commitTime.add(engine.now - sealed.closedAt)
            var offset = 0
            for request in sealed.requests {
                dequeue(request)
                engine.respond(request, of: entry, shard: self, decisions: decisions[offset..<offset + request.count])
                offset += request.count
            }
        }
    }

    private func emit(_ correction: CreditCorrection, in engine: Engine) {
        engine.emit(
            .creditsCorrected, of: shard,
            [
                "source": "\(correction.source)", "participants": "\(correction.participants)",
                "added_minor_units": "\(correction.added)", "removed_minor_units": "\(correction.taken)",
            ])
    }

    /// Notes which sources need a confirmation, because this entry has applied their batches.
    private func afterApply(_ entry: RaftEntry) {
        guard let header = EntryHeader.peek(entry.payload.bytes), header.sectionCount > 0 else { return }
        for source in 1..<incoming.count {
            let number = ledger.incomingCursor(from: ShardID(UInt16(source))).number
            if number > incoming[source].confirmedSeen {
                incoming[source].confirmedSeen = number
                incoming[source].owesConfirmation = true
            }
        }
    }
}
