import SuanpanClearingModel
import SuanpanWire

/// When a leader may use its clock (docs/internals/ledger.md#time).
extension Group {
    var lastLedgerTime: WallTime {
        switch machine {
        case .clearing(let shard): shard.ledger.lastLedgerTime
        case .directory(let directory): directory.ledger.lastLedgerTime
        }
    }

    /// Whether the log is silent, and no operator has confirmed the date. The leader then writes no entry: with a wrong
    /// clock it would close business days permanently, and on an old image it would decide ids a second time.
    func awaitsDate(in context: NodeContext) -> Bool {
        context.isSilent(lastLedgerTime) && confirmedDate != context.today
    }

    /// Whether the log has entries, and goes on.
    func isCurrent(in context: NodeContext) -> Bool { lastLedgerTime > .zero && mayStamp(in: context) }

    /// Whether the node's clock may become the time of an entry.
    func mayStamp(in context: NodeContext) -> Bool {
        raft.mayStamp(now: context.now, wall: context.wall) && !awaitsDate(in: context)
    }

    /// Whether Raft also takes another entry now.
    func mayPropose(in context: NodeContext) -> Bool {
        raft.mayPropose(now: context.now, wall: context.wall) && !awaitsDate(in: context)
    }
}

extension Replicas {
    /// What a leader says while it `awaitsDate`.
    func clockAheadOfLog(of group: Group) -> Blocker {
        let last = group.lastLedgerTime
        let day = context.configuration.topology.calendar.day(at: last).compactText
        let minutes = (max(wall, last).rawValue - min(wall, last).rawValue) / 60_000_000
        let distance = minutes < 2 * 1_440 ? "\(minutes) min" : "\(minutes / 1_440) days"
        return Blocker(
            .clockAheadOfLog,
            "the clock of node \(me.node) shows \(context.today.compactText), but the log ends on \(day), "
                + "\(distance) \(last > wall ? "later" : "earlier")",
            do: "if the time is wrong, set the clocks; if not: suanpan window calendar confirm --day YYYYMMDD")
    }

    /// The refusal of a request that needs an entry, if the group `awaitsDate`.
    func dateRefusal(of group: Group) -> Refusal? {
        guard group.awaitsDate(in: context) else { return nil }
        let blocker = clockAheadOfLog(of: group)
        return Refusal(.dateNotConfirmed, message: "\(blocker.why): \(blocker.advice)")
    }

    /// Sends the `dateRefusal`, if there is one. Returns whether it did.
    func refusesForDate(_ reply: ReplyAddress, _ group: Group) -> Bool {
        guard let refusal = dateRefusal(of: group) else { return false }
        refuse(reply, shard: group.shard, refusal.code, message: refusal.message)
        return true
    }

    /// Carries out `Operation.confirmDate`. If the log `isStale`, the next entry follows at once. With that entry, no
    /// later leader needs the confirmation.
    func confirm(_ date: BusinessDay, for group: Group) -> OperateReply {
        guard context.isSilent(group.lastLedgerTime) else { return OperateReply(.done) }
        guard date == context.today else {
            return OperateReply(
                .notNow,
                message: "the clock of node \(me.node) shows \(context.today.compactText), not \(date.compactText)")
        }
        group.confirmedDate = date
        return OperateReply(context.isStale(group.lastLedgerTime) ? .started : .done)
    }
}
