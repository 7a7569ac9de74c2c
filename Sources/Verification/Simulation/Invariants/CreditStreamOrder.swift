import SuanpanClearingModel
import SuanpanLedger

/// Compares both ends of every stream of credit batches with the committed logs.
struct CreditStreamOrder: Invariant {
    static let rule = "no credit is applied twice or out of order, and none is deleted before it was applied"
    private(set) var tally = Tally()
    private let shards: Int
    /// For each stream and batch: the hash at the first replica that applied the batch.
    private var hashes: [[BatchNumber: UInt64]]

    init(shards: Int) {
        self.shards = shards
        hashes = Array(repeating: [:], count: shards * shards)
    }

    /// A replica of the destination shard ended a loop iteration. `before` is its state after the previous iteration of
    /// the same process.
    mutating func incoming(
        _ iteration: GroupIteration, from source: ShardID, before: StreamInspection, now: CreditCursor,
        model: (closed: UInt64, applied: UInt64, confirmed: UInt64)
    ) -> String? {
        tally.checks += 1
        var stream: String { "stream \(source) to \(iteration.shard), \(iteration.replica)" }
        if now.number < before.applied.number {
            return "\(stream): the cursor went from \(before.applied.number) back to \(now.number)"
        }
        guard now.number.count > 0 else { return nil }
        if now.number.rawValue > min(model.closed, model.applied) {
            return "\(stream): applied batch \(now.number); the committed logs close \(model.closed) and apply "
                + "\(model.applied)"
        }
        let slot = source.position * shards + iteration.shard.position
        let first = hashes[slot][now.number]
        guard let first else {
            hashes[slot][now.number] = now.hash
            return nil
        }
        if first == now.hash { return nil }
        return "\(stream): batch \(now.number) hashes to \(now.hash), a replica before it applied \(first)"
    }

    /// A replica of the source shard ended a loop iteration. `before` is its state after the previous iteration of the
    /// same process.
    mutating func outgoing(
        _ iteration: GroupIteration, to destination: ShardID, before: StreamInspection, now: StreamInspection,
        model: (closed: UInt64, applied: UInt64, confirmed: UInt64)
    ) -> String? {
        tally.checks += 1
        let closed = now.closed
        let confirmed = now.confirmed
        var stream: String { "stream \(iteration.shard) to \(destination), \(iteration.replica)" }
        if closed < before.closed || confirmed < before.confirmed {
            return
                "\(stream): closed \(before.closed), confirmed \(before.confirmed) went back to \(closed), \(confirmed)"
        }
        if closed.rawValue > model.closed || confirmed > closed {
            return "\(stream): closed \(closed), confirmed \(confirmed); the committed log closes \(model.closed)"
        }
        // In a new epoch, the source counts from a number that the destination has not received yet.
        if confirmed.count > 0, confirmed.rawValue > min(model.applied, model.confirmed) {
            return "\(stream): forgot batches up to \(confirmed); the destination applied \(model.applied), and "
                + "\(model.confirmed) are confirmed in the log"
        }
        if closed.rawValue - confirmed.rawValue > UInt64(Limits.maximumUnconfirmedBatches) {
            return "\(stream): \(closed.rawValue - confirmed.rawValue) batches are unconfirmed"
        }
        return nil
    }
}
