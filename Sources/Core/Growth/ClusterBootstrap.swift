import SuanpanClearingModel
import SuanpanWire

/// The steps of `cluster init`. It looks at the nodes and names the next request, so it can be interrupted anywhere.
///
/// All nodes store the first map before any of them may vote. So a node with an incarnation beside an empty one proves
/// that the empty one has lost its disk, and the bootstrap is refused.
package struct ClusterBootstrap: Sendable {
    package enum Step: Hashable, Sendable {
        /// Send this, and pass the reply to `heard`. Without a reply, ask for the step again.
        case send(BootstrapRequest)
        case done
        /// Nothing was changed.
        case refused(String)
    }

    private let topology: ClusterTopology
    private let number: UInt64
    private var replies: [BootstrapReply] = []
    /// Whether a node was seen that had stored a first map, and had not started.
    private var isUnderWay = false

    /// - Parameter number: random, and not 0. An interrupted bootstrap keeps its own.
    package init(_ topology: ClusterTopology, number: UInt64) {
        precondition(number != 0, "0 stands for no bootstrap")
        self.topology = topology
        self.number = number
    }

    package mutating func heard(_ reply: BootstrapReply) {
        replies = (replies.filter { $0.node != reply.node } + [reply]).sorted { $0.node < $1.node }
        if reply.state == .prepared { isUnderWay = true }
    }

    package var step: Step {
        if let unknown = topology.nodes.first(where: { node in !replies.contains { $0.node == node.id } }) {
            return .send(BootstrapRequest(.inspect, to: unknown.id))
        }
        let empty = replies.first { $0.state == .empty }
        if let started = replies.first(where: { $0.state == .started }), empty != nil || !isUnderWay {
            return .refused(
                "the cluster exists: node \(started.node) has data. A node on an empty disk joins it by itself")
        }
        // The nodes are prepared in order. So of two operators at once, the second takes the number of the first.
        var map = ClusterMap(topology, bootstrapID: replies.first { $0.bootstrapID != 0 }?.bootstrapID ?? number)
        map.requiredVersion = replies.map(\.highestVersion).reduce(.highest, min)
        map.activeVersion = map.requiredVersion
        if let other = replies.first(where: { $0.bootstrapID != 0 && $0.bootstrapID != map.bootstrapID }) {
            return .refused("node \(other.node) is from another bootstrap: empty its data directory")
        }
        if let empty { return .send(BootstrapRequest(.prepare, map, to: empty.node)) }
        return replies.first { $0.state == .prepared }.map { .send(BootstrapRequest(.start, map, to: $0.node)) }
            ?? .done
    }
}
