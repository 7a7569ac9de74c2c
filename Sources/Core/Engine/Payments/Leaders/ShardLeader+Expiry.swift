import SuanpanClearingModel

/// How a leader ends the payments whose authorisation has timed out.
///
/// Every replica knows the deadlines, and accepts no authorisation response after them. The leader logs a record for
/// each overdue payment, so that its money is free again soon.
extension ShardLeader {
    /// The most payments that are ended at a time. The rest follows as soon as these have ended.
    private static let records = 4_096
    /// How long a leader waits after its election, or after a stall of its shard. Until then banks could not respond.
    /// Their responses come first now, so nobody takes the banks for silent.
    static let grace = MonotonicTime.Span.seconds(1)

    /// In microseconds: how long after its deadline a slow shard ends a payment.
    private static let longestHold: UInt64 = 3_000_000

    private func nextShift() -> Int64 {
        timeouts.shift(for: sequence.nextTime(at: wall), at: context.wallReadAt)
    }

    /// The present time, as the deadlines in the applied ledger count it. They lack the shifts that are in flight.
    func timeOfDeadlines() -> WallTime {
        let inFlight = closed.reduce(0) { $0 + $1.entry.timeShift } + proposed.reduce(0) { $0 + $1.entry.timeShift }
        let time = TimeoutClock.micros(sequence.nextTime(at: wall))
        return WallTime(UInt64(clamping: time - inFlight - nextShift()))
    }

    /// Whether an entry is due only for its time. A restart or another leader would lose a shift that is not logged.
    func owesTime() -> Bool {
        context.isStale(sequence.ledgerTime)
            || ledger.reservationCount > 0 && nextShift().magnitude >= Limits.clockTolerance
    }

    func endOverdue() {
        guard ledger.reservationCount > 0, !isEndingOverdue, now - overdueCheckedAt >= Limits.expiryInterval,
            now - resumedAt >= Self.grace, group.mayStamp(in: context)
        else { return }
        let room = min(Self.records, sequence.recordRoom - open.records)
        // An expiry puts a silent bank offline. While the shard itself is slow, the bank's late response gets the time
        // to come first. That response ends the payment as timed out too, so no deadline is longer.
        let isSlow = replica.availability.delayedAt.map { now - $0 < Self.grace } == true
        let time = max(timeOfDeadlines().rawValue, Self.longestHold) - (isSlow ? Self.longestHold : 0)
        let ends = ledger.overdue(at: WallTime(time), atMost: room)
        if ends.count < Self.records { overdueCheckedAt = now }
        guard !ends.isEmpty else { return }
        // Under overload, the open entry is full in most ticks.
        if ends.count > open.builder.recordRoom {
            addWaitingSections()
            close()
        }
        isEndingOverdue = true
        ends.withUnsafeBytes {
            open.add([PendingRequest(reply: .nobody, count: ends.count, bytes: 0)], records: $0)
        }
        queuedRecords += ends.count
        isQuiet = false
    }
}
