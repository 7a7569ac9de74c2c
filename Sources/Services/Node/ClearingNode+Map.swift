import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanTLS

/// Follows the engine's map: nodes are added, dropped, or get other addresses.
extension ClearingNode {
    /// The other nodes of the map. A node that the map has dropped has none.
    var peers: [TopologyNode] {
        let nodes = engine.isDropped ? [] : engine.map.topology.nodes
        return nodes.filter { $0.id != replica.node }.map { announced[$0.id]?.now ?? $0 }
    }

    /// Dials nodes at these addresses, until the map gives them new ones. If all nodes have moved, they must find each
    /// other before they can commit such a map.
    func find(_ moved: [TopologyNode]) {
        for node in moved {
            announced[node.id] = engine.map.topology.node(node.id).map { (mapped: $0, now: $0.moved(to: node)) }
        }
        followedMap = 0
        followMap()
    }

    func followMap() {
        guard followedMap != engine.mapNumber, !isLeaving else { return }
        followedMap = engine.mapNumber
        announced = announced.filter { engine.map.topology.node($0.key) == $0.value.mapped }
        let peers = peers
        connectionLimits.reserve(nodes: peers.count + 1)
        for dial in dials where !peers.contains(where: dial.leads) {
            dial.connector.unwant()
            // A link that works stays until the engine ends it.
            if dial.connection?.peer == nil { dial.connection?.abort() }
            dials.removeAll { $0 === dial }
            addresses.forget(dial.peer)
        }
        for peer in peers where !dials.contains(where: { $0.peer == peer.id }) { dial(peer) }
        findCallers()
        // A new node may have connected before this one knew its city.
        for (id, connection) in connections where connection.account == FairScheduler.Account.node.rawValue {
            if let peer = connection.peer?.authority(in: cluster).node { makeGate(for: id, to: peer) }
        }
    }

    private func dial(_ peer: TopologyNode) {
        let dial = Dial(
            peer, from: configuration.ownAddress, on: loop,
            seed: UInt64(configuration.node.rawValue) << 32 | UInt64(peer.id.rawValue),
            isConnected: { [unowned self] in engine.isConnected(to: peer.id) },
            make: { [unowned self] in
                let connection = try SecureConnection(context: ports.client, buffers: ports.buffers, delegate: self)
                connection.account = FairScheduler.Account.node.rawValue
                return connection
            },
            failed: { [unowned self] reason, isNew in
                engine.notReached(peer.id, why: reason)
                guard isNew else { return }
                log.write(.peerUnreachable, ["peer": "\(peer.id)", "error": "\(reason)"])
            })
        // Short attempts find a node soon after a partition, but never succeed on a long link. So one side is patient.
        if peer.id > configuration.node {
            dial.connector.timeout = .nanoseconds(Int64(Limits.longestRoundTrip.nanoseconds))
        }
        dials.append(dial)
        dial.connector.want()
    }
}
