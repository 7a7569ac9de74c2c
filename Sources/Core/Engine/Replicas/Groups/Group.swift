import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// One group on this node: its Raft replica and its state machine, and how much of the log is applied.
///
/// ```
///   requests ──▶ open entry ──▶ raft.propose ──▶ own log, followers ──▶ committed ──▶ apply ──▶ decisions ──▶ replies
/// ```
final class Group {
    /// Both cases are classes, so a value is one word, and reading it copies no state.
    enum StateMachine {
        case clearing(ClearingShard)
        case directory(DirectoryShard)
    }

    let shard: ShardID
    /// The nodes on which the map wants the replicas, the preferred leader first.
    private(set) var wanted: [NodeID]
    var raft: RaftReplica
    /// Copies from `raft` that every step reads. Swift checks each access to `raft` at run time, but none to these.
    /// Only calls that return effects change them, and those go through `callRaft`.
    private var role: RaftRole
    private(set) var term: Term
    /// True if this replica has no state to which it could apply the log. Its checkpoints are damaged, and it waits for
    /// a snapshot.
    private(set) var lacksState: Bool
    let machine: StateMachine
    /// The last applied entry, and the membership after it. The next checkpoint describes this position.
    private(set) var head: SnapshotHead
    var commit: LogIndex
    /// The newest write that is durable, until `raft` is notified of it.
    var persisted: PersistSequence?
    /// True while the log reads committed entries from disk that are no longer in memory.
    var isReading = false
    /// `readFailedAt`: when the last such read failed, until the read is repeated. `stuckSince`: since when this
    /// replica has been unable to apply entries because of failed reads.
    var readFailedAt: MonotonicTime?
    var stuckSince: MonotonicTime?
    /// See `Decisions.quorumRoundTrip`. Only a leader measures it.
    var quorumRoundTrip: UInt16 = 0
    /// The term in which this replica leads and has applied the first entry of that term. Before that, the replica's
    /// state may be older than the newest committed state.
    var readyTerm: Term?
    /// How long the shard had no ready leader before that; see `Engine.failoverTime`.
    private(set) var failoverTime: MonotonicTime.Span?
    var postponed = PostponedRefusals()
    /// When this replica became the leader.
    var leaderSince: MonotonicTime?
    /// Since when this replica has neither led nor heard a leader, as `LeaderWatch` has seen it once a second.
    var leaderlessSince: MonotonicTime?
    var catchUp = CatchUp()
    /// As of the last heartbeat. This and the next five belong to `Placement.rankLeaders`.
    var standing = Standing(Handicaps(.behind, .probation))
    var probationEndsAt = MonotonicTime(0)
    var trialEndsAt = MonotonicTime(0)
    /// Since when this leader's quorum has not been quick.
    var slowSince: MonotonicTime?
    /// When this replica has last tried to hand its leadership over, and with which handicaps.
    var lastTransfer = (at: MonotonicTime(0), handicaps: Handicaps())
    /// The last transfer of leadership that this replica has begun, for the node's status.
    var handOver: NodeStatus.HandOver?
    /// Since the last heartbeat.
    var appliedBytes = 0
    /// An entry of this replica's log that a peer has applied too. So this entry and all entries before it are
    /// committed, even if `commit` is lower.
    var confirmed: (index: LogIndex, term: Term)?
    /// The start of the first hole in the log, and the peers that do not have the missing entries.
    var missedBy: (hole: LogIndex, nodes: [NodeID]) = (.zero, [])
    /// Where the log says that it starts after the newest snapshot. The record may not be durable yet.
    var logBegins = LogSequence.zero
    /// The state hashes of the latest checkpoints, newest last.
    var stateHashes: [StateHash] = []
    var comparison = Comparison(after: .blank)
    /// Whether the next entry belongs to another history than the applied ones.
    var isSpliced: Bool = false
    /// A checkpoint that must not be written before the own log is durable up to its index.
    var waitingCheckpoint: (head: SnapshotHead, content: CheckpointContent)?
    /// True while a checkpoint or an installed snapshot is being written.
    var isCheckpointing = false
    /// The log segment that was active when the newest checkpoint was taken.
    var checkpointSegment: UInt64 = 0
    /// The day of the last checkpoint, or of the replica's start.
    var checkpointDay = BusinessDay(rawValue: 0)
    /// The date that an operator has confirmed; see `awaitsDate`.
    var confirmedDate: BusinessDay?
    /// How far the backup has this log, as far as it has said so while the group `awaitsDate`.
    var backupEnd: (index: LogIndex, ledgerTime: WallTime) = (.zero, .zero)

