import SuanpanBackup
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

/// Takes the connections of the node, and passes each frame to the owner that serves it.
extension Engine {
    // MARK: Connections

    /// A TLS connection is ready; see `Links.opened`.
    package func opened(authority: Authority, dialled: NodeID?, now: MonotonicTime) -> ConnectionID {
        links.opened(authority: authority, dialled: dialled, now: now)
    }

    /// Gives a client's connection one of `limit` slots. Returns the connection that is closed for lack of a slot.
    package func admit(_ id: ConnectionID, limit: Int) -> ConnectionID? { links.admit(id, limit: limit) }

    /// Decrypted bytes have arrived on a connection. The engine reads them in place, and does not need them after this
    /// call.
    package func received(_ bytes: UnsafeRawBufferPointer, on id: ConnectionID, now: MonotonicTime) {
        context.advance(to: now)
        guard phase != .failed, let connection = links.connections[id], !connection.isClosing else { return }
        context.metrics.bytesReceived += UInt64(bytes.count)
        connection.heardAt = self.now
        if let error = dispatchFrames(in: bytes, connection, &singleSubmits) {
            context.metrics.malformedFrames += 1
            links.refuseAndClose(connection, error.refusal, "\(error)")
        }
        if connection.frameBegan == nil, connection.decoder.pendingBytes > 0 { connection.frameBegan = self.now }
    }

    /// Bytes have arrived that may not be decrypted yet. On a narrow link, a record of TLS takes long to arrive whole.
    package func heard(on id: ConnectionID, now: MonotonicTime) { links.connections[id]?.heardAt = now }

    /// A connection has ended. Its open payments are still decided, but their replies cannot be delivered, and no
    /// originals are read for them. The client sends the same requests again.
    package func closed(_ id: ConnectionID, now: MonotonicTime) {
        context.advance(to: now)
        guard phase != .failed, let connection = links.connections[id] else { return }
        links.closed(connection)
        payments.subscriptions.ended(connection)
        stateTransfer.connectionEnded(id, "connection lost")
        replicas.connectionEnded(connection)
        dispatchEvents()
    }

    /// Returns the bytes that wait to be sent on a connection, and removes them from the queue.
    package func takeOutput(_ id: ConnectionID) -> [OutputQueue.Part] {
        var parts: [OutputQueue.Part] = []
        takeOutput(id, into: &parts)
        return parts
    }

    /// Moves those bytes into an empty array. The connection reuses that array's storage, so nothing is allocated.
    package func takeOutput(_ id: ConnectionID, into parts: inout [OutputQueue.Part]) {
        links.takeOutput(id, into: &parts)
    }

    /// Whether this node has a connection to a peer. If not, the node tries to connect.
    package func isConnected(to node: NodeID) -> Bool { links.isConnected(to: node) }

    /// Bytes that this connection keeps in memory: a frame that has not arrived whole, and output of this loop
    /// iteration.
    package func unfinishedBytes(on id: ConnectionID) -> Int {
        links.connections[id].map { $0.decoder.pendingBytes + $0.output.byteCount } ?? 0
    }

    /// The process uses these revocation lists from now on.
    package func use(_ revocations: RevocationLists) {
        guard revocations != context.revocations else { return }
        context.revocations = revocations
        for peer in links.peers { peer.hasRevocations = false }
        links.spreadRevocations()
    }

    /// Ends a connection whose certificate is not trusted any more.
    package func distrust(_ id: ConnectionID, why: String) {
        guard let connection = links.connections[id] else { return }
        links.refuseAndClose(connection, .unauthorised, why)
    }

    /// This node has tried to connect to a peer, without success.
    package func notReached(_ node: NodeID, why: String) {
        guard let peer = links.peer(node), !peer.isConnected else { return }
        peer.absence = why
    }

    /// The node calls this after it has given output to a connection, if the socket has not taken all of it. And then
    /// in each tick, for the connections in `slowReaders`.
    package func unsent(_ bytes: Int, on id: ConnectionID) {
        guard let connection = links.connections[id], !connection.feeds.isEmpty || connection.isSlow else { return }
        payments.subscriptions.unsent(bytes, on: connection)
    }

