import SuanpanClearingModel
import SuanpanWire
import SuanpanWorkspace

/// Finds nodes that may decide payments apart from the cluster.
extension ClusterStatus {
    /// - Parameter state: knows the last recovery of this workspace, even if no node of that epoch responds.
    mutating func findSplits(in reports: [NodeStatus], _ state: ClusterState) {
        var own = state.recoveries?.lineage ?? Lineage()
        for lineage in reports.compactMap(\.lineage) where lineage.continues(own) { own = lineage }
        let current = reports.filter { $0.lineage == own }
        var found: [NodeStatus.Split] = []
        for report in reports {
            guard let lineage = report.lineage, lineage != own else { continue }
            let node = NodeID(report.node)
            // A recovery raises the incarnation of each node that it calls lost. A survivor may only be late.
            let required =
                current.map { $0.incarnations?[Int(report.node)] } + [state.node(node)?.lostIncarnation?.next]
            if lineage.isSibling(of: own) {
                found.append(NodeStatus.Split(.otherHistory, node: node, epoch: lineage.newest))
            } else if required.contains(where: { Incarnation(report.incarnation) < $0 ?? .zero }) {
                found.append(NodeStatus.Split(.givenUp, node: node, epoch: lineage.newest))
            }
        }
        // Peers also hear from machines whose addresses this workspace does not know.
        for split in current.flatMap({ $0.splits ?? [] }) where !found.contains(split) { found.append(split) }
        splits = found.isEmpty ? nil : found
    }

    /// One line for each kind of split.
    var splitReasons: [String] {
        NodeStatus.Split.Kind.allCases.compactMap { kind in
            let same = (splits ?? []).filter { $0.kind == kind }
            guard let epoch = same.first?.epoch else { return nil }
            let nodes = Set(same.map(\.node)).sorted().named
            let text =
                switch kind {
                case .givenUp:
                    "a recovery has called \(nodes) lost, where payments may still be decided. Stop that side at once, "
                        + "unless the recovery was only a rehearsal"
                case .otherHistory:
                    "another history, epoch \(epoch), runs on \(nodes). Stop the side that participants do not use"
                case .twoMachines: "two machines run as \(nodes). Stop the one that lacks the node's address"
                }
            return "the cluster is split: \(text). Keep its data, and see docs/operating/disasters.md"
        }
    }
}
