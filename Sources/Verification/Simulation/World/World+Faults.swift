import SuanpanClearingModel
import SuanpanWire

/// Injects the planned faults and ends them.
extension World {
    func begin(_ fault: PlannedFault) {
        if isHealing, !fault.isOfLastingPhase { return }
        begunFaults += 1
        guard !omitted.contains(fault.number) else { return }
        trace.add(.fault, at: now, node: fault.node, UInt64(fault.number), "\(fault)")
        service.disturb(at: now)
        let before = injected[fault.kind]
        if let targets = fault.targets {
            carryOut(fault, on: targets.map { machines[$0] })
        } else {
            var random = SeededRandom(seed: fault.seed)
            let machine = machines[fault.node]
            if strikesAnyhow(fault, machine) { strikes(fault.kind) }
            carryOut(fault, on: machine, &random)
        }
        let strikesLater: [FaultKind] = [
            .crashPoint, .hunt, .failWrite, .failSync, .diskFull, .slowReader, .addNode, .decommission, .rebalance,
            .cancel, .comeBack, .lostDisks, .newEpoch, .copiedBack, .lostCities, .restore, .oldImage, .tornWrite,
            .lastWrite,
        ]
        if injected[fault.kind] == before, !strikesLater.contains(fault.kind) {
            trace.add(.notice, at: now, node: fault.node, 0, "#\(fault.number) finds nothing to break")
        }
    }

    private func carryOut(_ fault: PlannedFault, on targets: [Machine]) {
        switch fault.kind {
        case .addNode: add(targets, after: 1_000, rebalance: true)
        case .decommission: mapEditor.append(.decommission(targets.map(\.node)), as: .decommission)
        case .wipe:
            strikes(.wipe)
            for machine in targets { wipe(machine, downFor: fault.lasts) }
        default: preconditionFailure("\(fault.kind) takes no targets")
        }
    }

    /// Whether this fault always has an effect if its process runs. For the other kinds, the code that finds a target
    /// counts the effect.
    private func strikesAnyhow(_ fault: PlannedFault, _ machine: Machine) -> Bool {
        switch fault.kind {
        case .kill, .powerOff, .slowNode, .clock, .clockDrift, .slowDisk, .garbage: machine.isUp
        case .pause: machine.isUp && now + fault.lasts > machine.pausedUntil
        case .killAll, .powerOffAll, .restart, .clocksBack: machines.contains(where: \.isUp)
        case .clocksLeap: machines.contains { $0.isUp && !$0.mayDistrustClock }
        case .burst, .days, .outage, .slowReads, .slowSyncs, .busyNodes, .longLinks, .narrowLinks, .lossyLinks: true
        default: false
        }
    }

