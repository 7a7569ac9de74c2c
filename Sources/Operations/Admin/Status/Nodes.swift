import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanText
import SuanpanWire
import SuanpanWorkspace
import Synchronization

/// The nodes of a cluster, as its operator reaches them from any machine: over TLS, at the addresses of the map.
package struct Nodes: Sendable {
    /// What the nodes have replied to one request each.
    package typealias Replies<Value> = [NodeID: Result<Value, NodeError>]

    /// The newest map that this process has seen, for each workspace.
    private static let maps = Mutex([Workspace: ClusterMap]())
    private static let statusTimeout = Duration.milliseconds(300)

    private let workspace: Workspace
    package private(set) var topology: ClusterTopology
    /// `nil` = no node has sent its map yet.
    private var map: ClusterMap?

    /// - Parameter topology: the workspace's topology, if the caller has already read it.
    package init(of workspace: Workspace, _ topology: ClusterTopology? = nil) throws(Failure) {
        self.workspace = workspace
        if let topology { self.topology = topology } else { self.topology = try workspace.topology() }
        map = Self.maps.withLock { $0[workspace] }
        if let map, map.topology.cluster == self.topology.cluster { self.topology = map.topology } else { map = nil }
    }

    package var ids: [NodeID] { topology.nodes.map(\.id) }

    package func send(
        _ subject: NodeRequest.Subject, _ argument: String = "", to node: NodeID, within time: Duration = .seconds(1)
    ) async throws(NodeError) -> String {
        try await endpoint(of: node).send(
            NodeRequest(subject, argument, to: node), within: time, retries: subject != .crash
        )
        .text
    }

    /// The page `/metrics` of the nodes that respond.
    package func metrics(of nodes: [NodeID]? = nil) async -> [NodeID: String] {
        let replies = await Self.each(nodes ?? ids) { node throws(NodeError) in try await send(.metrics, to: node) }
        return replies.compactMapValues { try? $0.get() }
    }

    /// Does the same with all these nodes at once.
    package static func each<Value: Sendable>(
        _ nodes: [NodeID], _ work: @escaping @Sendable (NodeID) async throws(NodeError) -> Value
    ) async -> Replies<Value> {
        await withTaskGroup(of: (NodeID, Result<Value, NodeError>).self) { group in
            for node in nodes {
                group.addTask {
                    do throws(NodeError) { return (node, .success(try await work(node))) } catch {
                        return (node, .failure(error))
                    }
                }
            }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }

    /// What a node knows about the moves; `nil` = it does not reply.
    func census(of node: NodeID) async -> Census? {
        try? await endpoint(of: node).send(CensusRequest(), within: Self.statusTimeout, retries: true)
    }

    private func endpoint(of id: NodeID) throws(NodeError) -> NodeEndpoint {
        guard let node = topology.node(id) else { throw .unreachable("the map has no node \(id)") }
        return workspace.certificates.endpoint(node.address, node.port, node: id, of: topology.cluster)
    }

    // MARK: - Status

    /// Queries the nodes that may run. If one has a newer map, takes it, and queries its new nodes too.
    mutating func statuses(_ state: ClusterState, _ processes: [NodeID: NodeProcess]?) async -> Replies<NodeStatus> {
        var replies = await statuses(of: ids, processes)
        let numbers = replies.compactMapValues { try? $0.get().mapNumber }
        var newer: ClusterMap?
        if let newest = numbers.max(by: { $0.value < $1.value }) {
            guard newest.value > map?.number ?? 0 else { return replies }
            newer = try? await endpoint(of: newest.key).send(
                ClusterRequest(), within: Self.statusTimeout, retries: true
            ).map
        } else {
            // All nodes that were known may have left, or have other addresses.
            Self.maps.withLock { $0[workspace] = nil }
            newer = try? await workspace.certificates.map(of: topology.cluster, from: state.seeds ?? [])
        }
        guard var newer else { return replies }
        try? workspace.follow(newer)
        // The workspace may have other addresses than the nodes use, for example behind NAT.
        for (place, node) in newer.topology.nodes.enumerated() where state.seeds == nil && numbers[node.id] != nil {
            newer.topology.nodes[place] = topology.node(node.id) ?? node
        }
        Self.maps.withLock { $0[workspace] = newer }
        let new = newer.topology.nodes.filter { !topology.nodes.contains($0) }.map(\.id)
        map = newer
        topology = newer.topology
        replies.merge(await statuses(of: new, processes)) { $1 }
        return replies.filter { topology.node($0.key) != nil }
    }

    private func statuses(of nodes: [NodeID], _ processes: [NodeID: NodeProcess]?) async -> Replies<NodeStatus> {
        await Self.each(nodes.filter { processes?[$0]?.isAwake ?? true }) { node throws(NodeError) in
            try await status(of: node, isHere: processes?[node] != nil)
        }
    }

    /// - Parameter isHere: whether the node runs on this machine. Then its admin port responds if TLS is not possible,
    ///   as after the revocation of a certificate.
    func status(of node: NodeID, isHere: Bool) async throws(NodeError) -> NodeStatus {
        do throws(NodeError) {
            let text = try await send(.status, to: node, within: Self.statusTimeout)
            if let status = try? JSON.decode(NodeStatus.self, from: text.utf8) { return status }
            throw .refused(Refusal(.malformed, message: "its status cannot be read: is it of another version?"))
        } catch {
            guard isHere, error != .timeout, let port = topology.node(node)?.adminPort,
                let page = try? await HTTPClient.get("/status", port: port, timeout: Self.statusTimeout),
                var status = try? JSON.decode(NodeStatus.self, from: page.bytes),
                // A node of another cluster may use this port now.
                status.node == node.rawValue, status.cluster == topology.cluster.description
            else { throw error }
            if case .unreachable = error, status.ready { status.clientTrouble = .cutOff }
            return status
        }
    }
}

extension Nodes.Replies<NodeStatus> {
    /// The statuses of the nodes that have responded, in the order of their ids.
    var reports: [NodeStatus] { values.compactMap { try? $0.get() }.sorted { $0.node < $1.node } }
}
