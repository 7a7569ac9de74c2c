import SuanpanClearingModel
import SuanpanLedger

enum CreditMessage {
    case batch(CreditBatch)
    case confirmation(CreditConfirmation)

    /// The shards whose leaders send and receive the message.
    var ends: (sender: ShardID, receiver: ShardID) {
        switch self {
        case .batch(let batch): (batch.source, batch.destination)
        case .confirmation(let confirmation): (confirmation.destination, confirmation.source)
        }
    }
}

/// Sends credit batches and confirmations to the leader of a shard, on this node or on another node. If the link to
/// that node is cut or slow, a common peer relays them.
final class CreditRouter: NodePart {
    /// The newest settlement windows that this node has heard of. Credits wait until their window is open here.
    var windows = WindowState.first
    /// Messages to shards that this node leads itself. They are delivered at the end of the round.
    fileprivate var loopback = DoubleBuffer<CreditMessage>()
    let context: NodeContext
    private let links: Links
    private let replicas: Replicas

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas) {
        self.context = context
        self.links = links
        self.replicas = replicas
    }

    /// Sends a message to the leader of its shard. Returns `false` if there is no way: the caller then keeps the
    /// message and tries again. A message that was sent may still be lost, so batches are repeated until confirmed.
    ///
    /// - Parameter way: any number. It chooses the relay, so messages with the same one stay in order.
    func deliver(_ message: CreditMessage, way: UInt64) -> Bool {
        let shard = message.ends.receiver
        if replicas.groups[shard]?.isLeader == true {
            loopback.waiting.append(message)
            return true
        }
        let leader = links.leaders[shard].flatMap { links.peer($0.node) }
        // A slow link gets the message too, because a relay with an older program drops it.
        if let leader { send(message, to: leader.node) }
        if let leader, isGood(leader), leader.heartbeat?.leads.contains(where: { $0.shard == shard }) == true {
            return true
        }
        // This node does not hear of an election beyond a cut link. So any replica there may lead.
        let hidden = links.peers.filter { peer in
            !isGood(peer) && (peer === leader || context.map.wanted(shard).contains(peer.node))
        }
        let relays = links.peers.filter { relay in
            isGood(relay) && hidden.contains { relay.heartbeat?.links.contains($0.node) == true }
        }
        guard !relays.isEmpty else { return leader?.isConnected == true }
        let relay = relays[Int(way % UInt64(relays.count))]
        if relay !== leader { send(message, to: relay.node) }
        return true
    }

    private func isGood(_ peer: Peer) -> Bool { peer.heartbeat != nil && !peer.quality.isSlow(now: now) }

    private func send(_ message: CreditMessage, to node: NodeID) {
        switch message {
        case .batch(let batch): links.sendFrame(.creditBatch, to: node) { $0.raw(batch.bytes.bytes) }
        case .confirmation(let confirmation):
            links.sendFrame(.creditConfirmation, to: node) { confirmation.encode(into: &$0) }
        }
    }

    /// Passes on a message for a shard that another node leads. It must come from the sending shard's leader, and not
    /// from another relay, so that it cannot go in circles.
    fileprivate func relay(_ message: CreditMessage, from node: NodeID) {
        guard links.leaders[message.ends.sender]?.node == node, let leader = links.leaders[message.ends.receiver]?.node,
            leader != node, leader != me.node
        else { return }
        send(message, to: leader)
    }
}

extension Payments {
    func receive(_ message: CreditMessage, from node: NodeID) {
        guard replicas.groups.isClearing(message.ends.sender) else { return }
        guard let leader = leader(of: message.ends.receiver) else { return router.relay(message, from: node) }
        switch message {
        case .batch(let batch): leader.receive(batch)
        case .confirmation(let confirmation): leader.receive(confirmation)
        }
    }

    func deliverLoopback() {
        while !router.loopback.isEmpty {
            let messages = router.loopback.take()
            for message in messages { receive(message, from: me.node) }
            router.loopback.reuse(messages)
        }
    }

    /// A shard has a new leader. All unconfirmed batches must be sent to this leader again.
    func resendCredits(toShard shard: ShardID) {
        guard replicas.groups.isClearing(shard) else { return }
        for source in shardLeaders {
            source.outgoing[Int(shard.rawValue)].target = nil
            source.mayOweCredits = true
        }
    }
}
