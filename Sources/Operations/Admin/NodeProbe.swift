import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanTLS
import SuanpanWire
import SuanpanWorkspace

/// Sends a `BootstrapRequest` to a node with the operator's certificate. The node need not be in the map, or have data.
///
/// A failure has the code `nodeUnreachable` if a later try may succeed, and `nodeRefused` otherwise.
package struct NodeProbe: Sendable {
    private let cluster: ClusterID
    private let credentials: TLSCredentials
    private let certificates: Certificates
    private let holder: String

    /// - Parameter cluster: `nil` = the one of the workspace.
    package init(_ workspace: Workspace, as holder: String = "operator", of cluster: ClusterID? = nil) throws {
        certificates = workspace.certificates
        self.holder = holder
        self.cluster = try cluster ?? workspace.topology().cluster
        credentials = try Access.identity(holder, workspace).credentials
    }

    /// Says whether the node's disk is empty. Changes nothing.
    package func inspect(_ node: TopologyNode) async throws(Failure) -> BootstrapReply {
        try await send(BootstrapRequest(.inspect, to: node.id), to: node)
    }

    package func send<R: Request>(
        _ request: R, to node: TopologyNode, timeout: Duration = .seconds(2)
    ) async throws(Failure) -> R.Reply {
        let endpoint = NodeEndpoint(host: node.address, port: Int(node.port), node: node.id, of: cluster) {
            credentials
        }
        do { return try await endpoint.send(request, within: timeout) } catch {
            throw Self.failure(error, of: node.id, mayPass: error.isTransient)
        }
    }

    /// Sends a request to a node. Repeated calls share one connection.
    package func call<R: Request>(_ request: R, to node: TopologyNode) async -> Result<R.Reply, Failure> {
        let endpoint = certificates.endpoint(node.address, node.port, node: node.id, of: cluster, as: holder)
        do {
            return .success(try await endpoint.send(request, within: .seconds(30)))
        } catch {
            let isDiskFull = if case .refused(let refusal) = error { refusal.code == .diskFull } else { false }
            return .failure(Self.failure(error, of: node.id, mayPass: error.isTransient && !isDiskFull))
        }
    }

    private static func failure(_ error: NodeError, of node: NodeID, mayPass: Bool) -> Failure {
        mayPass
            ? Failure(.nodeUnreachable, "node \(node) does not reply: \(error)")
            : Failure(.nodeRefused, "node \(node) cannot be used: \(error)")
    }
}
