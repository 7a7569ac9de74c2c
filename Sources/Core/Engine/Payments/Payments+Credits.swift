import SuanpanClearingModel
import SuanpanLedger

enum CreditMessage {
    case batch(CreditBatch)
    case confirmation(CreditConfirmation)
}

/// Sends credit batches and confirmations to the leader of a shard, on this node or on another node.
extension Engine {
    /// Returns whether the message was sent. Returns `false` if no leader of `shard` is known or connected. The caller
    /// then keeps the message and tries again.
    func deliver(_ message: CreditMessage, to shard: ShardID) -> Bool {
        guard let leader = leaders[shard]?.node else { return false }
        if leader == me.node {
            loopback.waiting.append(message)
            return true
        }
        guard isConnected(to: leader) else { return false }
        switch message {
        case .batch(let batch): sendFrame(.creditBatch, to: leader) { $0.raw(batch.bytes.bytes) }
        case .confirmation(let confirmation):
            sendFrame(.creditConfirmation, to: leader) { confirmation.encode(into: &$0) }
        }
        return true
    }

    func receive(_ message: CreditMessage) {
        switch message {
        case .batch(let batch) where groups.isClearing(batch.source):
            groups[batch.destination]?.clearing?.receive(batch, in: self)
        case .confirmation(let confirmation) where groups.isClearing(confirmation.destination):
            groups[confirmation.source]?.clearing?.receive(confirmation, in: self)
        default: break
        }
    }

    func deliverLoopback() {
        while !loopback.isEmpty {
            let messages = loopback.take()
            for message in messages { receive(message) }
            loopback.reuse(messages)
        }
    }

    /// A shard has a new leader. All unconfirmed batches must be sent to this leader again.
    func resendCredits(toShard shard: ShardID) {
        guard shard.rawValue > 0 else { return }
        for source in groups.clearing {
            source.outgoing[Int(shard.rawValue)].target = nil
            source.mayOweCredits = true
        }
    }

    // MARK: Directory changes for a shard

    /// Sends the directory changes after `cursor` to a shard's leader. The changes come from this node's directory
    /// replica.
    func pullDirectory(_ cursor: DirectoryVersion, for shard: ShardID, from node: NodeID) {
        guard let update = servedDirectory?.update(after: cursor, maxBytes: Limits.maximumSectionBytes / 2)
        else { return }
        if node == me.node {
            groups[shard]?.clearing?.receive(update, in: self)
        } else {
            sendFrame(.directoryUpdate, to: node) {
                $0.id(shard)
                update.encode(into: &$0)
            }
        }
    }
}
