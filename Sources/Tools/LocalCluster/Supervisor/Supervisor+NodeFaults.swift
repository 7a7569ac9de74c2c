import ClearingModel
import Glibc
import Wire

/// Network, disk and clock faults, which nodes inject into themselves. Their `node.yaml` must allow it.
extension Launcher {
    /// Allows such faults on all nodes from their next start on.
    package func allowFaults() throws(LaunchError) {
        let allowed = "allowFaults: true"
        for node in try workspace.state().nodes.map(\.nodeID) {
            let path = workspace.nodeFile(node)
            guard let text = FileStore.read(path) else { throw .file(path: path, action: "read", code: errno) }
            var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map(String.init)
            if let index = lines.firstIndex(where: { $0.hasPrefix("allowFaults:") }) {
                lines[index] = allowed
            } else {
                lines.insert(allowed, at: 0)
            }
            try FileStore.replace(path, with: lines.joined(separator: "\n"))
        }
        try workspace.update { $0.allowFaults = true }
    }

    /// Signals nodes to reload their faults, and waits until they have them, but at most a second. Nodes that are down
    /// or paused read them when they are back.
    func reloadFaults(on nodes: [NodeID]) throws(LaunchError) {
        var waiting = try workspace.state().nodes.filter { node in
            nodes.contains(node.nodeID) && FileStore.exists(workspace.nodeFaultFile(node.nodeID))
        }
        let deadline = Deadline(seconds: 1)
        while !waiting.isEmpty {
            // All signals leave before the first status query, so that a link fails at both ends at the same time.
            for process in waiting.compactMap(\.process) where process.handles(SIGUSR1) { _ = process.signal(SIGUSR1) }
            waiting.removeAll { !isBehind($0) }
            if deadline.hasPassed { return }
            if !waiting.isEmpty { Deadline.pause(milliseconds: 5) }
        }
    }

    /// Whether a node runs, is not paused, and does not have its newest faults yet.
    private func isBehind(_ node: ClusterState.Node) -> Bool {
        guard let process = node.process, process.isAlive, !process.isPaused else { return false }
        guard let report = NodeStatus.fetch(node) else { return true }
        guard let faults = report.faults else { return false }
        return faults.revision != workspace.faults(of: node.nodeID).revision
    }

    /// Throws an error if a fault cannot begin, or if payments would be lost by it.
    func check(_ fault: ActiveFault, _ state: ClusterState, others: [ActiveFault]) throws(LaunchError) {
        func runs(_ node: UInt32) -> Bool {
            state.node(NodeID(node))?.isRunning == true || others.contains { $0.stops(node) }
        }
        guard state.nodes.contains(where: { runs($0.id) }) else {
            if try workspace.isElsewhere() {
                throw .usage("the nodes run on other machines: faults can be injected only on this machine")
            }
            throw .notRunning(workspace: workspace.root)
        }
        if !fault.holds.isEmpty, !fault.nodes.contains(where: runs) {
            let nodes = fault.nodes.map { NodeID($0) }
            throw .failed(
                "no \(fault.text), because nothing runs there: 'suanpan cluster restart "
                    + "\(nodes.target)\(workspace.flag)' starts \(nodes.named)")
        }
        if fault.kind == .wipe { try requireReplicas(without: fault.nodes, state) }
        if !fault.parts.isEmpty { try requireGates(of: fault.parts.map(\.node), state) }
    }

    /// Throws an error if most disks of a shard would be empty.
    private func requireReplicas(without nodes: [UInt32], _ state: ClusterState) throws(LaunchError) {
        let lost = Set(nodes + state.nodes.filter { workspace.mustRejoin($0) != nil }.map(\.id))
        let shards = try workspace.topology().placements.filter { placement in
            placement.nodes.count { lost.contains($0.rawValue) } * 2 >= placement.nodes.count
        }
        guard shards.isEmpty else {
            throw .usage(
                "payments would be lost: most disks of \(shards.map(\.shard).named) would be empty. Wipe fewer nodes")
        }
    }

    /// Throws an error if a running node does not allow faults.
    private func requireGates(of nodes: [UInt32], _ state: ClusterState) throws(LaunchError) {
        let closed = state.nodes.filter { node in
            guard nodes.contains(node.id) else { return false }
            guard state.allowFaults else { return true }
            guard let process = node.process, process.isAlive, !process.isPaused else { return false }
            return NodeStatus.fetch(node).map { $0.faults == nil } ?? false
        }.map(\.nodeID)
        guard !closed.isEmpty else { return }
        let target = closed.count == state.nodes.count ? "all" : closed.target
        throw .configuration(
            "fault injection is disabled on \(closed.named): 'suanpan cluster restart \(target) "
                + "--allow-faults\(workspace.flag)' enables it with a rolling restart")
    }
}

extension ProcessIdentity {
    /// Whether the process handles or ignores a signal. Otherwise the signal would end it.
    fileprivate func handles(_ number: Int32) -> Bool {
        // The masks of ignored and of caught signals (proc(5)).
        (FileStore.read("/proc/\(pid)/status") ?? "").split(separator: "\n").contains { line in
            guard line.hasPrefix("SigIgn:") || line.hasPrefix("SigCgt:") else { return false }
            let mask = UInt64(line.dropFirst(7).drop { $0 == "\t" }, radix: 16) ?? 0
            return mask & 1 << UInt64(number - 1) != 0
        }
    }
}
