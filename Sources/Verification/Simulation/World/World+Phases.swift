import SuanpanClearingModel

/// The result of a run.
package struct SimulationResult: Sendable {
    package var violation: Violation?
    /// The hash of all inputs and outputs in their order.
    package var hash: UInt64
    /// Simulated time in microseconds, and the number of events.
    package var simulated: UInt64
    package var steps: UInt64
    package var coverage: Coverage
    package var verdict: Verdict
    /// What no disk had any more, if the cluster stayed down for that reason. Its liveness was not judged.
    package var undecided: String?
    /// Whether some shard had a working majority while faults stayed, for longer than it may take to commit.
    package var wasLivenessJudged: Bool
    /// The last events before the end of the run.
    package var latest: [String]
    /// How often each rare event in the code happened, and how often each kind of fault had an effect.
    package var rareEvents: [(name: String, count: UInt64)]
    package var faults: [(name: String, count: UInt64)]
    /// Simulated microseconds from sending an instruction to its decision, in ascending order.
    package var latencies: [UInt64]
}

/// The phases of a run: start the cluster, inject faults, and let everything recover.
extension World {
    /// Maximum time until everything works again after the last fault, in simulated microseconds.
    static let healingTime: UInt64 = 60_000_000
    /// A node receives one replica at a time, so the moves of a world with spare machines may take longer.
    private static let movingTime: UInt64 = 180_000_000
    private static let setUpTime: UInt64 = 20_000_000
    /// How long new payments are sent after the faults. In between, they end when every shard has accepted some.
    private static let newWorkSeconds: ClosedRange<UInt64> = 2...8
    private static let liveness =
        "within 60 s after the last fault everything works, every outcome is known, and every window is settled"

    package func run() -> SimulationResult {
        let rareEventsBefore = RareEvent.allCases.map(\.count)
        setUp()
        if violation == nil { breakThings() }
        if violation == nil { heal() }
        checkMoney()
        if violation == nil { checker.finished() }
        // Remove these closures, because they and the world keep each other alive.
        healing = [:]
        return SimulationResult(
            violation: violation, hash: trace.hash, simulated: now, steps: steps,
            coverage: checker.coverage, verdict: checker.verdict, undecided: undecided,
            wasLivenessJudged: checker.majorityCommits.hasJudged, latest: trace.latest,
            rareEvents: zip(RareEvent.allCases, rareEventsBefore).map { ($0.name, $0.count - $1) },
            faults: FaultKind.allCases.map { ("\($0)", injected[$0, default: 0]) },
            latencies: latencies.sorted())
    }

    /// Calls `body` with a line for every event that has a text.
    package func watch(_ body: @escaping (String) -> Void) { trace.watch = { body($0.line) } }

    private func setUp() {
        trace.add(.phase, at: now, node: 0, 0, "set up")
        for machine in machines where machine.isInstalled { start(machine) }
        office.start(in: self)
        continueBootstrap()
        _ = run(until: Self.setUpTime, pause: 0) { self.mapEditor.bootstrap == nil }
        for machine in machines { machine.crash = nil }
        for client in clients where client !== office { client.start(in: self) }
        queue.push(.operatorTick, at: now + 50_000)
        queue.push(.interval, at: now + 1_000_000)
        let ready = run(until: Self.setUpTime) { [self] in
            simulatedOperator.isLoaded
                && living.allSatisfy { machine in
                    guard let engine = machine.engine, engine.isRunning else { return false }
                    return engine.groupStatuses().allSatisfy {
                        $0.part == .none
                            || $0.directoryVersion >= simulatedOperator.version
                                && ($0.shard.isDirectory || $0.openDays != nil)
                    }
                }
        }
        if !ready, violation == nil { fail("SetUp", "a cluster without faults starts to work within 20 s", unfinished) }
    }

    private func breakThings() {
        trace.add(.phase, at: now, node: 0, 0, "safety phase")
        safetyStart = now
        for client in clients where client.role == .payer { client.workload.isPaying = true }
        clients.last?.agent?.depositors.open()
        simulatedOperator.isChanging = true
        for (place, fault) in plan.enumerated() where !fault.isOfLastingPhase {
            queue.push(.fault(place), at: safetyStart + fault.at)
        }
        if let script = parameters.script { play(script) }
        _ = run(until: safetyStart + UInt64(parameters.seconds) * 1_000_000)
    }

    /// Ends all faults. In some runs, the nodes with damaged disks never come back. In others, they are repaired. Then
    /// other nodes die for ever, and the cluster depends on the repaired ones. The dead nodes are always a minority.
    private func heal() {
        trace.add(.phase, at: now, node: 0, 0, "liveness phase")
        isHealing = true
        endFaults()
        let areHarmedDead =
            parameters.mayLoseNodes && faultRandom.oneIn(3) && !parameters.isBeyondBudget && !disaster.isOpen
        if areHarmedDead { for victim in victims { endForEver(machines[victim]) } }
        for client in clients {
            client.workload.isSettling = true
            client.bank?.isPrompt = true
            client.agent?.beginLiveness()
        }
        simulatedOperator.isChanging = false
        simulatedOperator.restoreParticipants()
        guard recovers(), prefundsEnough(), reopensShards(), takesUpWork() else { return }
        if plan.contains(where: \.isOfLastingPhase) {
            guard servesWhileFaultsStay(), takesUpWork() else { return }
        }
        guard parameters.mayLoseNodes, !areHarmedDead, parameters.budget > 0, !parameters.isBeyondBudget,
            faultRandom.oneIn(3), hasAllVoters, !disaster.isOpen
        else { return }
        trace.add(.phase, at: now, node: 0, 0, "others stay dead")
        let others = living.map(\.position).filter { !victims.contains($0) }
        for other in Self.draw(parameters.budget, of: others, &faultRandom) { endForEver(machines[other]) }
        _ = takesUpWork()
    }