    func carryOut(_ fault: PlannedFault, on machine: Machine, _ random: inout SeededRandom) {
        switch fault.kind {
        case .kill: crash(machine, power: false, downFor: fault.lasts)
        case .powerOff: crash(machine, power: true, downFor: fault.lasts)
        case .killAll: for one in machines { crash(one, power: false, downFor: fault.lasts + random.below(50_000)) }
        case .powerOffAll: for one in machines { crash(one, power: true, downFor: fault.lasts + random.below(50_000)) }
        case .crashPoint:
            machine.crash = (
                // Crashes around a sync are more likely, because there the disk's contents vary most.
                random.pick(Machine.CrashPoint.allCases + [.sync, .sync, .run]), 1 + Int(random.below(20)),
                random.oneIn(2),
                fault.lasts
            )
        case .tornWrite:
            // The writes that pile up during a stall become one batch with many log records.
            machine.diskStalledUntil = max(machine.diskStalledUntil, now + random.within(200_000...1_000_000))
            machine.crash = (.largeWrite, 1, true, fault.lasts / 4)
        case .pause: machine.pausedUntil = max(machine.pausedUntil, now + fault.lasts)
        case .slowNode:
            machine.slowness = random.pick([3, 10])
            heal(fault) { machine.slowness = 1 }
        case .busyNodes:
            // The load takes between half and twice the time that the processes have.
            let busy = random.oneIn(2) ? machines : [machine]
            let time = random.pick([500_000, 1_000_000, 2_000_000]) / max(load, Self.heavyLoad)
            for one in busy { one.recordTime = time }
            heal(fault) { for one in busy { one.recordTime = 0 } }
        case .isolate, .split, .ring, .oneWay, .pair, .dataCentre: partition(fault, &random)
        case .hunt: hunt(fault, cutOff: nil, SeededRandom(seed: fault.seed))
        case .resetLinks, .halfOpen:
            var isBroken = false
            for case let wire? in wires where random.oneIn(2) {
                if reset(wire, halfOpen: fault.kind == .halfOpen) { isBroken = true }
            }
            if isBroken { strikes(fault.kind) }
        case .slow:
            let other = Int(random.below(UInt64(network.ends)))
            let delay = random.pick([20_000, 400_000, 3_000_000])
            if other != fault.node, isUp(fault.node), isUp(other) { strikes(.slow) }
            // Both directions, so that requests and replies can both be late.
            let ways = [(fault.node, other), (other, fault.node)]
            for (from, to) in ways { network[from, to].delay = UInt64(delay) }
            heal(fault) {
                for (from, to) in ways { self.network[from, to].delay = 0 }
                self.service.disturb(at: self.now, delay: UInt64(delay))
            }
        case .slowLinks:
            // The sudden silence is too short for an election, so only a comparison of the links moves a leader.
            let delay: UInt64 = 100_000
            let ways = machines.indices.filter { $0 != fault.node }.flatMap { [(fault.node, $0), ($0, fault.node)] }
            if machine.isUp, !ways.isEmpty { strikes(.slowLinks) }
            for (from, to) in ways { network[from, to].delay = delay }
            heal(fault) { for (from, to) in ways { self.network[from, to].delay = 0 } }
        case .longLinks:
            change(\.delay, to: random.pick([50_000, 150_000, 400_000, 1_000_000, 2_000_000]), during: fault, &random)
        case .narrowLinks:
            change(\.bandwidth, to: random.pick([20_000, 30_000, 50_000, 100_000]), during: fault, &random)
        case .lossyLinks: change(\.lossInterval, to: random.pick([30, 100, 1_000]), during: fault, &random)
        case .clock:
            let size = random.pick([5_000, 100_000, 700_000, 5_000_000, 60_000_000])
            let jump = random.oneIn(2) ? Int64(size) : -Int64(size)
            machine.wallOffset += jump
            heal(fault) { machine.wallOffset -= jump }
        case .clockDrift:
            machine.setDrift(random.pick([-100, -10, 10, 100]), at: now)
            heal(fault) { machine.setDrift(0, at: self.now) }
        case .clocksLeap:
            // An NTP server sets all running clocks wrong. A machine that starts meanwhile has the right time.
            // A day ahead is the most dangerous: it closes a business day, and a log cannot tell it from an outage.
            let hours = random.pick([-30, 1, 25, 25, 25, 1_000])
            for one in machines where one.isUp && !one.mayDistrustClock { one.leap = Int64(hours) * 3_600_000_000 }
            heal(fault) { for one in self.machines { one.leap = 0 } }
        case .clocksBack:
            // All clocks go back, now or when the fault ends. The nodes follow, because the step is small enough.
            clocksError = random.pick([2, 30, 240]) * random.pick([-1_000_000, 1_000_000])
            heal(fault) { self.clocksError = 0 }
        case .clocksWrongAtStart:
            // Only a log can tell that the clocks are wrong, and beyond the budget all logs may be lost.
            guard !parameters.isBeyondBudget, startError == 0 else { return }
            strikes(.clocksWrongAtStart)
            for one in machines { crash(one, power: false, downFor: 100_000 + random.below(50_000)) }
            startError = random.pick([3, 30, 30, 720, 9_600]) * 3_600_000_000
            heal(fault) { self.startError = 0 }
        case .diskStall:
            // Sometimes all nodes share one disk device, which stalls.
            let stalled = random.oneIn(4) ? machines : [machine]
            if stalled.contains(where: \.isUp) { strikes(.diskStall) }
            for one in stalled { one.diskStalledUntil = max(one.diskStalledUntil, now + fault.lasts) }
        case .slowDisk:
            machine.diskSlowness = random.pick([5, 20, 100])
            heal(fault) { machine.diskSlowness = 1 }
        case .slowSyncs:
            let slow = random.oneIn(3) ? machines : [machine]
            let delay: UInt64 = random.pick([100_000, 400_000, 400_000, 1_000_000, 2_000_000])
            for one in slow { one.logSyncDelay = delay }
            heal(fault) { for one in slow { one.logSyncDelay = 0 } }
        case .slowReads:
            // Look-ups then last while the horizon rises, sorted runs merge and leaders change.
            for one in machines { one.readDelay = random.pick([5_000, 30_000, 200_000]) }
            heal(fault) { for one in self.machines { one.readDelay = 0 } }
        case .failWrite: machine.disk.failsNextWrite = true
        case .failSync: machine.disk.failsNextSync = true
        case .diskFull:
            machine.disk.isFull = true
            heal(fault) { machine.disk.isFull = false }
        case .damage, .runDamage:
            moveVictims(fault)
            damage(fault, &random)
        case .lastWrite:
            moveVictims(fault)
            awaitBareQuorum(fault, &random)
        case .lostFile:
            moveVictims(fault)
            guard let victim = victim(&random) else { return }
            crash(victim, power: true, downFor: fault.lasts)
            guard let what = victim.disk.loseFile(&random) else { return }
            checker.rememberCommitted(on: victim.node)
            noteDamage(of: victim, .lostFile, what)
        case .oldImage:
            moveVictims(fault)
            if let victim = victim(&random) { copyBack(victim, fault) }
        case .wipe:
            moveVictims(fault)
            guard let victim = victim(&random) else { return }
            strikes(.wipe)
            wipe(victim, downFor: fault.lasts)
            // Leaders fall while the membership changes.
            if random.oneIn(3) {
                var chase = fault
                chase.lasts = max(fault.lasts, 6_000_000)
                hunt(chase, cutOff: nil, random)
            }
            if random.oneIn(4) { victim.crash = (.snapshot, 1, random.oneIn(2), fault.lasts) }
        case .emptied:
            moveVictims(fault)
            guard let victim = victim(&random), isHeldByOthers(victim) else { return }
            strikes(.emptied)
            empty(victim, downFor: fault.lasts, isLogOnly: random.oneIn(2))
        case .restart: for one in machines { rollingRestart(one, fault, &random) }
        case .transfer:
            let shard = ShardID(UInt16(random.below(UInt64(parameters.shards + 1))))
            if let leader = leader(of: shard), machines[leader].engine!.membership(of: shard).voters.count > 1 {
                strikes(.transfer)
            }
            // Sometimes a node with a damaged disk is asked to lead.
            let heir = random.oneIn(3) ? victims.randomElement(using: &random).map { machines[$0].node } : nil
            orderTransfer(shard, to: heir)
        case .burst:
            for client in clients { client.workload.surge = 4 }
            heal(fault) { for client in self.clients { client.workload.surge = 1 } }
        case .slowReader:
            let readers = clients.filter { $0.role != .office && $0.role != .agent }
            let reader = machines.count + random.pick(readers).number
            network.deafen(reader, by: 1)
            heal(fault) {
                self.network.deafen(reader, by: -1)
                self.kickWires()
            }
        case .garbage: sendGarbage(fault, &random)
        case .days: sleep(days: random.within(1...3))
        case .outage:
            // The other nodes keep running, and may have a quorum of other groups.
            let voters = random.pick(checker.members).voters.map { self.machine($0.node) }
            for one in random.oneIn(4) ? machines : voters.dropLast(Int(random.below(2))) {
                crash(one, power: random.oneIn(2), downFor: fault.lasts)
            }
            sleep(minutes: random.pick(Self.silences))
        case .addNode: addNode(fault, &random)
        case .decommission: decommission(fault, &random)
        case .rebalance: rebalance(fault, &random)
        case .cancel: mapEditor.append(map.leaving.isEmpty ? .rebalance(false) : .keep(map.leaving), as: .cancel)
        case .comeBack: bringBack(fault)
        case .death:
            moveVictims(fault)
            killPermanently(&random)
        case .unmount:
            moveVictims(fault)
            unmount(fault, &random)
        case .lostDisks: loseDisks(fault, &random)
        case .newEpoch: callOperators(isForced: true)
        case .copiedBack: copyBack(fault)
        case .lostCities: heal(fault) { [unowned self] in loseCities() }
        // These faults are injected during a disaster recovery, not from the plan.
        case .returningDisk, .interruptedRecovery, .secondOperator, .restore: break
        }
    }

