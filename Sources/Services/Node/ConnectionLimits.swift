import SuanpanClearingModel
import SuanpanTLS

/// Limits the number of connections by kind, so that one kind never starves another:
///
///     open files = reserved for the node + links to other nodes + handshakes + operators + clients
///
/// Until its TLS handshake is complete, a caller is not authenticated. If there are too many handshakes, the node
/// closes the oldest one of the machines that have most. So callers that stay silent cannot keep others out. Handshakes
/// from the address of a node are closed last.
package struct ConnectionLimits {
    private struct Handshake {
        var connection: SecureConnection
        var sequence: UInt64
        var isFromNode: Bool
    }

    private let descriptors: Int
    package private(set) var clients = 0
    package private(set) var handshakes = 0
    private var waiting: [ObjectIdentifier: Handshake] = [:]
    private var handshakeCount: UInt64 = 0
    /// Clients above the limit that are being sent a refusal, the oldest first.
    private var leaving: [SecureConnection] = []

    /// The utilisation of the limit for handshakes.
    var handshakeFill: Double { Double(waiting.count) / Double(handshakes) }

    /// For log files, checkpoints, connections to other nodes, and for those who read metrics. A node that cannot open
    /// its next log file stops. Without this reserve, anybody could stop the node by opening many connections.
    private static let reserved = 512
    private static let fewest = 64
    /// This many clients above the limit get the reason for their refusal. This takes up to 2 seconds, and a descriptor
    /// of the reserve.
    private static let turnedAway = 64
    /// If all callers hang up at the same time, the event loop closes this many connections in one pass. Each takes up
    /// to 0.1 ms, and payments wait for it.
    private static let maximumHandshakes = 128
    /// For each node: its connection, the connection that replaces it, and the handshakes of both.
    private static let perNode = 4

    /// - Parameter descriptors: how many files and sockets the process may have open.
    package init(descriptors: Int, nodes: Int) {
        self.descriptors = descriptors
        reserve(nodes: nodes)
    }

    /// Sets descriptors aside for the links of a cluster with so many nodes.
    package mutating func reserve(nodes: Int) {
        let free = max(Self.fewest, descriptors - Self.reserved - Self.perNode * nodes)
        handshakes = min(Self.maximumHandshakes, free / 4)
        clients = free - handshakes - Limits.operatorConnections
    }

    /// Adds a connection whose handshake begins.
    ///
    /// - Returns: an earlier handshake that must be closed now, if there are too many.
    package mutating func begin(_ connection: SecureConnection, isFromNode: Bool) -> SecureConnection? {
        // Never the new one: it is not in its channel yet, so it could not close the socket.
        let closed = waiting.count < handshakes ? nil : leastWanted
        handshakeCount += 1
        waiting[ObjectIdentifier(connection)] = Handshake(
            connection: connection, sequence: handshakeCount, isFromNode: isFromNode)
        return closed
    }

    private var leastWanted: SecureConnection? {
        let strangers = waiting.values.filter { !$0.isFromNode }
        let callers = strangers.isEmpty ? Array(waiting.values) : strangers
        var crowds: [UInt64: Int] = [:]
        for caller in callers { crowds[caller.connection.account, default: 0] += 1 }
        let largest = crowds.values.max()
        return callers.filter { crowds[$0.connection.account] == largest }.min { $0.sequence < $1.sequence }?.connection
    }

    /// Adds a client above the limit, which is being sent a refusal.
    ///
    /// - Returns: an earlier one that must be closed now, if there are too many.
    mutating func turnAway(_ connection: SecureConnection) -> SecureConnection? {
        leaving.removeAll { $0.isClosed }
        leaving.append(connection)
        return leaving.count > Self.turnedAway ? leaving.removeFirst() : nil
    }

    /// Call this when the handshake succeeds, and when the connection closes. Returns whether the handshake was open.
    package mutating func end(_ connection: SecureConnection) -> Bool {
        waiting.removeValue(forKey: ObjectIdentifier(connection)) != nil
    }
}
