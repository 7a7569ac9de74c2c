import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanWorkspace

extension Workspace {
    /// The operations on this cluster. They control its processes if its nodes run on this machine.
    package var admin: Admin { admin(under: (try? connect(timeout: .milliseconds(200)))?.greeting) }

    /// A supervisor may also run nodes that have addresses of several machines. Without one, the files decide.
    private func admin(under supervision: Supervision?) -> Admin {
        let isHere = supervision?.children.contains { $0.node != nil } == true || (try? isLocal()) != false
        return Admin(self, processes: isHere ? SupervisorClient(self) : nil)
    }

    /// `Admin.survey`, with the supervisor's faults and its processes beside the nodes.
    package func survey(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let now = try supervision()
        var status = try await admin(under: now).survey(topology)
        status.add(now, try state())
        return status
    }

    /// `Admin.status`, with the supervisor's faults and its processes beside the nodes.
    package func status(_ topology: ClusterTopology? = nil) async throws -> ClusterStatus {
        let now = try supervision()
        var status = try await admin(under: now).status(topology)
        status.add(now, try state())
        return status
    }

    /// The nodes on this machine that ignore a forward jump of its clock. A virtual machine that was suspended has such
    /// a jump. Nodes with an injected clock fault are left out, because their clocks are meant to be wrong.
    package func nodesBehindClock() async throws -> [NodeID] {
        guard let now = try supervision(), !now.isElsewhere else { return [] }
        return try await admin(under: now).reports().filter { $0.clockJumpSeconds > 0 }.map { NodeID($0.node) }
            .filter { now.faults.faults(of: $0).clockMilliseconds == 0 }
    }

    /// Throws an error if there is no cluster, or if its nodes run on other machines. If a command started such a node
    /// here, the cluster would have the same node twice, and one of them would have an empty disk.
    ///
    /// - Parameter node: the node that the user has named, for the commands in the error.
    package func requireNodesHere(node: NodeID? = nil) throws(Failure) {
        _ = try topology()
        guard admin.processes == nil else { return }
        let name = node.map { "\($0)" } ?? "N"
        throw Failure(
            .nodesElsewhere,
            "the nodes do not run on this machine. On the machine of node \(name), type 'systemctl restart "
                + "suanpan-node@\(name)' (or start, or stop). If the nodes belong here, 'suanpan cluster up' "
                + "starts them")
    }
}

extension SupervisorClient: ProcessControl {
    package var isRunning: Bool { workspace.isRunning }

    package var isCentralBankDown: Bool {
        (try? workspace.supervision())?.faults.contains(where: \.stopsCentralBank) ?? false
    }

    package func nodes() throws(Failure) -> [NodeID: NodeProcess]? {
        guard let now = try workspace.supervision() else { return nil }
        return now.children.reduce(into: [NodeID: NodeProcess]()) { nodes, child in
            guard let node = child.node else { return }
            nodes[node] = NodeProcess(
                pid: child.isRunning ? child.pid : nil, started: child.started, isPaused: child.isPaused,
                isRestarting: now.restarting == node)
        }
    }

    package func start(node: NodeID) async throws { try await start(.node(node)) }

    package func requireAlive(_ node: NodeID) throws(Failure) {
        guard let process = try workspace.supervision()?[node], !process.isRunning else { return }
        throw process.failure("while starting", in: workspace)
    }

    package func startNewGateways() async throws {
        guard let now = try workspace.supervision(), now.phase == .running else { return }
        try workspace.writeTargets(of: workspace.topology())
        // A gateway that has ended stays so. It may be the work of a fault.
        for child in try workspace.supervisedGateways().map(Child.gateway) where now[child.name] == nil {
            try await start(child)
        }
    }
}

extension ClusterStatus {
    fileprivate mutating func add(_ supervision: Supervision?, _ state: ClusterState) {
        let isAnyNodeUp: Bool = nodes.contains { $0.state != .stopped }
        if state.hasBanks, isElsewhere != true, isAnyNodeUp {
            let process = supervision?[Child.banks().name].flatMap { $0.isRunning ? $0 : nil }
            banks = Banks(pid: process?.pid, authorising: process == nil ? 0 : process?.report?.participants)
            if process?.isPaused == true { banks?.isPaused = true }
        }
        let gateways = zip(1..., state.gateways).compactMap { number, ports -> Gateway? in
            guard let last = supervision?[Child.gateway(number).name] else { return nil }
            let process = last.isRunning ? last : nil
            var gateway = Gateway(
                number: number, pid: process?.pid, address: process?.report?.address,
                admin: "http://127.0.0.1:\(ports.admin)")
            if process?.isPaused == true { gateway.isPaused = true }
            return gateway
        }
        if !gateways.isEmpty, isAnyNodeUp { self.gateways = gateways }
        let cards = [Child.cardLink, .issuer].compactMap { supervision?[$0.name] }
        if !cards.isEmpty, isAnyNodeUp {
            isCardLinkReady = cards.allSatisfy { $0.isRunning && !$0.isPaused && $0.report != nil }
        }
        if let faults = supervision?.faults, !faults.isEmpty { self.faults = faults.map(\.text) }
        if let supervision, let cpus = supervision.cpus {
            let seconds = CPULimits.throttledSeconds(of: state.nodes.map(\.id), supervisor: supervision.pid)
            cpuLimit = CPULimit(cpus: cpus, throttledSeconds: seconds)
        }
    }
}
