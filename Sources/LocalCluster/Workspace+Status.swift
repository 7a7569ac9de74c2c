import ClearingModel
import Wire

extension Workspace {
    /// Asks every node. Looks at the disks of the nodes that do not run, and at the certificates of those that do not
    /// count.
    public func status(_ topology: ClusterTopology) throws(LaunchError) -> ClusterStatus {
        let known = try state()
        var status = ClusterStatus.take(state: known, topology: topology)
        for (place, node) in known.nodes.enumerated() where status.nodes[place].state == .stopped {
            status.nodes[place].disk = diskFault(of: node)
        }
        for (place, node) in known.nodes.enumerated() where !status.isInSync(status.nodes[place]) {
            status.nodes[place].certificate = certificates.fault(of: node.nodeID)
        }
        if let settled = status.settledWindow, let refusal = settlementRefusal(after: settled) {
            status.blockers = (status.blockers ?? []) + [ClusterStatus.Blocked(refusal)]
        }
        let faults = try activeFaults().map(\.text)
        if !faults.isEmpty { status.faults = faults }
        if let shares = CPULimits(known) {
            status.processors = ClusterStatus.Processors(cpus: shares.cpus, throttledSeconds: shares.throttledSeconds)
        }
        return status
    }

    /// Throws an error with the end of its log if a node has ended, and nobody wanted that.
    ///
    /// - Parameters:
    ///   - stopped: nodes that were ended on purpose.
    ///   - work: what the node should have lived through, for the error.
    public func requireNodes(except stopped: [NodeID] = [], during work: String) throws(LaunchError) {
        for node in try state().nodes where !stopped.contains(node.nodeID) {
            guard let process = node.process, !process.isAlive else { continue }
            throw .failed(
                "node \(node.id) ended during \(work); the end of \(logFile(node.nodeID)):\n"
                    + logTail(node.nodeID).map { "    \($0)" }.joined(separator: "\n"))
        }
    }

    /// Why a node cannot start with what is on its disk, and the command that brings it back. `nil` = it can start.
    private func diskFault(of node: ClusterState.Node) -> NodeStatus.NotVoting? {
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
        diskFault(of: node).map { LaunchError.mustRejoin(node.nodeID, why: $0.why, command: $0.advice + flag) }
    }
}
