import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanGrowth
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

/// The life cycle of a fault: it begins, it ends, and it is over when what it has broken has caught up.
extension Run {
    func begin(_ step: Scenario.Step) async throws {
        if !step.fault.kind.isInsideGateway { endBaseline() }
        // The newest sample may be older than the newest leader.
        let status = try await testbed.workspace.survey()
        // This fault may end a process, and with it the counters that show an earlier fault.
        for position in faults.indices where !faults[position].isOver { faults[position].count(status) }
        var fixed = step
        do {
            fixed.fault = try step.fault.fixed(in: status)
        } catch {
            // An election takes a moment.
            tries[step.number, default: 0] += 1
            guard tries[step.number] == 20 else { return timeline.postpone(step.number, to: clock.now + 0.1) }
            timeline.finish(step.number, at: clock.now)
            return try await miss(step, "\(error)")
        }
        if let position = record.scenario.steps.firstIndex(of: step) { record.scenario.steps[position] = fixed }
        if let change = RunningChange(fixed, status, in: testbed, clock) { return try await begin(change) }
        let children = try await supervisor.children()
        // What a process has used is lost when it ends.
        let nodes = fixed.fault.fixedNodes(of: status.nodes.map(\.id))
        await meter.read(children.filter { $0.node.map { nodes.contains($0) } ?? true })
        if testbed.isElsewhere { await readLogs(of: nodes.filter { status.areBack([$0]) }) }
        let active: ActiveFault
        do {
            let acceptsLoss = testbed.isOwn && experiment.scenario.acceptsLoss
            active = try await supervisor.inject(fixed.fault, endsWithCaller: true, acceptsLoss: acceptsLoss)
        } catch let error as Failure {
            timeline.finish(step.number, at: clock.now)
            return try await miss(step, "\(error)")
        }
        let command = try await startCommand(of: fixed.fault, on: nodes, children)
        let injected = InjectedFault(fixed, active, status, children, clock, command: command)
        if active.kind == .powerOff { sampler.powerOff(active.nodes) }
        if active.kind == .day { await parties.gateways?.beginNextDay() }
        faults.append(injected)
        updateExcuses()
        timeline.begin(step.number, at: injected.record.begin)
        try await experiment.progress(.began(injected.record))
    }

    func end(_ number: Int) async throws {
        timeline.end(number)
        guard let position = faults.firstIndex(where: { $0.record.number == number }) else { return }
        // Only its service manager can start the node. `watch` sees when it does.
        guard faults[position].record.downtimes == nil else { return }
        // The undoing may take long. `watch` sees its end.
        if let command = faults[position].command { return command.undo() }
        await collectEvidence(position)
        do {
            try await supervisor.end(faults[position].active)
            if faults[position].record.kind == .day, let day = try await parties.gateways?.openDay() {
                faults[position].record.evidence.append("day \(day.compactText) opened")
            }
        } catch let error as Failure {
            // After the last step, the run tries again to end this fault.
            return try await giveUp(number, "fault \(number) did not end: \(error)")
        }
        noteEnd(position)
        try await experiment.progress(.ended(faults[position].record))
    }

    /// Ends all faults that last.
    func heal() async {
        let open = faults.indices.filter { faults[$0].record.end == nil && faults[$0].record.downtimes == nil }
        guard !open.isEmpty else { return }
        let injected = open.filter { faults[$0].command == nil }
        for position in injected { await collectEvidence(position) }
        await abortCommands()
        do {
            // After an interruption, a cluster made for this run is stopped instead of healed. Stopping ends its faults
            // without starting any node.
            if !record.interrupted || !testbed.isOwn { try await supervisor.heal() }
            for position in injected { noteEnd(position) }
        } catch {
            record.lastingOutage = "the faults could not be ended: \(error)"
        }
    }

