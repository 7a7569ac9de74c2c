import SuanpanClearingModel
import SuanpanWire

/// The connections of a node to its clients and peers, and which node leads each shard. It is the lowest of the five
/// owners: it greets, sends and refuses, and uses no log or ledger.
final class Links: NodePart {
    /// Who has introduced itself with a hello, if other owners must know.
    enum Arrival {
        /// `replaced` is the peer's earlier connection, which is closing now.
        case peer(Peer, replaced: ConnectionID?)
        /// A node that lacks a map, and perhaps an incarnation.
        case newcomer(NodeID, ReplicaID?)
    }

    let context: NodeContext
    let topologyDigest: TopologyDigest
    /// `Hello.process` of this node.
    private let process: UInt64
    let connections: ConnectionTable = ConnectionTable()
    var clientLimits = ClientLimits()
    var clientReach: ClientReach
    var peers: [Peer]
    var leaders: LeaderTable

    init(_ context: NodeContext) {
        self.context = context
        topologyDigest = TopologyDigest(context.map)
        var random = SeededRandom(seed: ~context.configuration.seed)
        process = random.next()
        clientReach = ClientReach(now: context.now)
        leaders = LeaderTable(shards: context.configuration.topology.placements.count)
        let nodes = context.map.topology.nodes.map(\.id)
        let others = nodes.filter { $0 != context.me.node }
        peers = others == nodes ? [] : others.map { Peer(node: $0, now: context.now) }
    }

    /// Runs once a second.
    func watch() {
        watchClientReach()
        watchConnections()
    }

    // MARK: Connections

    /// A TLS connection is ready, and its certificate has been checked.
    /// - Parameter dialled: the peer to which this node opened the connection; `nil` if the other side opened it.
    func opened(authority: Authority, dialled: NodeID?, now: MonotonicTime) -> ConnectionID {
        let connection = connections.add(authority: authority, dialled: dialled, now: now)
        context.metrics.connectionsOpened += 1
        if dialled != nil { sendHello(connection, as: .peer) }
        return connection.id
    }

    /// Forgets a connection that has ended.
    func closed(_ connection: Connection) {
        connections.remove(connection)
        releaseSlot(of: connection)
        context.metrics.connectionsClosed += 1
        if connection.decoder.pendingBytes > 0 { context.metrics.truncatedFrames += 1 }
        clientReach.note(connection, now: now)
    }

    /// Closes a connection gracefully. The other side does not take its end for a failure of this node.
    func sayGoodbye(to connection: Connection) {
        connection.output.write { $0.frame(.goodbye, request: 0) { _ in } }
        markDirty(connection)
        context.effects.close.append(connection.id)
    }

    /// Closes a connection gracefully, and ignores what still arrives on it.
    func dismiss(_ connection: Connection) {
        guard !connection.isClosing else { return }
        connection.isClosing = true
        sayGoodbye(to: connection)
    }

    /// Moves the bytes that wait to be sent on a connection into an empty array.
    func takeOutput(_ id: ConnectionID, into parts: inout [OutputQueue.Part]) {
        guard let connection = connections[id] else { return }
        let bytes: Int = connection.output.drain(into: &parts)
        connection.isDirty = false
        connection.takenBytes += bytes
        connection.delivery.wrote(bytes: bytes, parts: parts.count)
        context.metrics.bytesSent += UInt64(bytes)
        if case .peer = connection.kind { context.metrics.bytesSentToPeers += UInt64(bytes) }
    }

    // MARK: Sending

    func markDirty(_ connection: Connection) {
        guard !connection.isDirty else { return }
        connection.isDirty = true
        context.effects.dirty.append(connection.id)
    }

    /// Does nothing if the connection has ended.
    func send(_ message: some ClientMessage, to reply: ReplyAddress) {
        guard let connection = connections[reply.connection] else { return }
        message.encode(request: reply.request, into: &connection.output)
        markDirty(connection)
    }

    /// Calls `respond`, and counts the bytes that it sends. If the connection has got `limit` such bytes in this loop
    /// iteration already, this refuses the request instead. Does nothing if the connection has ended.
    func limitLargeReply<Failure>(
        to reply: ReplyAddress, limit: Int = Limits.largeReplyBytes, _ respond: () throws(Failure) -> Void
    ) throws(Failure) {
        guard let connection = connections[reply.connection] else { return }
        if connection.largeReplies.iteration != context.iteration { connection.largeReplies = (context.iteration, 0) }
        guard connection.largeReplies.bytes < limit else {
            return refuse(reply, shard: .directory, .overloaded, leader: nil)
        }
        let before = connection.output.byteCount
        try respond()
        connection.largeReplies.bytes += connection.output.byteCount - before
    }

    /// Replies to requests of one connection, each with its part of the decisions.
    ///
    /// `Decisions` explains `delay` and `roundTrip`.
    func send(
        _ decisions: ArraySlice<Decision>, _ type: FrameType, of shard: ShardID, delay: UInt16 = 0,
        roundTrip: UInt16 = 0, to requests: some Collection<PendingRequest>
    ) {
        // A decision counts even if its sender has gone, because the sender's retry will not count.
        if type == .submitReply { context.distributions.count(decisions) }
        guard let first = requests.first, let connection = connections[first.reply.connection] else { return }
        connection.output.write { writer in
            decisions.withUnsafeBufferPointer { all in
                var rest = all[...]
                for request in requests {
                    Decisions.encode(
                        type, request: request.reply.request, shard: shard,
                        UnsafeBufferPointer(rebasing: rest.prefix(request.count)), responseDelay: delay,
                        quorumRoundTrip: roundTrip, into: &writer)
                    rest = rest.dropFirst(request.count)
                }
            }
        }
        markDirty(connection)
    }

