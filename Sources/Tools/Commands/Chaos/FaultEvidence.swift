import ClearingModel
import Experiments
import Faults
import LocalCluster
import Text
import Wire

/// Finds out whether a fault was really there: from the processes of its nodes, and from what the nodes have counted.
struct FaultEvidence {
    /// `node 3: process gone`, `120344 bytes delayed` …
    private(set) var texts: [String] = []
    private let kind: Fault.Kind
    private let before: [ClusterStatus.Node]
    private let processes: [(node: NodeID, process: ProcessIdentity)]

    /// Call this just before the fault.
    ///
    /// - Parameter nodes: those that the fault hits.
    init(_ kind: Fault.Kind, of nodes: [UInt32], _ state: ClusterState, _ status: ClusterStatus) {
        self.kind = kind
        before = status.nodes.filter { nodes.contains($0.id) }
        processes = state.running.compactMap { node -> (node: NodeID, process: ProcessIdentity)? in
            guard nodes.contains(node.id), let process = node.process else { return nil }
            return (node.nodeID, process)
        }
    }

    /// Call this just before the fault ends.
    mutating func collectDuring(_ status: ClusterStatus) {
        switch kind {
        case .kill, .wipe: note("process gone") { !$0.isAlive }
        case .pause, .powerOff: note("process paused") { $0.isPaused }
        case .disk:
            note("process ended") { !$0.isAlive }
            for node in now(status) {
                guard let free = node.freeBytes, free < UInt64(Limits.diskReserveBytes) else { continue }
                texts.append("node \(node.id): disk full")
            }
        default: break
        }
    }

    /// Call this when the nodes are back.
    mutating func collectAfter(_ status: ClusterStatus) {
        switch kind {
        case .partition, .slow: count(\.delayedBytes, "bytes delayed", status)
        case .reset: count(\.brokenConnections, "connections broken", status)
        case .disk:
            count(\.delayedOperations, "disk operations delayed", status)
            count(\.failedOperations, "disk operations failed", status)
        case .clock:
            let changed = zip(before, now(status)).filter { $0.faults?.revision != $1.faults?.revision }
            if !changed.isEmpty { texts.append("\(changed.map { NodeID($0.0.id) }.named): clock changed") }
        case .restart: note("process replaced") { !$0.isAlive }
        default: break
        }
    }

    private func now(_ status: ClusterStatus) -> [ClusterStatus.Node] {
        status.nodes.filter { node in before.contains { $0.id == node.id } }
    }

    private mutating func note(_ what: String, where isSo: (ProcessIdentity) -> Bool) {
        let nodes = processes.filter { isSo($0.process) }.map { $0.node }
        if !nodes.isEmpty { texts.append("\(nodes.named): \(what)") }
    }

    /// Notes how much a counter of the nodes has grown. A node that has started again counts from zero.
    private mutating func count(_ counter: KeyPath<NodeFaultReport, UInt64>, _ what: String, _ status: ClusterStatus) {
        let growth = zip(before, now(status)).reduce(UInt64(0)) { sum, node in
            let (old, new) = (node.0.faults?[keyPath: counter] ?? 0, node.1.faults?[keyPath: counter] ?? 0)
            return sum + (new >= old ? new - old : new)
        }
        if growth > 0 { texts.append("\(growth) \(what)") }
    }
}
