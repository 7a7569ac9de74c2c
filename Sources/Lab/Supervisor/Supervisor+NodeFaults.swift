import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// Network, disk and clock faults, which nodes inject into themselves. Their `node.yaml` must allow it.
extension Supervisor {
    /// Computes what each node has to inject because of these faults. A node that starts here reads it from its file.
    /// Returns the nodes for which it has changed.
    func setNodeFaults(_ active: [ActiveFault]) throws(Failure) -> [NodeID] {
        var changed: [NodeID] = []
        for node in Set(nodeFaults.keys).union(active.flatMap(\.parts).map(\.node)).sorted() {
            let old = nodeFaults[node] ?? NodeFaults()
            var new = active.faults(of: node)
            new.revision = old.revision
            guard new != old else { continue }
            new.revision += 1
            if !now.isElsewhere, FileStore.exists(workspace.nodeDirectory(node)) {
                try FileStore.replace(workspace.nodeFaultFile(node), with: JSON.text(new) + "\n")
            }
            nodeFaults[node] = new
            unconfirmed.insert(node)
            changed.append(node)
        }
        return changed
    }

    /// Sends nodes their faults, all at once, so that a link fails at both ends at the same time. Waits for a second at
    /// most. Nodes that are down or paused get them when they are back.
    ///
    /// - Returns: why a node has refused them; `nil` = none has.
    @discardableResult
    func sendFaults(to ids: [NodeID]) async -> Failure? {
        if renewal == nil, !ids.isEmpty, now.phase == .running { renewal = Task { await renewLeases() } }
        let awake = ids.filter { now[$0].map { $0.isRunning && !Self.isPaused($0.pid) } ?? now.isElsewhere }
        guard !awake.isEmpty, let nodes = try? Nodes(of: workspace) else { return nil }
        let sent = nodeFaults
        let owner = leaseOwner
        let replies = await Nodes.each(awake) { node throws(NodeError) in
            try await nodes.send(.fault, JSON.text(FaultLease(sent[node] ?? NodeFaults(), owner: owner)), to: node)
        }
        var failure: Failure?
        for (node, reply) in replies {
            switch reply {
            case .success: if nodeFaults[node] == sent[node] { unconfirmed.remove(node) }
            case .failure(.refused(let refusal)) where refusal.code != .unavailable:
                failure = Failure(.nodeRefused, "node \(node) refuses the fault: \(refusal.message)")
            case .failure(.certificate(let why)):
                failure = Failure(.nodeRefused, "node \(node) cannot get the fault: \(why)")
            case .failure: break
            }
        }
        return failure
    }

    /// Keeps the faults of the nodes alive, until it is cancelled.
    private func renewLeases() async {
        for round in 1... {
            guard (try? await Task.sleep(for: .milliseconds(100))) != nil else { return }
            let leased = round % 5 == 0 ? now.faults.flatMap(\.parts).map(\.node) : []
            await sendFaults(to: Array(unconfirmed.union(leased)))
        }
    }

