import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanHTTP
import SuanpanTLS

/// Runs the `Newcomer` at every start, until the node has an incarnation and a map. With data on its disk, that takes
/// a moment. On an empty disk, the node waits for `cluster init` or for the directory's leader.
final class StartingNode: NodeStage {
    /// Participants are not served here, so a few of them are enough. Each connection may hold a large frame.
    private static let mostParticipants = 16

    private unowned let ports: NodePorts
    private let disks: DiskThreads
    private let newcomer: Newcomer
    private var limits: ConnectionLimits
    /// All connections, also in their handshakes.
    private var open: [ObjectIdentifier: SecureConnection] = [:]
    private var connections: [ConnectionID: SecureConnection] = [:]
    private var participants: Set<ConnectionID> = []
    private var diskOperations = 0
    private var isStepScheduled = false
    /// `nil` when this stage is over.
    private var next: ((ReplicaID, ClusterMap) -> Void)?

    /// - Parameter next: starts the next stage.
    init(ports: NodePorts, disks: DiskThreads, descriptors: Int, next: @escaping (ReplicaID, ClusterMap) -> Void) {
        self.ports = ports
        self.disks = disks
        self.next = next
        newcomer = Newcomer(cluster: ports.cluster, node: ports.configuration.node)
        limits = ConnectionLimits(descriptors: descriptors, nodes: 0)
    }

    func start() {
        newcomer.start()
        step()
    }

    /// A TLS session that delivers bytes must not be closed meanwhile, so the effects come afterwards.
    private func scheduleStep() {
        guard !isStepScheduled else { return }
        isStepScheduled = true
        ports.loop.assumeIsolated().execute { self.step() }
    }

    private func step() {
        isStepScheduled = false
        guard next != nil, !ports.isEnding else { return }
        let effects = newcomer.takeEffects()
        diskOperations += effects.disk.count
        disks.submit(effects.disk)
        for id in effects.dirty {
            let parts = newcomer.takeOutput(id)
            connections[id]?.send(parts)
            connections[id]?.flush()
        }
        for id in effects.close { connections[id]?.close() }
        for id in effects.abort { connections[id]?.abort(reset: true) }
        for event in effects.events { ports.log.write(event) }
        if !effects.revocations.isEmpty { ports.adopt(effects.revocations) }
        if let failure = effects.fatal { return ports.end(.failed(failure)) }
        // The engine must not get a completion that it has not asked for.
        guard diskOperations == 0 else { return }
        guard let (replica, map) = newcomer.result else {
            if !ports.hasLoadedDisk { ports.hasLoadedDisk = true }
            return
        }
        // Not `abort`: `cluster init` waits for its reply. Handshakes may finish, or peers would log a warning.
        for connection in connections.values { connection.close() }
        next.take()?(replica, map)
    }

    // MARK: NodeStage

    func accepted(_ connection: SecureConnection, from address: SocketAddress?) {
        open[ObjectIdentifier(connection)] = connection
        connection.account = FairScheduler.Account.handshake(from: address, node: nil).rawValue
        limits.evictee(for: connection, isFromNode: false, ports.log)?.abort()
    }

    func page(_ page: NodePage, isPublic: Bool) -> HTTPResponse {
        HTTPResponse("\(newcomer.waiting)\n", status: .serviceUnavailable)
    }

    func completed(_ batch: DiskBatch) {
        diskOperations -= batch.completions.count
        for completion in batch.completions { newcomer.completed(completion) }
        scheduleStep()
    }

    /// Closes the connections. Peers that are still trusted connect again.
    func certificatesReloaded(isRenewed: Bool) { close() }

    func drain() { ports.end(.stopped) }

    func close() { for connection in open.values { connection.abort() } }

    // MARK: SecureConnectionDelegate

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        _ = limits.end(connection)
        guard next != nil else { return connection.abort() }
        let authority = peer.authority(in: ports.cluster)
        guard !authority.isEmpty else {
            ports.log.write(.unknownCertificate, ["from": "\(connection.remoteAddress)", "uris": "\(peer)"])
            return connection.abort()
        }
        let isNeeded = authority.node != nil || authority.operatorName != nil
        guard connections.count < limits.clients, isNeeded || participants.count < Self.mostParticipants else {
            return connection.abort()
        }
        let id = newcomer.opened(authority: authority)
        connection.token = id.rawValue
        connection.queueLimit = 1 << 20
        connections[id] = connection
        if !isNeeded { participants.insert(id) }
        scheduleStep()
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        guard next != nil else { return }
        newcomer.received(bytes, on: ConnectionID(connection.token))
    }

    func connectionReadComplete(_ connection: SecureConnection) { scheduleStep() }
    func connectionInputEnded(_ connection: SecureConnection) { connection.close() }

    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        open[ObjectIdentifier(connection)] = nil
        if limits.end(connection), reason != .aborted {
            ports.log.write(.handshakeFailed, ["from": "\(connection.remoteAddress)", "reason": "\(reason)"])
        }
        let id = ConnectionID(connection.token)
        guard connections[id] === connection else { return }
        connections[id] = nil
        participants.remove(id)
        newcomer.closed(id)
        scheduleStep()
    }
}
