import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// The operators' side of silent logs. They feed the real `Witness`, and ask it before they confirm the date.
extension World {
    /// Runs five times in a simulated second.
    func watchLogs() {
        let shards = topology.placements.map(\.shard).filter { !map.isDown($0) }
        let logs = shards.compactMap(position)
        defer { witness.note(logs) }
        // One group that goes on releases all others, so all logs are compared first.
        guard logs.count == shards.count, disaster.commands.isEmpty, case let waiting = shardsAwaitingDate,
            !waiting.isEmpty
        else { return }
        let lacking = witness.lacking(in: logs)
        guard lacking.isEmpty else {
            if disaster.imageEpoch == nil, !parameters.isBeyondBudget {
                fail("WitnessAgrees", "a witness knows no more than logs that have lost nothing", "shards \(lacking)")
            }
            trace.add(.notice, at: now, node: 0, 0, "the witness knows more than shards \(lacking)")
            if disaster.startsAt == .max || !disaster.isForced { callOperators(isForced: true) }
            return
        }
        // A working directory vouches for shorter outages. The operators leave those alone, so that a world stays down
        // if it does not. An hour covers the errors of the clocks.
        let needsOperator = logs.contains { log in
            waiting.contains(log.shard)
                && (log.shard.isDirectory
                    || log.ledgerTime.rawValue + Limits.longestOutage < wallNow.rawValue + 3_600_000_000)
        }
        if needsOperator { confirmDate() }
    }

    /// Confirms the true date to the leaders that wait for it. The date alone would let a clock pass that is hours ahead.
    func confirmDate() {
        for machine in machines {
            guard let engine = machine.engine, engine.clock.rawValue <= wallNow.rawValue + Limits.longestSilence else {
                continue
            }
            // A client would repeat the request, perhaps to a later process on another disk.
            for shard in engine.shardsAwaitingDate {
                let request = OperateRequest(.confirmDate(shard: shard, today: day))
                _ = SimulatedCall(request, to: machine, as: office.authority, in: self) { _ in }
            }
        }
    }

    private var shardsAwaitingDate: [ShardID] { machines.flatMap { $0.engine?.shardsAwaitingDate ?? [] } }

    /// The position of a leader in the newest epoch, if a quorum is in its term.
    private func position(of shard: ShardID) -> Witness.Position? {
        for one in machines where !one.hasRehearsalDisk {
            guard let engine = one.engine, let position = engine.position(of: shard), position.epoch == map.epoch
            else { continue }
            let members = engine.membership(of: shard)
            let term = one.raft(of: shard)?.term
            let following = members.voters.count {
                machine($0.node).replica == $0 && machine($0.node).raft(of: shard)?.term == term
            }
            if following >= members.quorum { return position }
        }
        return nil
    }
}