    /// Finds out whether a fault is over.
    func watch(_ position: Int, _ sample: ClusterSampler.Sample) async throws {
        try await watchCommand(position, sample)
        let fault = faults[position].record
        let active = faults[position].active
        if testbed.isElsewhere { faults[position].followElsewhere(sample, clock) }
        if fault.downtimes != nil, fault.end == nil {
            if faults[position].record.end != nil {
                try await experiment.progress(.ended(faults[position].record))
            } else if sample.time > max(faults[position].plannedEnd, clock.resumed) + Self.timeout {
                try await giveUp(fault.number, "a node of fault \(fault.number) was not started again in time")
            }
            return
        }
        if let inside = active.insideGateways, try await isAtWork(inside, position) { return }
        let isRestart = fault.kind == .restart
        if isRestart, fault.end == nil, try await !supervisor.faults().contains(where: { $0.number == active.number }) {
            let left = faults[position].unreplaced(among: try await supervisor.children())
            if let program = active.program, !left.isEmpty {
                record.failures.append("fault \(fault.number) did not restart \(left.named) with \(program)")
            }
            return noteEnd(position)
        }
        // A restart waits for each of its nodes.
        let limit = Self.timeout * (isRestart ? Double(fault.nodes.count) : 1)
        guard let since = fault.end ?? (isRestart ? fault.begin : nil), sample.time > since else { return }
        let isBack = fault.end == nil ? false : try await isBack(faults[position], sample.status)
        var wait = faults[position].wait ?? CatchUpWait(from: since, timeout: limit)
        let isLate = wait.isOver(fault.nodes, in: sample.status, at: sample.time, resumed: clock.resumed)
        // The wait for a restart to end is another one than the wait for its nodes afterwards.
        if fault.end != nil { faults[position].wait = wait }
        guard isBack || isLate else { return }
        faults[position].collectAfter(sample.status, try await supervisor.children())
        faults[position].isOver = true
        guard isBack else {
            let why = "no recovery from fault \(fault.number), and no progress for \(Int(limit)) s"
            // The health of the cluster shows a node that is not back, but no bank, and no unsettled window.
            if fault.kind.part == .participant, !record.scenario.mayStop { record.failures.append(why) }
            return try await giveUp(fault.number, why)
        }
        faults[position].record.caughtUp = sample.time
        // A node that is back early must not bring later faults together that the scenario keeps apart.
        timeline.finish(fault.number, at: max(clock.now, fault.downtimes == nil ? 0 : faults[position].plannedEnd))
        try await experiment.progress(.over(faults[position].record))
    }

    /// Whether a fault inside the gateways lasts, or still holds a response. Ends it when its count is used up.
    private func isAtWork(_ inside: GatewayFault, _ position: Int) async throws -> Bool {
        let files = testbed.workspace.gatewayFaults
        let number = faults[position].active.number
        guard let ended = faults[position].record.end else {
            if files.hitCount(of: number) >= inside.count ?? .max { try await end(faults[position].record.number) }
            return true
        }
        let hits = files.hits(of: number, atMost: inside.count)
        faults[position].record.payments = hits
        faults[position].record.evidence = hits.isEmpty ? [] : [inside.text(count: hits.count)]
        // A gateway that is killed notes no release.
        return clock.now < ended + inside.delay && files.releaseCount(of: number) < hits.count
    }

    private func isBack(_ fault: InjectedFault, _ status: ClusterStatus) async throws -> Bool {
        guard fault.record.kind.part == .participant else {
            guard status.areBack(fault.active.nodes) else { return false }
            return fault.record.kind == .wipe ? await areRefilled(fault.active.nodes) : true
        }
        let held = try await supervisor.children().filter { fault.active.holds.contains($0.name) }
        return held.allSatisfy { $0.isRunning && $0.report != nil } && status.settledWindow ?? .zero >= fault.heldWindow
    }

    /// Whether the nodes vote on their new disks. For a moment, a node on an empty disk is a member of nothing, and so
    /// lags behind nothing.
    private func areRefilled(_ nodes: [NodeID]) async -> Bool {
        guard let census = try? await MapEditor(testbed.workspace.admin).census() else { return false }
        return nodes.allSatisfy {
            census.report(of: $0) != nil && census.map.shards(of: $0).allSatisfy(census.isSettled)
        }
    }

    /// Call this just before the fault ends. If something cannot be found out, the fault has no evidence.
    func collectEvidence(_ position: Int) async {
        guard let children = try? await supervisor.children() else { return }
        faults[position].collectDuring(sampler.last.status, children)
        guard faults[position].record.kind == .centralBank, let windows = try? await parties.windows(),
            windows.open > windows.settled.next
        else { return }
        let held = windows.open.rawValue - 1
        faults[position].heldWindow = WindowID(held)
        faults[position].record.evidence.append("\((held - windows.settled.rawValue).counted("window")) not settled")
    }

    private func noteEnd(_ position: Int) {
        faults[position].record.end = clock.now
        updateExcuses()
        if faults[position].record.kind == .powerOff { sampler.powerOn(faults[position].active.nodes) }
    }

    /// The steps that wait for this one never begin.
    func giveUp(_ number: Int, _ why: String) async throws {
        for step in timeline.giveUp(number) { try await miss(step, why) }
    }

    private func miss(_ step: Scenario.Step, _ why: String) async throws {
        let fault = RunRecord.Fault(missing: step, why, at: clock.now)
        record.faults.append(fault)
        try await experiment.progress(.missed(fault))
    }

    /// Tells the load which banks and quorums the faults have stopped now.
    func updateExcuses() {
        let lasting = faults.filter(\.lasts).map(\.active)
        let status = sampler.last.status
        let stopped = status.shardsWithoutQuorum(during: lasting)
        load.excuses.update(stoppedBanks: lasting.stoppedBanks, shardsWithoutQuorum: stopped)
        for shard in status.shards.map(\.id) {
            quorums.see(shard, stopped.contains(shard) ? Self.noQuorum : "", at: clock.now)
        }
    }
}
