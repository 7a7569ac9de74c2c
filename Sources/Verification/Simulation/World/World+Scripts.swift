import SuanpanBackup
import SuanpanClearingModel
import SuanpanRaft

/// The steps of each `WorldScript`.
extension World {
    struct MissedEvent: Error { let event: String }

    /// The shard that the scripts aim at.
    private var shard: ShardID { ShardID(1) }

    func play(_ script: WorldScript) {
        // The operators and the settlement agent cause no faults of their own.
        simulatedOperator.isChanging = false
        clients.last?.agent?.beginLiveness()
        do throws(MissedEvent) {
            try waitForDecisions(50)
            switch script {
            case .leaderRemovesItself: try crashLeavingLeader()
            case .promotedLearnerRestarts: try restartPromotedLearner()
            case .learnerHasNewestLog: try leaveNewestLogToLearner()
            case .daysCloseOutOfOrder: try closeDaysOutOfOrder()
            case .withdrawalsAreLost: try loseWithdrawals()
            case .survivorLacksRuns: try loseDisksDuringRefill()
            case .holeEndsLog, .backupFillsHole: try damageOnlySurvivor()
            case .shardStaysDown: try goOnWithoutShard()
            case .replicaReturnsAtOnce: try takeReplicaBack()
            case .staleLeaderReturns: try bringStaleLeaderBack()
            case .moveWithinMachine: try loseVoterDuringMove()
            case .leaderInheritsMove: try crashLeaderBeforeMove()
            case .moveAfterCompaction: try moveCompactedShard()
            case .repairedReplicaRestarts: try restartAroundRepair()
            case .onlyCheckpointsRemain: try eraseLogOfLeader()
            case .onlyLogIsEmptied: try emptyOnlySegment()
            case .oldImageMeetsLaggard: try copyBackBesideLaggard()
            case .loneNodeTearsWrites: try tearWrites()
            case .shardReturnsBesideDirectory: try stopShardForHours()
            case .rehearsalLeavesDisk: try restoreTwice()
            case .leaderLosesRuns: try eraseRunsOfLeader()
            case .replicaWithoutRunsLeads: try electReplicaWithoutRuns()
            case .creditsOvertakeCutOff: try delayCutOffs()
            }
        } catch {
            if violation == nil { fail("Script", "each event of a script comes within 60 s", "missed: \(error.event)") }
        }
    }

    // MARK: Events

    /// Runs the world up to the first step after which the event has happened.
    func wait(_ event: String, _ hasHappened: () -> Bool) throws(MissedEvent) {
        guard run(until: now + 60_000_000, pause: 0, hasHappened) else { throw MissedEvent(event: event) }
        trace.add(.notice, at: now, node: 0, 0, "script: \(event)")
    }

    func waitForDecisions(_ count: Int) throws(MissedEvent) {
        let goal = latencies.count + count
        try wait("\(count) more payments are decided") { latencies.count >= goal }
    }

    private func waitForLeader() throws(MissedEvent) -> Machine {
        func leader() -> Machine? { machines.first { raft(on: $0)?.role == .leader } }
        try wait("the shard has a leader") { leader() != nil }
        return leader()!
    }

    /// The node's replica of the shard; `nil` if it does not run.
    func raft(on machine: Machine, of shard: ShardID = ShardID(1)) -> RaftInspection? {
        machine.engine?.isRunning == true ? machine.raft(of: shard) : nil
    }

    /// Blocks both directions, until `reconnect` or the liveness phase.
    private func separate(_ machine: Machine, from others: [Machine]) {
        for other in others where other !== machine {
            network.block(machine.position, other.position, by: 1)
            network.block(other.position, machine.position, by: 1)
        }
    }

    func reconnect() {
        network.heal()
        kickWires()
    }

    /// Separates the leader from its followers, until its disk has entries that they lack.
    private func strandLeader(entries: Int) throws(MissedEvent) -> Machine {
        let leader = try waitForLeader()
        let goal = raft(on: leader)!.lastIndex + entries
        separate(leader, from: machines)
        try wait("the leader has entries of its own") { raft(on: leader)?.durableIndex ?? .zero >= goal }
        return leader
    }

    // MARK: Money

