import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// A recovered shard may show money that the central bank has paid out, and it begins with one copy of its log. So it
/// takes no new payments and withdrawals until both are mended. It serves everything else meanwhile.
///
/// The map says in which epoch a wait has begun, and the shard's own log says in which one it has ended. So a wait
/// outlasts failovers and restarts, and begins again with the next loss.
extension ShardLeader {
    var waitsAfterLoss: Bool { context.map.epoch > .zero && (awaitsTransfers || awaitsVoter) }

    private var awaitsTransfers: Bool { context.map.lostTransfersIn(shard) > ledger.lastReopened(.transfersAreBack) }

    private var awaitsVoter: Bool {
        group.raft.membership.voters.count < min(2, group.wanted.count)
            && context.map.lostIn(shard) > ledger.lastReopened(.forced)
    }

    var lossBlockers: [Blocker] {
        var found: [Blocker] = []
        if awaitsTransfers {
            found.append(
                Blocker(
                    .transfersAwaited, "new payments wait until the lost withdrawals are back",
                    do: "suanpan admin reopen"))
        }
        if awaitsVoter {
            found.append(
                Blocker(
                    .voterAwaited, "new payments wait for a second copy of the log",
                    do: "start the lost nodes; or, to pay with one copy: suanpan admin reopen --force"))
        }
        return found
    }

    /// Serves `Operation.reopen`.
    func reopen(_ reason: ReopenReason, in epoch: Epoch) -> OperateReply {
        // What the sender has repaired may be lost again.
        guard epoch == context.map.epoch else {
            return OperateReply(.notNow, message: "shard \(shard) is in epoch \(context.map.epoch), not in \(epoch)")
        }
        if reason == .forced { replica.rules.paysUntil = now + RulesWatch.absence }
        guard reason == .forced ? awaitsVoter : awaitsTransfers else { return OperateReply(.done) }
        if !waitingMarkers.contains(.reopen(reason)) { waitingMarkers = waitingMarkers + [.reopen(reason)] }
        isQuiet = false
        return OperateReply(.started)
    }
}
