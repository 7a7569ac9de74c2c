import SuanpanClearingModel
import SuanpanWire

/// Accepts connections, reads requests from them, and sends replies and refusals.
extension Engine {
    // MARK: Inputs

    /// A TLS connection is ready, and its certificate has been checked.
    /// - Parameter dialled: the peer to which this node opened the connection; `nil` if the other side opened it.
    package func opened(authority: Authority, dialled: NodeID?, now: MonotonicTime) -> ConnectionID {
        let connection = connections.add(authority: authority, dialled: dialled, now: now)
        metrics.connectionsOpened += 1
        if dialled != nil { sendHello(connection, as: .peer) }
        return connection.id
    }

    /// Decrypted bytes have arrived on a connection. The engine reads them in place, and does not need them after this
    /// call.
    package func received(_ bytes: UnsafeRawBufferPointer, on id: ConnectionID, now: MonotonicTime) {
        advance(to: now)
        guard phase != .failed, let connection = connections[id], !connection.isClosing else { return }
        metrics.bytesReceived += UInt64(bytes.count)
        connection.heardAt = self.now
        let error = connection.decoder.feed(bytes) { header, payload in
            connection.frameBegan = nil
            guard !connection.isClosing else { return }
            dispatch(header, payload, connection)
        }
        if let error {
            metrics.malformedFrames += 1
            refuseAndClose(connection, error.refusal, "\(error)")
        }
        if connection.decoder.pendingBytes > 0, connection.frameBegan == nil { connection.frameBegan = self.now }
    }

    /// Bytes that this connection keeps in memory: a frame that has not arrived whole, and output of this loop
    /// iteration.
    package func unfinishedBytes(on id: ConnectionID) -> Int {
        connections[id].map { $0.decoder.pendingBytes + $0.output.byteCount } ?? 0
    }

    /// A connection has ended. Its open payments are still decided, but their replies cannot be delivered, and no
    /// originals are read for them. The client sends the same requests again.
    package func closed(_ id: ConnectionID, now: MonotonicTime) {
        advance(to: now)
        guard phase != .failed, let connection = connections[id] else { return }
        connections.remove(connection)
        releaseSlot(of: connection)
        metrics.connectionsClosed += 1
        if connection.decoder.pendingBytes > 0 { metrics.truncatedFrames += 1 }
        subscriptions.ended(connection)
        clientReach.note(connection, now: self.now)
        if case .peer(let replica) = connection.kind { peerClosed(replica.node, connection) }
    }

    /// Returns the bytes that wait to be sent on a connection, and removes them from the queue.
    package func takeOutput(_ id: ConnectionID) -> [OutputQueue.Part] {
        guard let connection = connections[id] else { return [] }
        connection.isDirty = false
        metrics.bytesSent += UInt64(connection.output.byteCount)
        return connection.output.drain()
    }

    // MARK: Sending

    func markDirty(_ connection: Connection) {
        guard !connection.isDirty else { return }
        connection.isDirty = true
        effects.dirty.append(connection.id)
    }

    /// Does nothing if the connection has ended.
    func send(_ message: some ClientMessage, to reply: ReplyAddress) {
        guard let connection = connections[reply.connection] else { return }
        message.encode(request: reply.request, into: &connection.output)
        markDirty(connection)
    }

    /// Sends the reason and closes the connection. Everything else that the other side sends is ignored.
    func refuseAndClose(_ connection: Connection, _ code: RefusalCode, _ message: String, request: UInt64 = 0) {
        guard !connection.isClosing else { return }
        connection.isClosing = true
        metrics.refused[Int(code.rawValue)] += 1
        send(Refusal(code, message: message), to: ReplyAddress(connection: connection.id, request: request))
        effects.close.append(connection.id)
        noteAbsence(connection, "refused by this node: \(message)")
        emit(.connectionRefused, ["reason": code.name, "detail": message, "client": connection.authority.summary])
    }

    func refuse(
        _ reply: ReplyAddress, shard: ShardID, _ code: RefusalCode, inDoubt: Bool = false, record: Int? = nil,
        message: String = ""
    ) {
        metrics.refused[Int(code.rawValue)] += 1
        var refusal = Refusal(code, inDoubt: inDoubt, shard: shard, record: record, message: message)
        if code == .notLeader || code == .unavailable, let leader = leader(of: shard) {
            refusal.leader = leader
            if code == .notLeader, let client = connections[reply.connection] {
                peer(leader)?.redirects.add(client.accountID, now: now)
            }
            if let node = map.topology.node(leader) {
                refusal.leaderAddress = "\(node.address):\(node.port)"
            }
        }
        switch code {
        case .overloaded, .unavailable: refusal.retryAfterMilliseconds = 20
        case .notLeader where refusal.leader == nil: refusal.retryAfterMilliseconds = 10
        case .diskFull, .dateNotConfirmed: refusal.retryAfterMilliseconds = 1_000
        default: break
        }
        send(refusal, to: reply)
    }

    /// The node to which a refusal sends the client; `nil` = not known.
    private func leader(of shard: ShardID) -> NodeID? {
        guard let known = leaders[shard] else { return nil }
        guard let group = groups[shard] else { return known.node }
        // A new leader names itself to those who have waited for the end of its election.
        if known.node == me.node { return group.isReady ? me.node : nil }
        // After this replica has lost its leader, `leaders` names that one until there is a new one.
        return group.raft.leader != nil || known.term > group.raft.term ? known.node : nil
    }