    func endFaults() {
        for number in healing.keys.sorted() { heal(number) }
        network.heal()
        kickWires()
        for machine in machines {
            if machine.pausedUntil > now {
                // Its next tick has been put off until the end of the pause.
                machine.nextTick = now
                queue.push(.tick(node: machine.position, life: machine.life), at: now + 1)
            }
            machine.pausedUntil = 0
            machine.diskStalledUntil = 0
            machine.wallOffset = 0
            machine.slowness = 1
            machine.crash = nil
            machine.disk.isFull = false
            machine.disk.failsNextSync = false
            machine.disk.failsNextWrite = false
            // The checker has read the unreadable sectors, so only now can it see that their entries are lost.
            if machine.disk.replaceUnreadable(), parameters.isBeyondBudget { checker.damaged(machine.node) }
            scheduleIteration(machine)
        }
        for machine in machines where !machine.isUp && !machine.isDeadForEver {
            queue.push(.start(node: machine.position, life: machine.life), at: now + 1_000)
        }
    }

    private var hasNoVerdict: Bool { violation == nil && undecided == nil }

    /// The cluster has not finished its work in time. That is a violation, unless it lacks something that no disk has.
    private func isStuck(_ details: String, _ name: String = "Liveness", _ rule: String = World.liveness) {
        guard parameters.isBeyondBudget || injected[.lostDisks] != nil, let lack else {
            return fail(name, rule, details)
        }
        let stopped = stoppedWithoutLack()
        guard stopped.isEmpty else { return fail(name, rule, "\(lack), which does not explain this: \(stopped)") }
        trace.add(.notice, at: now, node: 0, 0, "undecided: \(lack)")
        undecided = lack
    }

    func endForEver(_ machine: Machine) {
        machine.isDeadForEver = true
        crash(machine, power: true, downFor: nil)
    }

    private func recovers() -> Bool {
        guard disaster.wantsRecovery else { return true }
        if !run(until: now + Self.healingTime, { !self.disaster.wantsRecovery }), violation == nil {
            isStuck("the recovery \(disaster.lastEnd); \(unfinished)")
        }
        return hasNoVerdict
    }

    /// In some worlds, participants pay only what they have prefunded. Waits until they have prefunded enough.
    private func prefundsEnough() -> Bool {
        // The directory may have lost the agent. Then deposits were refused, and are made again when it is back.
        let mayLackAgent = parameters.hasSettlement && map.lostIn(.directory) > .zero
        if mayLackAgent { simulatedOperator.addAgent() }
        guard parameters.isPrefunded else { return true }
        if mayLackAgent {
            _ = run(until: now + Self.healingTime) { self.simulatedOperator.changes.isEmpty && self.openOrders.isEmpty }
            clients.last?.agent?.beginLiveness()
        }
        if !run(until: now + Self.healingTime, { self.openOrders.isEmpty }), violation == nil {
            isStuck(([unfinished] + openOrders).joined(separator: "; "))
        }
        return hasNoVerdict
    }

    /// Waits until the recovered shards have their transfers and a second voter.
    private func reopensShards() -> Bool {
        guard !waitsAfterLoss.isEmpty else { return true }
        if !run(until: now + Self.healingTime, { self.waitsAfterLoss.isEmpty }), violation == nil {
            isStuck((waitsAfterLoss + [unfinished]).joined(separator: "; "))
        }
        return hasNoVerdict
    }

    private var areRunsBehind: Bool {
        topology.placements.map(\.shard).contains { shard in
            machines.contains { $0.engine?.blockers(of: shard).contains { $0.kind == .runsBehind } == true }
        }
    }

    /// Sends new payments for some seconds. Then all work has to be finished within the time limit.
    private func takesUpWork() -> Bool {
        healingStart = now
        newWork = NewWork(shards: parameters.shards)
        for client in clients where client.role == .payer {
            client.workload.surge = NewWork.surge(parameters, seconds: Self.newWorkSeconds.upperBound)
            client.workload.isPaying = true
        }
        simulatedOperator.isRestoring = true
        cutOffs.begin()
        _ = run(until: healingStart + Self.newWorkSeconds.lowerBound * 1_000_000)
        var wereRunsBehind = false
        _ = run(until: healingStart + Self.newWorkSeconds.upperBound * 1_000_000) {
            wereRunsBehind = wereRunsBehind || self.areRunsBehind
            return self.newWork.isDone
        }
        // With tiny sorted runs, the backlog of a burst may keep a disk busy for longer. Meanwhile new payments are
        // shed.
        if wereRunsBehind { _ = run(until: healingStart + Self.healingTime) { self.newWork.missing.isEmpty } }
        let limit = max(healingStart + Self.healingTime, now + Self.healingTime / 2)
        for client in clients { client.workload.isPaying = false }
        simulatedOperator.isRestoring = false
        cutOffs.end()
        guard violation == nil else { return false }
        if !run(until: limit, { self.isFinished }), violation == nil {
            isStuck(unfinished)
        }
        let end = parameters.spares > 0 || map.epoch > .zero ? healingStart + Self.movingTime : limit
        if hasNoVerdict, !isAtRest, !run(until: end, pause: 100_000, { self.isAtRest }), violation == nil {
            isStuck((unmoved + [unfinished]).joined(separator: "; "), MapConverges.name, MapConverges.rule)
        }
        if hasNoVerdict { awaitBackup() }
        return hasNoVerdict
    }
}
