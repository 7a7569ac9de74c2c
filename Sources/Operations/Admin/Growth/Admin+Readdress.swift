import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// How an edit of the map names nodes: `3`, or `machine:NAME`.
package enum NodeName: Sendable {
    case id(NodeID)
    case machine(String)

    package init(_ word: Substring) throws(Failure) {
        if let id = UInt32(word), id > 0 {
            self = .id(NodeID(id))
        } else if word.hasPrefix("machine:") {
            self = .machine(word.trimmingPrefix("machine:").lowercased())
        } else {
            throw .usage("'\(word)' is no node id: give a number, as in 3, or machine:NAME")
        }
    }

    package func ids(in topology: ClusterTopology) throws(Failure) -> [NodeID] {
        switch self {
        case .id(let id): [id]
        case .machine(let name): try NodeID.onMachine(name, among: topology.nodes.map { ($0.id, $0.machineName) })
        }
    }
}

/// Where a node or a machine is now.
package struct NewAddress: Sendable {
    private let name: NodeName
    private let host: String
    private let port: UInt16?

    /// - Parameter port: `nil` = it stays.
    package init(of name: NodeName, host: String, port: UInt16?) {
        self.name = name
        self.host = host
        self.port = port
    }

    /// The nodes that are meant, with this address.
    fileprivate func nodes(in topology: ClusterTopology) throws -> [TopologyNode] {
        try name.ids(in: topology).map { id in
            guard var node = topology.node(id) else {
                throw Failure.usage("there is no node \(id): the cluster has \(topology.nodes.map(\.id).named)")
            }
            node.address = host
            node.port = port ?? node.port
            return node
        }
    }
}

extension Admin {
    /// Gives nodes new addresses, also if no node finds another one any more. Each step is harmless when repeated.
    ///
    /// ```
    /// probe the addresses ──▶ the workspace takes them ──▶ all nodes dial them ──▶ the directory commits the map
    /// ```
    /// A wrong address cannot make a stranger a member, because nodes know each other by their certificates.
    ///
    /// - Parameter isForced: whether a node need not reply at its new address.
    package func readdress(
        _ wanted: [NewAddress], isForced: Bool, progress: @escaping @Sendable (String) -> Void
    ) async throws -> [NodeID] {
        let known = try workspace.topology()
        guard processes == nil else {
            throw Failure.usage(
                "a local cluster takes its addresses from \(workspace.topologyFile): stop it, edit that file, and run "
                    + "'suanpan cluster up'")
        }
        // The cluster may have nodes that the workspace does not know yet.
        let seeds = known.moving(wanted.flatMap { (try? $0.nodes(in: known)) ?? [] }).nodes.map(Seed.init)
        let map = try await workspace.certificates.map(of: known.cluster, from: seeds)
        let moved = try wanted.flatMap { try $0.nodes(in: map.topology) }
        try await check(moved, in: map.topology, isForced: isForced)
        if let warning = map.topology.moving(moved).machineWarning { progress("warning: \(warning)") }
        try workspace.follow(map)
        try workspace.readdress(moved)
        try await announce(moved)
        progress("the nodes that run have the addresses; waiting for the directory")
        do {
            try await commit(moved)
        } catch let failure as Failure where failure.code == .unavailable {
            throw Failure(
                .unavailable,
                "the workspace and the running nodes use the new addresses, but the map lacks them, because the "
                    + "directory has no leader. Start more nodes, or run 'suanpan admin recover' if their disks are "
                    + "lost. Then repeat this command, with all nodes that have moved")
        }
        return moved.map(\.id).sorted()
    }

    private func check(_ moved: [TopologyNode], in topology: ClusterTopology, isForced: Bool) async throws {
        if let twice = moved.first(where: { node in moved.count { $0.id == node.id } > 1 }) {
            throw Failure.usage("node \(twice.id) is named twice: give it one address")
        }
        try workspace.requireReadable(topology.moving(moved))
        guard topology.moving(moved).isOneMachine == topology.isOneMachine else {
            throw MapEditor.refusal("loopback addresses and those of other machines cannot replace each other")
        }
        let probe = try NodeProbe(workspace)
        for node in moved where !isForced {
            do throws(Failure) {
                _ = try await probe.inspect(node)
            } catch {
                throw MapEditor.refusal(
                    "at \(Seed(node)), \(error). Start it with this address in its node.yaml, or add --force")
            }
        }
    }

    /// A node that misses this is dialled by the others, and gets the map from them.
    private func announce(_ moved: [TopologyNode]) async throws {
        let probe = try NodeProbe(workspace)
        let nodes = try workspace.topology().nodes
        let text = JSON.text(moved)
        await withDiscardingTaskGroup { group in
            for node in nodes {
                group.addTask { _ = try? await probe.send(NodeRequest(.addresses, text, to: node.id), to: node) }
            }
        }
    }

    /// Ends when most connected nodes have stored the map. After a restart, any one of them finds all others.
    private func commit(_ moved: [TopologyNode]) async throws {
        let editor = try MapEditor(self)
        try await editor.begin(.readdress(moved))
        let number = try await editor.census().map.number
        let isStored = try await waitUntil(for: .seconds(10)) {
            let reports = try await editor.census().reports
            return reports.count { $0.mapNumber >= number } > reports.count / 2
        }
        guard isStored else {
            throw Failure.timeout(
                waitingFor: "the nodes to store the map", .seconds(10),
                state: "see 'suanpan cluster status', and repeat the command")
        }
    }
}
