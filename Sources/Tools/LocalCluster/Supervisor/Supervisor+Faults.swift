import CPlatform
import ClearingModel
import Faults
import Glibc

/// Injects faults into a cluster, and heals them.
///
/// ```
///  begin: DIR/faults.json ──▶ files of the nodes ──▶ signals
///  end:   files of the nodes ──▶ signals, and nodes that start ──▶ DIR/faults.json
/// ```
/// So the list has a fault before it begins, and until everything is undone. Each step of an end may be repeated: if a
/// command is killed in between, `heal` finishes its work.
extension Launcher {
    /// Injects a fault, and returns as soon as the nodes have it. A node that is down or paused gets it when it is
    /// back. The fault lasts until `end`.
    ///
    /// Network, disk and clock faults need nodes that allow them (`allowFaults`). All others need only signals.
    ///
    /// - Parameter isOurs: whether this process will end the fault. Other commands show it, and leave the fault to it.
    package func begin(_ fault: Fault, isOurs: Bool = true) throws(LaunchError) -> ActiveFault {
        let lock = try lockFaults()
        defer { close(lock) }
        try awaitRequests()
        var list = try workspace.faultList()
        let state = try workspace.state()
        var new = try ActiveFault(fault, state: state, topology: try workspace.topology())
        try check(new, state, others: list.faults)
        list.newest += 1
        new.number = list.newest
        new.injector = isOurs ? ProcessIdentity.current : nil
        if new.kind == .powerOff {
            new.holds = new.holds.map { ActiveFault.Hold(node: $0.node, lost: state.node(NodeID($0.node))?.process) }
        }
        new.since = suanpan_wall_microseconds()
        list.faults.append(new)
        try workspace.write(list)
        do throws(LaunchError) {
            let changed = try workspace.writeNodeFaults(list)
            // Writing takes a moment on a busy disk.
            new.since = suanpan_wall_microseconds()
            try signalNodes(new)
            try reloadFaults(on: changed)
            if new.kind == .restart {
                new.restart = try startCommand(["restart", new.nodes.map { NodeID($0) }.target])
                list.faults[list.faults.count - 1] = new
                try workspace.write(list)
            }
        } catch {
            list.faults.removeLast()
            try? undo([new], leaving: list)
            throw error
        }
        return new
    }

    /// Ends one fault, and leaves the others as they are. Does nothing if it has ended already.
    ///
    /// Returns at once. Nodes that start, or come back with an empty disk, need longer: `ClusterStatus.areBack` reports
    /// when they are there. A restart goes on until it is done.
    package func end(_ fault: ActiveFault) throws(LaunchError) {
        guard fault.kind != .restart else { return }
        _ = try finish { $0.number == fault.number }
    }

    /// Ends all faults, or those with these numbers, and returns them. Also those whose injector has died.
    package func heal(_ numbers: [Int] = []) throws(LaunchError) -> [ActiveFault] {
        let known = try workspace.activeFaults().map(\.number)
        if let wrong = numbers.first(where: { !known.contains($0) }) {
            throw .usage("there is no fault \(wrong): 'suanpan cluster faults\(workspace.flag)' lists them")
        }
        return try finish { numbers.isEmpty || numbers.contains($0.number) }
    }

    /// Ends all faults because the whole cluster stops, or has stopped. Starts no node.
    ///
    /// - Parameter onlyOwn: whether this process must be the cluster's owner.
    func forgetFaults(onlyOwn: Bool) throws(LaunchError) {
        let lock = try lockFaults()
        defer { close(lock) }
        if onlyOwn { try requireOwnership(in: workspace.state()) }
        var list = try workspace.faultList()
        let ended = list.faults
        let commands = ended.compactMap(\.restart) + list.commands
        // They would start nodes that nobody stops any more.
        for process in commands { _ = process.signal(SIGKILL) }
        awaitEnd(of: commands, seconds: 5)
        (list.faults, list.commands) = ([], [])
        let changed = try workspace.writeNodeFaults(list)
        guard !ended.isEmpty || !commands.isEmpty || !changed.isEmpty else { return }
        for fault in ended { progress("ended with the cluster: \(fault.text)") }
        // Only a node that is not paused, and whose disk works, can stop gracefully.
        let unpaused = try unpause(workspace.state().nodes.map(\.nodeID))
        try reloadFaults(on: unpaused)
        try workspace.write(list)
    }

    /// A manual command overrides a fault. From now on, no fault stops or starts these nodes.
    package func takeFromFaults(_ nodes: [NodeID]) throws(LaunchError) {
        let isNeeded = try workspace.activeFaults().contains { fault in nodes.contains { fault.stops($0.rawValue) } }
        guard isNeeded else { return }
        let lock = try lockFaults()
        defer { close(lock) }
        var list = try workspace.faultList()
        for index in list.faults.indices {
            let fault = list.faults[index]
            let taken = nodes.filter { fault.stops($0.rawValue) }
            guard !taken.isEmpty else { continue }
            list.faults[index].holds.removeAll { taken.contains(NodeID($0.node)) }
            progress("fault \(fault.number), \(fault.text), does not hold \(taken.named) any more")
        }
        list.faults.removeAll { $0.kind != .restart && $0.parts.isEmpty && $0.holds.isEmpty }
        try workspace.write(list)
    }

