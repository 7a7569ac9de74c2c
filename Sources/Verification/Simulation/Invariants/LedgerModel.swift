import SuanpanAudit
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The audit's model decides every committed record independently.
struct LedgerModel: Invariant {
    static let rule = "a ledger decides the same as an independent model that has the same log"
    private(set) var tally = Tally()

    /// A clearing replica ended a loop iteration after it had applied entries.
    mutating func applied(_ iteration: GroupIteration, reference: ReferenceLog) -> String? {
        tally.checks += 1
        let index = iteration.now.applied
        let hash = iteration.now.runningHash
        let model = reference[index].modelHash
        if hash == model { return nil }
        return
            "shard \(iteration.shard), entry \(index): the running hash of \(iteration.replica) is \(hash), the "
            + "model's \(model): an outcome or a batch differs"
    }

    /// A replica is the first that has written a sorted run.
    mutating func wrote(_ run: FileName, _ bytes: UnsafeRawBufferPointer, by replica: ReplicaID, _ replay: LiveReplay)
        -> String?
    {
        tally.checks += 1
        return replay.fault(inRun: bytes, named: run.description).map { "\(run) of \(replica): \($0)" }
    }

    /// A client got a participant's position after the last entry that the model has applied.
    mutating func observed(_ reply: PositionReply, model: ReplayedPosition?) -> String? {
        tally.checks += 1
        let observed = reply.status.map { _ in
            ReplayedPosition(
                netDebitCap: reply.netDebitCap, prefunded: reply.prefunded, settled: reply.settled,
                net: reply.rows.reduce(0) { $0 + $1.postedCredits - $1.postedDebits }, available: reply.available,
                reserved: reply.reserved)
        }
        if observed == model { return nil }
        return "shard \(reply.shard), entry \(reply.applied), participant \(reply.participant): a client received "
            + "\(observed.map { "\($0)" } ?? "of nobody"), the model has \(model.map { "\($0)" } ?? "nobody")"
    }

    /// Compares the whole state of a replica that has applied every committed entry.
    mutating func whole(
        _ replica: ReplicaID, _ shard: ShardID, _ index: LogIndex, _ state: UnsafeRawBufferPointer, _ replay: LiveReplay
    ) -> String? {
        tally.checks += 1
        return replay.fault(inState: state, of: shard).map {
            "shard \(shard), entry \(index), state of \(replica): \($0)"
        }
    }
}
