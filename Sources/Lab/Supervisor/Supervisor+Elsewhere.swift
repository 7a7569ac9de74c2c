import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanWorkspace

/// A supervisor for a cluster whose nodes run elsewhere. It starts no node. It keeps faults and simulated banks for as
/// long as the command that needs them runs.
extension Supervisor {
    /// Makes sure that the workspace has a supervisor during `body`, if its nodes run elsewhere.
    package static func visit<Value: Sendable>(
        _ workspace: Workspace, progress: @escaping @Sendable (String) -> Void = { _ in },
        body: @escaping @Sendable (SupervisorClient) async throws -> Value
    ) async throws -> Value {
        guard workspace.admin.processes == nil, try workspace.supervision() == nil else {
            return try await body(SupervisorClient(workspace, progress: progress))
        }
        return try await run(workspace, isElsewhere: true, progress: progress, body: body)
    }

    /// Makes processes end at once. Their service managers start them again.
    func crash(_ ids: [NodeID]) async throws {
        let nodes = try Nodes(of: workspace)
        let replies = await Nodes.each(ids) { node throws(NodeError) in
            try await nodes.send(.crash, to: node, within: .seconds(3))
        }
        for node in ids {
            guard case .failure(let error) = replies[node] else { continue }
            if case .lost = error { continue }
            throw Failure(.nodeRefused, "node \(node) has not confirmed its crash: \(error)")
        }
    }
}

extension Fault.Kind {
    /// Whether only the supervisor of the nodes can inject it. Otherwise nodes inject it into themselves, or it hits
    /// processes that the injecting command has started, or the user's own tools inject it.
    package var needsNodesHere: Bool {
        !isInsideNode && ![.kill, .bank, .decommission, .rebalance, .command].contains(self)
    }
}
