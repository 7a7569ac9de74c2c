import ClearingModel
import Glibc
import Text
import Wire

/// Network, disk and clock faults, which nodes inject into themselves. Their `node.yaml` must allow it.
extension Supervisor {
    /// Signals nodes to reload their faults, and waits until they have them, but at most a second. Nodes that are down
    /// or paused read them when they are back.
    func reloadFaults(on nodes: [NodeID]) async {
        var waiting = ((try? workspace.state())?.nodes ?? []).filter { nodes.contains($0.nodeID) }
        _ = try? await waitUntil(every: .milliseconds(5), for: .seconds(1)) {
            // All signals leave before the first status query, so that a link fails at both ends at the same time.
            signal(waiting.map { Child.node($0.nodeID).name }, SIGUSR1)
            waiting.removeAll { now[$0.nodeID].map { !$0.isRunning || Self.isPaused($0.pid) } ?? true }
            for report in await NodeStatus.fetch(waiting) {
                let newest = workspace.faults(of: NodeID(report.node)).revision
                if report.faults?.revision ?? newest == newest { waiting.removeAll { $0.id == report.node } }
            }
            return waiting.isEmpty
        }
    }

    /// Throws an error if a fault cannot begin, or if payments would be lost by it.
    func check(_ fault: ActiveFault, _ status: ClusterStatus) throws(LaunchError) {
        let nodes = fault.nodes.map { NodeID($0) }
        func runs(_ name: String) -> Bool { now[name]?.isRunning == true || now.fault(stopping: name) != nil }
        if !fault.holds.isEmpty, !fault.holds.contains(where: runs) {
            let target = fault.kind == .gateway ? "gateways" : nodes.isEmpty ? "banks" : nodes.target
            throw .failed(
                "no \(fault.text), because nothing runs there: 'suanpan cluster restart \(target)\(workspace.flag)' "
                    + "changes this")
        }
        if !fault.banks.isEmpty, !runs(Child.banks().name) {
            throw .failed("no \(fault.text), because this cluster runs no simulated banks")
        }
        let state = try workspace.state()
        if fault.action == .wipe {
            let lost = Set(fault.nodes + state.nodes.filter { workspace.diskProblem(of: $0) != nil }.map(\.id))
            let shards = try workspace.topology().placements.filter { placement in
                // A replica that is being refilled has no more than an empty one.
                let isRefilled = { (node: NodeID) in
                    status.nodes.contains {
                        $0.id == node.rawValue
                            && $0.notVoting.contains { $0.shard == placement.shard.rawValue && !$0.reason.stores }
                    }
                }
                return placement.nodes.count { lost.contains($0.rawValue) || isRefilled($0) } * 2
                    >= placement.nodes.count
            }
            guard shards.isEmpty else {
                throw .usage(
                    "payments would be lost: most disks of \(shards.map(\.shard).named) would be empty. Wipe fewer "
                        + "nodes")
            }
            try status.requireRuns(without: nodes)
        }
        // A node that responds says whether it has started with the permission.
        let closed = status.nodes.filter { node in
            fault.parts.contains { $0.node == node.id }
                && (!state.allowFaults || node.accepted != nil && node.faults == nil)
        }.map { NodeID($0.id) }
        guard !closed.isEmpty else { return }
        let target = closed.count == state.nodes.count ? "all" : closed.target
        throw .configuration(
            "fault injection is disabled on \(closed.named): 'suanpan cluster restart \(target) "
                + "--allow-faults\(workspace.flag)' enables it with a rolling restart")
    }
}

extension Workspace {
    /// The faults that a node injects into itself. The node reads this file.
    package func nodeFaultFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/faults.json" }

    /// Allows such faults on all nodes from their next start on.
    package func allowFaults() throws(LaunchError) {
        try update { state throws(LaunchError) in
            for path in state.nodes.map({ nodeFile($0.nodeID) }) {
                let lines = String(decoding: try FileStore.bytes(path), as: UTF8.self)
                    .split(separator: "\n", omittingEmptySubsequences: false)
                var changed = lines.map { $0.hasPrefix("allowFaults:") ? "allowFaults: true" : $0 }
                if !changed.contains("allowFaults: true") { changed.insert("allowFaults: true", at: 0) }
                try FileStore.replace(path, with: changed.joined(separator: "\n"))
            }
            state.allowFaults = true
        }
    }

    /// What the file of a node says. Without a file, the node has no faults.
    func faults(of node: NodeID) -> NodeFaults {
        (try? JSON.decode(from: FileStore.bytes(nodeFaultFile(node)))) ?? NodeFaults()
    }

    /// Writes the files of the nodes whose faults have changed. Returns these nodes.
    func writeNodeFaults(_ active: [ActiveFault]) throws(LaunchError) -> [NodeID] {
        var changed: [NodeID] = []
        for node in try state().nodes.map(\.nodeID) {
            let old = faults(of: node)
            var new = active.faults(of: node.rawValue)
            new.revision = old.revision
            guard new != old else { continue }
            new.revision += 1
            try FileStore.replace(nodeFaultFile(node), with: JSON.text(new) + "\n")
            changed.append(node)
        }
        return changed
    }

    /// Call this only while no node runs.
    func removeNodeFaults() throws(LaunchError) {
        for node in try state().nodes { try FileStore.removeAll(nodeFaultFile(node.nodeID)) }
    }
}