    private func loseWithdrawals() throws(MissedEvent) {
        let client = clients[clients.count - 1]
        func order(_ amount: UInt64, isWithdrawal: Bool) throws(MissedEvent) {
            for owner in client.agent!.depositors.owners {
                client.agent!.order(amount, of: owner, isWithdrawal: isWithdrawal, in: self)
            }
            try wait("the transfers have ended") { openOrders.isEmpty }
        }
        let deposit: UInt64 = 100_000_000_000
        try order(deposit, isWithdrawal: false)
        try waitForDecisions(50)
        crash(machines[2], power: false, downFor: nil)
        // Only those who have received at least what they have paid can take out their whole deposit. The latest
        // payments will be lost, and with them the cover of some of these withdrawals.
        try waitForDecisions(50)
        try order(deposit, isWithdrawal: true)
        try order(deposit, isWithdrawal: false)
        try order(50_000, isWithdrawal: true)
        for node in machines.indices { network.block(machines.count + client.number, node, by: 1) }
        for one in machines.prefix(2) { wipe(one, downFor: 100_000) }
        start(machines[2])
        callOperators(isForced: false)
        try wait("the recovered shard has its voters") { !disaster.wantsRecovery && hasAllVoters }
        _ = run(until: now + 2_000_000)
        reconnect()
        try wait("the shard takes payments again") { waitsAfterLoss.isEmpty }
    }

    // MARK: Elections and moves

    private func bringStaleLeaderBack() throws(MissedEvent) {
        let first = try strandLeader(entries: 6)
        // The crash also drops the messages that wait for this node.
        crash(first, power: false, downFor: nil)
        // Without payments, the logs of the others stay short.
        for client in machines.count..<network.ends {
            for node in machines.indices { network.block(client, node, by: 1) }
        }
        let second = try waitForLeader()
        try wait("the second leader has committed") { raft(on: second).map { $0.commit == $0.lastIndex } ?? false }
        crash(second, power: false, downFor: 1_000)
        _ = try waitForLeader()
        reconnect()
        start(first)
        try wait("the first leader follows") { raft(on: first)?.leader != nil }
    }

    private func crashLeaderBeforeMove() throws(MissedEvent) {
        let spare = machines[3]
        let planner = machines[leader(of: .directory)!]
        let first = machines[(planner.position + 1) % 3]
        let leaver = machines[(planner.position + 2) % 3]
        orderTransfer(shard, to: first.node)
        try wait("the shard and the directory have different leaders") { raft(on: first)?.role == .leader }
        // Cuts the leader off from the spare node, so that it cannot begin the move.
        separate(first, from: [spare])
        add([spare], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([leaver.node]), as: .decommission)
        try wait("all nodes know of the move") {
            machines.allSatisfy { $0.engine?.map.wanted(shard).contains(spare.node) == true }
        }
        crash(first, power: false, downFor: nil)
        let second = try waitForLeader()
        // A leader looks for moves more often than that.
        for one in machines where one !== second { one.diskStalledUntil = now + 400_000 }
        try wait("the move begins") { checker.members[shard.position].replica(on: spare.node) != nil }
    }

    private func loseVoterDuringMove() throws(MissedEvent) {
        let (victim, leaver, heir) = (machines[1], machines[2], machines[4])
        // The first spare is as empty, but its machine has a replica that stays.
        add([machines[3], heir], after: 1_000, rebalance: false)
        try wait("the spares have joined") { machines.allSatisfy { $0.engine?.census.reports.count == machines.count } }
        mapEditor.append(.decommission([leaver.node]), as: .decommission)
        try wait("the move is planned") { map.wanted(shard).contains(heir.node) }
        heir.diskStalledUntil = now + 8_000_000
        try wait("the directory has three voters") { checker.members[0].voters.count == 3 }
        wipe(victim, downFor: 1_000)
        try wait("the lost voter is removed") { checker.members[shard.position].voters.count == 2 }
        crash(victim, power: false, downFor: nil)
        // The new replica catches up in this time, and must not vote yet.
        _ = run(until: max(now, heir.diskStalledUntil) + 3_000_000)
        start(victim)
        try wait("the new replica votes") { votes(heir, in: shard) }
    }

