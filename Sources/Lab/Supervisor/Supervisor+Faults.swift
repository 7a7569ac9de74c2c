import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanWire
import SuanpanWorkspace

/// Injects faults, and heals them. The supervisor knows no kinds of faults: it does what an `ActiveFault` says.
extension Supervisor {
    /// Returns as soon as the fault has its effect. A node that is down or paused gets it when it is back.
    ///
    /// - Parameter keeper: the process with which the fault ends.
    func inject(_ fault: Fault, for duration: Duration?, keeper: Int32?, acceptsLoss: Bool) async throws -> ActiveFault
    {
        var new = try await change {
            try await $0.begin(fault, for: duration, keeper: keeper, acceptsLoss: acceptsLoss)
        }
        // Simulated banks learn of their faults from the supervisor's greeting.
        _ = try? await waitUntil(every: .milliseconds(10), for: .seconds(10)) {
            guard let banks = now[Child.banks().name], banks.isRunning else { return true }
            return now.stoppedBanks.intersection(new.banks).isSubset(of: banks.report?.stoppedBanks ?? [])
        }
        if !new.banks.isEmpty { new.applied = Clocks.wall() }
        return new
    }

    private func begin(_ fault: Fault, for duration: Duration?, keeper: Int32?, acceptsLoss: Bool) async throws
        -> ActiveFault
    {
        try requireRunning()
        let status = try await workspace.survey()
        var new = try ActiveFault(fault, in: status, children: now.children.map(\.name))
        try check(new, status, acceptsLoss: acceptsLoss)
        new.program = try await workspace.checked(program: new.program)
        newestFault += 1
        let number = newestFault
        new.number = number
        new.keeper = keeper
        // Remote nodes may have had faults from earlier supervisors, and a node's revision must keep growing.
        for node in status.nodes where nodeFaults[node.id] == nil {
            nodeFaults[node.id, default: NodeFaults()].revision = node.faults?.revision ?? 0
        }
        do {
            let changed = try setNodeFaults(now.faults + [new])
            // Takes the start time only now, because writing the nodes' fault files can be slow on a busy disk.
            new.since = Clocks.wall()
            new.until = duration.map { WallTime(new.since.rawValue + UInt64($0 / .microseconds(1))) }
            now.faults.append(new)
            try await act(new)
            if let refusal = await sendFaults(to: changed) { throw refusal }
        } catch {
            _ = try? await heal { $0.number == number }
            throw error
        }
        new.applied = Clocks.wall()
        if now.isElsewhere, new.kind == .kill {
            // Nothing here keeps these nodes down, so there is nothing to heal.
            now.faults.removeAll { $0.number == number }
        } else if let duration, faultTasks[number] == nil {
            faultTasks[number] = Task {
                guard (try? await Task.sleep(for: duration)) != nil else { return }
                await report { _ = try await change { try await $0.heal { $0.number == number } } }
            }
        }
        return new
    }

    private func act(_ fault: ActiveFault) async throws {
        let nodes = fault.nodes
        if let inside = fault.insideGateways {
            try workspace.gatewayFaults.begin(inside, number: fault.number)
            if let count = inside.count { Task { await report { try await end(fault.number, afterHits: count) } } }
        }
        switch fault.action {
        case .kill where now.isElsewhere && !nodes.isEmpty: try await crash(nodes)
        case .kill: await kill(fault.holds)
        case .wipe:
            await kill(fault.holds)
            try await workspace.requireUnusedDisks(of: nodes)
            for node in nodes { try workspace.wipe(node) }
        case .pause, .powerOff: try await pause(fault.holds)
        case .restart:
            faultTasks[fault.number] = Task {
                await report { _ = try await restart(nodes, program: fault.program, overridesFaults: false) { _ in } }
                now.faults.removeAll { $0.number == fault.number }
                faultTasks[fault.number] = nil
            }
        case nil: break
        }
    }

    /// Ends a fault of the gateways when its count is used up. Returns early if it ends in another way.
    private func end(_ number: Int, afterHits count: Int) async throws {
        while now.faults.contains(where: { $0.number == number }) {
            if workspace.gatewayFaults.hitCount(of: number) >= count {
                _ = try await change { try await $0.heal { $0.number == number } }
            }
            try await Task.sleep(for: .milliseconds(50))
        }
    }

    /// Runs work that no caller waits for, and reports its error as progress.
    private func report(_ work: () async throws -> Void) async {
        do { try await work() } catch { if !Task.isCancelled || !(error is CancellationError) { progress("\(error)") } }
    }

    /// Ends faults, and returns them. Their children run again, unless another fault stops them. Does not wait until
    /// nodes have caught up.
    func heal(_ isMeant: @Sendable (ActiveFault) -> Bool) async throws -> [ActiveFault] {
        let ended = now.faults.filter(isMeant)
        let changed = try setNodeFaults(now.faults.filter { !isMeant($0) })
        for fault in ended where fault.kind.isInsideGateway { try workspace.gatewayFaults.end(fault.number) }
        now.faults.removeAll(where: isMeant)
        for fault in ended { faultTasks.removeValue(forKey: fault.number)?.cancel() }
        // A process that has lost its power never continues.
        await kill(ended.filter { $0.action == .powerOff }.flatMap(\.holds))
        let free = Set(ended.flatMap(\.holds)).filter { now.fault(stopping: $0) == nil }
        signal(Array(free), SIGCONT)
        await sendFaults(to: changed)
        let nodes = try workspace.state().nodes.filter { !workspace.isGivenUp($0) }
            .map { Child.node($0.id) }.filter { free.contains($0.name) }
        let others = now.children.filter { $0.node == nil && free.contains($0.name) }.map(\.child)
        if now.phase == .running { try await launch(now.isElsewhere ? others : nodes + others) }
        return ended
    }

    /// Ends all faults because the whole cluster stops. Starts no child.
    func forgetFaults() async {
        for fault in now.faults { progress("ended\(now.isElsewhere ? "" : " with the cluster"): \(fault.text)") }
        for task in faultTasks.values { task.cancel() }
        now.faults = []
        faultTasks = [:]
        // Only a node that is not paused, and whose disk works, can stop gracefully. If the files cannot be written,
        // for example to a full disk, that must not keep the nodes running.
        signal(now.children.map(\.name), SIGCONT)
        _ = try? setNodeFaults([])
        await sendFaults(to: Array(unconfirmed))
        renewal.take()?.cancel()
        nodeFaults = [:]
        unconfirmed = []
    }

    /// A manual command overrides a fault. From now on, no fault stops or starts these children.
    func takeFromFaults(_ names: [String], progress: (String) -> Void) {
        for (index, fault) in now.faults.enumerated().reversed() where names.contains(where: fault.stops) {
            now.faults[index].holds.removeAll(where: names.contains)
            guard now.faults[index].holds.isEmpty else { continue }
            now.faults.remove(at: index)
            faultTasks.removeValue(forKey: fault.number)?.cancel()
            progress("ended: \(fault.text)")
        }
    }

    /// Returns the nodes that have a process. The signals that they have missed reach them now.
    func unpause(_ nodes: [NodeID], progress: (String) -> Void) -> [NodeID] {
        let running = nodes.filter(now.runningNodes.contains)
        let names = running.map { Child.node($0).name }
        takeFromFaults(names, progress: progress)
        signal(names, SIGCONT)
        return running
    }
}
