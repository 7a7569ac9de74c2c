import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanTLS

/// Passes bytes and events from the TLS connections to the engine.
extension ClearingNode: NodeStage {
    func accepted(_ connection: SecureConnection, from address: SocketAddress?) {
        let node = addresses.node(at: address?.plainIPAddress)
        connection.account = FairScheduler.Account.handshake(from: address, node: node).rawValue
        connectionLimits.evictee(for: connection, isFromNode: node != nil, log)?.abort()
    }

    package func mayReceive(_ connection: SecureConnection) -> Bool {
        scheduler.mayReceive(connection, now: clock.monotonic)
    }

    package func mayReadMuch(_ connection: SecureConnection) -> Bool {
        scheduler.isOpen(to: connection, now: clock.monotonic)
    }

    package func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        _ = connectionLimits.end(connection)
        let authority = peer.authority(in: cluster)
        guard !authority.isEmpty else {
            refusedHandshakes += 1
            log.write(
                .unknownCertificate,
                ["from": "\(connection.remoteAddress)", "uris": "\(peer)"])
            return connection.abort()
        }
        let dial = dials.first { $0.connection === connection }
        if let dialled = dial?.peer, authority.node != dialled {
            log.write(
                .wrongPeer,
                ["peer": "\(dialled)", "uris": "\(peer)"])
            engine.notReached(dialled, why: "another node has its address")
            return connection.abort()
        }
        dial?.established()
        if let node = authority.node { addresses.learn(node, at: connection.remoteHost) }
        connection.account = FairScheduler.Account(authority).rawValue
        let id = engine.opened(authority: authority, dialled: dial?.peer, now: clock.monotonic)
        connection.token = id.rawValue
        connections[id] = connection
        makeGate(for: id, to: authority.node)
        if authority.node != nil {
            connection.receiveLargePieces()
            connection.keepBuffers()
        } else {
            // The engine limits what waits for another node. For a client that never reads, only this limits the queue.
            connection.queueLimit = Limits.connectionWindowBytes * 2
            if let refused = engine.admit(id, limit: connectionLimits.clients).flatMap({ connections[$0] }) {
                connectionLimits.turnAway(refused)?.abort()
            }
        }
        scheduleIteration()
    }

    package func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        let id = ConnectionID(connection.token)
        let bytes = throughGate(bytes, from: id)
        // The engine must not take a partitioned link for one on which something arrives.
        if !bytes.isEmpty { engine.received(bytes, on: id, now: clock.monotonic) }
    }

    package func connectionReadComplete(_ connection: SecureConnection) {
        let id = ConnectionID(connection.token)
        if connection.hasPartialRecord, gates[id]?.holdsIncoming != true { engine.heard(on: id, now: clock.monotonic) }
        scheduleIteration()
        if connection.isQueued { endLongIteration() }
    }

    package func connectionInputEnded(_ connection: SecureConnection) { connection.close() }

    package func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        let dial = dials.first { $0.connection === connection }
        if connectionLimits.end(connection) {
            refusedHandshakes += 1
            log.write(
                .handshakeFailed,
                ["from": "\(caller(connection))", "reason": "\(reason)"])
        } else if reason == .silence || reason == .tls(.tooManyKeyUpdates) {
            log.write(
                .connectionLost,
                [
                    "from": "\(connection.remoteAddress)", "uris": "\(connection.peer?.description ?? "?")",
                    "reason": "\(reason)",
                ])
        }
        let id = ConnectionID(connection.token)
        if connections[id] === connection {
            connections[id] = nil
            engine.closed(id, now: clock.monotonic)
            removeGate(of: id)
        }
        dial?.ended(refusal: connection.peer == nil ? reason : nil)
        scheduleIteration()
        endLongIteration()
    }

    /// Looks up the other nodes while they are not connected. A node may have moved. When it connects, its new address
    /// must be known already: see `ConnectionLimits`.
    func findCallers() {
        for node in peers where !engine.isConnected(to: node.id) {
            HostNames.system.find(node.address, on: loop) { [unowned self] answer in
                // After a failed lookup, the node is probably still where it was.
                guard case .success(let found) = answer else { return }
                addresses.found(node.id, at: found.compactMap(\.plainIPAddress))
            }
        }
    }

    /// The address for a log message, with the id of the node that has this address.
    private func caller(_ connection: SecureConnection) -> String {
        let node = addresses.node(at: connection.remoteHost)
        return connection.remoteAddress + (node.map { ", the address of node \($0)" } ?? "")
    }
}