    private func crashLeavingLeader() throws(MissedEvent) {
        let leader = machines[0]
        let successor = machines[1]
        add([successor], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([leader.node]), as: .decommission)
        try wait("the successor is promoted") { leader.engine?.membership(of: shard).voters.count == 2 }
        // The successor falls behind, so the leader cannot hand over.
        successor.syncDelay = 100_000
        try wait("the promotion is committed") { votes(successor, in: shard) }
        successor.syncDelay = 0
        successor.diskStalledUntil = .max
        try wait("the leader has logged its removal") {
            guard let raft = raft(on: leader) else { return false }
            return raft.role == .leader && raft.durableIndex >= raft.membershipIndex
                && leader.engine?.membership(of: shard).voters.count == 1
        }
        for machine in machines { crash(machine, power: true, downFor: 100_000) }
        successor.diskStalledUntil = 0
    }

    /// Aims at the directory, whose log is so short that a learner without any acknowledgement is not far behind.
    private func restartPromotedLearner() throws(MissedEvent) {
        let (dead, spare) = (machines[2], machines[3])
        add([spare], after: 1_000, rebalance: false)
        try wait("the spare has joined") { spare.engine?.isRunning == true }
        crash(dead, power: false, downFor: nil)
        mapEditor.append(.decommission([dead.node]), as: .decommission)
        try wait("the shard has moved, and the directory is next") { votes(spare, in: shard) }
        spare.syncDelay = 1_000_000
        try wait("the learner is promoted") {
            machines.prefix(2).contains { $0.engine?.membership(of: .directory).voters.count == 4 }
        }
        crash(spare, power: true, downFor: 1_000)
        spare.syncDelay = 0
        try wait("the dead voter is removed") { !votes(dead, in: .directory) }
    }

    private func leaveNewestLogToLearner() throws(MissedEvent) {
        let learner = try addLearner(wasRemoved: parameters.draws.pick("the learner was removed", [false, true]))
        let first = try waitForLeader()
        try wait("the learner is promoted") { first.engine?.membership(of: shard).voters.count == 4 }
        separate(first, from: machines)
        try wait("the leader's disk has the promotion") {
            raft(on: first).map { $0.durableIndex >= $0.membershipIndex } ?? false
        }
        crash(first, power: true, downFor: nil)
        let second = try waitForLeader()
        let term = raft(on: second)!.term
        separate(second, from: machines.filter { $0 !== learner })
        try wait("the learner's disk has an entry of the second leader") {
            checker.track(learner.node)?.log.lastTerm(of: shard) == term
        }
        // What the second leader has sent to the voters must never arrive.
        for (_, number, _) in second.wires { if let wire = wires[number] { reset(wire, halfOpen: false) } }
        crash(second, power: true, downFor: nil)
        if parameters.draws.pick("the second leader loses its disk", [false, true]) { wipe(second, downFor: 1_000) }
        reconnect()
        start(first)
        try wait("the learner leads") { raft(on: learner)?.role == .leader }
        try wait("a voter leads") { machines.contains { $0 !== learner && raft(on: $0)?.role == .leader } }
        try waitForDecisions(20)
    }

    /// Begins to move a follower's replica, and returns the machine that gets it.
    private func addLearner(wasRemoved: Bool) throws(MissedEvent) -> Machine {
        let leader = try waitForLeader()
        let (follower, spare) = (machines[(leader.position + 1) % 3], machines[3])
        add([spare], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([follower.node]), as: .decommission)
        guard wasRemoved else { return spare }
        try wait("the replica is removed") { raft(on: follower) == nil }
        mapEditor.append(.keep([follower.node]), as: .cancel)
        mapEditor.append(.decommission([spare.node]), as: .decommission)
        return follower
    }

    private func takeReplicaBack() throws(MissedEvent) {
        let leaver = machines[2]
        let spare = machines[3]
        let shards = topology.placements.map(\.shard)
        add([spare], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([leaver.node]), as: .decommission)
        try wait("a replica is removed") { leaver.engine!.inspectedGroups < shards.count }
        mapEditor.append(.keep([leaver.node]), as: .cancel)
        mapEditor.append(.decommission([spare.node]), as: .decommission)
        try wait("the replica votes again") { shards.allSatisfy { votes(leaver, in: $0) } }
    }

    func compactLogs() throws(MissedEvent) {
        // A day is forgotten when it is settled, and a later one closes.
        for _ in 1...3 {
            sleep(days: 1)
            try waitForDecisions(200)
        }
        try wait("the logs are compacted") { living.allSatisfy { raft(on: $0)?.start ?? .zero > .zero } }
    }

    private func moveCompactedShard() throws(MissedEvent) {
        try compactLogs()
        let spare = machines[3]
        spare.diskSlowness = 30
        add([spare], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([machines[2].node]), as: .decommission)
        try wait("the new replica votes") { votes(spare, in: shard) }
        spare.diskSlowness = 1
    }