    init(wanted: [NodeID], raft: RaftReplica, head: SnapshotHead, ledger: GroupLedger, runs: SortedRunStore) {
        shard = raft.group
        self.wanted = wanted
        self.raft = raft
        (role, term, lacksState) = (raft.role, raft.term, raft.lacksState)
        self.head = head
        commit = max(head.index, raft.commit)
        switch ledger {
        case .clearing(let ledger): machine = .clearing(ClearingShard(ledger: ledger, runs: runs))
        case .directory(let ledger): machine = .directory(DirectoryShard(ledger: ledger))
        }
        switch machine {
        case .clearing(let shard): shard.owner = self
        case .directory(let directory): directory.owner = self
        }
        comparison = Comparison(after: runningHash)
    }

    /// Also serves to read `raft` in place: a getter that is called on the property would copy the whole replica.
    @inline(__always)
    func callRaft<Result>(_ call: (inout RaftReplica) -> Result) -> Result {
        func callAndCopy(_ raft: inout RaftReplica) -> Result {
            defer { (role, term, lacksState) = (raft.role, raft.term, raft.lacksState) }
            return call(&raft)
        }
        return callAndCopy(&raft)
    }

    /// Whether the copies from `raft` are current. Simulated worlds check it after every step.
    var mirrorsRaft: Bool { role == raft.role && term == raft.term && lacksState == raft.lacksState }

    /// Every entry up to here has been applied.
    var applied: LogIndex { head.index }

    /// The shard's payments; `nil` for the directory.
    var clearing: ClearingShard? { if case .clearing(let shard) = machine { shard } else { nil } }

    var ledger: any ReplicatedLedger {
        switch machine {
        case .clearing(let shard): shard.ledger
        case .directory(let directory): directory.ledger
        }
    }

    /// O(state).
    var stateHash: StateHash { StateHash(shard: shard, index: applied, chain: head.chain, hash: ledger.stateHash) }
    /// O(1). The directory has only the chain.
    private var runningHash: StateHash {
        StateHash(shard: shard, index: applied, chain: head.chain, hash: clearing?.ledger.runningHash ?? 0)
    }

    var isLeader: Bool { if case .leader = role { true } else { false } }
    /// The replica's role, as shown in the status.
    var part: GroupStatus.Part {
        switch raft.role {
        case .leader: .leader
        case .candidate, .preCandidate: .candidate
        case .follower: raft.membership.isVoter(raft.me) ? .follower : .learner
        }
    }

    /// The nodes whose logs may have entries that this log lacks. These are the members of the group. If damage hides
    /// the entries that name the members, these are the nodes in the map.
    var memberNodes: [NodeID] {
        let members = raft.membership.members
        return members.isEmpty ? wanted : members.map(\.node)
    }

    /// What the replica on a connected peer has said in its last heartbeat.
    func summary(on node: NodeID) -> HistorySummary? { comparison.others.first { $0.node == node }?.summary }

    var isReady: Bool { isLeader && readyTerm == term }

    /// Whether the replica is neither wanted nor a member. It waits for a leader's `Removal`.
    var isLeftOver: Bool { !wanted.contains(raft.me.node) && !raft.membership.contains(raft.me) && !isLeader }

    func follow(_ nodes: [NodeID]) {
        guard nodes != wanted else { return }
        wanted = nodes
        raft.preferred = nodes.first
    }

    /// Whether the header of the next entry fits the ledger. One of another history usually does not.
    func isContinued(by entry: RaftEntry) throws(VersionError) -> Bool {
        guard case .data = entry.kind else { return true }
        let header: EntryHeader
        do throws(EntryError) { header = try EntryHeader.parse(entry.payload.bytes) } catch {
            guard case .otherVersion(let version) = error else { return true }
            throw VersionError(version, of: "entry \(entry.index) of shard \(shard)")
        }
        guard let ledger = clearing?.ledger else {
            return header.ledgerTime > lastLedgerTime && header.version >= self.ledger.clusterVersion
        }
        return header.ledgerTime > ledger.lastLedgerTime && header.firstOrdinal == ledger.nextOrdinal
            && header.horizon >= ledger.horizon && header.windows.open >= ledger.windowState.open
            && header.windows.settled >= ledger.windowState.settled && header.version >= ledger.clusterVersion
    }