    /// Lengths of outages and ages of images, in minutes. All exceed `Limits.longestSilence`, even with wrong clocks.
    static let silences: [UInt64] = [25, 9 * 60, 30 * 60, 72 * 60]

    func sleep(days: UInt64) { sleep(minutes: days * 24 * 60) }

    /// All machines sleep, while their clocks continue.
    func sleep(minutes: UInt64) {
        let span = minutes * 60_000_000
        wallStart = WallTime(wallStart.rawValue + span)
        sleptAt = now
        checker.slept(microseconds: span)
        for one in machines { one.sleep(microseconds: span) }
    }

    /// Calls `body` after the fault's time or a pause, or at the end of the safety phase.
    func heal(_ fault: PlannedFault, after pause: UInt64? = nil, _ body: @escaping () -> Void) {
        healing[fault.number] = body
        queue.push(.heal(fault.number), at: now + (pause ?? fault.lasts))
    }

    func heal(_ number: Int) {
        guard let body = healing.removeValue(forKey: number) else { return }
        trace.add(.healed, at: now, node: 0, UInt64(number), "healed #\(number % Self.numbersOfRestarts)")
        service.disturb(at: now)
        body()
    }

    /// Changes one property of some directions until the fault ends: of one or both directions between two nodes, of
    /// all links of a node, of all links between nodes, or of a node's links to the clients.
    private func change<Value>(
        _ property: WritableKeyPath<SimulatedNetwork.Way, Value>, to value: Value, during fault: PlannedFault,
        _ random: inout SeededRandom
    ) {
        let nodes = Array(machines.indices)
        let other = (fault.node + 1 + Int(random.below(UInt64(max(parameters.nodes - 1, 1))))) % parameters.nodes
        func both(_ ones: [Int], _ others: [Int]) -> [(Int, Int)] {
            ones.flatMap { one in others.flatMap { [(one, $0), ($0, one)] } }
        }
        let choices = [
            [(fault.node, other)], both([fault.node], [other]), both([fault.node], nodes), both(nodes, nodes),
            both(nodes, nodes), both([fault.node], Array(nodes.count..<network.ends)),
        ]
        let ways = random.pick(choices).filter { $0 != $1 }
        let ends = ways.prefix(6).map { "\($0 + 1)>\($1 + 1)" }.joined(separator: " ")
        trace.add(.notice, at: now, node: fault.node, 0, "#\(fault.number): \(value) on \(ways.count) ways: \(ends)")
        func set(_ value: Value) {
            // Packets that are on their way are still late, and so are the three steps of a handshake.
            let last = wires.flatMap { $0?.sides ?? [] }.map(\.last).max() ?? 0
            service.disturb(at: max(now, last), delay: 3 * (ways.map { network[$0, $1].delay }.max() ?? 0))
            for (from, to) in ways { network[from, to][keyPath: property] = value }
        }
        set(value)
        heal(fault) { set(SimulatedNetwork.Way()[keyPath: property]) }
    }