    // MARK: Damage

    private func restartAroundRepair() throws(MissedEvent) {
        let victim = machines[0]
        // Restarts all nodes, so that a new term and a vote follow the entry that is damaged below.
        for one in machines { crash(one, power: false, downFor: 1_000) }
        try wait("the directory has a new leader") { leader(of: .directory) != nil }
        try waitForDecisions(100)
        crash(victim, power: false, downFor: 1_000)
        // The directory is idle, so the repair will be its last log record.
        // Only the later write batches show that zeros are no torn write.
        victim.disk.damage(first: Array("Shop ".utf8), of: .segment(1), asZeros: true)
        noteDamage(of: victim, .damage, "zeros in the sector with the name of a merchant")
        try wait("the entry is repaired") { victim.engine?.metrics.repairedEntries ?? 0 > 0 && isHealthyVoter(victim) }
        // In half of the worlds a new segment begins meanwhile.
        try waitForDecisions(parameters.draws.pick("decisions after the repair", [10, 500]))
        // The checker expects little of a disk that was damaged, and the leader would send lost entries again.
        let durable = raft(on: victim, of: .directory)!.durableIndex
        crash(victim, power: false, downFor: 1_000)
        try wait("the replica runs") { raft(on: victim) != nil }
        if case let last = raft(on: victim, of: .directory)!.lastIndex, last < durable {
            checker.report(KeptOverRestarts.self, "the repaired log ended at \(durable), and now at \(last)")
        }
    }

    private func tearWrites() throws(MissedEvent) {
        for number in 0..<8 {
            begin(PlannedFault(number: number, kind: .tornWrite, at: 0, lasts: 0, node: 0, seed: faultRandom.next()))
            _ = run(until: now + 1_500_000)
        }
        try wait("the power has failed under a large write") { injected[.tornWrite] != nil }
    }

    private func stopShardForHours() throws(MissedEvent) {
        let directory = map.wanted(.directory)
        let shard = topology.placements.first { $0.nodes != directory }!.shard
        crash(machine(map.wanted(shard)[0]), power: true, downFor: 1_000_000)
        sleep(minutes: 9 * 60)
        let next = checker.replay.nextOrdinal(of: shard).rawValue
        try wait("the shard decides again") { checker.replay.nextOrdinal(of: shard).rawValue > next + 100 }
    }

    private func copyBackBesideLaggard() throws(MissedEvent) {
        let leader = try waitForLeader()
        let victim = machines[(leader.position + 1) % 3]
        let laggard = machines[(leader.position + 2) % 3]
        let replica = victim.replica!
        let image = victim.disk.image()
        let end = victim.engine!.logEndAddress
        try wait("a peer knows a longer log") { laggard.knowsLog(of: replica, beyond: end) }
        separate(laggard, from: [leader])
        try waitForDecisions(20)
        crash(leader, power: true, downFor: nil)
        restart(victim, as: replica, on: image)
        // The two must not elect a leader in this time.
        _ = run(until: now + 2_000_000)
    }

    private func emptyOnlySegment() throws(MissedEvent) {
        let victim = machines[0]
        let replica = victim.replica!
        crash(victim, power: true, downFor: nil)
        let image = victim.disk.image()
        victim.disk.put([], as: .segment(1))
        noteDamage(of: victim, .damage, "the only segment emptied")
        // The second start finds an undamaged log, if the first one has removed the empty segment.
        for _ in 1...2 {
            start(victim)
            try wait("the replica runs") { raft(on: victim) != nil }
            // The replica must not bootstrap its shard anew in this time.
            _ = run(until: now + 3_000_000)
            crash(victim, power: true, downFor: nil)
        }
        victim.disk = image
        checker.copiedBackAlone(replica, image)
        start(victim)
    }

    private func eraseLogOfLeader() throws(MissedEvent) {
        // The entries of this many decisions fill several checkpoints.
        try waitForDecisions(300)
        empty(try waitForLeader(), downFor: 1_000, isLogOnly: true)
    }

    private func eraseRunsOfLeader() throws(MissedEvent) {
        try waitForDecisions(200)
        let leader = try waitForLeader()
        eraseRuns(of: leader)
        try wait("the leader misses a run") { leader.engine?.missingRunRecords(of: shard) ?? 0 > 0 }
    }