    /// Starts a node for a command, and does not wait for it. Returns `false` if a fault stops the node. No fault can
    /// begin in between.
    func bringUpUnlessStopped(_ node: NodeID) throws(LaunchError) -> Bool {
        let lock = try lockFaults()
        defer { close(lock) }
        if let fault = try workspace.fault(stopping: node) {
            progress("node \(node): left alone, because of the \(fault.text)")
            return false
        }
        try bringUp(.node(node))
        return true
    }

    // MARK: - Steps

    private func lockFaults() throws(LaunchError) -> Int32 {
        guard workspace.hasCluster else { throw .noCluster(workspace: workspace.root) }
        return try workspace.lock(workspace.faultLock)
    }

    /// Stops the processes of a fault. Network, disk and clock faults begin when the nodes read their files.
    private func signalNodes(_ fault: ActiveFault) throws(LaunchError) {
        let nodes = fault.nodes.map { NodeID($0) }
        switch fault.kind {
        case .kill: _ = try kill(nodes)
        case .wipe:
            _ = try kill(nodes)
            for node in nodes where workspace.hasData(node) { try setAside(node) }
        case .pause, .powerOff:
            _ = try pause(nodes)
            let paused = try workspace.state().nodes.filter { nodes.contains($0.nodeID) }.compactMap(\.process)
            _ = Deadline(seconds: 1).await(every: 1) {
                paused.contains { $0.isAlive && !$0.isPaused } ? nil : true
            }
        default: break
        }
    }

    private func finish(_ isMeant: (ActiveFault) -> Bool) throws(LaunchError) -> [ActiveFault] {
        let lock = try lockFaults()
        defer { close(lock) }
        var list = try workspace.faultList()
        let ended = list.faults.filter(isMeant)
        list.faults.removeAll(where: isMeant)
        try undo(ended, leaving: list)
        return ended
    }

    /// Undoes faults that are not in the list any more, and then saves the list.
    private func undo(_ ended: [ActiveFault], leaving rest: FaultList) throws(LaunchError) {
        var list = rest
        let changed = try workspace.writeNodeFaults(list)
        guard !ended.isEmpty || !changed.isEmpty else { return }
        let started = try release(ended, in: &list)
        // A command that was killed may have written the files of some nodes, and not signalled these nodes. Nodes that
        // start read their files without a signal.
        let touched = changed + ended.flatMap(\.parts).map { NodeID($0.node) }
        try reloadFaults(on: touched.filter { !started.contains($0) })
        try workspace.write(list)
    }

    /// Lets the nodes of ended faults run again, unless another fault stops them. Returns those that start anew.
    private func release(_ ended: [ActiveFault], in list: inout FaultList) throws(LaunchError) -> [NodeID] {
        // A restart still starts the node that it has stopped.
        list.commands += ended.compactMap(\.restart).filter { $0.signal(SIGINT) }
        let holds = ended.flatMap(\.holds)
        let lost = holds.compactMap(\.lost)
        for process in lost { _ = process.signal(SIGKILL) }
        awaitEnd(of: lost, seconds: 5)
        let state = try workspace.state()
        // All nodes have ended together with a launcher in the foreground. Nobody waits for a single one.
        if state.running.isEmpty, let launcher = state.launcher, !launcher.isAlive { return [] }
        let others = list.faults
        let free = Set(holds.map(\.node)).filter { node in !others.contains { $0.stops(node) } }
        let nodes = state.nodes.filter { free.contains($0.id) }
        // Those that do not take the signal are dead.
        let dead = nodes.filter { $0.process?.signal(SIGCONT) != true }
        for node in dead {
            if workspace.mustRejoin(node) == nil {
                try bringUp(.node(node.nodeID))
            } else {
                list.commands.append(try startCommand(["rejoin", "\(node.id)"]))
            }
        }
        // The banks have ended with the last node.
        if !dead.isEmpty, let banks = state.banks, banks.process == nil { try bringUp(.banks) }
        return dead.map(\.nodeID)
    }

    /// Starts `suanpan cluster …` for this cluster, in a process of its own. It leaves nodes alone that a fault stops.
    private func startCommand(_ words: [String]) throws(LaunchError) -> ProcessIdentity {
        let pid = try ChildProcess.start(
            binary, ["cluster"] + words + ["--dir", workspace.root, "--as-fault"], log: workspace.faultLog)
        guard let process = ProcessIdentity(pid: pid) else {
            throw .failed("'suanpan cluster \(words[0])' ended at once: see \(workspace.faultLog)")
        }
        return process
    }
}
