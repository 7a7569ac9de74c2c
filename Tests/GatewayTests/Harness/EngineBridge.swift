import NIOCore
import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanLogTestKit
import SuanpanTLS
import SuanpanWire
import Testing

/// An `EngineCluster` of one node behind a TLS port on the loopback interface. Only its event loop may use it.
final class EngineBridge: SecureConnectionDelegate {
    let cluster: EngineCluster
    /// So many of the next replies to submissions are lost, each with its connection. Their records are decided.
    var repliesToLose = 0
    private(set) var lostReplies = 0
    var refusesConnections = false
    /// The disk that the node does not run on.
    var otherDisk = MemoryDisk()

    private let context: TLSContext
    private let buffers = TLSBuffers()
    private var links: [ObjectIdentifier: (connection: SecureConnection, client: TestClient)] = [:]

    init(_ topology: ClusterTopology, credentials: TLSCredentials, wall: WallTime, version: ClusterVersion) throws {
        context = try TLSContext(role: .server, credentials: credentials)
        cluster = EngineCluster(topology, wall: wall, version: version)
        try cluster.require(cluster.allGroupsAreLed)
    }

    func accept(_ channel: any Channel) throws {
        if refusesConnections { return channel.close(promise: nil) }
        try SecureConnection.setOptions(of: channel)
        try channel.pipeline.syncOperations.addHandler(
            SecureConnection(context: context, buffers: buffers, delegate: self))
    }

    /// Restarts the node on the other disk.
    func swapDisk() {
        cluster.kill(NodeID(1))
        swap(&otherDisk, &cluster.machines[0].disk)
        cluster.start(NodeID(1))
    }

    /// Sends what the engine has written to its clients.
    func flush() {
        for (connection, client) in links.values {
            let (frames, bytes) = (exchange(&client.frames, with: []), exchange(&client.unread, with: []) ?? [])
            if repliesToLose > 0, frames.contains(where: { $0.0.type == .submitReply }) {
                repliesToLose -= 1
                lostReplies += 1
                connection.abort()
                continue
            }
            if !bytes.isEmpty { connection.send([.bytes(bytes)]) }
            if client.connection == nil { connection.close() } else { connection.flush() }
        }
    }

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        let client = TestClient(peer.roles(in: cluster.topology.cluster))
        client.unread = []
        links[ObjectIdentifier(connection)] = (connection, client)
        cluster.open(client, to: NodeID(1))
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        if let link = links[ObjectIdentifier(connection)] { cluster.send(Array(bytes), from: link.client) }
    }

    func connectionReadComplete(_ connection: SecureConnection) {
        cluster.settle()
        flush()
    }

    func connectionInputEnded(_ connection: SecureConnection) { connection.close() }

    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        if let link = links.removeValue(forKey: ObjectIdentifier(connection)) { cluster.close(link.client) }
    }
}
