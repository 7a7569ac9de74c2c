import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Directory requests of operators, acquirers and readers.
extension Payments {
    /// Takes a command, and logs it as soon as it is its turn. The reply follows when the command is applied.
    ///
    /// - Parameter conditions: of a `ConditionalChangeRequest`; none for a plain write.
    func changeDirectory(
        _ command: DirectoryChangeRequest, if conditions: [ConditionalChange] = [], _ reply: ReplyAddress,
        _ connection: Connection
    ) {
        if let merchant = command.ownMerchant, let directory = directoryLeader, let error = directory.admit(merchant) {
            // After a refusal, a gateway's client would hold back the requests of its other members too.
            return directory.turnDown(reply, [DirectoryChangeReply.Failure(change: 0, error: error)])
        }
        // Acquirers together leave most slots to the operators and the settlement agent.
        let slots = command.ownMerchant == nil ? Int.max : Limits.directoryCommands / 4
        guard let directory = directoryLeader(for: reply, slots: slots) else { return }
        directory.take(
            DirectoryLeader.Change(
                command: command, conditions: conditions, reply: reply, sender: connection.authority.summary))
    }

    /// The directory's leader, if it can take one more command. Otherwise this refuses the command.
    ///
    /// - Parameter slots: the command is refused if so many others are not applied yet.
    func directoryLeader(for reply: ReplyAddress, slots: Int = .max) -> DirectoryLeader? {
        guard let directory = directoryLeader else {
            replicas.refuse(reply, shard: .directory, .notLeader)
            return nil
        }
        guard directory.mayLog(for: reply) else { return nil }
        // A settlement agent may repeat its commands without end. Half of the slots stay for operators.
        let isOperator = links.connections[reply.connection]?.authority.operatorName != nil
        guard directory.openCommands < min(slots, Limits.directoryCommands / (isOperator ? 1 : 2)) else {
            replicas.refuse(reply, shard: .directory, .overloaded)
            return nil
        }
        return directory
    }

    /// Calls `respond` with a ledger that has everything that the directory had committed when the request arrived
    /// (ReadIndex). A follower, or a leader that was deposed without knowing it, refuses the request instead.
    ///
    /// - Parameter bytes: the size of the request.
    func readDirectory(
        bytes: Int, _ reply: ReplyAddress, _ connection: Connection, _ respond: @escaping (DirectoryLedger) -> Void
    ) {
        let barrier = Queries.Want.barrier { [replicas] _ in
            guard let directory = replicas.directory else {
                return replicas.refuse(reply, shard: .directory, .notLeader)
            }
            if !replicas.refusesForEpoch(reply, directory.group) { respond(directory.ledger) }
        }
        queries.read(barrier, of: .directory, bytes: bytes, reply, connection)
    }

    func listDirectory(_ request: DirectoryListRequest, bytes: Int, _ reply: ReplyAddress, _ connection: Connection) {
        // A gateway's members share one connection, and their payments wait for look-ups of merchants. So a look-up is
        // not refused behind one large page. It may use the room that the largest page could have taken.
        let isLookUp = request.maximumItems == 1 && request.subject != .wallets
        let limit = Limits.largeReplyBytes + (isLookUp ? Limits.maximumFrameBytes : 0)
        readDirectory(bytes: bytes, reply, connection) { [links] ledger in
            // The limit applies only now, because one round of ReadIndex may confirm thousands of requests.
            links.limitLargeReply(to: reply, limit: limit) { links.send(ledger.list(request), to: reply) }
        }
    }

    // MARK: Requests of peers

    /// Sends the directory's changes after `cursor` to the leader of a shard.
    func sendDirectory(after cursor: DirectoryVersion, for shard: ShardID, to node: NodeID) {
        guard let update = replicas.directoryUpdate(after: cursor) else { return }
        links.offerFrame(.directoryUpdate, to: node) {
            $0.id(shard)
            update.encode(into: &$0)
        }
    }

    func receive(_ request: ResyncRequest, from node: NodeID) {
        guard let page = replicas.resyncPage(for: request) else { return }
        links.offerFrame(.resyncReply, to: node) { page.encode(into: &$0) }
    }
}
