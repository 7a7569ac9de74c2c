import SuanpanClearingModel

/// How a leader ends the payments whose authorisation has timed out, or whose sender has voided them.
///
/// Every replica knows the deadlines, and accepts no authorisation response after them. The leader logs a record for
/// each overdue payment, so that its money is free again soon.
///
/// A `queryOrVoid` has only an id, so no replica could notify the authoriser of it. The leader therefore logs a
/// cancellation with the payment's body, and replies to the sender when the payment has ended.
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

    /// Logs the cancellations that `voids` wait for, and returns the requests whose payments have all ended.
    func continueVoids() -> [PendingCheck] {
        var ended: [PendingCheck] = []
        for check in exchange(&voids, with: []) {
            if check.voided.contains(where: ledger.isReserved) { voids.append(check) } else { ended.append(check) }
        }
        if !voids.isEmpty { endReservations() }
        return ended
    }

    func endReservations() {
        guard ledger.reservationCount > 0, !isEndingReservations else { return }
        // On a full disk, timeouts wait like credits and markers. Many thousands of them may be due.
        let isExpiryDue =
            now - overdueCheckedAt >= Limits.expiryInterval && now - resumedAt >= Self.grace && !replicas.isDiskFull
        guard isExpiryDue || !voids.isEmpty, group.mayStamp(in: context) else { return }
        let room = min(Self.records, sequence.recordRoom - open.records)
        var ends = isExpiryDue ? overduePayments(atMost: room) : []
        ends += voids.flatMap(\.voided).compactMap(ledger.reservedPayment).prefix(room - ends.count).map(\.cancelling)
        guard !ends.isEmpty else { return }
        // Under overload, the open entry is full in most ticks.
        if ends.count > open.builder.recordRoom {
            addWaitingSections()
            close()
        }
        isEndingReservations = true
        ends.withUnsafeBytes {
            open.add([PendingRequest(reply: .nobody, count: ends.count, bytes: 0)], records: $0)
        }
        queuedRecords += ends.count
        isQuiet = false
    }

    /// An expiry puts a silent bank offline. While the shard itself is slow, the bank's late response gets the time to
    /// come first. That response ends the payment as timed out too, so no deadline is longer.
    private func overduePayments(atMost limit: Int) -> [Instruction] {
        let isSlow = replica.availability.delayedAt.map { now - $0 < Self.grace } == true
        let time = max(timeOfDeadlines().rawValue, Self.longestHold) - (isSlow ? Self.longestHold : 0)
        let ends = ledger.overdue(at: WallTime(time), atMost: limit)
        if ends.count < Self.records { overdueCheckedAt = now }
        return ends
    }
}
