import SuanpanAudit
import SuanpanClearingModel
import SuanpanRaft
import SuanpanSettlement
import SuanpanWire

/// Checks every invariant of the simulated world. It checks changes after each iteration, and everything in intervals
/// and at the end.
///
/// ```
///  writes, syncs ──▶ LogFollower per node: what is durable ──▶ WrittenEntries: every entry ever written
///                                │                                    │
///  turns ──▶ GroupInspection ──▶ who committed first? ────────▶ ReferenceLog per shard ──▶ LiveReplay (audit's model)
///                                │                                    │                         │
///                        one file per invariant ◀─────────────────────┴─────────────────────────┤
///  clients ──▶ sent, answered, queried ─────────────────────────────────────────────────────────┘
/// ```
/// The world reports events in the order in which they happen. The checker changes nothing in the world.
package final class Checker {
    package let topology: ClusterTopology
    /// The first violation. After it nothing more is checked.
    package internal(set) var violation: Violation?
    /// Simulated time of the current event.
    package var now = MonotonicTime(0)

    let shards: [ShardID]
    /// The model. After a loss it is built again.
    var replay: LiveReplay
    let newReplay: () -> LiveReplay
    /// The committed data entries that are not lost, in the order of their commits.
    var commits: [(shard: ShardID, index: LogIndex)] = []
    /// The states of the model's directory, oldest first. See `beginDirectoryRead`.
    var directoryStates: [ReplayedDirectory] = []
    /// For each shard, the epoch of its last committed data entry.
    var begun: [Epoch]
    /// Where each shard's log ends in the backup, by the number of the disaster recovery that was given the backup.
    var offered: [UInt64: [LogEnd]] = [:]
    /// The epoch of the node that has sent the reply that is reported now.
    var replyEpoch = Epoch.last
    /// Called when committed entries of a clearing shard are lost.
    var hasGoneBack: (() -> Void)?
    /// Returns the books of the central bank, in a world with settlement.
    var centralBank: (() -> CentralBank?)?
    let arena = Arena()
    let collides: Bool
    /// These two have one element for each shard.
    var tables: [WrittenEntries]
    var references: [ReferenceLog]
    /// For each clearing shard, the latest ledger time in any entry that was written.
    var newestStamps: [WallTime]
    /// The reports of closed windows.
    var reports: ReportTable
    /// After a disaster recovery, the windows up to this one are right only together. Also without a loss, a credit
    /// that was not confirmed yet is taken back and booked again, perhaps in another window.
    var joinedThrough = WindowID.zero
    /// One element for each node.
    var tracks: [NodeTrack?]
    /// The tracks of replicas whose disks were taken away, with their last state.
    var former: [NodeTrack] = []
    /// The newest map that any node has used.
    var map: ClusterMap
    /// For each shard, the newest committed membership.
    var members: [Membership]
    /// For each shard, the memberships that may follow it, in the order in which they were written.
    var proposedMemberships: [[ProposedMembership]]
    var intervals = 0
    var isOver = false

    var electionSafety: ElectionSafety
    var electedByQuorum = ElectedByQuorum()
    var successorCanWin = SuccessorCanWin()
    var leaderAppendOnly = LeaderAppendOnly()
    var logMatching = LogMatching()
    var leaderCompleteness = LeaderCompleteness()
    var membershipAfterCommit = MembershipAfterCommit()
    var stateMachineSafety = StateMachineSafety()
    var committedOnQuorum = CommittedOnQuorum()
    var commitsOwnTerm = CommitsOwnTerm()
    var membershipSteps = MembershipSteps()
    var committedNeverChanges = CommittedNeverChanges()
    var indexOrder = IndexOrder()
    var nothingGoesBack = NothingGoesBack()
    var voteOnce = VoteOnce()
    var durableRecords = DurableRecords()
    var keptOverRestarts = KeptOverRestarts()
    var repairCompletes = RepairCompletes()
    var recoveryHasCause = RecoveryHasCause()
    var equalStates: EqualStates
    var ledgerModel = LedgerModel()
    var creditConservation = CreditConservation()
    var positionLimits = PositionLimits()
    var creditStreamOrder: CreditStreamOrder
    var acknowledgedOutcomes = AcknowledgedOutcomes()
    var refusalIsFinal = RefusalIsFinal()
    var servedDuringFaults = ServedDuringFaults()
    var majorityCommits: MajorityCommits
    var shortQueues = ShortQueues()
    var realTimeOrder: RealTimeOrder
    var timeoutsRun = TimeoutsRun()
    var boundedMemory = BoundedMemory()
    var notifiedPayments: NotifiedPayments
    var equalReports = EqualReports()
    var netPositions = NetPositions()
    var closedWindows = ClosedWindows()
    var prefundedOnly = PrefundedOnly()
    var settledOnce = SettledOnce()
    var moneyAtCentralBank = MoneyAtCentralBank()
    var recoveryMakesNoMoney = RecoveryMakesNoMoney()
    var products = ProductInvariants()
    var onlyPartiesLearn = OnlyPartiesLearn()
    var rightsAtAcceptance = RightsAtAcceptance()
    var identifiersStay = IdentifiersStay()
    var noLostUpdate = NoLostUpdate()
    var blocksHold = BlocksHold()
    var blocksComeLast = BlocksComeLast()
    var endsAreNotified = EndsAreNotified()
    var equalSortedRuns = EqualSortedRuns()
    var sortedRunsComplete = SortedRunsComplete()
    var keptEntries = KeptEntries()
    var mapConverges = MapConverges()
    var oneHistory: OneHistory
    var oldImagesWait = OldImagesWait()

    /// - Parameters:
    ///   - fingerprintMask: the same as in the cluster's `LedgerOptions`.
    ///   - closedDays: how many closed business days the cluster keeps, or fewer.
    ///   - limits: the same as in the cluster's `LedgerOptions`.
    package init(
        topology: ClusterTopology, fingerprintMask: UInt64 = .max, closedDays: Int = 0,
        limits: ProductLimits = ProductLimits()
    ) {
        self.topology = topology
        collides = fingerprintMask != .max
        shards = topology.placements.map(\.shard)
        let count = shards.count
        newReplay = { LiveReplay(topology: topology, fingerprintMask: fingerprintMask, limits: limits) }
        replay = newReplay()
        begun = Array(repeating: .zero, count: count)
        oneHistory = OneHistory(shards: count)
        tables = Array(repeating: WrittenEntries(), count: count)
        references = Array(repeating: ReferenceLog(), count: count)
        newestStamps = Array(repeating: .zero, count: count)
        reports = ReportTable(shards: topology.shardCount)
        tracks = Array(repeating: nil, count: Int(topology.nodes.map(\.id.rawValue).max() ?? 0) + 1)
        map = ClusterMap(topology, bootstrapID: 0)
        members = topology.placements.map { placement in
            Membership(voters: placement.nodes.map { ReplicaID(node: $0, incarnation: .first) })
        }
        proposedMemberships = Array(repeating: [], count: count)
        electionSafety = ElectionSafety(shards: count)
        equalStates = EqualStates(shards: count)
        creditStreamOrder = CreditStreamOrder(shards: count)
        majorityCommits = MajorityCommits(shards: count)
        realTimeOrder = RealTimeOrder(shards: count)
        notifiedPayments = NotifiedPayments(closedDays: closedDays)
    }

    package var coverage: Coverage {
        let invariants: [any Invariant] = [
            electionSafety, electedByQuorum, leaderAppendOnly, logMatching, leaderCompleteness, membershipAfterCommit,
            stateMachineSafety, committedOnQuorum, commitsOwnTerm, membershipSteps, committedNeverChanges, indexOrder,
            nothingGoesBack, voteOnce, durableRecords, keptOverRestarts, repairCompletes, recoveryHasCause, equalStates,
            ledgerModel, creditConservation, positionLimits, creditStreamOrder, acknowledgedOutcomes, refusalIsFinal,
            servedDuringFaults, majorityCommits, shortQueues,
            realTimeOrder, boundedMemory, notifiedPayments, equalReports, netPositions, closedWindows, prefundedOnly,
            settledOnce, moneyAtCentralBank, onlyPartiesLearn, rightsAtAcceptance, timeoutsRun, identifiersStay,
            blocksHold, blocksComeLast, endsAreNotified, equalSortedRuns, sortedRunsComplete, keptEntries, mapConverges,
            oneHistory,
            recoveryMakesNoMoney, noLostUpdate, successorCanWin, oldImagesWait,
        ]
        return Coverage(rows: (invariants + products.all).map { $0.coverage })
    }

    /// What the run has proved so far. After `finished` it is `unknown` if nothing was acknowledged, or if no replica
    /// was left that could know an acknowledged id.
    package var verdict: Verdict {
        if violation != nil { return .invalid }
        guard isOver else { return .valid }
        return acknowledgedOutcomes.tally.unknown > 0 || acknowledgedOutcomes.decided == 0 ? .unknown : .valid
    }

    func report<I: Invariant>(_ invariant: I.Type, _ details: String?) {
        guard let details, violation == nil else { return }
        violation = Violation(invariant: I.name, rule: I.rule, details: details)
    }

    func track(_ node: NodeID) -> NodeTrack? { Int(node.rawValue) < tracks.count ? tracks[Int(node.rawValue)] : nil }

    // MARK: Processes

    /// An engine was created and will now recover. After its disk was wiped, a node has a higher incarnation.
    package func started(_ replica: ReplicaID, engine: any EngineView, disk: any DiskView) {
        if track(replica.node)?.replica != replica { changedDisk(of: replica.node, to: replica) }
        let track = track(replica.node) ?? NodeTrack(replica, disk: disk, topology: topology)
        tracks[Int(replica.node.rawValue)] = track
        track.begin(engine)
        follow(engine.map, track)
    }

    /// A node uses this map from now on.
    func follow(_ map: ClusterMap, _ track: NodeTrack) {
        report(MapConverges.self, mapConverges.uses(map, track))
        report(OneHistory.self, oneHistory.entered(map, track))
        track.mapNumber = map.number
        if map.number >= self.map.number { self.map = map }
    }

    /// A node that does not run gets another disk: that of a replica that has run before, or an empty one.
    func changedDisk(of node: NodeID, to replica: ReplicaID?) {
        let position = Int(node.rawValue)
        while tracks.count <= position { tracks.append(nil) }
        if let known = tracks[position] { former.append(known) }
        tracks[position] = former.firstIndex { $0.replica == replica }.map { former.remove(at: $0) }
    }

    /// A node that does not run gets an old image of its disk. That is damage which nobody has to notice.
    func copiedBack(_ replica: ReplicaID, _ disk: any DiskView) {
        changedDisk(of: replica.node, to: nil)
        former.removeAll { $0.replica == replica }
        tracks[Int(replica.node.rawValue)] = NodeTrack(replica, disk: disk, topology: topology)
        damaged(replica.node)
        track(replica.node)?.rememberVotes()
        track(replica.node)?.hasSnapshots = true
    }

    /// Like `copiedBack`, but for a single node. What its disk has held and promised still counts.
    func copiedBackAlone(_ replica: ReplicaID, _ disk: any DiskView) {
        track(replica.node)?.noteHeld()
        guard let before = track(replica.node) else { return }
        copiedBack(replica, disk)
        track(replica.node)?.inherit(from: before)
    }

    /// All machines have slept, while their clocks kept running.
    func slept(microseconds: UInt64) {
        timeoutsRun.slept += Double(microseconds) / 1e6
        for case let track? in tracks { track.heardAt = [:] }
    }

    /// The process crashed or was killed. The operating system still has everything that it wrote.
    package func stopped(_ node: NodeID) { track(node)?.engine = nil }

    /// The power failed, and the simulated disk has lost what it loses then.
    package func powerLost(_ node: NodeID) {
        guard let track = track(node) else { return }
        track.engine = nil
        track.namedCheckpoints = []
        track.files.refresh()
        track.log.restart(from: track.files, isIntact: !track.isDamaged)
        track.rememberVotes()
    }

    /// The node's disk was damaged. Some rules do not apply to it until it is repaired (see Checker+Repair.swift).
    package func damaged(_ node: NodeID) {
        guard let track = track(node) else { return }
        track.isDamaged = true
        track.wasDamaged = true
        track.noteHeld()
        track.files.refresh()
        track.log.restart(from: track.files, isIntact: false)
    }
}