    private func partition(_ fault: PlannedFault, _ random: inout SeededRandom) {
        let nodes = machines.count
        var ways: [(Int, Int)] = []
        func cut(_ a: Int, _ b: Int) { ways += [(a, b), (b, a)] }
        switch fault.kind {
        case .isolate: for other in 0..<nodes where other != fault.node { cut(fault.node, other) }
        case .split:
            let side = (0..<nodes).map { _ in random.oneIn(2) }
            for a in 0..<nodes { for b in 0..<a where side[a] != side[b] { cut(a, b) } }
        case .ring:
            // Each node reaches only its neighbours, so every node sees a different quorum.
            for a in 0..<nodes { for b in 0..<a where min(a - b, nodes - (a - b)) > 1 { cut(a, b) } }
        case .oneWay:
            for other in 0..<nodes where other != fault.node && random.oneIn(2) { ways.append((fault.node, other)) }
        case .pair:
            let other = Int(random.below(UInt64(network.ends)))
            if other != fault.node { cut(fault.node, other) }
        case .dataCentre:
            let place = machines[fault.node].site
            for a in 0..<nodes where machines[a].site.city == place.city {
                for b in 0..<network.ends where b >= nodes || machines[b].site.city != place.city { cut(a, b) }
            }
        default: break
        }
        if ways.contains(where: { isUp($0) && isUp($1) }) { strikes(fault.kind) }
        // Sometimes the connections over a partitioned link break, and do not just stall.
        block(ways, during: fault, resets: random.oneIn(3))
    }

