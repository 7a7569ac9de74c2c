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

    /// Sends a message to the leader of its shard. Returns `false` if there is no way, or it is full: the caller then
    /// keeps the message and tries again. A sent message may still be lost, so batches are repeated until confirmed.
    ///
    /// - Parameter way: any number. It chooses the relay, so messages with the same one stay in order.
    func deliver(_ message: CreditMessage, way: UInt64) -> Bool {
        let shard = message.ends.receiver
        // A leader that is not ready yet would drop the message.
        if let group = replicas.groups[shard], group.isLeader {
            if group.isReady { loopback.waiting.append(message) }
            return group.isReady
        }
        let leader = links.leaders[shard].flatMap { links.peer($0.node) }
        let lead = leader?.leads?.first { $0.shard == shard }
        if let leader, lead != nil, isGood(leader) { return lead?.isReady == true && send(message, to: leader) }
        // This node does not hear of an election beyond a cut link. So any replica there may lead.
        let hidden = links.peers.filter { peer in
            !isGood(peer) && (peer === leader || context.map.wanted(shard).contains(peer.node))
        }
        let relays = links.peers.filter { relay in
            isGood(relay) && hidden.contains { relay.heartbeat?.hasLink(to: $0.node) == true }
        }
        guard !relays.isEmpty else { return lead?.isReady == true && send(message, to: leader) }
        return send(message, to: relays[Int(way % UInt64(relays.count))])
    }

    private func isGood(_ peer: Peer) -> Bool { peer.leads != nil && !peer.quality.isSlow }

    /// Credits finish work that is begun, so they have a share of a link that entries keep full. A confirmation always
    /// passes, because only confirmations stop the repeated batches that may fill the link.
    @discardableResult
    private func send(_ message: CreditMessage, to peer: Peer?) -> Bool {
        guard let peer, peer.isConnected else { return false }
        switch message {
        case .batch(let batch):
            guard peer.room > 0 || peer.creditRoom > 0 else { return false }
            links.sendFrame(.creditBatch, to: peer.node) { $0.raw(batch.bytes.bytes) }
            peer.creditRoom -= batch.bytes.count
        case .confirmation(let confirmation):
            links.sendFrame(.creditConfirmation, to: peer.node) { confirmation.encode(into: &$0) }
        }
        return true
    }

    /// Passes on a message for a shard that another node leads. It must come from the sending shard's leader, and not
    /// from another relay, so that it cannot go in circles.
    fileprivate func relay(_ message: CreditMessage, from node: NodeID) {
        guard links.leaders[message.ends.sender]?.node == node, let leader = links.leaders[message.ends.receiver]?.node,
            leader != node, leader != me.node
        else { return }
        send(message, to: links.peer(leader))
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
