import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanTLS
import SuanpanTestKit
import SuanpanWire
import Synchronization

/// Nodes on the loopback interface that decide at once, behind real sockets and TLS. They also respond for the banks.
final class LoopbackCluster {
    let topology: ClusterTopology
    let authority: CertificateAuthority
    private let group: MultiThreadedEventLoopGroup

    /// What all nodes counted, and share.
    final class Counts: Sendable {
        fileprivate let feeds = Feeds()
        let submits = Atomic<Int>(0)
        /// The id of the first payment in each request.
        let firstIDs = Mutex<Set<TransactionID>>([])
        let resets = Atomic<Int>(0)
        /// The payments that count for `Behaviour.holdsUntil`.
        let held = Mutex<Set<TransactionID>>([])
        let refunds = Atomic<Int>(0)
        let subscriber = Mutex<NIOLoopBound<SecureConnection>?>(nil)
    }
    private let counts = Counts()
    /// Requests of payments that came in.
    var submits: Int { counts.submits.load(ordering: .relaxed) }
    var resets: Int { counts.resets.load(ordering: .relaxed) }
    /// The requests with payments, without those that a client has repeated because a node seemed silent.
    var distinctSubmits: Int { counts.firstIDs.withLock { $0.count } }
    /// Refunds that came in.
    var refunds: Int { counts.refunds.load(ordering: .relaxed) }

    static let validity = CertificateValidity(
        notBefore: WallTime(milliseconds: 1_577_836_800_000), notAfter: WallTime(milliseconds: 5_364_662_400_000))
    static let id = ClusterID(high: 3, low: 4)

    /// What a node does with requests; on its loop.
    struct Behaviour: Sendable {
        var delay = TimeAmount.zero
        /// The delay of replies to payments lasts until all nodes together have received so many different payments.
        var holdsUntil = 0
        /// The node that refuses everything as not its own; 0 = none.
        var refusing = 0
        /// The reason with which all nodes refuse all payments.
        var refusal: RefusalCode?
        /// Requests after which a node resets the connection they came on; 0 = never.
        var resetAfter = 0
        /// The time after which the banks approve; `nil` = they say nothing.
        var bankTime: TimeAmount? = .milliseconds(5)
        /// Why the banks decline each payment that replaces no other one; `nil` = they approve.
        var firstAnswer: Outcome?
        /// The bank that gets no more requests. Its payments are rejected at once.
        var offline = ParticipantID.none
        /// Full frames that a subscriber gets at once.
        var backlog = 0
    }

    init(nodes count: Int = 3, shards: Int = 6, behaviour: Behaviour = Behaviour()) throws {
        // The shared event loops of the clients outlive the tests.
        TLSContext.keepLibraryAtExit()
        let authority = try CertificateAuthority(name: "loopback", validity: Self.validity)
        self.authority = authority
        group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        let counts = counts
        var nodes: [TopologyNode] = []
        for number in 1...UInt32(count) {
            let issued = try authority.issue([.node(NodeID(number))], cluster: Self.id, validity: Self.validity)
            let credentials = TLSCredentials(authority: authority, issued: issued)
            let port = try loop.flatSubmit {
                Self.listen(loop, NodeID(number), credentials, behaviour, counts)
            }.wait()
            nodes.append(
                TopologyNode(
                    id: NodeID(number), city: "a", dataCentre: "a", address: "127.0.0.1", port: UInt16(port),
                    adminPort: 0))
        }
        topology = ClusterTopology(
            cluster: Self.id, nodes: nodes,
            placements: try ShardPlacement.spread(shardCount: shards, replicas: count, nodes: nodes),
            slots: SlotMap(shardCount: shards, largest: Population.generate().largest))
    }

    /// What waits for the last subscriber that has a backlog.
    func unsentBytes() throws -> Int {
        guard let subscriber = counts.subscriber.withLock({ $0 }) else { return 0 }
        return try subscriber.eventLoop.submit { subscriber.value.queuedBytes }.wait()
    }

    func stop() throws { try group.syncShutdownGracefully() }

    func credentials(_ roles: [CertificateHolder]) throws -> TLSCredentials {
        TLSCredentials(
            authority: authority, issued: try authority.issue(roles, cluster: Self.id, validity: Self.validity))
    }

    private static func listen(
        _ loop: any EventLoop, _ node: NodeID, _ credentials: TLSCredentials, _ behaviour: Behaviour, _ counts: Counts
    ) -> EventLoopFuture<Int> {
        let context: TLSContext
        do { context = try TLSContext(role: .server, credentials: credentials) } catch {
            return loop.makeFailedFuture(error)
        }
        let server = NIOLoopBound(
            Server(node: node, context: context, behaviour: behaviour, counts: counts), eventLoop: loop)
        return ServerBootstrap(group: loop)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.syncOptions?.setOption(.tcpOption(.tcp_nodelay), value: 1)
                    try channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
                    try channel.pipeline.syncOperations.addHandler(server.value.accept())
                }
            }
            .bind(host: "127.0.0.1", port: 0).map { $0.localAddress!.port! }
    }
}

