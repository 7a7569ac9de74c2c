import DequeModule
import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// The leader of a shard that clears payments, with everything that is on its way into the log. It is made when a
/// replica has become a ready leader, and dropped with that leadership. So no state is left for the next one.
final class ShardLeader: NodePart {
    /// What the leader must know about a sealed entry until the entry is applied.
    struct SealedEntry {
        var requests: [PendingRequest]
        var records: Int
        /// The windows in the entry's header. The next entry continues with them.
        var windows: WindowState
        var closedAt: MonotonicTime
        var timeShift: Int64
    }

    let context: NodeContext
    let links: Links
    let replicas: Replicas
    let router: CreditRouter
    let group: Group
    let replica: ClearingShard
    /// Only a follower installs snapshots, so the ledger stays the same object.
    let ledger: ShardLedger

    var open = OpenEntry()
    /// Entries that are sealed and wait for room in the pipeline, oldest first.
    var closed = Deque<(payload: Slab, entry: SealedEntry)>()
    /// Proposed entries that are not applied yet, oldest first.
    var proposed = Deque<(index: LogIndex, term: Term, entry: SealedEntry)>()
    /// Number of records that the leader has accepted and not applied yet.
    var queuedRecords = 0
    /// Ledger time, ordinal and windows for the next entry.
    var sequence: EntrySequence
    var timeouts: TimeoutClock
    /// The records in `proposed`.
    var proposedRecords: Int = 0
    /// Whether a round has ended since the open entry was last closed. The entry then waits only for the pipeline.
    var isOpenEntryDue = true
    var lastProposal = MonotonicTime(0)
    var lastFlush = MonotonicTime(0)
    var outgoing: [OutgoingProgress]
    var incoming: [IncomingProgress]
    /// The open request to the directory: when it was sent, and the version after which changes are wanted.
    var directoryPull: (sentAt: MonotonicTime, cursor: DirectoryVersion)?
    /// The directory update and the markers that wait for the next entry.
    var waitingUpdate: DirectoryUpdate? { didSet { hasWaitingUpdate = waitingUpdate != nil } }
    /// Every round asks this, and a comparison with `nil` would copy the update.
    private(set) var hasWaitingUpdate: Bool = false
    var waitingMarkers: [Marker] = []
    var markersCheckedAt: MonotonicTime?
    /// The directory version whose calendar the next check of the markers waits for.
    var awaitedCalendar: DirectoryVersion?
    /// True if something has changed since `sendCredits` last ran.
    var mayOweCredits = true
    /// True if a tick found this shard at rest, and nothing has arrived or was applied since. Then the end of a loop
    /// iteration has nothing to do for this shard.
    var isQuiet = false
    /// The applied requests that void reserved payments, and wait for their cancellation. See `continueVoids`.
    var voids: [PendingCheck] = []
    /// Whether this leader has records of its own in flight, and when it last checked for overdue payments.
    var isEndingReservations = false
    var overdueCheckedAt = MonotonicTime(0)
    /// When this leadership began, or when the shard last went on after a stall. See `overduePayments`.
    private(set) var resumedAt: MonotonicTime
    var responseDelay = ResponseDelay()
    /// How long this leader's last applied entry took; at first, the empty entry of its term.
    private(set) var commitTime: MonotonicTime.Span
    /// Whether entries wait for full links, so that new payments are refused.
    var waitsForLinks = false
    /// The requests that wait for pages of sorted runs, by a number that rises with each of them.
    var awaitingPages: (next: UInt64, requests: [UInt64: PendingRequest]) = (0, [:])