    /// Throws an error if a fault cannot begin, or if payments would be lost by it.
    func check(_ fault: ActiveFault, _ status: ClusterStatus, acceptsLoss: Bool) throws(Failure) {
        let nodes = fault.nodes
        func runs(_ name: String) -> Bool { now[name]?.isRunning == true || now.fault(stopping: name) != nil }
        if now.isElsewhere, fault.kind.needsNodesHere {
            throw .configuration(
                "no \(fault.text), because the nodes run on other machines. From here, nodes can be killed, and can "
                    + "get faults of links, disks and clocks")
        }
        let state = try workspace.state()
        let noBanks = Failure(.noSuchTarget, "no \(fault.text), because this cluster runs no simulated banks")
        if !fault.holds.isEmpty, !fault.holds.contains(where: runs), !now.isElsewhere || nodes.isEmpty {
            // A restart starts only the processes that the cluster has.
            if fault.kind == .bank, !state.hasBanks || now.isElsewhere { throw noBanks }
            let gateways = try workspace.supervisedGateways().map { Child.gateway($0).name }
            if fault.kind.needsGateways, !fault.holds.contains(where: gateways.contains) {
                throw Failure(
                    .noSuchTarget, "no \(fault.text), because this cluster has \(gateways.count.counted("gateway"))")
            }
            let target = fault.kind.needsGateways ? "gateways" : nodes.isEmpty ? "banks" : nodes.target
            throw Failure(
                .noSuchTarget,
                "no \(fault.text), because nothing runs there: 'suanpan cluster restart \(target)' changes this")
        }
        if !fault.banks.isEmpty, !runs(Child.banks().name) { throw noBanks }
        if fault.kind.isInsideGateway {
            guard now.children.contains(where: { $0.child.gateway != nil }) else {
                throw Failure(.noSuchTarget, "this cluster runs no gateway: 'suanpan cluster up' makes one that does")
            }
            guard state.allowFaults else {
                throw Failure(
                    .faultsDisabled,
                    "fault injection is disabled: 'suanpan cluster restart all --allow-faults' enables it")
            }
        }
        if fault.action == .wipe, !acceptsLoss {
            let lost = Set(fault.nodes + state.nodes.filter { workspace.diskProblem(of: $0) != nil }.map(\.id))
            let shards = status.groups.filter { group in
                // A replica that is being refilled has no more than an empty one.
                let isRefilled = { (node: NodeID) in
                    status.nodes.contains {
                        $0.id == node && $0.notVoting.contains { $0.shard == group.id && !$0.reason.stores }
                    }
                }
                return group.replicas.count { lost.contains($0) || isRefilled($0) } * 2 >= group.replicas.count
            }.map(\.id)
            guard shards.isEmpty else {
                throw .usage(
                    "payments would be lost: most disks of \(shards.named) would be empty. Wipe fewer "
                        + "nodes")
            }
            try status.requireRuns(without: nodes)
        }
        // A node that responds says whether it has started with the permission.
        let closed = status.nodes.filter { node in
            (fault.parts.contains { $0.node == node.id }
                || now.isElsewhere && fault.action == .kill && fault.nodes.contains(node.id))
                && (!state.allowFaults && !now.isElsewhere || node.accepted != nil && node.faults == nil)
        }.map(\.id)
        guard !closed.isEmpty else { return }
        if now.isElsewhere { throw .faultsDisabled(on: closed) }
        let target = closed.count == state.nodes.count ? "all" : closed.target
        throw Failure(
            .faultsDisabled,
            "fault injection is disabled on \(closed.named): 'suanpan cluster restart \(target) "
                + "--allow-faults' enables it with a rolling restart")
    }
}

extension Workspace {
    /// The faults with which a node starts.
    package func nodeFaultFile(_ node: NodeID) -> String { "\(nodeDirectory(node))/faults.json" }

    /// Allows such faults on all nodes from their next start on.
    package func allowFaults() throws(Failure) {
        try update { state throws(Failure) in
            for path in state.nodes.map({ nodeFile($0.id) }) {
                let lines = String(decoding: try FileStore.bytes(path), as: UTF8.self)
                    .split(separator: "\n", omittingEmptySubsequences: false)
                var changed = lines.map { $0.hasPrefix("allowFaults:") ? "allowFaults: true" : $0 }
                if !changed.contains("allowFaults: true") { changed.insert("allowFaults: true", at: 0) }
                try FileStore.replace(path, with: changed.joined(separator: "\n"))
            }
            state.allowFaults = true
        }
    }

    /// Call this only while no node runs.
    func removeNodeFaults() throws(Failure) {
        for node in try state().nodes { try FileStore.removeAll(nodeFaultFile(node.id)) }
        try gatewayFaults.removeAll()
    }
}

extension Failure {
    /// The error for nodes on other machines that do not allow fault injection.
    package static func faultsDisabled(on nodes: [NodeID]) -> Failure {
        Failure(
            .faultsDisabled,
            "fault injection is disabled on \(nodes.named): set 'allowFaults: true' in each node.yaml, and restart the "
                + "nodes one at a time")
    }
}
