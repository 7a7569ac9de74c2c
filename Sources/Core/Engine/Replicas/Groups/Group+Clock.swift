import SuanpanClearingModel
import SuanpanWire

/// When a leader may use its clock (docs/internals/decisions/0019-timeouts-and-clocks.md).
extension Group {
    var lastLedgerTime: WallTime {
        switch machine {
        case .clearing(let shard): shard.ledger.lastLedgerTime
        case .directory(let directory): directory.ledger.lastLedgerTime
        }
    }

    /// Whether the clock is days ahead of the log, and no operator has confirmed its date. One entry with this time
    /// would close all business days for good. So the leader writes none.
    func awaitsDate(in engine: Engine) -> Bool {
        engine.clock.isDaysAhead(of: lastLedgerTime) && confirmedDate != engine.today
    }

    /// Whether the node's clock may become the time of an entry.
    func mayStamp(in engine: Engine) -> Bool {
        raft.mayStamp(now: engine.now, wall: engine.wall) && !awaitsDate(in: engine)
    }

    /// Whether Raft also takes another entry now.
    func mayPropose(in engine: Engine) -> Bool {
        raft.mayPropose(now: engine.now, wall: engine.wall) && !awaitsDate(in: engine)
    }
}

extension Engine {
    /// The date by this node's clock.
    var today: BusinessDay { configuration.topology.calendar.day(at: wall) }

    /// Whether an idle log needs an entry, so that its age does not look like an outage after a restart.
    func isStale(_ ledgerTime: WallTime) -> Bool {
        ledgerTime > .zero && wall > ledgerTime && wall.rawValue - ledgerTime.rawValue >= Limits.idleEntryInterval
    }

    /// What a leader says while it `awaitsDate`.
    func clockAheadOfLog(of group: Group) -> Blocker {
        let last = configuration.topology.calendar.day(at: group.lastLedgerTime)
        return Blocker(
            .clockAheadOfLog,
            "the clock of node \(me.node) shows \(today.compactText), but the log ends on \(last.compactText)",
            do: "if this date is wrong, set the clocks; if not: suanpan window calendar confirm --date YYYYMMDD")
    }

    /// Refuses a request that needs an entry, if the group `awaitsDate`. Returns whether it did.
    func refusesForDate(_ reply: ReplyAddress, _ group: Group) -> Bool {
        guard group.awaitsDate(in: self) else { return false }
        let blocker = clockAheadOfLog(of: group)
        refuse(reply, shard: group.shard, .dateNotConfirmed, message: "\(blocker.why): \(blocker.advice)")
        return true
    }

    /// Carries out `Operation.confirmDate`. The log `isStale`, so the next entry follows at once. With that entry, no
    /// later leader needs the confirmation.
    func confirm(_ date: BusinessDay, for group: Group) -> OperateReply {
        guard clock.isDaysAhead(of: group.lastLedgerTime) else { return OperateReply(.done) }
        guard date == today else {
            return OperateReply(
                .notNow, message: "the clock of node \(me.node) shows \(today.compactText), not \(date.compactText)")
        }
        group.confirmedDate = date
        return OperateReply(.started)
    }
}