/// The notifications of all nodes. On a busy machine, a client takes a node for silent and goes to another one. It must
/// miss nothing then. Only the one event loop of the nodes uses this.
private final class Feeds: @unchecked Sendable {
    var listeners: [(connection: SecureConnection, request: UInt64, shard: ShardID)] = []
    /// The lines of each frame. The cursor after a frame is its position plus 2.
    var frames: [ShardID: [[UInt8]]] = [:]

    func end(of shard: ShardID) -> Ordinal { Ordinal(UInt64(frames[shard, default: []].count) + 1) }
}

/// One node.
private final class Server: SecureConnectionDelegate {
    let node: NodeID
    let context: TLSContext
    let behaviour: LoopbackCluster.Behaviour
    let counts: LoopbackCluster.Counts
    let buffers = TLSBuffers()
    var decoders: [ObjectIdentifier: FrameDecoder] = [:]
    var index: UInt64 = 0
    var submits = 0
    /// The first thousand requests' decisions, and all of them where connections are reset.
    var decided: [TransactionID: Decision] = [:]
    /// Payments that a note has named.
    var successors: Set<TransactionID> = []
    var feeds: Feeds { counts.feeds }

    init(
        node: NodeID, context: TLSContext, behaviour: LoopbackCluster.Behaviour, counts: LoopbackCluster.Counts
    ) {
        self.counts = counts
        self.node = node
        self.context = context
        self.behaviour = behaviour
    }

    func accept() throws -> SecureConnection {
        try SecureConnection(context: context, buffers: buffers, delegate: self)
    }

