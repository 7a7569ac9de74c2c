import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Directory requests of operators, acquirers and readers.
extension Payments {
    func changeDirectory(_ request: DirectoryChangeRequest, _ reply: ReplyAddress, _ connection: Connection) {
        if let merchant = request.ownMerchant {
            if let directory = directoryLeader, let error = directory.admit(merchant) {
                // After a refusal, a gateway's client would hold back the requests of its other members too.
                let failure = DirectoryChangeReply.Failure(change: 0, error: error)
                return links.send(
                    DirectoryChangeReply(version: directory.ledger.version, failures: [failure]), to: reply)
            }
            // Acquirers together leave most slots to the operators and the settlement agent.
            _ = logCommand(for: reply, slots: Limits.directoryCommands / 4) { $0.add(request) }
            return
        }
        guard logCommand(for: reply, { $0.add(request) }) else { return }
        context.emit(
            .directoryChange, ["operator": connection.authority.summary, "changes": "\(request.changes.count)"])
    }

    /// Logs a command for the directory. The reply follows when the command is applied.
    ///
    /// - Parameters:
    ///   - slots: the command is refused if so many others wait for the log.
    ///   - add: puts the command into an entry; false if it does not fit.
    /// - Returns: false if the command was refused.
    func logCommand(for reply: ReplyAddress, slots: Int = .max, _ add: (inout EntryBuilder) -> Bool) -> Bool {
        func refused(_ code: RefusalCode, _ message: String = "") -> Bool {
            replicas.refuse(reply, shard: .directory, code, message: message)
            return false
        }
        guard let directory = directoryLeader, directory.group.isReady else { return refused(.notLeader) }
        if phase != .running { return refused(.shuttingDown) }
        if replicas.isDiskFull { return refused(.diskFull) }
        if replicas.refusesForEpoch(reply, directory.group) || replicas.refusesForDate(reply, directory.group) {
            return false
        }
        // A settlement agent may repeat its commands without end. Half of the slots stay for operators.
        let isOperator = links.connections[reply.connection]?.authority.operatorName != nil
        guard directory.waiting.count < min(slots, Limits.directoryCommands / (isOperator ? 1 : 2)),
            directory.group.mayPropose(in: context)
        else { return refused(.overloaded) }
        var builder = EntryBuilder()
        guard add(&builder) else { return refused(.frameTooLarge, "send fewer changes in one request") }
        return directory.log(&builder, reply: reply) || refused(.notLeader)
    }

    func listDirectory(_ request: DirectoryListRequest, _ reply: ReplyAddress) {
        // Only the leader replies, because another replica may have an old list. An operator who edits an old list and
        // sends it back would undo newer changes.
        guard let directory = directoryLeader, directory.group.isReady else {
            return replicas.refuse(reply, shard: .directory, .notLeader)
        }
        if replicas.refusesForEpoch(reply, directory.group) { return }
        links.send(directory.ledger.list(request), to: reply)
    }

    // MARK: Requests of peers

    /// Sends the directory's changes after `cursor` to the leader of a shard.
    func sendDirectory(after cursor: DirectoryVersion, for shard: ShardID, to node: NodeID) {
        guard let update = replicas.directoryUpdate(after: cursor) else { return }
        links.sendFrame(.directoryUpdate, to: node) {
            $0.id(shard)
            update.encode(into: &$0)
        }
    }

    func receive(_ request: ResyncRequest, from node: NodeID) {
        guard let page = replicas.resyncPage(for: request) else { return }
        links.sendFrame(.resyncReply, to: node) { page.encode(into: &$0) }
    }
}