    /// Blocks these directions of the network until the fault ends.
    private func block(_ ways: [(Int, Int)], during fault: PlannedFault, resets: Bool) {
        for (from, to) in ways { network.block(from, to, by: 1) }
        if resets {
            for case let wire? in wires {
                let way = (wire.sides[0].place, wire.sides[1].place)
                if ways.contains(where: { $0 == way }) { reset(wire, halfOpen: false) }
            }
        }
        heal(fault) {
            for (from, to) in ways { self.network.block(from, to, by: -1) }
            self.kickWires()
        }
    }

    /// Partitions the leader of one group, again and again. Each leader is lost while requests are open. It is
    /// reachable again before the next leader but one is elected.
    private func hunt(_ fault: PlannedFault, cutOff last: Int?, _ random: SeededRandom) {
        var random = random
        func cut(_ node: Int, by count: Int) {
            for other in machines.indices where other != node {
                network.block(node, other, by: count)
                network.block(other, node, by: count)
            }
        }
        let shard = ShardID(UInt16(fault.seed % UInt64(parameters.shards + 1)))
        let leader = leader(of: shard, except: last)
        if let leader {
            if machines.count > 1 { strikes(.hunt) }
            cut(leader, by: 1)
        }
        let pause = random.pick([20_000, 400_000, 800_000]) + random.below(400_000)
        heal(fault, after: pause) { [unowned self] in
            if let last { cut(last, by: -1) }
            kickWires()
            if now + pause < fault.at + safetyStart + fault.lasts, !isHealing {
                hunt(fault, cutOff: leader, random)
            } else if let leader {
                cut(leader, by: -1)
                kickWires()
            }
        }
    }

    /// The first node that believes to lead this group.
    func leader(of shard: ShardID, except other: Int? = nil) -> Int? {
        machines.indices.first { node in
            node != other
                && machines[node].engine?.groupStatuses().contains { $0.shard == shard && $0.part == .leader } ?? false
        }
    }

    /// Whether anybody is at this end of the network. Clients always are.
    func isUp(_ end: Int) -> Bool { end >= machines.count || machines[end].isUp }

    /// Whether each group of this node has another replica whose disk was not emptied. If all disks of a group are
    /// empty, it looks like a new group. So it does to its first members, wherever it has moved since.
    private func isHeldByOthers(_ machine: Machine) -> Bool {
        let present = checker.members.filter { $0.replica(on: machine.node) != nil }.map { $0.voters.map(\.node) }
        let first = topology.placements.map(\.nodes).filter { $0.contains(machine.node) }
        return (present + first).allSatisfy { $0.contains { $0 != machine.node && !self.machine($0).isEmptied } }
    }

    /// A closed business day never opens again. So no day may close too early, whatever the clocks show.
    func checkDays() {
        let latest = WallTime(wallNow.rawValue + Limits.largestClockCorrection + 60_000_000)
        let due = topology.calendar.usualDays(at: latest).lowerBound
        for machine in machines {
            for group in machine.engine?.groupStatuses() ?? [] where group.openDays?.lowerBound ?? due > due {
                fail(
                    "DaysKeepTime", "no business day closes too early",
                    "node \(machine.node), shard \(group.shard) has \(group.openDays!) open at \(wallNow)")
            }
        }
    }

    private func damage(_ fault: PlannedFault, _ random: inout SeededRandom) {
        guard let machine = victim(&random) else { return }
        if fault.kind == .runDamage, random.oneIn(4) {
            // All nodes restart, so that this one may win an election before it has fetched its sorted runs.
            for one in machines { crash(one, power: false, downFor: 1_000) }
            return eraseRuns(of: machine)
        }
        let kind = random.pick(DiskDamage.allCases)
        for _ in 0...random.below(3) {
            let disk = machine.disk
            guard let what = fault.kind == .damage ? disk.damage(kind, &random) : disk.damageRun(kind, &random) else {
                continue
            }
            noteDamage(of: machine, fault.kind, what)
        }
        // A process notices damage when it reads the data, at the latest at its next start.
        if machine.isDamaged, random.below(4) > (fault.kind == .damage ? 0 : 2) {
            crash(machine, power: random.oneIn(2), downFor: fault.lasts)
        }
    }

