import ClearingModel
import SuanpanClient
import TLS
import Wire

/// Sends a `FoundRequest` to a node with the operator's certificate. The node need not be in the map, or have data.
package struct NodeProbe: Sendable {
    package enum Failure: Error, Hashable, Sendable, CustomStringConvertible {
        /// Nobody replies at the address now. The text says why.
        case unreachable(String)
        /// The address belongs to another cluster or another node, or the node refuses. The text says which.
        case refused(String)

        package var description: String {
            switch self {
            case .unreachable(let text), .refused(let text): text
            }
        }
    }

    private let cluster: ClusterID
    private let credentials: TLSCredentials

    package init(_ workspace: Workspace) throws {
        cluster = try workspace.topology().cluster
        credentials = try Access.identity("operator", workspace).credentials
    }

    /// Says whether the node's disk is empty. Changes nothing.
    package func inspect(_ node: TopologyNode) async throws(Failure) -> FoundReply {
        try await send(FoundRequest(.inspect, to: node.id), to: node)
    }

    func send(_ request: FoundRequest, to node: TopologyNode) async throws(Failure) -> FoundReply {
        do {
            return try await request.sendOnce(
                to: node.address, port: Int(node.port), node: node.id, of: cluster, credentials,
                timeout: .seconds(request.step == .inspect ? 2 : 10))
        } catch {
            let reason = if case .refused(let refusal) = error { refusal.message } else { "\(error)" }
            throw error.isTransient
                ? .unreachable("node \(node.id) does not reply: \(reason)")
                : .refused("node \(node.id) cannot be used: \(reason)")
        }
    }
}
