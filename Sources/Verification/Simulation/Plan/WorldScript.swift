/// A race that drawn faults hit too rarely. A script waits for each event, and then causes the next fault. So it
/// reaches its race with any seed. The usual liveness phase follows it.
package enum WorldScript: String, CaseIterable, Sendable {
    /// A leader crashes while only its own log has its removal. Nobody else can win the next election.
    case leaderRemovesItself
    /// A learner with a slow disk replaces a dead voter, and restarts at its promotion. The shard needs its vote.
    case promotedLearnerRestarts
    /// A learner's promotion reaches only the leader's disk. The next leader reaches only the learner, and dies.
    /// In some worlds it loses its disk too, or the learner is a replica that was removed before.
    case learnerHasNewestLog
    /// A removed replica is added again, under a leader that remembers what it had acknowledged.
    case replicaReturnsAtOnce
    /// A leader returns after two elections, with more uncommitted entries than its successors have written.
    case staleLeaderReturns
    /// A new leader finds a move to make before it has committed anything.
    case leaderInheritsMove
    /// A shard loses a voter while another replica moves between two nodes of one machine.
    case moveWithinMachine
    /// A replica moves to a slow disk after the log was compacted. Its snapshot arrives long before its sorted runs.
    case moveAfterCompaction
    /// An entry in the newest segment is damaged. The replica restarts before and after the repair.
    case repairedReplicaRestarts
    /// A leader loses its log, and keeps a checkpoint of the present term.
    case onlyCheckpointsRemain
    /// The only segment of a lone replica is emptied. The node starts twice without it, and then gets its files back.
    case onlyLogIsEmptied
    /// The leader dies, and the only other replica with its last entries starts on an old image of its disk.
    case oldImageMeetsLaggard
    /// The only node of a cluster loses its power under large writes, and crashes again soon after its starts.
    case loneNodeTearsWrites
    /// The only replica of a shard is down for hours, while the directory works. Nobody confirms the date.
    case shardReturnsBesideDirectory
    /// One backup is restored twice: in a rehearsal, and after a disaster. A disk of the rehearsal meets the backup's
    /// process, the real restore, and the restored nodes.
    case rehearsalLeavesDisk
    /// The sorted runs of a leader vanish while it uses them.
    case leaderLosesRuns
    /// A replica without sorted runs wins an election.
    case replicaWithoutRunsLeads
    /// Credits of a window reach a shard before the news that the window is open.
    case creditsOvertakeCutOff
    /// A reservation keeps yesterday open while today is settled and closed.
    case daysCloseOutOfOrder
    /// A shard loses withdrawals that were paid out. It has all its voters again before the agent can reach it.
    /// In most worlds, it also loses payments that had covered a withdrawal.
    case withdrawalsAreLost
    /// A second loss leaves only a replica that has its snapshot, but not yet its sorted runs and old entries.
    case survivorLacksRuns
    /// The only survivor has a damaged entry that no checkpoint covers.
    case holeEndsLog
    /// The same, but the backup has this entry. It lacks the survivor's last ones.
    case backupFillsHole
    /// A shard loses its only disk. The others go on without it, until a second recovery takes it from the backup.
    case shardStaysDown
}

extension WorldParameters {
    package init(seed: UInt64, script: WorldScript) {
        self.init(seed: seed)
        self.script = script
        faultGroups = []
        mayLoseNodes = false
        seconds = 1
        shards = 1
        rate = 100
        switch script {
        case .leaderRemovesItself:
            nodes = 1
            replicas = 1
            spares = 1
        case .onlyLogIsEmptied:
            nodes = 1
            replicas = 1
            segmentBytes = 8 << 20
            checkpointBytes = 8 << 20
        case .loneNodeTearsWrites:
            nodes = 1
            replicas = 1
            rate = 400
        case .shardReturnsBesideDirectory:
            shards = 2
            replicas = 1
        case .staleLeaderReturns, .oldImageMeetsLaggard: break
        case .moveWithinMachine:
            spares = 2
            machineNames = ["m1", "m2", "m3", "m1", "m3"]
        case .rehearsalLeavesDisk: hasBackup = true
        case .leaderInheritsMove, .promotedLearnerRestarts, .learnerHasNewestLog: spares = 1
        case .holeEndsLog, .backupFillsHole:
            shards = 2
            segmentBytes = 8 << 20
            checkpointBytes = 8 << 20
            hasSubscriber = true
            hasBackup = script == .backupFillsHole
        case .shardStaysDown:
            shards = 2
            replicas = 1
            hasBackup = true
        case .moveAfterCompaction, .survivorLacksRuns:
            spares = script == .moveAfterCompaction ? 1 : 0
            hasSubscriber = script == .survivorLacksRuns
            segmentBytes = 256 << 10
            checkpointBytes = 4 << 10
            runRecords = 16
            retainedClosedDays = 0
            hasSettlement = true
            schedule = 1
        case .repairedReplicaRestarts: segmentBytes = 2 << 20
        case .onlyCheckpointsRemain, .leaderLosesRuns, .replicaWithoutRunsLeads:
            checkpointBytes = 4 << 10
            runRecords = 32
            horizonDelay = .milliseconds(0)
        case .creditsOvertakeCutOff:
            shards = 2
            replicas = 1
            syncLatency = 100
            tick = 10_000
            hasSettlement = true
            cutOffPace = 1
        case .daysCloseOutOfOrder:
            // At 01:00, yesterday is still open.
            startSecond = 3_600
            retainedClosedDays = 0
            poorParticipants = 0
            hasSettlement = true
            schedule = 1
        case .withdrawalsAreLost:
            hasSettlement = true
            schedule = 1
        case .replicaReturnsAtOnce:
            shards = 3
            spares = 1
        }
        sites = (1...machines).map { (city: "city-0", dataCentre: machineNames.isEmpty ? "dc-\($0)" : "dc-0") }
    }
}
