import SuanpanBackup
import SuanpanClearingModel
import SuanpanWire

/// Passes each frame of a client to the part of the engine that serves it.
extension Engine {
    func dispatchClient(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection
    ) throws(WireError) {
        let reply = ReplyAddress(connection: connection.id, request: header.request)
        guard header.type == .submit else { return try serveRequest(header, body, reply, connection) }
        submit(try Submit.decode(body), bytes: header.length, reply, connection)
    }

    @inline(never)
    private func serveRequest(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ reply: ReplyAddress, _ connection: Connection
    ) throws(WireError) {
        func serve<R: Request>(_: R.Type, _ respond: (R) throws(WireError) -> Void) throws(WireError) {
            if R.hasLargeReply {
                if connection.largeReplies.iteration != iteration { connection.largeReplies = (iteration, 0) }
                guard connection.largeReplies.bytes < Limits.largeReplyBytes else {
                    return refuse(reply, shard: .directory, .overloaded)
                }
            }
            let (request, outputBefore) = (try R.decode(body), connection.output.byteCount)
            if authorise(request, of: connection.authority, reply) { try respond(request) }
            if R.hasLargeReply { connection.largeReplies.bytes += connection.output.byteCount - outputBefore }
        }
        let (bytes, slots) = (header.length, configuration.topology.slots)
        func read(_ want: Queries.Want, of shard: ShardID) {
            queries.read(want, of: shard, bytes: bytes, reply, connection, in: self)
        }
        switch header.type {
        case .query: try serve(Query.self) { queries.query($0, bytes: bytes, reply, connection, in: self) }
        case .fetch: try serve(FetchRequest.self) { read(.fetch($0.id), of: slots.route($0.id)) }
        case .position:
            try serve(PositionRequest.self) { read(.position($0.participant), of: slots.home(of: $0.participant)) }
        case .cluster: try serve(ClusterRequest.self) { _ in describeCluster(to: reply) }
        case .directoryChange: try serve(DirectoryChangeRequest.self) { changeDirectory($0, reply, connection) }
        case .directoryList: try serve(DirectoryListRequest.self) { listDirectory($0, reply) }
        case .window: try serve(WindowRequest.self) { respond($0, reply, connection) }
        case .report: try serve(ReportRequest.self) { respond($0, reply, connection) }
        case .operate: try serve(OperateRequest.self) { operate($0, reply, connection) }
        case .census: try serve(CensusRequest.self) { describeNodes($0, reply) }
        case .mapEdit: try serve(MapEditRequest.self) { planning.edit($0, reply, connection, in: self) }
        case .found:
            try serve(FoundRequest.self) { _ in
                send(FoundReply(node: me.node, state: .started, founding: map.founding), to: reply)
            }
        case .recovery: try serve(RecoveryRequest.self) { self.serve($0, reply, connection) }
        case .backup: try serve(BackupRequest.self) { backupSource.serve($0, reply, in: self) }
        case .restore:
            try serve(RestoreRequest.self) { request throws(WireError) in
                try restoreTarget.serve(request, reply, in: self)
            }
        case .node: try serve(NodeRequest.self) { effects.nodeRequests.append(($0, reply)) }
        case .subscribe: subscriptions.subscribe(try Subscribe.decode(body), reply, connection, in: self)
        case .goodbye: effects.close.append(connection.id)
        default:
            refuseAndClose(connection, .malformed, "a client does not send \(header.type)", request: header.request)
        }
    }

    private func describeNodes(_ request: CensusRequest, _ reply: ReplyAddress) {
        if request.receiver == .leader(.directory), directory?.group.isReady != true {
            return refuse(reply, shard: .directory, .notLeader)
        }
        send(census, to: reply)
    }

    /// The node has served one of `effects.nodeRequests`.
    package func reply(_ message: NodeReply, to reply: ReplyAddress) { send(message, to: reply) }

    /// The node does not serve one of `effects.nodeRequests`.
    package func decline(_ reply: ReplyAddress, why: String) {
        refuse(reply, shard: .directory, .unauthorised, message: why)
    }

    /// Whether the certificate is one of the request's senders. If not, this refuses the request.
    private func authorise<R: Request>(_ request: R, of sender: Authority, _ reply: ReplyAddress) -> Bool {
        func deny(allowing senders: String, record: Int? = nil) -> Bool {
            var shard = ShardID.directory
            if case .leader(let target) = request.target(configuration.topology.slots) { shard = target }
            let message = "only \(senders) may send this \(R.frameType) request; this is \(sender.summary)"
            refuse(reply, shard: shard, .unauthorised, record: record, message: message)
            return false
        }
        switch request.senders {
        case .anybody: return true
        case .operators: return sender.operatorName != nil || deny(allowing: "an operator")
        case .backups: return sender.backupName != nil || deny(allowing: "a backup")
        case .operatorsAndSettlementAgents:
            if sender.operatorName != nil { return true }
            // Another replica may not know a new agent yet, or may still know one that is suspended.
            guard let directory, directory.group.isReady else {
                refuse(reply, shard: .directory, .notLeader)
                return false
            }
            return sender.isSettlementAgent { directory.ledger.participant($0)?.record }
                || deny(allowing: "an operator or a settlement agent")
        case .overseers: return sender.isOverseer || deny(allowing: "an operator or a regulator")
        case .overseersAndParticipant(let participant):
            return sender.isOverseer || sender.mayInstruct(participant)
                || deny(allowing: "participant \(participant), an operator or a regulator")
        case .overseersAndPayers(let ids):
            guard let record = ids.firstIndex(where: { !sender.maySee($0) }) else { return true }
            return deny(allowing: "the debtor, the instructing participant, an operator or a regulator", record: record)
        }
    }
}

extension Authority {
    var isOverseer: Bool { operatorName != nil || regulatorName != nil }

    /// Whether this is the certificate of a settlement agent. It names no other participant, so that a node need not
    /// look up thousands of them for a small request.
    ///
    /// - Parameter find: looks up a participant.
    func isSettlementAgent(_ find: (ParticipantID) -> Participant?) -> Bool {
        guard participants.count == 1, let participant = find(participants[0]) else { return false }
        return participant.kind == .settlementAgent && participant.status == .active
    }
}