    /// Sends the reason and closes the connection. Everything else that the other side sends is ignored.
    func refuseAndClose(_ connection: Connection, _ code: RefusalCode, _ message: String, request: UInt64 = 0) {
        guard !connection.isClosing else { return }
        connection.isClosing = true
        context.distributions.refused[Int(code.rawValue)] += 1
        send(Refusal(code, message: message), to: ReplyAddress(connection: connection.id, request: request))
        context.effects.close.append(connection.id)
        noteAbsence(connection, "refused by this node: \(message)")
        context.emit(
            .connectionRefused, ["reason": code.name, "detail": message, "client": connection.authority.summary])
    }

    /// - Parameter leader: the node that the client should try next; `nil` = not known.
    func refuse(
        _ reply: ReplyAddress, shard: ShardID, _ code: RefusalCode, inDoubt: Bool = false, record: Int? = nil,
        message: String = "", leader: NodeID?
    ) {
        context.distributions.refused[Int(code.rawValue)] += 1
        var refusal = Refusal(code, inDoubt: inDoubt, shard: shard, record: record, message: message)
        if let leader {
            refusal.leader = leader
            if code == .notLeader, let client = connections[reply.connection] {
                peer(leader)?.redirects.add(client.accountID, now: now)
            }
            if let node = context.map.topology.node(leader) {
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

    /// The request no longer counts towards the limits of its connection.
    func release(_ request: PendingRequest) { release(CollectionOfOne(request)) }

    /// - Parameter requests: all from the same connection.
    func release(_ requests: some Collection<PendingRequest>) {
        guard let first = requests.first, let connection = connections[first.reply.connection] else { return }
        connection.pendingRequests -= requests.count
        connection.pendingBytes -= requests.reduce(0) { $0 + $1.bytes }
    }

    /// Another node ends its connection to this one, and says why.
    func heardRefusal(_ refusal: Refusal, of peer: NodeID, _ connection: Connection) {
        if refusal.code == .wrongCluster { self.peer(peer)?.hasOtherTopology = true }
        noteAbsence(connection, "refuses this node: \(refusal.message)")
        context.emit(.refusedByPeer, ["peer": "\(peer)", "reason": refusal.code.name, "detail": refusal.message])
        context.effects.close.append(connection.id)
    }

    // MARK: Handshake

    /// Takes the first frame of a connection. Returns `nil` for a client, and for a connection that is refused.
    func greet(_ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection) throws(WireError)
        -> Arrival?
    {
        if header.type == .hello { return receiveHello(connection, try Hello.decode(body)) }
        guard header.type == .refusal, let peer = connection.dialled else {
            return turnAway(connection, .malformed, "the first frame must be a hello, not \(header.type)")
        }
        heardRefusal(try Refusal.decode(body), of: peer, connection)
        return nil
    }

    private func turnAway(_ connection: Connection, _ code: RefusalCode, _ message: String) -> Arrival? {
        refuseAndClose(connection, code, message)
        return nil
    }

    private func sendHello(_ connection: Connection, as side: Hello.Side) {
        let cluster = context.configuration.topology.cluster
        var hello = Hello(
            cluster: cluster, side: side, replica: me, name: "suanpan node \(me)", mapNumber: context.map.number,
            digest: topologyDigest
        )
        hello.lineage = context.map.lineage
        hello.process = process
        hello.requiredVersion = context.map.requiredVersion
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

    private func receiveHello(_ connection: Connection, _ hello: Hello) -> Arrival? {
        let cluster = context.configuration.topology.cluster
        guard hello.cluster == cluster else {
            return turnAway(connection, .wrongCluster, "hello of cluster \(hello.cluster); this is \(cluster)")
        }
        if let error = hello.versionError { return turnAway(connection, .unsupportedVersion, error) }
        connection.output.version = hello.commonVersion
        if hello.side == .newcomer { return meetNewcomer(hello, connection) }
        if let error = topologyError(hello) {
            if let node = connection.authority.node { peer(node)?.hasOtherTopology = true }
            return turnAway(connection, .wrongCluster, error)
        }
        switch hello.side {
        case .client:
            guard connection.dialled == nil else {
                return turnAway(connection, .malformed, "a peer sent the hello of a client")
            }
            connection.kind = .client
            sendHello(connection, as: .node)
            return nil
        case .peer, .node, .newcomer:
            guard let replica = hello.replica, connection.authority.node == replica.node, replica.node != me.node,
                connection.dialled == nil || connection.dialled == replica.node
            else {
                return turnAway(connection, .unauthorised, "hello as a node that the certificate does not name")
            }
            if connection.dialled == nil { sendHello(connection, as: .peer) }
            connection.process = hello.process
            peer(replica.node)?.processes.heard(hello.process, in: hello.lineage, now: now)
            if hello.lineage.isSibling(of: context.map.lineage) {
                return turnAway(
                    connection, .wrongCluster,
                    "node \(replica.node) in epoch \(hello.lineage.newest) has another history than node \(me.node) "
                        + "in epoch \(context.map.lineage.newest): see 'suanpan cluster status'")
            }
            return peerOpened(replica, hello, connection)
        }
    }

    private func meetNewcomer(_ hello: Hello, _ connection: Connection) -> Arrival? {
        guard let node = connection.dialled, connection.authority.node == node, hello.replica?.node ?? node == node
        else { return turnAway(connection, .unauthorised, "a newcomer only replies to the node that dialled it") }
        connection.kind = .outsider
        noteAbsence(connection, "its disk is empty, and it waits for an incarnation")
        return .newcomer(node, hello.replica)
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
