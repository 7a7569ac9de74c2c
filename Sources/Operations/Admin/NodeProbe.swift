import SuanpanClearingModel
import SuanpanClient
import SuanpanTLS
import SuanpanWire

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
    private let certificates: Certificates
    private let holder: String

    package init(_ workspace: Workspace, as holder: String = "operator") throws {
        (certificates, self.holder) = (workspace.certificates, holder)
        cluster = try workspace.topology().cluster
        credentials = try Access.identity(holder, workspace).credentials
    }

    /// Says whether the node's disk is empty. Changes nothing.
    package func inspect(_ node: TopologyNode) async throws(Failure) -> FoundReply {
        try await send(FoundRequest(.inspect, to: node.id), to: node)
    }

    func send(_ request: FoundRequest, to node: TopologyNode) async throws(Failure) -> FoundReply {
        try await send(request, to: node, timeout: .seconds(request.step == .inspect ? 2 : 10))
    }

    package func send<R: Request>(
        _ request: R, to node: TopologyNode, timeout: Duration = .seconds(2)
    ) async throws(Failure) -> R.Reply {
        do {
            return try await request.sendOnce(
                to: node.address, port: Int(node.port), node: node.id, of: cluster, credentials, timeout: timeout)
        } catch {
            let reason = if case .refused(let refusal) = error { refusal.message } else { "\(error)" }
            throw error.isTransient
                ? .unreachable("node \(node.id) does not reply: \(reason)")
                : .refused("node \(node.id) cannot be used: \(reason)")
        }
    }

    /// For many requests: they share one connection.
    package func call<R: Request>(_ request: R, to node: TopologyNode) async -> Result<R.Reply, Failure> {
        let key = NodeConnection.Key(
            certificates: certificates, cluster: cluster, host: node.address, port: node.port, node: node.id,
            holder: holder)
        do {
            return .success(try await key.send(request, within: .seconds(30), retries: false))
        } catch {
            switch error {
            case .refused(let refusal) where refusal.code.isTransient && refusal.code != .diskFull: fallthrough
            case .unreachable, .lost, .timeout:
                return .failure(.unreachable("node \(node.id) does not reply: \(error)"))
            case .certificate, .refused: return .failure(.refused("node \(node.id) cannot be used: \(error)"))
            }
        }
    }
}
