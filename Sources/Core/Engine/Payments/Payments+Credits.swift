import SuanpanClearingModel
import SuanpanLedger

enum CreditMessage {
    case batch(CreditBatch)
    case confirmation(CreditConfirmation)
}

/// Sends credit batches and confirmations to the leader of a shard, on this node or on another node.
final class CreditExchange: NodePart {
    /// The newest settlement windows that this node has heard of. Credits wait until their window is open here.
    var windows = WindowState.first
    /// Messages to shards that this node leads itself. They are delivered at the end of the round.
    fileprivate var loopback = DoubleBuffer<CreditMessage>()
    let context: NodeContext
    private let links: Links

    init(_ context: NodeContext, _ links: Links) {
        self.context = context
        self.links = links
    }

    /// Returns whether the message was sent. Returns `false` if no leader of `shard` is known or connected. The caller
    /// then keeps the message and tries again.
    func deliver(_ message: CreditMessage, to shard: ShardID) -> Bool {
        guard let leader = links.leaders[shard]?.node else { return false }
        if leader == me.node {
            loopback.waiting.append(message)
            return true
        }
        guard links.isConnected(to: leader) else { return false }
        switch message {
        case .batch(let batch): links.sendFrame(.creditBatch, to: leader) { $0.raw(batch.bytes.bytes) }
        case .confirmation(let confirmation):
            links.sendFrame(.creditConfirmation, to: leader) { confirmation.encode(into: &$0) }
        }
        return true
    }
}

extension Payments {
    func receive(_ message: CreditMessage) {
        switch message {
        case .batch(let batch) where replicas.groups.isClearing(batch.source):
            leader(of: batch.destination)?.receive(batch)
        case .confirmation(let confirmation) where replicas.groups.isClearing(confirmation.destination):
            leader(of: confirmation.source)?.receive(confirmation)
        default: break
        }
    }

    func deliverLoopback() {
        while !exchange.loopback.isEmpty {
            let messages = exchange.loopback.take()
            for message in messages { receive(message) }
            exchange.loopback.reuse(messages)
        }
    }

    /// A shard has a new leader. All unconfirmed batches must be sent to this leader again.
    func resendCredits(toShard shard: ShardID) {
        guard shard.rawValue > 0 else { return }
        for source in shardLeaders {
            source.outgoing[Int(shard.rawValue)].target = nil
            source.mayOweCredits = true
        }
    }
}
