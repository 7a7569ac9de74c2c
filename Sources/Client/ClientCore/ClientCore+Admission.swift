import SuanpanClearingModel
import SuanpanWire

/// Passes new payments through the `Admission` of their shard. Work that is begun never waits there: responses of
/// banks, cancellations, deposits, withdrawals and calls.
extension ClientCore {
    /// A shard may always have this many queued requests. Beyond that, it gets no more slots than stay free for other
    /// shards.
    private static let certainSlots = 4_096

    @inline(__always)
    mutating func offer(_ slot: Int32, isNewWork: Bool, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard isNewWork else { return dispatch(slot, now, &out) }
        let route = Int(slab.entries[Int(slot)].route)
        if admissions[route].queue.isEmpty, admissions[route].hasRoom { return admit(slot, now, &out) }
        if configuration.sheds, case let oldest = admissions[route].queue.head, oldest != Pending.none,
            admissions[route].shedsAtOnce(queuedAt: slab.entries[Int(oldest)].offeredAt, now: now)
                || admissions[route].queuedRequests > max(slab.capacity - slab.used, Self.certainSlots)
        {
            return end(slot, .refused(.overloaded), &out)
        }
        slab.entries[Int(slot)].state = .queued
        admissions[route].queue.pushBack(slot, &slab.entries)
        admissions[route].queuedRequests += 1
        waitingRequests += 1
    }

    @inline(__always)
    private mutating func admit(_ slot: Int32, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let count = slab.entries[Int(slot)].count
        slab.entries[Int(slot)].admitted = count
        admissions[Int(slab.entries[Int(slot)].route)].admit(Int(count))
        dispatch(slot, now, &out)
    }

    mutating func leaveQueue(_ slot: Int32) {
        let route = Int(slab.entries[Int(slot)].route)
        slab.entries[Int(slot)].state = .held
        admissions[route].queue.remove(slot, &slab.entries)
        admissions[route].queuedRequests -= 1
        waitingRequests -= 1
    }

    /// Sheds the payments that have waited too long, and admits as many of the others as the windows allow.
    mutating func drainQueues(_ now: MonotonicTime, _ out: inout ClientOutput) {
        for route in admissions.indices where !admissions[route].queue.isEmpty {
            admissions[route].advance(to: now)
            while case let slot = admissions[route].queue.head, slot != Pending.none {
                if configuration.sheds, admissions[route].sheds(queuedAt: slab.entries[Int(slot)].offeredAt, now: now) {
                    end(slot, .refused(.overloaded), &out)
                } else if admissions[route].hasRoom {
                    leaveQueue(slot)
                    admit(slot, now, &out)
                } else {
                    break
                }
            }
        }
    }

    @inline(__always)
    mutating func measure(_ slot: Int32, _ decisions: Decisions, from node: Int, _ now: MonotonicTime) {
        guard slab.entries[Int(slot)].admitted > 0 else { return }
        admissions[Int(slab.entries[Int(slot)].route)].replied(
            after: now - slab.entries[Int(slot)].sentAt,
            isRetry: slab.entries[Int(slot)].inDoubt || slab.entries[Int(slot)].mayBeLogged,
            reserved: (0..<decisions.count).count { decisions[$0].outcomeCode == Outcome.reserved.rawValue },
            responseDelay: .milliseconds(UInt64(decisions.responseDelay)),
            distance: nodes[node].distance + .milliseconds(UInt64(decisions.quorumRoundTrip)), now: now)
    }

    /// The leader has refused a request as `overloaded`. Returns whether the client gives it up.
    mutating func shedsRefused(_ slot: Int32, _ now: MonotonicTime) -> Bool {
        let entry = slab.entries[Int(slot)]
        guard entry.admitted > 0 else { return false }
        admissions[Int(entry.route)].replied(after: Admission.burstWait, reserved: 0, responseDelay: .zero, now: now)
        // A request in doubt could only end as `unknown`, so it is tried until its deadline.
        return configuration.sheds && !entry.inDoubt && !entry.mayBeLogged
            && admissions[Int(entry.route)].sheds(queuedAt: entry.offeredAt, now: now)
    }
}

extension Instruction {
    @inline(__always) var isNewWork: Bool {
        act == .payment && kindCode != InstructionKind.deposit.rawValue
            && kindCode != InstructionKind.withdrawal.rawValue
    }
}
