import SuanpanBackup
import SuanpanClearingModel
import SuanpanEngine
import SuanpanGrowth
import SuanpanLogStore

/// What the operators know and do about losses.
struct Disaster {
    /// From a loss until every shard has all its voters again. Meanwhile no disk is damaged.
    var isOpen = false
    /// Whether the operators run `admin recover` until it succeeds, and whether with `--force`.
    var wantsRecovery = false
    var isForced = false
    /// Whether they add `--backup`. Meanwhile the backup's process is stopped.
    var usesBackup = false
    var commands: [SimulatedRecovery] = []
    /// When the next command begins; `.max` = the operators have not noticed the loss yet.
    var startsAt: UInt64 = 0
    /// How the last command has ended, for reports.
    var lastEnd = "has not ended yet"
    /// The epoch that the central bank knows.
    var recorded = Epoch.zero
    /// What the operators' workspace remembers.
    var recoveries = RecoveryRecord()
    /// Whether this world is the rehearsal of another one.
    var isRehearsal = false
    /// The epoch of the old images on which the nodes run, until the disaster recovery.
    var imageEpoch: Epoch?
    var random: SeededRandom
}

/// Losses of a majority, and the operators who recover from them (docs/internals/recovery.md#epochs).
extension World {
    var office: SimulatedClient { clients[parameters.clients] }
    var officePlace: Int { machines.count + parameters.clients }

    // MARK: Faults

    /// Most voters of one shard lose their disks at once. Mostly the others were cut off before, so that they lack
    /// acknowledged entries. A leader among them then has entries that nobody else has.
    func loseDisks(_ fault: PlannedFault, _ random: inout SeededRandom) {
        let shard = random.oneIn(3) ? .directory : ShardID(UInt16(random.within(1...UInt64(parameters.shards))))
        let voters = checker.members[shard.position].voters.map { machine($0.node).position }
        let kept = Self.draw(Int(random.within(1...UInt64(max(1, (voters.count - 1) / 2)))), of: voters, &random)
        let lost = voters.filter { !kept.contains($0) }
        let others = machines.indices.filter { !kept.contains($0) }
        let ways = random.oneIn(4) ? [] : kept.flatMap { one in others.flatMap { [(one, $0), ($0, one)] } }
        for (from, to) in ways { network.block(from, to, by: 1) }
        heal(fault, after: min(fault.lasts * 2, 4_000_000)) { [unowned self] in
            if !isHealing, maySurvive(without: lost) { lose(lost.map { machines[$0] }, fault) }
            for (from, to) in ways { network.block(from, to, by: -1) }
            kickWires()
        }
    }

    /// Whether every shard has a voter elsewhere. It may be damaged or incomplete.
    private func maySurvive(without lost: [Int]) -> Bool {
        guard !lost.isEmpty, disaster.imageEpoch == nil, machines.allSatisfy({ $0.unmounted == nil }) else {
            return false
        }
        return topology.placements.map(\.shard).allSatisfy { shard in
            checker.members[shard.position].voters.contains { voter in
                let one = machine(voter.node)
                return one.replica == voter && !lost.contains(one.position) && !one.isDeadForEver && !isReplaced(one)
            }
        }
    }

    /// The nodes start on empty disks, now or long after the disaster recovery. Sometimes one of the disks comes back.
    func lose(_ lost: [Machine], _ fault: PlannedFault) {
        strikes(.lostDisks)
        let returning = disaster.random.oneIn(2) && !disaster.isOpen ? lost.first : nil
        let old = returning.map { (machine: $0, disk: $0.disk, replica: $0.replica) }
        for one in lost {
            one.isGone = one === returning || disaster.random.oneIn(3)
            wipe(one, downFor: one.isGone ? disaster.random.within(3_000_000...12_000_000) : 100_000)
        }
        callOperators(isForced: false)
        if disaster.random.oneIn(2), hasUsableBackup { disaster.usesBackup = true }
        guard let old else { return }
        heal(fault, after: disaster.random.below(3_000_000)) { [unowned self] in
            guard old.machine.isGone, disaster.imageEpoch == nil else { return }
            strikes(.returningDisk)
            trace.add(.fault, at: now, node: old.machine.position, 0, "lost disk is back")
            insert(old.disk, of: old.replica, into: old.machine, downFor: 1_000)
        }
    }

