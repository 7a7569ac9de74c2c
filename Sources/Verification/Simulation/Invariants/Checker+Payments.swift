import SuanpanClearingModel

// Checks what the log has decided about payments.
extension Checker {
    /// The model has applied a committed entry.
    ///
    /// - Parameters:
    ///   - first: the ordinal of the entry's first record.
    ///   - isAgain: whether the model is built again after a loss. The directory may lack what the shard knew then.
    func checkRecords(of shard: ShardID, from first: Ordinal, isAgain: Bool = false) {
        let window = replay.windows(of: shard).open
        let end = replay.nextOrdinal(of: shard)
        let blockChanges = isAgain ? nil : replay.blockChanges(knownTo: shard)
        let version = replay.clusterVersion(of: shard)
        var ordinal = first
        while ordinal < end, violation == nil {
            if let (record, decision) = replay.decided(ordinal, in: shard) {
                if decision.outcome == .accepted {
                    report(RightsAtAcceptance.self, rightsAtAcceptance.accepted(record, shard, replay))
                    let closed = isAgain ? .zero : reports.closedThrough
                    report(ClosedWindows.self, closedWindows.accepted(record, in: window, closed: closed))
                }
                if !isAgain {
                    if decision.outcome == .accepted || decision.outcome == .reserved { checkDebit(record, in: shard) }
                    report(
                        BlocksHold.self,
                        blocksHold.decided(record, decision.outcome, changes: blockChanges, in: version))
                    report(BlocksComeLast.self, blocksComeLast.decided(record, decision.outcome, in: shard, replay))
                }
                report(
                    EndsAreNotified.self,
                    endsAreNotified.decided(record, decision.outcome, at: ordinal, in: shard, replay))
                checkProduct(of: record, decision.outcome)
            }
            ordinal = ordinal.next
        }
    }

    /// The record with which a payment was accepted; `nil` if it is not accepted.
    func acceptedPayment(_ id: TransactionID) -> Instruction? {
        let shard = topology.slots.route(id)
        guard let decision = replay.decision(of: id, in: shard), decision.outcome == .accepted else { return nil }
        return replay.instruction(of: shard, at: decision.index, slot: decision.slot)
    }
}