    private func electReplicaWithoutRuns() throws(MissedEvent) {
        try waitForDecisions(200)
        let victim = try strandLeader(entries: 1)
        for one in machines { crash(one, power: false, downFor: nil) }
        eraseRuns(of: victim)
        reconnect()
        // Of the two nodes that start, only the victim can win: its log is longer. It gets its sorted runs slowly.
        start(machines.first { $0 !== victim }!)
        start(victim)
        try wait("the replica runs") { raft(on: victim) != nil }
        victim.diskSlowness = 100
        try wait("a replica without runs leads") {
            raft(on: victim)?.role == .leader && victim.engine!.missingRunRecords(of: shard) > 0
        }
        try waitForDecisions(100)
        victim.diskSlowness = 1
    }

    // MARK: Rehearsals

    /// The rehearsal is a second world with the same seed. So both have the same state up to its restore.
    private func restoreTwice() throws(MissedEvent) {
        func awaitWholeBackup() {
            // The map may change meanwhile.
            repeat { awaitBackup() } while !hasUsableBackup && violation == nil
        }
        awaitWholeBackup()
        if disaster.isRehearsal {
            disaster.random = parameters.draws.stream("rehearsal")
            loseCities()
            return try wait("the rehearsal has restored") { map.epoch > .zero && !disaster.isOpen }
        }
        let rehearsal = World(parameters: parameters)
        rehearsal.disaster.isRehearsal = true
        if let violation = rehearsal.run().violation {
            return fail(violation.invariant, violation.rule, "in the rehearsal: \(violation.details)")
        }
        let spare = machines[0]
        func insertRehearsalDisk() {
            insert(rehearsal.machines[0].disk.image(), of: nil, into: spare, downFor: 1_000)
            spare.replica = rehearsal.machines[0].replica
            spare.hasRehearsalDisk = true
        }
        try waitForDecisions(50)
        awaitWholeBackup()
        loseCities()
        insertRehearsalDisk()

        disaster.wantsRecovery = false
        disaster.usesBackup = false
        try wait("the backup refuses the rehearsal") {
            if let saved = backup?.lineage, saved != map.lineage {
                checker.report(OneHistory.self, "the backup follows a rehearsal into epoch \(saved.newest)")
            }
            return backup?.problem == .otherHistory(spare.node, rehearsal.map.lineage.newest)
        }
        callOperators(isForced: false)
        disaster.usesBackup = true
        try wait("the real restore is done") { map.epoch > .zero && !disaster.isOpen }

        insertRehearsalDisk()
        try wait("all nodes name the split") {
            if machines.dropFirst().contains(where: { spare.engine?.isConnected(to: $0.node) == true }) {
                checker.report(OneHistory.self, "node \(spare.node) is connected to a node of a sibling epoch")
            }
            return machines.allSatisfy { $0.engine?.splits.first?.kind == .otherHistory }
        }
        try waitForDecisions(50)
        wipe(spare, downFor: 1_000)
    }

    // MARK: Windows and days

    /// The shard hears of new windows only from the node that also sends it credits.
    private func delayCutOffs() throws(MissedEvent) {
        let destination = try waitForLeader()
        separate(destination, from: topology.placements[0].nodes.map(machine))
        try wait("twenty windows are closed") { destination.engine!.closedThrough(in: shard).rawValue >= 20 }
    }

    private func closeDaysOutOfOrder() throws(MissedEvent) {
        let today = day
        for client in clients { client.workload.surge = 0 }
        // The last payments may be in the open window or in the next one.
        let lastWindow = machines[0].engine!.closedThrough(in: shard).rawValue + 3
        try wait("the payments of today are settled") { clients.last!.agent!.settled.rawValue > lastWindow }
        let debtor = ParticipantID(3)
        let id = clients[0].workload.newID(debtor: debtor, instructing: debtor, day: BusinessDay(today.rawValue - 1))
        var payment = Instruction(id: id, kind: .payout, amount: 1, currency: 156, creditor: ParticipantID(7))
        // This world has no bank that could respond.
        payment.authorisedBy = .creditor
        payment.timeoutOrReason = 30
        clients[0].workload.companions.append(payment)
        try wait("a payment of yesterday is reserved") { checker.replay.reservations(of: shard) > 0 }
        sleep(days: 2)
        try wait("both days are closed") {
            machines[0].engine!.groupStatuses()[shard.position].openDays?.lowerBound ?? today > today
        }
    }
}