    init(
        of replica: ClearingShard, _ context: NodeContext, _ links: Links, _ replicas: Replicas,
        _ router: CreditRouter
    ) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.router = router
        self.replica = replica
        group = replica.group
        ledger = replica.ledger
        sequence = ledger.sequence
        resumedAt = replica.group.leaderSince ?? context.now
        commitTime = context.now - resumedAt
        timeouts = TimeoutClock(ledger.lastLedgerTime, appliedAt: replica.appliedAt ?? context.now)
        outgoing = Array(repeating: OutgoingProgress(), count: ledger.shardCount + 1)
        incoming = Array(repeating: IncomingProgress(), count: ledger.shardCount + 1)
        forgetStaged()
        for source in 1..<incoming.count { incoming[source].inherited = incoming[source].staged.number }
        replica.rules.learning = (now, nil)
        learnRules(newest: replicas.newestDirectory.version)
        context.emit(.shardReady, of: shard, ["term": "\(group.raft.term)"])
    }

    var shard: ShardID { group.shard }
    /// False from the moment in which Raft has ended the leadership, until this object is dropped.
    var isReady: Bool { group.isReady }
    private var holdsNothing: Bool { proposed.isEmpty && closed.isEmpty && open.isEmpty }

    /// Whether nothing waits to be logged, sent or confirmed. O(shards).
    ///
    /// - Parameter newest: the newest windows that this node has heard of.
    func isAtRest(_ newest: WindowState) -> Bool {
        guard holdsNothing, !hasWaitingUpdate, waitingMarkers.isEmpty, !isBehind(newest) else { return false }
        let streams: [OutgoingCreditStream] = ledger.outgoing
        let (outgoing, incoming): ([OutgoingProgress], [IncomingProgress]) = (outgoing, incoming)
        return (1..<streams.count).allSatisfy { other in
            streams[other].confirmed.number == streams[other].last.number
                && outgoing[other].waitingConfirmation == nil && incoming[other].waiting.isEmpty
                && !incoming[other].owesConfirmation
        } && !ledger.hasOpenCredits && !ledger.hasClosableCredits
    }

    /// Whether the last entry of this leader names older windows than these, or has an older epoch or version. Then
    /// another entry is due, also without payments: each of these changes only when an entry is applied.
    func isBehind(_ newest: WindowState) -> Bool {
        sequence.windows.open < newest.open || sequence.windows.settled < newest.settled || owesVersion
            || ledger.epoch < group.term.epoch && proposed.isEmpty && closed.isEmpty
    }

    /// The version of the next entry. An earlier leader may have had a newer map than this node.
    var nextVersion: ClusterVersion { max(sequence.version, context.map.activeVersion) }
    var owesVersion: Bool { sequence.version < nextVersion }

    // MARK: Applied entries

    /// Returns the requests whose records are in an entry that was just applied, in the order of its decisions.
    func takeRequests(of applied: AppliedEntry) -> [PendingRequest] {
        let entry = applied.entry
        if applied.beginsEpoch { forgetStagedCredits() }
        isQuiet = false
        mayOweCredits = true
        noteAppliedBatches(of: entry, &incoming)
        responseDelay.applied(through: ledger.nextOrdinal, responded: ledger.respondedSample, now: now)
        guard let first = proposed.first?.index, first <= entry.index else { return [] }
        let (index, term, sealed) = proposed.removeFirst()
        guard index == entry.index, term == entry.term, sealed.records == replica.decisions.count else {
            preconditionFailure("proposal \(index) of \(shard) was replaced by another entry")
        }
        queuedRecords -= sealed.records
        proposedRecords -= sealed.records
        if now - sealed.closedAt > Self.grace + commitTime * 2 { resumedAt = now }
        commitTime = now - sealed.closedAt
        context.distributions.commitTime.add(commitTime)
        return sealed.requests
    }

    /// Notes which sources need a confirmation, because this entry has applied their batches.
    private func noteAppliedBatches(of entry: RaftEntry, _ incoming: inout [IncomingProgress]) {
        guard let header = EntryHeader.peek(entry.payload.bytes), header.sectionCount > 0 else { return }
        let streams: [IncomingCreditStream] = ledger.incoming
        for source in 1..<incoming.count {
            let number = streams[source].cursor.number
            if number > incoming[source].confirmedSeen {
                incoming[source].confirmedSeen = number
                incoming[source].owesConfirmation = true
            }
        }
    }

    // MARK: The end of the leadership

    /// Refuses every request that this leader holds. Entries that are already proposed may still be committed by the
    /// next leader. So the refusal of their requests says that the result is in doubt. The client then sends the same
    /// ids again.
    func refuseAll() {
        let inDoubt = exchange(&voids, with: []).map(\.request) + proposed.flatMap { $0.entry.requests }
        if !inDoubt.isEmpty { RareEvent.refusedInDoubt.happened() }
        for request in inDoubt { refuse(request, inDoubt: true) }
        proposed.removeAll()
        proposedRecords = 0
        refuseUnproposed()
        // A stalled disk may have ended this leadership, and then the pages do not come.
        for (_, request) in exchange(&awaitingPages.requests, with: [:]).sorted(by: { $0.key < $1.key }) {
            refuse(request, inDoubt: false)
        }
    }

    /// Refuses the requests that are not proposed to Raft yet, and forgets the sections that were prepared with them.
    func refuseUnproposed() {
        let unproposed = closed.flatMap { $0.entry.requests } + open.requests
        for request in unproposed { refuse(request, inDoubt: false) }
        for dropped in closed { timeouts.takeBack(dropped.entry.timeShift) }
        closed.removeAll()
        open = OpenEntry()
        queuedRecords = proposedRecords
        forgetStaged()
    }

    private func refuse(_ request: PendingRequest, inDoubt: Bool) {
        guard !request.reply.isNobody else { return }
        replica.dequeue(request)
        links.release(request)
        replicas.refuse(request.reply, shard: shard, .notLeader, inDoubt: inDoubt)
    }

    /// Resets the state of the credit streams and the stamps to what is applied and proposed.
    private func forgetStaged() {
        isQuiet = false
        isEndingReservations = false
        mayOweCredits = true
        sequence = EntrySequence(
            ledgerTime: sequence.ledgerTime, nextOrdinal: ledger.nextOrdinal + queuedRecords,
            windows: proposed.last?.entry.windows ?? ledger.windowState, horizon: sequence.horizon,
            version: proposed.isEmpty ? ledger.clusterVersion : sequence.version)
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
            incoming[source] = IncomingProgress(
                staged: applied, confirmedSeen: applied.number, owesConfirmation: applied.number.count > 0)
        }
        for destination in outgoing.indices { outgoing[destination] = OutgoingProgress() }
    }
}