    /// Subscribers that have not taken all output yet.
    package var slowReaders: [ConnectionID] { payments.subscriptions.slow.map(\.id) }

    /// Lets the node report the unsent bytes of peers, including those in the kernel that TCP has not sent yet. Call it
    /// before each `tick` and each `endIteration`. A tick needs all links, and an iteration only the full ones.
    package func measureLinks(all: Bool, unsentBytes: (ConnectionID) -> Int) {
        for peer in links.peers where all || peer.room <= 0 {
            if let connection = peer.connection { connection.unsentBytes = unsentBytes(connection.id) }
        }
    }

    /// Lets the node report the output to clients that the network has not delivered yet. Call it before each `tick`.
    ///
    /// - Parameter undeliveredBytes: all that the client's machine has not acknowledged. But 0 if none of that is on
    ///   its way: then the client does not read, and the network is not to blame.
    package func measureClients(now: MonotonicTime, undeliveredBytes: (ConnectionID) -> Int) {
        context.advance(to: now)
        guard phase == .running, heartbeats.isDue(now) else { return }
        links.measureClients(leads: replicas.groups.all.contains(where: \.isLeader), undeliveredBytes)
    }

    // MARK: Frames

    /// Single submits wait for the next other frame, or for the end of the bytes. So each shard sees all frames in the
    /// order in which they were sent.
    private func dispatchFrames(
        in bytes: UnsafeRawBufferPointer, _ connection: Connection, _ singles: inout SingleSubmits
    ) -> FrameError? {
        var isClient = connection.isOpenClient
        var hasEndedFrame = false
        let error = connection.decoder.feed(bytes) { header, payload in
            hasEndedFrame = true
            if isClient, singles.add(header, payload) { return }
            dispatch(&singles, connection)
            guard !connection.isClosing else { return }
            dispatch(header, payload, connection)
            dispatchEvents()
            isClient = connection.isOpenClient
        }
        dispatch(&singles, connection)
        if hasEndedFrame { connection.frameBegan = nil }
        return error
    }

    private func dispatch(_ singles: inout SingleSubmits, _ connection: Connection) {
        guard !singles.isEmpty else { return }
        singles.drain { records, requests in
            payments.submit(singles: records, requests: requests, connection)
            dispatchEvents()
        }
    }

    private func dispatch(_ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection) {
        do throws(WireError) {
            switch connection.kind {
            case .handshake: if let arrival = try links.greet(header, body, connection) { meet(arrival, connection) }
            case .client: try dispatchClient(header, body, connection)
            case .peer(let replica): try dispatchPeer(header, body, connection, replica)
            case .outsider:
                guard header.type == .clusterMap else { return }
                placement.receive(try ClusterMap.decode(body, version: header.version), on: connection)
                links.dismiss(connection)
            }
        } catch {
            context.metrics.malformedFrames += 1
            links.refuseAndClose(connection, .malformed, "\(header.type): \(error)", request: header.request)
        }
    }

    private func meet(_ arrival: Links.Arrival, _ connection: Connection) {
        switch arrival {
        case .newcomer(let node, let replica): placement.meet(node, as: replica, on: connection)
        case .peer(let peer, let replaced):
            if let replaced { stateTransfer.connectionEnded(replaced, "connection replaced") }
            links.spreadRevocations()
            replicas.compareReplicas(with: peer)
            payments.connected(to: peer)
            heartbeats.introduce(to: peer)
        }
    }