    /// Stops as many voters of a shard as it can spare, so that its next commit needs the disks of the victims.
    private func awaitBareQuorum(_ fault: PlannedFault, _ random: inout SeededRandom) {
        guard let victim = victim(&random), let shard = map.shards(of: victim.node).randomElement(using: &random)
        else { return }
        let others = checker.members[shard.position].voters.map { machine($0.node).position }
            .filter { !victims.contains($0) }
        let laggards = Self.draw(parameters.budget, of: others, &random)
        for laggard in laggards { crash(machines[laggard], power: false, downFor: 2_000_000) }
        heal(fault, after: min(fault.lasts, 1_000_000)) { [unowned self] in
            guard !isHealing else { return }
            awaitedCommit = (shard, checker.references[shard.position].committed, fault.number)
            heal(fault, after: 1_000_000) { [unowned self] in damageLastWrite(fault, laggards: laggards) }
        }
    }

    /// All nodes crash, and the last write of a victim is damaged. It returns with the laggards, which lack that write.
    /// The intact replicas return late.
    private func damageLastWrite(_ fault: PlannedFault, laggards: [Int]) {
        guard !isHealing else { return }
        var random = SeededRandom(seed: fault.seed ^ 0x1A57)
        for one in machines where one.isInstalled {
            crash(one, power: random.oneIn(2), downFor: nil)
            let isEarly = laggards.contains(one.position) || victims.contains(one.position)
            queue.push(.start(node: one.position, life: one.life), at: now + (isEarly ? 50_000 : 1_500_000))
        }
        let kind = random.pick([DiskDamage.bitRot, .bitRot, .unreadable, .misdirectedWrite])
        guard let victim = victim(&random), let what = victim.disk.damageLastWrite(kind, &random) else { return }
        checker.rememberCommitted(on: victim.node)
        noteDamage(of: victim, .lastWrite, what)
    }

    func eraseRuns(of machine: Machine) {
        machine.disk.eraseRuns()
        noteDamage(of: machine, .runDamage, "all sorted runs removed")
    }

    func noteDamage(of machine: Machine, _ kind: FaultKind, _ text: String) {
        machine.isDamaged = true
        strikes(kind)
        trace.add(.fault, at: now, node: machine.position, 0, text)
        checker.damaged(machine.node)
    }

    private func rollingRestart(_ machine: Machine, _ fault: PlannedFault, _ random: inout SeededRandom) {
        let number = Self.numbersOfRestarts * (machine.position + 1) + fault.number
        healing[number] = { [unowned self] in drain(machine, downFor: 100_000 + fault.lasts / 10) }
        queue.push(.heal(number), at: now + UInt64(machine.position) * (500_000 + fault.lasts / 4) + 1)
    }

    /// The steps of a rolling restart use numbers above this one, so that they differ from the numbers of faults.
    private static let numbersOfRestarts = 1_000_000

    private func sendGarbage(_ fault: PlannedFault, _ random: inout SeededRandom) {
        let machine = machines[fault.node]
        guard let engine = machine.engine else { return }
        let id = engine.opened(
            authority: Authority(roles: [.participant(ParticipantID(1))]), dialled: nil, now: monotonic(machine))
        // No client is at the other end, so replies are lost.
        var bytes: [UInt8] = []
        if random.oneIn(2) {
            var writer = WireWriter()
            Hello(cluster: topology.cluster, side: .client, name: "garbage").encode(request: 0, into: &writer)
            bytes = writer.bytes
        }
        for _ in 0..<1 + random.below(300) { bytes.append(UInt8(truncatingIfNeeded: random.next())) }
        bytes.withUnsafeBytes { raw in
            trace.mix(UInt64(crc32c(raw)))
            engine.received(raw, on: id, now: monotonic(machine))
        }
        engine.closed(id, now: monotonic(machine))
        scheduleIteration(machine)
    }
}