    func apply(_ entry: RaftEntry, in context: NodeContext) -> AppliedEntry {
        precondition(entry.index == applied.next, "apply out of order: \(entry.index) after \(applied) in \(shard)")
        var result = AppliedEntry(entry: entry)
        switch entry.kind {
        case .data:
            switch machine {
            case .clearing(let shard):
                result.beginsEpoch = entry.term.epoch > shard.ledger.epoch
                shard.apply(entry, in: context)
            case .directory(let directory): directory.apply(entry, in: context)
            }
        case .configuration:
            guard let membership = try? Membership(decoding: entry.payload) else {
                preconditionFailure("an unreadable membership was committed at \(entry.index) of \(shard)")
            }
            head.membership = membership
        case .noop: break
        }
        (head.index, head.term, head.chain) = (entry.index, entry.term, SnapshotHead.chain(head.chain, with: entry))
        appliedBytes += entry.payload.count
        comparison.reach(runningHash)
        stuckSince = nil
        raft.applied(through: entry.index)
        if isLeader, readyTerm != term, entry.term == term {
            result.makesReady = true
            readyTerm = term
            failoverTime = raft.leaderHeardAt.map { context.now - $0 }
            if let failoverTime { context.distributions.failoverTime.add(failoverTime) }
        }
        return result
    }

    /// Runs for every entry, so it does without the existential `ledger`.
    var isCheckpointDue: Bool {
        switch machine {
        case .clearing(let shard): shard.ledger.checkpointDue || shard.hasLongReplay
        case .directory(let directory): directory.ledger.checkpointDue
        }
    }

    /// Lets `apply` read the next entry again, if it is still needed.
    func retryApply() {
        isReading = false
        readFailedAt = nil
    }

    // MARK: Checkpoints and snapshots

    /// A snapshot is durable on this node. Its ledger replaces the current ledger.
    func install(_ ledger: GroupLedger, _ snapshot: SnapshotHead) {
        precondition(!isLeader, "a leader takes no snapshot")
        precondition(snapshot.index > applied, "a snapshot behind what is applied")
        switch (machine, ledger) {
        case (.clearing(let shard), .clearing(let ledger)): shard.install(ledger)
        case (.directory(let directory), .directory(let ledger)): directory.install(ledger)
        default: preconditionFailure("a snapshot of another kind of group")
        }
        head = snapshot
        comparison.reach(runningHash)
        commit = max(commit, applied)
        retryApply()
        stuckSince = nil
        stateHashes = []
    }
}

extension RaftReplica {
    /// From another module, `Fence.contains` is a call through a protocol witness.
    fileprivate var lacksState: Bool { fence.rawValue & Fence.noState.rawValue != 0 }
}

/// The state that a group replicates.
enum GroupLedger {
    case clearing(ShardLedger)
    case directory(DirectoryLedger)

    var clusterVersion: ClusterVersion {
        switch self {
        case .clearing(let ledger): ledger.clusterVersion
        case .directory(let ledger): ledger.clusterVersion
        }
    }
}

/// What the ledgers of payments and of the directory have in common.
protocol ReplicatedLedger {
    var clusterVersion: ClusterVersion { get }
    /// The directory version that the ledger has applied completely.
    var directoryVersion: DirectoryVersion { get }
    var windowState: WindowState { get }
    /// The last epoch that the ledger has begun.
    var epoch: Epoch { get }
    var calendar: ClearingCalendar { get }
    var hashKey: SipHash { get }
    var stateHash: UInt64 { get }
    var tableFills: [TableFill] { get }
    func encodeCheckpoint() -> CheckpointContent
}

extension ShardLedger: ReplicatedLedger {}

extension DirectoryLedger: ReplicatedLedger {
    var directoryVersion: DirectoryVersion { version }
    var windowState: WindowState { windows }
}
