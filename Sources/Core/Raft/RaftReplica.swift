import SuanpanClearingModel

/// One replica of one Raft group. Its inputs are method calls; it appends its effects to the caller's array. It does
/// nothing else: it uses no clock, socket, disk or random source. The same calls always give the same effects.
///
///                 step(message)   tick(now)   propose   read   transferLeadership   peerLost
///                       |             |          |        |            |               |
///                       v             v          v        v            v               v
///     +---------------------------------------------------------------------------------------------+
///     | RaftReplica                                                                                 |
///     |   Election     follower -> preCandidate -> candidate -> leader                              |
///     |   Replication  RaftLog (terms, newest entries), FollowerProgress for each peer (leader only)|
///     |   Durability   requested and completed writes; votes that wait for the disk                 |
///     |   Membership   the newest one in the log is in force                                        |
///     |   Reads        one round of heartbeats at a time                                            |
///     |   Recovering   no votes while a disk may have lost promises                                 |
///     |   Clocks       the leader's clock compared with its voters' clocks                          |
///     +---------------------------------------------------------------------------------------------+
///          |                    |                   |                  |                 ^
///          v                    v                   v                  v                 |
///     persist...            send(message)      committed(index)   readReady ...     persisted(through:)
///     to the log, in order  at once            to apply           to the reader     from the log
///
/// Who waits for the disk:
/// - A granted vote leaves when it is durable. A candidate requests votes when its own vote is durable.
/// - A follower acknowledges entries when they are durable, and so is its hard state: the term in which it received
///   them, and the end of its recovery.
/// - A leader sends entries at once. It counts itself for a commit when the entries are durable on its own disk.
/// - Heartbeats never wait.
package struct RaftReplica: Sendable {
    package let group: ShardID
    package let me: ReplicaID

    // What the caller tells this replica about its node and its peers. All of it affects only timing, never safety.
    /// The node that should lead whenever possible. Its election timeout is the shortest.
    package var preferred: NodeID?
    /// Whether another replica would make a better leader. This one then lets the others campaign first.
    package var defers = false
    /// For the replicas with which this one can exchange messages; see RaftReplica+Pace.swift.
    package var paces: [PeerPace] = []
    /// Age of the node's oldest write that is not synced yet.
    package var syncAge = MonotonicTime.Span.zero
    /// Whether that write has waited far longer than the latest ones did.
    package var hasStalledDisk = false
    /// Until this time the replica suspects no peer of failure, because their messages may still be unread.
    package var suspectAfter: MonotonicTime

    // The Raft paper calls this "state on all servers".
    package internal(set) var role = RaftRole.follower
    package internal(set) var term: Term
    var vote: ReplicaID?
    /// The leader of `term`, if this replica knows it.
    package internal(set) var leader: ReplicaID?
    /// Why this replica has last begun a campaign, or lost its leadership.
    package internal(set) var cause = RoleCause.electionTimeout
    package internal(set) var commit: LogIndex
    var log: RaftLog
    var memberships: MembershipHistory
    var applied: LogIndex

    // Disk
    var durability: Durability
    /// Term, vote or `Fence.noVote` has changed, and the write is not requested yet.
    var hardStateChanged = false
    /// The write that makes the current term, vote and `Fence.noVote` durable.
    var hardStateSequence = PersistSequence.zero
    var savedCommit: LogIndex
    var commitSavedAt: MonotonicTime
    /// Granted votes that leave when the vote is durable.
    var votesWaitingForDisk: [RaftMessage] = []
    /// The log on disk has old entries from here on. They must be removed before the next entry is written.
    var staleTailFrom: LogIndex?

    // Time
    var random: SeededRandom
    /// The latest time that an input contained.
    var now: MonotonicTime
    var wall = WallTime.zero
    var electionDeadline: MonotonicTime
    /// When this replica last heard from a leader, or last led itself. It stays when the leader is lost.
    package internal(set) var leaderHeardAt: MonotonicTime?
    /// Number of short election rounds that are left after the leader's connection ended.
    var quickRounds = 0
    /// The last pre-vote that this replica has refused because it still heard the leader.
    var refusedPreVote: (message: RaftMessage, candidacy: RaftMessage.Candidacy, at: MonotonicTime)?
    /// Since it last knew a leader, this replica has refused a candidate whose log is older. See `mayCampaign`.
    var hasRefusedOlderLog = false
    /// Since it last knew a leader, this replica has taken part in an election. See `awaitsSlowElection`.
    var isElecting = false
    /// When that election has last waited for a slow sync.
    var awaitedSyncAt: MonotonicTime?
    /// When this replica has last granted a pre-vote to each of the others.
    var preVoteGrantedAt: [ReplicaID: MonotonicTime] = [:]

    // Trust
    package internal(set) var fence: Fence {
        didSet { if fence.contains(.noVote) != oldValue.contains(.noVote) { hardStateChanged = true } }
    }
    package internal(set) var holeIndex: LogIndex?
    /// Entries in holes. Log replay guessed their terms, so nothing may depend on them (see RaftReplica+Holes.swift).
    var guessed: [Range<LogIndex>]
    /// The recovery nonce of this boot, used while `fence` contains `.noVote`.
    var nonce: RaftMessage.RecoveryNonce
    /// Whether the disk was new at this start; see RaftReplica+Bootstrap.swift.
    let isOnNewDisk: Bool
    var bootstrap: GroupBootstrap
    package internal(set) var halted: HaltReason?
    /// The last epoch at whose start the group had lost its quorum; see RaftReplica+UnsafeRecovery.swift.
    var lostIn = Epoch.zero
    /// The newest known incarnation of every node.
    var incarnations: [ReplicaID] = []

    // Follower
    /// Up to here the log agrees with the leader's log in this term.
    var matched: LogIndex
    var lastAcknowledged = LogIndex.zero
    var leaderSequence: UInt64 = 0

    // Candidate
    var granted: [ReplicaID] = []
    var refused: [ReplicaID] = []
    /// The candidate's own vote is durable, and it has requested the other votes.
    var hasRequestedVotes = false
    /// The voters that have been out of reach since the candidate's last request to them.
    var unreached: [ReplicaID] = []

    // Leader
    var followers: [FollowerProgress] = []
    var sequence: UInt64 = 0
    var firstIndexOfTerm = LogIndex.zero
    var leaderSince: MonotonicTime
    var heartbeatDue: MonotonicTime
    /// The commit index in the last heartbeat.
    var broadcastCommitIndex = LogIndex.zero
    var transfer: Transfer?
    var reads = ReadRounds()
    var clock = LeaderClock.unknown
    /// Both clocks at the last input that contained them. Used while this replica leads.
    var clockSeen: (at: MonotonicTime, wall: WallTime)

    private var announced: (leads: Bool, term: Term, leader: ReplicaID?)

    /// Starts a replica with the state that its node's log recovered.
    /// - Parameter seed: for the election timeouts. Use another seed for every replica and every start.
    package init(
        group: ShardID, me: ReplicaID, recovered: RecoveredState, preferred: NodeID?, seed: UInt64, now: MonotonicTime
    ) {
        let start = recovered.snapshotIndex
        precondition(recovered.lastIndex >= start, "a recovered log ends before its snapshot")
        self.group = group
        self.me = me
        self.preferred = preferred
        // A snapshot of another leader may have replaced the log, while the truncation did not reach the disk.
        let atStart = recovered.termSpans.last { $0.firstIndex <= start }?.term
        let differs = atStart != nil && atStart != recovered.snapshotTerm
        let replaced = start > .zero && recovered.lastIndex > start && differs
        let end = replaced ? start : recovered.lastIndex
        log = RaftLog(
            startIndex: start, startTerm: recovered.snapshotTerm, spans: replaced ? [] : recovered.termSpans,
            lastIndex: end)
        staleTailFrom = replaced ? start.next : nil
        memberships = MembershipHistory(
            base: recovered.membership, at: start,
            changes: recovered.configurationEntries.filter { $0.0 > start && !replaced })
        var fence = recovered.hardState.isRecovering ? recovered.fence.union(.noVote) : recovered.fence
        holeIndex = recovered.fence.contains(.noCampaign) ? recovered.holeIndex : nil
        if let holeIndex { precondition(holeIndex > start, "a hole must be after the snapshot") }
        guessed = recovered.guessed.filter { $0.lowerBound > start && $0.upperBound <= end }

        term = max(recovered.hardState.term, log.lastTerm)
        vote = recovered.hardState.vote
        if term > recovered.hardState.term {
            // A term is always durable before its entries. So the hard state was lost.
            vote = nil
            fence.insert(.noVote)
        }
        self.fence = fence
        hardStateChanged = fence.contains(.noVote) != recovered.hardState.isRecovering
        // Nonces must not depend on the random numbers for timeouts.
        var nonces = SeededRandom(seed: ~seed)
        nonce = RaftMessage.RecoveryNonce(rawValue: nonces.next())
        isOnNewDisk = fence.contains(.noVote) && recovered.hardState.term == .zero && log.lastIndex == .zero
        bootstrap = GroupBootstrap(now: now)
        let readable = min(log.lastIndex, holeIndex?.previous ?? log.lastIndex)
        commit = max(start, min(recovered.hardState.commit, readable))
        savedCommit = commit
        applied = start
        matched = commit
        durability = Durability(index: log.lastIndex)

        self.now = now
        random = SeededRandom(seed: seed)
        suspectAfter = now
        electionDeadline = now
        commitSavedAt = now
        leaderSince = now
        heartbeatDue = now
        clockSeen = (now, .zero)
        announced = (false, term, nil)
        for replica in memberships.current.voters + memberships.current.learners { _ = noteIncarnation(replica) }
        _ = noteIncarnation(me)
        resetElectionDeadline()
        // The processes of a cluster start at different moments, so the others give the preferred leader more time.
        if preferred != nil, preferred != me.node {
            electionDeadline = electionDeadline + Limits.electionTimeoutMinimum
        }
    }

    // MARK: - Inputs of every role

    /// Lets time pass. Call it every 5 to 10 ms, and never later because a disk is slow.
    package mutating func tick(now: MonotonicTime, wall: WallTime, _ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        observe(now, wall)
        watchOwnClock()
        if role == .leader {
            tickLeader(&effects)
        } else {
            sendBootstrap(&effects)
            tickElection(&effects)
        }
        finish(&effects)
        saveCommit(&effects)
    }

    /// Handles a message of another replica. Messages may arrive in any order and more than once.
    package mutating func step(
        _ message: RaftMessage, now: MonotonicTime, wall: WallTime, _ effects: inout [RaftEffect]
    ) {
        guard halted == nil, message.group == group, message.to == me, message.from.node != me.node else { return }
        guard noteIncarnation(message.from) else { return }
        observe(now, wall)
        watchOwnClock()
        switch message.body {
        // These messages contain no term. A replica that adopts a term would no longer be new.
        case .newDisk(let start, let all): handleNewDisk(message.from, start, all: all, &effects)
        case .allDisksNew(let start): handleAllDisksNew(start)
        default: if adoptTerm(of: message, &effects) { handle(message, &effects) }
        }
        finish(&effects)
    }

    private mutating func handle(_ message: RaftMessage, _ effects: inout [RaftEffect]) {
        switch message.body {
        case .preVote(let candidacy): handlePreVote(message, candidacy, &effects)
        case .preVoteReply(let granted):
            // A refusal decides nothing: the replica may grant the pre-vote as soon as it misses the leader too.
            if granted, message.term == term.next, role == .preCandidate { count(message.from, true, &effects) }
        case .vote(let candidacy): handleVote(message, candidacy, &effects)
        case .voteReply(let granted):
            if role == .candidate, hasRequestedVotes { count(message.from, granted, &effects) }
        case .append(let append): handleAppend(message.from, append, &effects)
        case .heartbeat(let heartbeat): handleHeartbeat(message.from, heartbeat, &effects)
        case .appendReply(let match, let report):
            handleReply(message.from, match: match, report, wall: nil, &effects)
        case .heartbeatReply(let match, let wall, let report):
            handleReply(message.from, match: match, report, wall: wall, &effects)
        case .appendReject(let reject, let report): handleReject(message.from, reject, report, &effects)
        case .timeoutNow: handleTimeoutNow(&effects)
        case .newDisk, .allDisksNew: break
        }
    }

    /// All writes up to `sequence` are durable. Releases everything that waited for them.
    package mutating func persisted(
        through sequence: PersistSequence, now: MonotonicTime, _ effects: inout [RaftEffect]
    ) {
        durability.complete(through: sequence)
        guard halted == nil else { return }
        observe(now, wall)
        if hardStateIsDurable {
            if !votesWaitingForDisk.isEmpty { awaitNextStep() }
            for message in votesWaitingForDisk { effects.append(.send(message)) }
            votesWaitingForDisk.removeAll()
            if role == .candidate, !hasRequestedVotes { requestVotes(&effects) }
        }
        if role == .leader { advanceCommit(&effects) } else { acknowledgeDurable(&effects) }
        finish(&effects)
    }

    /// Entries up to `index` are applied, so they may leave memory.
    package mutating func applied(through index: LogIndex) {
        precondition(index <= commit, "an entry was applied before it was committed")
        applied = max(applied, index)
        trimCache()
    }

    // MARK: - Shared by the roles

    /// Whether a restart would find the present term, vote and `Fence.noVote`.
    package var hardStateIsDurable: Bool { !hardStateChanged && durability.completed >= hardStateSequence }

    mutating func observe(_ now: MonotonicTime, _ wall: WallTime) {
        self.wall = wall
        self.now = max(self.now, now)
    }

    /// Remembers the newest incarnation of a node. Returns false if `replica` is an older one, which must be ignored.
    mutating func noteIncarnation(_ replica: ReplicaID) -> Bool {
        if let position = incarnations.firstIndex(where: { $0.node == replica.node }) {
            if incarnations[position].incarnation > replica.incarnation { return false }
            incarnations[position] = replica
        } else {
            guard incarnations.count < Limits.maximumNodeIDs else { return false }
            incarnations.append(replica)
        }
        return true
    }

    mutating func randomSpan(upTo limit: MonotonicTime.Span) -> MonotonicTime.Span {
        MonotonicTime.Span(nanoseconds: random.below(limit.nanoseconds + 1))
    }

    /// Changes nothing. It is `mutating` only to avoid a copy of the whole replica.
    mutating func send(_ body: RaftMessage.Body, to: ReplicaID, term: Term? = nil, _ effects: inout [RaftEffect]) {
        effects.append(.send(RaftMessage(group: group, from: me, to: to, term: term ?? self.term, body: body)))
    }

    /// Requests the write of the hard state if it has changed. Comes before any entry of the same term.
    mutating func persistHardState(_ effects: inout [RaftEffect]) {
        guard hardStateChanged else { return }
        hardStateChanged = false
        hardStateSequence = durability.request()
        savedCommit = commit
        commitSavedAt = now
        effects.append(.persistHardState(hardState, hardStateSequence))
    }

    /// Saves the commit index once a second while it moves. It is only a hint, so nothing waits for this write.
    private mutating func saveCommit(_ effects: inout [RaftEffect]) {
        if commit > savedCommit, now - commitSavedAt >= .seconds(1) { rewriteHardState(&effects) }
    }

    /// Writes the hard state although nothing waits for it. The caller can measure an idle disk with that write.
    package mutating func rewriteHardState(_ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        savedCommit = commit
        commitSavedAt = now
        effects.append(.persistHardState(hardState, durability.request()))
    }

    mutating func announce(_ effects: inout [RaftEffect]) {
        let current = (leads: role == .leader, term: term, leader: leader)
        guard current != announced else { return }
        announced = current
        effects.append(current.leads ? .becameLeader(term) : .becameFollower(term, leader: leader))
    }

    mutating func finish(_ effects: inout [RaftEffect]) {
        persistHardState(&effects)
        announce(&effects)
    }

    /// The replica takes no part any more, and its log stays as it is.
    package mutating func halt(_ reason: HaltReason, _ effects: inout [RaftEffect]) {
        guard halted == nil else { return }
        cause = .damage
        if role == .leader || leader != nil { becomeFollower(term: term, leader: nil, &effects) }
        halted = reason
        effects.append(.halted(reason))
    }
}