    /// All disks are lost, and the operators restore the backup.
    func loseCities() {
        guard !isHealing, disaster.imageEpoch == nil, hasUsableBackup,
            machines.allSatisfy({ $0.unmounted == nil && !$0.isDeadForEver })
        else { return }
        strikes(.lostCities)
        for one in machines where one.isInstalled { wipe(one, downFor: 100_000) }
        callOperators(isForced: false)
        disaster.usesBackup = true
    }

    /// Whether the backup is complete, knows the nodes, and has followed all losses so far.
    var hasUsableBackup: Bool {
        guard let content = backup.flatMap({ try? VerifiedBackup($0.files) })?.content else { return false }
        return content.map.number >= map.number
            && content.ends.allSatisfy { $0.index > .zero && checker.isCommitted($0) }
    }

    /// Without faults, the backup reaches all that is committed now, and passes its verification.
    func awaitBackup() {
        guard let backup, violation == nil else { return }
        let committed = checker.references.map(\.committed)
        var problem = ""
        let isComplete = run(until: now + Self.healingTime, pause: 1_000_000) { [self] in
            do throws(VerifiedBackup.Problems) {
                let ends = try VerifiedBackup(backup.files).content.ends
                problem = "it ends at \(ends), and not at \(committed); \(backup.problem?.description ?? "no problem")"
                return ends.allSatisfy { checker.isCommitted($0) && $0.index >= committed[$0.shard.position] }
            } catch {
                problem = "\(error)"
                return false
            }
        }
        if !isComplete, violation == nil { fail("Liveness", "without faults, the backup catches up", problem) }
    }

    /// All nodes get images of their disks that were made at one moment, minutes or days ago. They reach each other, and
    /// the operators do nothing until their witness objects.
    func copyBack(_ fault: PlannedFault) {
        guard !disaster.isOpen, living.allSatisfy(isHealthyVoter), hasAllVoters, parameters.replicas > 1 else { return }
        let epoch = disaster.recorded
        let moment = checker.moment
        let images = machines.map { (disk: $0.disk.image(), replica: $0.replica) }
        heal(fault, after: fault.lasts + 500_000) { [unowned self] in
            guard !isHealing, !disaster.isOpen, disaster.recorded == epoch, moment.isKnownAsPast(by: witness),
                machines.allSatisfy({ $0.unmounted == nil && !$0.isDeadForEver })
            else { return }
            strikes(.copiedBack)
            unnoticedImage = nil
            for (one, image) in zip(machines, images) where one.isInstalled {
                wipe(one, downFor: 100_000)
                (one.disk, one.replica) = image
                if let replica = image.replica { checker.copiedBack(replica, image.disk) }
            }
            checker.goBack(to: moment)
            var random = SeededRandom(seed: fault.seed)
            let age = random.pick(Self.silences)
            sleep(minutes: age)
            trace.add(.fault, at: now, node: 0, 0, "all nodes are copied back by \(age) minutes")
            disaster.imageEpoch = epoch
            callOperators(isForced: true)
            disaster.startsAt = .max
            guard random.oneIn(3) else { return }
            var wrongClocks = fault
            wrongClocks.kind = .clocksWrongAtStart
            carryOut(wrongClocks, on: machines[fault.node], &random)
        }
    }

    /// One node gets an older image of its disk, while its peers keep running. Only they can tell it.
    func copyBack(_ victim: Machine, _ fault: PlannedFault) {
        guard let replica = victim.replica, isHealthyVoter(victim), parameters.replicas > 1 else { return }
        let image = victim.disk.image()
        let life = victim.life
        let mapNumber = victim.engine?.map.number
        let end = victim.engine?.logEndAddress ?? .zero
        heal(fault) { [unowned self] in
            let peers = machines.filter { $0 !== victim && $0.isInstalled }
            guard !isHealing, !disaster.isOpen, victim.life == life, map.number == mapNumber, isHealthyVoter(victim),
                victims.contains(victim.position), unnoticedImage == nil,
                peers.allSatisfy({ $0.knowsLog(of: replica, beyond: end) })
            else { return }
            restart(victim, as: replica, on: image)
        }
    }