    func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {}
    func connectionReadComplete(_ connection: SecureConnection) {
        if behaviour.delay == .zero { connection.flush() }
    }
    func connectionInputEnded(_ connection: SecureConnection) { connection.close() }
    func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        decoders[ObjectIdentifier(connection)] = nil
        feeds.listeners.removeAll { $0.connection === connection }
    }

    func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        var output = OutputQueue()
        let indexBefore = index
        var decoder = decoders.removeValue(forKey: ObjectIdentifier(connection)) ?? FrameDecoder()
        let error = decoder.feed(bytes) { header, body in
            output.write { serve(header, body, on: connection, &$0) }
        }
        decoders[ObjectIdentifier(connection)] = decoder
        precondition(error == nil, "the client sends whole frames")
        if behaviour.resetAfter > 0, submits >= behaviour.resetAfter {
            submits = 0
            counts.resets.add(1, ordering: .relaxed)
            let dying = NIOLoopBound(connection, eventLoop: connectionLoop(connection))
            return connectionLoop(connection).execute { dying.value.abort(reset: true) }
        }
        if behaviour.delay == .zero {
            connection.send(output.drain())
        } else {
            let parts = output.drain()
            let hasPayments = index > indexBefore
            let loop = connectionLoop(connection)
            let later = NIOLoopBound((server: self, connection: connection, parts: parts), eventLoop: loop)
            loop.scheduleRepeatedTask(initialDelay: behaviour.delay, delay: behaviour.delay) { task in
                if hasPayments, later.value.server.isHolding { return }
                task.cancel()
                later.value.connection.send(later.value.parts)
                later.value.connection.flush()
            }
        }
    }

    private var isHolding: Bool { counts.held.withLock { $0.count } < behaviour.holdsUntil }

    private func connectionLoop(_ connection: SecureConnection) -> any EventLoop {
        MultiThreadedEventLoopGroup.currentEventLoop!
    }

    private func serve(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, on connection: SecureConnection,
        _ writer: inout WireWriter
    ) {
        switch header.type {
        case .hello:
            let replica = ReplicaID(node: node, incarnation: Incarnation(1))
            Hello(cluster: LoopbackCluster.id, side: .node, replica: replica, name: "loopback")
                .encode(request: 0, into: &writer)
        case .submit:
            let submit = (try? Submit.decode(body))!
            if let code = behaviour.refusal {
                return Refusal(code, shard: submit.shard).encode(request: header.request, into: &writer)
            }
            if behaviour.refusing == Int(node.rawValue) {
                return Refusal(.notLeader, shard: submit.shard, leader: nil).encode(
                    request: header.request, into: &writer)
            }
            index += 1
            submits += 1
            counts.submits.add(1, ordering: .relaxed)
            counts.firstIDs.withLock { _ = $0.insert(submit[0].id) }
            if isHolding { counts.held.withLock { $0.formUnion((0..<submit.count).map { submit[$0].id }) } }
            counts.refunds.add((0..<submit.count).count { submit[$0].kind == .refund }, ordering: .relaxed)
            let decisions = (0..<submit.count).map { decision($0, submit[$0], submit.shard) }
            decisions.withUnsafeBufferPointer {
                Decisions.encode(.submitReply, request: header.request, shard: submit.shard, $0, into: &writer)
            }
            askBanks(submit, decisions)
        case .subscribe:
            let subscription = (try? Subscribe.decode(body))!
            let shard = subscription.shard
            feeds.listeners.append((connection, header.request, shard))
            for (next, lines) in zip((2...).lazy.map { Ordinal($0) }, feeds.frames[shard] ?? [])
            where next > subscription.next {
                FeedFrame.encode(request: header.request, shard: shard, next: next, lines: lines, into: &writer)
            }
            let end = feeds.end(of: shard)
            for _ in 0..<behaviour.backlog {
                let lines = [UInt8](repeating: 0, count: FeedFrame.maximumLines * PaymentNotification.size)
                FeedFrame.encode(request: header.request, shard: shard, next: end, lines: lines, into: &writer)
                let subscriber = NIOLoopBound(connection, eventLoop: connectionLoop(connection))
                counts.subscriber.withLock { $0 = subscriber }
            }
            FeedFrame.encode(request: header.request, shard: shard, next: end, lines: [], into: &writer)
        case .unsubscribe: feeds.listeners.removeAll { $0.connection === connection && $0.request == header.request }
        case .query:
            let query = (try? Query.decode(body))!
            let answers = query.ids.map { id in
                decided[id]
                    ?? Decision(
                        outcome: .unsupported, status: .notFound, slot: 0,
                        window: WindowID(1), index: .zero, shard: query.shard,
                        ledgerTime: .zero)
            }
            answers.withUnsafeBufferPointer {
                Decisions.encode(.queryReply, request: header.request, shard: query.shard, $0, into: &writer)
            }
        case .operate: OperateReply(.started, message: "as requested").encode(request: header.request, into: &writer)
        case .position: Refusal(.unauthorised, message: "not yours").encode(request: header.request, into: &writer)
        case .directoryChange:
            let request = (try? DirectoryChangeRequest.decode(body))!
            DirectoryChangeReply(
                version: DirectoryVersion(UInt64(request.changes.count)),
                failures: request.changes.first == .participant(bank(1_001, netDebitCap: 1))
                    ? [.init(change: 1, error: .invalidID)] : []
            ).encode(request: header.request, into: &writer)
        // The map never changes here, so the client can do without it.
        case .goodbye, .cluster: break
        default: preconditionFailure("unexpected \(header.type)")
        }
    }

    /// The banks respond to the payments that are reserved.
    private func askBanks(_ submit: Submit, _ decisions: [Decision]) {
        var lines: [PaymentNotification] = []
        for (slot, decision) in decisions.enumerated() where decision.outcome == .reserved {
            let payment = submit[slot]
            let reason = successors.contains(payment.id) ? nil : behaviour.firstAnswer
            var end = decision
            end.outcomeCode = (reason ?? .accepted).rawValue
            end.statusCode = SubmitStatus.decided.rawValue
            let yes = payment.kind == .sign ? payment.accepting(agreement: 77) : payment.accepting
            lines.append(PaymentNotification(end, reason.map { payment.rejecting($0) } ?? yes))
        }
        guard let time = behaviour.bankTime, !lines.isEmpty else { return }
        let loop = MultiThreadedEventLoopGroup.currentEventLoop!
        let shard = submit.shard
        let later = NIOLoopBound((self, lines), eventLoop: loop)
        loop.scheduleTask(in: time) { later.value.0.tell(later.value.1, of: shard) }
    }

    /// Notifies all subscribers of the shard. So a load with several certificates receives each line several times.
    private func tell(_ lines: [PaymentNotification], of shard: ShardID) {
        for line in lines { decided[line.payment.id]?.outcomeCode = line.decision.outcomeCode }
        let bytes = lines.withUnsafeBytes { Array($0) }
        feeds.frames[shard, default: []].append(bytes)
        let end = feeds.end(of: shard)
        for listener in feeds.listeners where listener.shard == shard {
            var writer = WireWriter()
            FeedFrame.encode(request: listener.request, shard: shard, next: end, lines: bytes, into: &writer)
            listener.connection.send([.bytes(writer.bytes)])
            listener.connection.flush()
        }
    }

    private func decision(_ slot: Int, _ instruction: Instruction, _ shard: ShardID) -> Decision {
        if var known = decided[instruction.id] {
            known.statusCode = SubmitStatus.duplicate.rawValue
            return known
        }
        precondition(!instruction.needsAuthorisation || instruction.error == nil, "the load sends well-formed payments")
        var outcome: Outcome = !instruction.needsAuthorisation ? .accepted : .reserved
        if instruction.id.debtor == behaviour.offline { outcome = .debtorOffline }
        if instruction.amount == 0, instruction.kind != .sign { outcome = .amountZero }
        if instruction.kind == .note {
            outcome = .noted
            successors.insert(instruction.relatedID)
        }
        let decision = Decision(
            outcome: outcome, status: .decided, slot: UInt16(slot), window: WindowID(1), index: LogIndex(index),
            shard: shard, ledgerTime: WallTime(rawValue: index))
        if index < 1_000 || behaviour.resetAfter > 0 { decided[instruction.id] = decision }
        return decision
    }
}
