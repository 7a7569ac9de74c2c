import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Logs changes of the directory in the order of their arrival, and checks their conditions.
///
/// The log has no conditions, so the leader must check them against exactly the state to which the change will be
/// applied. It has that state when its earlier changes are applied. Raft then commits the new entry right behind them,
/// or not at all (docs/internals/ledger.md#the-directory).
extension DirectoryLeader {
    struct Change {
        var command: DirectoryChangeRequest
        /// None for a plain write.
        var conditions: [ConditionalChange]
        var reply: ReplyAddress
        /// Who has sent it, for the node's log.
        var sender: String
    }

    func take(_ change: Change) {
        queuedChanges.append(change)
        logQueuedChanges()
    }

    /// Logs the queued changes, up to a conditional one that must wait for earlier changes. Plain writes wait behind
    /// that one, because a steady stream of them would otherwise keep it waiting for ever.
    func logQueuedChanges() {
        while let change = queuedChanges.first, change.conditions.isEmpty || lastChange <= group.applied {
            queuedChanges.removeFirst()
            guard mayLog(for: change.reply) else { continue }
            let conflicts = ledger.conflicts(in: change.conditions)
            guard conflicts.isEmpty else {
                RareEvent.directoryConflict.happened()
                // Each conflict brings the present item, which may be much longer than the one in the request.
                links.limitLargeReply(to: change.reply) { turnDown(change.reply, conflicts) }
                continue
            }
            // A change that changes nothing is logged too. Only its commit shows that this replica still leads, and so
            // that the items really have these values.
            guard logCommand(for: change.reply, { $0.add(change.command) }) else { continue }
            lastChange = group.raft.lastIndex
            guard change.command.ownMerchant == nil else { continue }
            context.emit(.directoryChange, ["operator": change.sender, "changes": "\(change.command.changes.count)"])
        }
    }

    /// Replies to a change that is kept out of the log.
    func turnDown(_ reply: ReplyAddress, _ failures: [DirectoryChangeReply.Failure]) {
        links.send(DirectoryChangeReply(version: ledger.version, failures: failures), to: reply)
    }
}