    /// Refuses a request that was already accepted. The request no longer counts towards the connection's limits.
    func refuse(_ request: PendingRequest, shard: ShardID, _ code: RefusalCode, inDoubt: Bool = false) {
        if request.reply.isNobody { return }
        release(request)
        refuse(request.reply, shard: shard, code, inDoubt: inDoubt)
    }

    func release(_ request: PendingRequest) {
        guard let connection = connections[request.reply.connection] else { return }
        connection.pendingRequests -= 1
        connection.pendingBytes -= request.bytes
    }

    /// Ends a connection whose certificate is not trusted any more.
    package func distrust(_ id: ConnectionID, why: String) {
        guard let connection = connections[id] else { return }
        refuseAndClose(connection, .unauthorised, why)
    }

    /// Another node ends its connection to this one, and says why.
    func heardRefusal(_ refusal: Refusal, of peer: NodeID, _ connection: Connection) {
        if refusal.code == .wrongCluster { self.peer(peer)?.hasOtherTopology = true }
        noteAbsence(connection, "refuses this node: \(refusal.message)")
        emit(.refusedByPeer, ["peer": "\(peer)", "reason": refusal.code.name, "detail": refusal.message])
        effects.close.append(connection.id)
    }

    // MARK: Dispatch

    private func dispatch(_ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection) {
        do throws(WireError) {
            switch connection.kind {
            case .handshake:
                if header.type == .refusal, let peer = connection.dialled {
                    return heardRefusal(try Refusal.decode(body), of: peer, connection)
                }
                guard header.type == .hello else {
                    return refuseAndClose(connection, .malformed, "the first frame must be a hello, not \(header.type)")
                }
                receiveHello(connection, try Hello.decode(body))
            case .client: try dispatchClient(header, body, connection)
            case .peer(let replica): try dispatchPeer(header, body, connection, replica)
            case .outsider:
                guard header.type == .clusterMap else { return }
                receive(try ClusterMap.decode(body), on: connection)
                dismiss(connection)
            }
        } catch {
            metrics.malformedFrames += 1
            refuseAndClose(connection, .malformed, "\(header.type): \(error)", request: header.request)
        }
    }

    private func sendHello(_ connection: Connection, as side: Hello.Side) {
        let cluster = configuration.topology.cluster
        let hello = Hello(
            cluster: cluster, side: side, replica: me, name: "suanpan node \(me)", mapNumber: map.number,
            digest: topologyDigest
        )
        send(hello, to: ReplyAddress(connection: connection.id, request: 0))
    }

    /// Why the sender's topology does not fit this node's; `nil` = it does.
    private func topologyError(_ hello: Hello) -> String? {
        let sender = hello.replica.map { "node \($0.node)" } ?? "the client"
        let isClient = hello.side == .client
        guard let digest = hello.digest else { return isClient ? nil : "\(sender) sent no digest of its topology" }
        let compared = isClient ? TopologyDigest.Key.routing : TopologyDigest.Key.allCases
        let advice =
            isClient
            ? "use the topology.yaml with which the cluster was made" : "empty the data directory that is wrong"
        return digest.difference(from: topologyDigest, in: compared).map { keys in
            "the topology of \(sender) differs from that of node \(me.node) in \(keys): \(advice)"
        }
    }

    private func receiveHello(_ connection: Connection, _ hello: Hello) {
        let cluster = configuration.topology.cluster
        guard hello.cluster == cluster else {
            return refuseAndClose(connection, .wrongCluster, "hello of cluster \(hello.cluster); this is \(cluster)")
        }
        if let error = hello.versionError { return refuseAndClose(connection, .unsupportedVersion, error) }
        if hello.side == .newcomer { return meetNewcomer(hello, connection) }
        if let error = topologyError(hello) {
            if let node = connection.authority.node { peer(node)?.hasOtherTopology = true }
            return refuseAndClose(connection, .wrongCluster, error)
        }
        switch hello.side {
        case .client:
            guard connection.dialled == nil else {
                return refuseAndClose(connection, .malformed, "a peer sent the hello of a client")
            }
            connection.kind = .client
            sendHello(connection, as: .node)
        case .peer, .node, .newcomer:
            guard let replica = hello.replica, connection.authority.node == replica.node, replica.node != me.node,
                connection.dialled == nil || connection.dialled == replica.node
            else {
                return refuseAndClose(connection, .unauthorised, "hello as a node that the certificate does not name")
            }
            if connection.dialled == nil { sendHello(connection, as: .peer) }
            peerOpened(replica, mapNumber: hello.mapNumber, connection)
        }
    }

    private func meetNewcomer(_ hello: Hello, _ connection: Connection) {
        guard let node = connection.dialled, connection.authority.node == node, hello.replica?.node ?? node == node
        else { return refuseAndClose(connection, .unauthorised, "a newcomer only replies to the node that dialled it") }
        connection.kind = .outsider
        noteAbsence(connection, "its disk is empty, and it waits for an incarnation")
        planning.meet(node, as: hello.replica, on: connection, in: self)
    }
}

extension Authority {
    /// Who the other side is, for a log line.
    var summary: String {
        if let node { return "node/\(node)" }
        if let operatorName { return "operator/\(operatorName)" }
        if let regulatorName { return "regulator/\(regulatorName)" }
        if let backupName { return "backup/\(backupName)" }
        if let first = participants.first { return "participant/\(first)" }
        return "nobody"
    }
}
