import ClearingModel
import Wire

extension Workspace {
    /// Queries every node. Inspects the disks of stopped nodes, and the certificates of nodes that are not in sync.
    package func status(_ topology: ClusterTopology) throws(LaunchError) -> ClusterStatus {
        let known = try state()
        var status = ClusterStatus.take(state: known, topology: topology)
        for (index, node) in known.nodes.enumerated() where status.nodes[index].state == .stopped {
            status.nodes[index].disk = diskProblem(of: node)
        }
        for (index, node) in known.nodes.enumerated() where !status.isInSync(status.nodes[index]) {
            status.nodes[index].certificate = certificates.refusal(of: node.nodeID)
        }
        if let settled = status.settledWindow, let refusal = settlementRefusal(after: settled) {
            status.blockers = (status.blockers ?? []) + [ClusterStatus.Blocked(refusal)]
        }
        let faults = try activeFaults().map(\.text)
        if !faults.isEmpty { status.faults = faults }
        if let limits = CPULimits(known) {
            status.cpuLimit = ClusterStatus.CPULimit(cpus: limits.cpus, throttledSeconds: limits.throttledSeconds)
        }
        return status
    }

    /// Throws an error with the end of its log if a node has exited unexpectedly.
    ///
    /// - Parameters:
    ///   - stopped: nodes that were stopped deliberately.
    ///   - work: what the node should have survived, for the error.
    package func requireNodes(except stopped: [NodeID] = [], during work: String) throws(LaunchError) {
        for node in try state().nodes where !stopped.contains(node.nodeID) {
            guard let process = node.process, !process.isAlive else { continue }
            throw .failed(
                "node \(node.id) ended during \(work); the end of \(logFile(node.nodeID)):\n"
                    + logTail(node.nodeID).map { "    \($0)" }.joined(separator: "\n"))
        }
    }

    /// Why a node cannot start with what is on its disk, and the command that brings it back. `nil` = it can start.
    private func diskProblem(of node: ClusterState.Node) -> NodeStatus.NotVoting? {
        if node.rejoin == nil, hasIdentity(node.nodeID) { return nil }
        let isReturning = isReturning(node)
        let why =
            if isReturning {
                "it has not rejoined its shards yet"
            } else if node.rejoin == .needed {
                "it was given up when its shards were recovered"
            } else {
                "its disk was lost"
            }
        let wipe = isReturning || !hasData(node.nodeID) ? "" : " --wipe"
        return NodeStatus.NotVoting(why, do: "suanpan cluster rejoin \(node.id)\(wipe)")
    }

    /// Whether `cluster rejoin` was interrupted after it had given up the old data. The same command continues.
    func isReturning(_ node: ClusterState.Node) -> Bool {
        node.rejoin == .begun || node.rejoin == .formatted && hasIdentity(node.nodeID)
    }

    /// The error for a node that cannot start with what is on its disk. `nil` = it can start.
    func mustRejoin(_ node: ClusterState.Node) -> LaunchError? {
        diskProblem(of: node).map { LaunchError.mustRejoin(node.nodeID, why: $0.why, command: $0.advice + flag) }
    }
}