    func restart(_ victim: Machine, as replica: ReplicaID, on image: SimulatedDisk) {
        crash(victim, power: true, downFor: 50_000)
        victim.disk = image
        checker.copiedBackAlone(replica, image)
        noteDamage(of: victim, .oldImage, "copied back")
        unnoticedImage = victim
    }

    /// A process is about to end, and forgets what it knows of its peers' disks. An old image that has not been noticed
    /// by then is outside the fault budget, so the node gets an empty disk instead.
    func loseWitness(_ witness: Machine) {
        guard let victim = unnoticedImage else { return }
        if victim.engine?.hasFencedOldImage == true { return unnoticedImage = nil }
        guard witness !== victim || victim.engine != nil else { return }
        unnoticedImage = nil
        wipe(victim, downFor: 100_000)
    }

    // MARK: Operators

    func callOperators(isForced: Bool) {
        disaster.isOpen = true
        disaster.wantsRecovery = true
        disaster.isForced = disaster.isForced || isForced
        disaster.startsAt = now + disaster.random.below(1_500_000)
        // What it has seen is out of date.
        if !isForced { for command in disaster.commands { command.end("is given up", in: self) } }
    }

    /// Runs five times in a simulated second.
    func continueRecovery() {
        if disaster.usesBackup { backup?.stop(in: self) } else { backup?.tick(in: self) }
        guard disaster.isOpen else { return }
        disaster.commands.removeAll(where: \.isOver)
        if disaster.wantsRecovery, now >= disaster.startsAt, disaster.commands.isEmpty {
            startRecovery()
            disaster.startsAt = now + 1_000_000
        }
        if disaster.commands.count == 1, !isHealing, parameters.recoveryFaults.contains(.secondOperator),
            disaster.wantsRecovery, disaster.random.oneIn(4)
        {
            strikes(.secondOperator)
            startRecovery()
        }
        for command in disaster.commands where !command.isOver { command.tick(in: self) }
        guard !disaster.wantsRecovery, disaster.commands.isEmpty else { return }
        if hasAllVoters, living.allSatisfy(isHealthyVoter) { return disaster.isOpen = !waitsAfterLoss.isEmpty }
        // A shard may lose its quorum later, if its members were changing.
        if now >= disaster.startsAt + 10_000_000 { callOperators(isForced: false) }
    }

    private func startRecovery() {
        var verified: VerifiedBackup?
        do throws(VerifiedBackup.Problems) {
            if disaster.usesBackup, let backup { verified = try VerifiedBackup(backup.files) }
        } catch {
            return fail(OneHistory.name, OneHistory.rule, "\(error)")
        }
        var recovery = DisasterRecovery(
            nodes: map.topology.nodes, lost: machines.filter { $0.isDeadForEver || $0.isGone }.map(\.node),
            backup: verified?.content, isForced: disaster.isForced, recorded: disaster.recorded,
            number: disaster.random.next() | 1,
            now: MonotonicTime(rawValue: now * 1_000))
        recovery.hasCentralBank = parameters.hasSettlement
        recovery.earlier = disaster.recoveries
        let dies = !isHealing && parameters.recoveryFaults.contains(.interruptedRecovery) && disaster.random.oneIn(2)
        let steps = dies ? Int(disaster.random.within(1...(verified == nil ? 4 : 12) * UInt64(machines.count))) : nil
        disaster.commands.append(SimulatedRecovery(recovery, backup: verified, diesAfter: steps))
    }