    private func dispatchPeer(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection, _ replica: ReplicaID
    ) throws(WireError) {
        var reader = WireReader(body, version: header.version)
        func message<V: WireValue>(_: V.Type) throws(WireError) -> V { try V.decode(body, version: header.version) }
        switch header.type {
        case .raft: try replicas.step(&reader, from: replica)
        case .nodeHeartbeat: heartbeats.receive(try message(NodeHeartbeat.self), from: replica.node, connection)
        case .creditBatch:
            payments.receive(.batch(try CreditBatch(decoding: body, key: payments.hashKey)), from: replica.node)
        case .creditConfirmation:
            payments.receive(.confirmation(try message(CreditConfirmation.self)), from: replica.node)
        case .directoryPull:
            let shard: ShardID = try reader.id()
            let cursor: DirectoryVersion = try reader.id()
            try reader.expectEnd()
            payments.sendDirectory(after: cursor, for: shard, to: replica.node)
        case .directoryUpdate:
            let shard: ShardID = try reader.id()
            let update = try DirectoryUpdate.decode(try reader.raw(reader.left))
            payments.leader(of: shard)?.receive(update)
        case .snapshotChunk:
            let (chunk, bytes) = try SnapshotChunk.decode(&reader)
            stateTransfer.snapshotReceiver.receive(chunk, bytes, from: replica, connection.id)
        case .snapshotReply: stateTransfer.receive(try message(SnapshotReply.self), from: replica)
        case .recordRequest: try payments.duplicateCheck.receiveRequest(&reader, from: replica.node)
        case .repairRequest: stateTransfer.receive(try message(RepairRequest.self), from: replica.node)
        case .repairReply: stateTransfer.receive(try message(RepairReply.self), from: replica.node)
        case .recordReply: try payments.duplicateCheck.receiveReply(&reader, from: replica.node)
        case .runListRequest, .runListReply, .runRequest, .runReply:
            try stateTransfer.runCopier.receive(header.type, &reader, from: replica.node)
        case .clusterMap: placement.receive(try message(ClusterMap.self), on: connection)
        case .nodeReport: placement.receive(try message(NodeReport.self), from: replica)
        case .removal: placement.receive(try message(Removal.self), from: replica.node)
        case .resyncRequest: payments.receive(try message(ResyncRequest.self), from: replica.node)
        case .resyncReply: payments.directoryLeader?.receive(try message(ResyncPage.self))
        case .revocationsReply: context.effects.revocations.append(try message(RevocationLists.self))
        case .trialLoad: break
        case .goodbye: connection.saidGoodbye = true
        case .refusal: links.heardRefusal(try Refusal.decode(body), of: replica.node, connection)
        default: links.refuseAndClose(connection, .malformed, "a peer does not send \(header.type)")
        }
    }

    private func dispatchClient(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection
    ) throws(WireError) {
        let reply = ReplyAddress(connection: connection.id, request: header.request)
        guard header.type == .submit else { return try serveRequest(header, body, reply, connection) }
        payments.submit(try Submit.decode(body), bytes: header.length, reply, connection)
    }

