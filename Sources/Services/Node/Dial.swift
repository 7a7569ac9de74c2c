import NIOCore
import SuanpanClearingModel
import SuanpanTLS

/// The outgoing connection to one other node. Both nodes dial while they have no link, because only one of them may
/// know the other's address. If both succeed, the engines keep the same one of the two connections.
final class Dial {
    let peer: NodeID
    private let address: (host: String, port: UInt16)
    private(set) var connection: SecureConnection?
    private(set) var connector: Connector!
    private let failed: (_ reason: String, _ isNew: Bool) -> Void
    /// The last reason that was reported as new. It is not new again before a connection has succeeded.
    private var reported: String?
    /// The number of consecutive failures before one is reported as new. When all nodes of a cluster start together,
    /// the first attempts always fail.
    private static let lastingFailures = 6

    /// - Parameters:
    ///   - isConnected: whether there is a link to the peer, whoever has dialled.
    ///   - make: makes a TLS connection as a client.
    ///   - failed: called after each failure with the reason. `isNew` is true once for each reason.
    init(
        _ peer: TopologyNode, from local: String?, on loop: any EventLoop, seed: UInt64,
        isConnected: @escaping () -> Bool, make: @escaping () throws -> SecureConnection,
        failed: @escaping (_ reason: String, _ isNew: Bool) -> Void
    ) {
        self.peer = peer.id
        address = (peer.address, peer.port)
        self.failed = failed
        connector = Connector(
            on: loop, address: peer.address, port: Int(peer.port), from: local, seed: seed,
            isNeeded: { [unowned self] in
                guard isConnected() else { return true }
                established()
                return false
            },
            make: { [unowned self] in
                let made = try make()
                connection = made
                return made
            },
            failed: { [weak self] error in
                // An attempt may outlive a dial that the map has replaced.
                guard let self else { return }
                report("\(error)", isLasting: connector.failures >= Self.lastingFailures)
            })
    }

    /// Whether it dials this node, at this address.
    func leads(to node: TopologyNode) -> Bool { node.id == peer && (node.address, node.port) == address }

    /// A TLS handshake with the other node has succeeded.
    func established() { reported = nil }

    /// The connection has closed. The connector tries again by itself.
    ///
    /// - Parameter refusal: why the connection ended, if it ended before the other node had proved its identity.
    func ended(refusal: ConnectionEnd?) {
        connection = nil
        connector.ended()
        // This side aborts a handshake only to begin another one.
        if let refusal, refusal != .aborted { report("\(refusal)") }
    }

    private func report(_ reason: String, isLasting: Bool = true) {
        let isNew = isLasting && reason != reported
        if isNew { reported = reason }
        failed(reason, isNew)
    }
}