    /// Whether the operators accept a plan. If so, they record its epoch at the central bank.
    func confirms(_ plan: DisasterRecovery.Plan, backup verified: VerifiedBackup?) -> Bool {
        guard machines.allSatisfy({ $0.unmounted == nil }) else { return false }
        // Liveness is judged for whole clusters. So only a script goes on without a shard.
        guard plan.down.isEmpty || parameters.script != nil else { return false }
        for source in plan.sources where source.missing != .blank {
            checker.oneHistory.givenUpThrough[source.shard] = source.end.index
        }
        let sources = plan.sources.map { "\($0.shard) from node \($0.node) after \($0.end.index)" }
        trace.add(.fault, at: now, node: 0, plan.map.number, "epoch \(plan.map.epoch) is planned, with \(sources)")
        let isInBackup = verified != nil && (try? backup?.files.save(plan.map)) != nil
        disaster.recoveries.begin(plan.map.lineage, isInBackup: isInBackup)
        for disk in plan.map.survivors.map(\.replica) where machine(disk.node).hasRehearsalDisk {
            checker.report(OneHistory.self, "a recovery takes \(disk), which is left from a rehearsal")
        }
        checker.offered[plan.map.lineage.newest.random] = verified?.content.ends
        disaster.recorded = max(disaster.recorded, plan.map.epoch)
        clients.last?.agent?.record(plan.map.epoch)
        disaster.isOpen = true
        disaster.wantsRecovery = true
        // A lost directory may have given incarnations that nobody else knows. They may be given again.
        let survivors = machines.compactMap(\.replica).filter { disk in
            plan.map.survivors.contains { $0.replica == disk }
        }
        func isUnknown(_ disk: ReplicaID) -> Bool {
            !survivors.contains(disk) && disk.incarnation >= plan.map.incarnation(of: disk.node)
        }
        if plan.sources.contains(where: \.shard.isDirectory) || disaster.imageEpoch != nil {
            incarnations.removeAll(where: isUnknown)
            checker.former.removeAll { isUnknown($0.replica) }
        }
        return true
    }

    /// - Parameter plan: `nil` = nothing was lost.
    func recovered(by plan: DisasterRecovery.Plan?) {
        guard plan?.map.epoch ?? map.epoch >= disaster.recorded, plan != nil || !disaster.isForced else { return }
        if disaster.isForced && plan?.sources.isEmpty == true { strikes(.newEpoch) }
        disaster.wantsRecovery = false
        disaster.isForced = false
        disaster.usesBackup = false
        // Replies that were under way at the loss have taught the clients more of it.
        if disaster.imageEpoch != nil { historyHasGoneBack() }
        disaster.imageEpoch = nil
        disaster.startsAt = now
        clients.last?.agent?.wake()
    }

    /// Why shards take no new payments yet. A shard without a leader may wait too.
    var waitsAfterLoss: [String] {
        guard map.epoch > .zero else { return [] }
        return topology.placements.map(\.shard).flatMap { shard -> [String] in
            guard let leader = leader(of: shard), let engine = machines[leader].engine else {
                return ["shard \(shard) has no leader"]
            }
            return engine.blockers(of: shard).filter { [.transfersAwaited, .voterAwaited].contains($0.kind) }
                .map { "shard \(shard): \($0.why)" }
        }
    }

    /// The operators do what the command's message says.
    func refused(_ refusal: DisasterRecovery.Refusal) {
        if case .otherHistory(let node, _) = refusal, machine(node).hasRehearsalDisk {
            wipe(machine(node), downFor: 100_000)
        }
        if case .givenUp(let node) = refusal, machine(node).unmounted == nil { wipe(machine(node), downFor: 100_000) }
        // A node that crashed as it began a restore has an identity, and waits for a map that no peer has.
        guard case .silent(let nodes) = refusal, disaster.usesBackup else { return }
        for one in nodes.map(machine) where one.newcomer != nil && one.replica == nil && one.unmounted == nil {
            wipe(one, downFor: 100_000)
        }
    }

    /// Whether a node has a replica that can never follow its shard again. The status says so.
    func needsEmptyDisk(_ machine: Machine) -> Bool {
        guard map.epoch > .zero, !disaster.wantsRecovery, let engine = machine.engine else { return false }
        return machine.isBarred
            || (0..<engine.inspectedGroups).map(engine.inspectGroup).contains {
                $0.raft.isHalted && checker.isAstray($0, engine)
            }
    }

    /// Clients forget what they would build on, because it may be lost.
    func historyHasGoneBack() {
        for client in clients { client.readsAfter = client.readsAfter.mapValues { _ in .zero } }
        let recent = office.workload.recent
        checker.products.doubtBills(through: recent.lastBill)
        recent.accepted = LatestRecords()
    }
}

extension Machine {
    /// Whether this node would notice that a peer starts with a log that ends here. A start adds a few pages to a log.
    func knowsLog(of replica: ReplicaID, beyond end: LogAddress) -> Bool {
        engine?.knownLogEnd(of: replica).map { $0.rawValue > end.rawValue + 16_384 } ?? false
    }
}