    @inline(never)
    private func serveRequest(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ reply: ReplyAddress, _ connection: Connection
    ) throws(WireError) {
        func serve<R: Request>(_: R.Type, _ respond: (R) throws(WireError) -> Void) throws(WireError) {
            func decodeAndRespond() throws(WireError) {
                let request = try R.decode(body, version: header.version)
                if authorise(request, of: connection.authority, reply) { try respond(request) }
            }
            guard R.hasLargeReply else { return try decodeAndRespond() }
            try links.limitLargeReply(to: reply, decodeAndRespond)
        }
        let bytes = header.length
        let slots = context.configuration.topology.slots
        func read(_ want: Queries.Want, of shard: ShardID) {
            payments.queries.read(want, of: shard, bytes: bytes, reply, connection)
        }
        switch header.type {
        case .query: try serve(Query.self) { payments.queries.query($0, bytes: bytes, reply, connection) }
        case .fetch: try serve(FetchRequest.self) { read(.fetch($0.id, secret: $0.secret), of: slots.route($0.id)) }
        case .position:
            try serve(PositionRequest.self) { read(.position($0.participant), of: slots.home(of: $0.participant)) }
        case .cluster: try serve(ClusterRequest.self) { _ in describeCluster(to: reply) }
        case .directoryChange:
            try serve(DirectoryChangeRequest.self) { payments.changeDirectory($0, reply, connection) }
        case .conditionalChange:
            try serve(ConditionalChangeRequest.self) {
                payments.changeDirectory($0.command, if: $0.changes, reply, connection)
            }
        case .directoryList:
            try serve(DirectoryListRequest.self) { payments.listDirectory($0, bytes: bytes, reply, connection) }
        case .window:
            let request = try WindowRequest.decode(body, version: header.version)
            // The directory also says who is a settlement agent, so the sender is checked after ReadIndex.
            payments.readDirectory(bytes: bytes, reply, connection) { [unowned self] ledger in
                guard authorise(request, of: connection.authority, reply) else { return }
                payments.respond(request, from: ledger, reply, connection.authority)
            }
        case .report: try serve(ReportRequest.self) { payments.respond($0, reply, connection) }
        case .operate: try serve(OperateRequest.self) { placement.operate($0, reply, connection) }
        case .census: try serve(CensusRequest.self) { describeNodes($0, reply) }
        case .mapEdit: try serve(MapEditRequest.self) { placement.edit($0, reply, connection) }
        case .bootstrap:
            try serve(BootstrapRequest.self) { _ in
                links.send(
                    BootstrapReply(node: me.node, state: .started, bootstrapID: context.map.bootstrapID), to: reply)
            }
        case .recovery: try serve(RecoveryRequest.self) { placement.serve($0, reply, connection) }
        case .backup: try serve(BackupRequest.self) { stateTransfer.backupSource.serve($0, reply) }
        case .restore:
            try serve(RestoreRequest.self) { request throws(WireError) in
                try stateTransfer.restoreTarget.serve(request, reply)
            }
        case .node: try serve(NodeRequest.self) { context.effects.nodeRequests.append(($0, reply)) }
        case .revocations: try serve(RevocationsRequest.self) { _ in links.send(context.sharedRevocations, to: reply) }
        case .subscribe: payments.subscriptions.subscribe(try Subscribe.decode(body), reply, connection)
        case .unsubscribe: payments.subscriptions.unsubscribe(header.request, connection)
        case .goodbye: context.effects.close.append(connection.id)
        default:
            links.refuseAndClose(
                connection, .malformed, "a client does not send \(header.type)", request: header.request)
        }
    }

    private func describeNodes(_ request: CensusRequest, _ reply: ReplyAddress) {
        if request.receiver == .leader(.directory), replicas.directory?.group.isReady != true {
            return replicas.refuse(reply, shard: .directory, .notLeader)
        }
        links.send(census, to: reply)
    }

    /// The node has served one of `effects.nodeRequests`.
    package func reply(_ message: NodeReply, to reply: ReplyAddress) { links.send(message, to: reply) }

    /// The node does not serve one of `effects.nodeRequests`.
    package func decline(_ reply: ReplyAddress, why: String) {
        replicas.refuse(reply, shard: .directory, .unauthorised, message: why)
    }

    /// Whether the certificate is one of the request's senders. If not, this refuses the request.
    private func authorise<R: Request>(_ request: R, of sender: Authority, _ reply: ReplyAddress) -> Bool {
        func deny(allowing senders: String, record: Int? = nil) -> Bool {
            var shard = ShardID.directory
            if case .leader(let target) = request.target(context.configuration.topology.slots) { shard = target }
            let message = "only \(senders) may send this \(R.frameType) request; this is \(sender.summary)"
            replicas.refuse(reply, shard: shard, .unauthorised, record: record, message: message)
            return false
        }
        switch request.senders {
        case .anybody: return true
        case .operators: return sender.operatorName != nil || deny(allowing: "an operator")
        case .backups: return sender.backupName != nil || deny(allowing: "a backup")
        case .operatorsAndSettlementAgents:
            return sender.operatorName != nil
                || sender.isSettlementAgent { replicas.directory?.ledger.participant($0)?.record }
                || deny(allowing: "an operator or a settlement agent")
        case .participant(let id): return sender.mayInstruct(id) || deny(allowing: "participant \(id)")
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
