import SuanpanClearingModel
import SuanpanClientCore
import SuanpanTestKit
import SuanpanWire
import Testing

/// A cluster in a few lines: decides every id once, gives duplicates the original decision, and injects faults.
final class ScriptedCluster {
    struct Node {
        var isUp = true
        var hasOtherTopology = false
        var isNewcomer = false
        var bootstrapID: UInt64 = 1
        /// `nil` = the cluster's.
        var map: ClusterMap?
        /// Reads and sends nothing; its connections stay open.
        var isPaused = false
        /// The steps that TCP and TLS take for a new connection.
        var handshakeSteps = 0
        var dials = 0
        /// Decides, but its replies vanish.
        var losesReplies = false
        /// Decides, but its replies wait for `release`.
        var holdsReplies = false
        /// The same for decisions alone, as with a slow quorum.
        var holdsDecisions = false
        var held: [(connection: UInt32, bytes: [UInt8])] = []
        /// Refuses every request with this.
        var refusal: Refusal?
        /// Refuses new connections.
        var isFull = false
        var decoders: [UInt32: FrameDecoder] = [:]
        /// Bytes that came while it was paused.
        var unread: [(UInt32, [UInt8])] = []
        var submits = 0
        var subscriptions: [(connection: UInt32, request: UInt64, subscription: Subscribe)] = []
    }

    /// With all nodes that the cluster ever has.
    let topology: ClusterTopology
    var map: ClusterMap
    var mapRequests = 0
    var responseDelay: UInt16 = 0
    var quorumRoundTrip: UInt16 = 0
    var nodes: [Node]
    /// Leader of each group by position; `nil` = none at the moment.
    var leaders: [Int?]
    var decided: [TransactionID: Decision] = [:]
    var bodies: [TransactionID: Instruction] = [:]
    var timesDecided: [TransactionID: Int] = [:]
    var outcome: (Instruction) -> Outcome = { _ in .accepted }
    /// Whether the records of an id's day are gone.
    var isExpired: (TransactionID) -> Bool = { _ in false }
    var replies: [(connection: UInt32, bytes: [UInt8])] = []
    private var nextIndex: UInt64 = 1

    init(topology: ClusterTopology) {
        self.topology = topology
        map = ClusterMap(topology, bootstrapID: 1)
        nodes = topology.nodes.map { _ in Node() }
        leaders = topology.placements.map { placement in
            topology.nodes.firstIndex { $0.id == placement.preferredLeader }
        }
    }

    func receive(_ bytes: [UInt8], at node: Int, on connection: UInt32) {
        guard nodes[node].isUp else { return }
        if nodes[node].isPaused {
            nodes[node].unread.append((connection, bytes))
            return
        }
        var decoder = nodes[node].decoders[connection] ?? FrameDecoder()
        let error = bytes.withUnsafeBytes {
            decoder.feed($0) { header, body in serve(header, body, at: node, on: connection) }
        }
        precondition(error == nil, "the client sends whole frames")
        nodes[node].decoders[connection] = decoder
    }

    /// Submit frames that all nodes have read.
    var submits: Int { nodes.reduce(0) { $0 + $1.submits } }

    func unpause(_ node: Int) {
        nodes[node].isPaused = false
        let unread = nodes[node].unread
        nodes[node].unread = []
        for (connection, bytes) in unread { receive(bytes, at: node, on: connection) }
    }

    /// Lets a node's replies go that it held back.
    func release(_ node: Int) {
        nodes[node].holdsReplies = false
        replies += nodes[node].held
        nodes[node].held = []
    }

    private func reply(_ connection: UInt32, at node: Int, _ build: (inout WireWriter) -> Void) {
        if nodes[node].losesReplies { return }
        var writer = WireWriter()
        writer.version = .second
        build(&writer)
        if nodes[node].holdsReplies {
            nodes[node].held.append((connection, writer.bytes))
        } else {
            replies.append((connection, writer.bytes))
        }
    }

    private func serve(_ header: FrameHeader, _ body: UnsafeRawBufferPointer, at node: Int, on connection: UInt32) {
        switch header.type {
        case .hello where nodes[node].isFull:
            reply(connection, at: node) { Refusal(.tooManyConnections).encode(request: 0, into: &$0) }
        case .hello where nodes[node].hasOtherTopology:
            reply(connection, at: node) { Refusal(.wrongCluster, message: "'pins'").encode(request: 0, into: &$0) }
        case .hello where nodes[node].isNewcomer:
            reply(connection, at: node) {
                Hello(cluster: topology.cluster, side: .newcomer, name: "scripted").encode(request: 0, into: &$0)
            }
        case .bootstrap:
            let state = BootstrapReply(node: topology.nodes[node].id, state: .empty, bootstrapID: 0)
            reply(connection, at: node) { state.encode(request: header.request, into: &$0) }
        case .cluster:
            mapRequests += 1
            let groups = leaders.enumerated().map { shard, leader in
                GroupStatus(
                    shard: ShardID(UInt16(shard)), part: .none, leader: leader.map { topology.nodes[$0].id },
                    term: .zero, commit: .zero, applied: .zero, replicas: [])
            }
            let view = ClusterReply(replica: ReplicaID(UInt32(node + 1)), map: nodes[node].map ?? map, groups: groups)
            reply(connection, at: node) { view.encode(request: header.request, into: &$0) }
        case .hello:
            let number = (nodes[node].map ?? map).number
            let replica = ReplicaID(topology.nodes[node].id.rawValue)
            let digest = TopologyDigest(map.fixed, bootstrapID: nodes[node].bootstrapID)
            var hello = Hello(
                cluster: topology.cluster, side: .node, replica: replica, name: "scripted", mapNumber: number,
                digest: digest)
            hello.lineage = (nodes[node].map ?? map).lineage
            reply(connection, at: node) { hello.encode(request: 0, into: &$0) }
        case .submit:
            guard let submit = try? Submit.decode(body) else { preconditionFailure("a submit that cannot be read") }
            nodes[node].submits += 1
            if let refusal = refusal(of: submit, at: node) {
                return reply(connection, at: node) { refusal.encode(request: header.request, into: &$0) }
            }
            let decisions = (0..<submit.count).map { decide(submit[$0], slot: $0, shard: submit.shard) }
            let heldBefore = nodes[node].holdsReplies
            nodes[node].holdsReplies = heldBefore || nodes[node].holdsDecisions
            defer { nodes[node].holdsReplies = heldBefore }
            reply(connection, at: node) { writer in
                decisions.withUnsafeBufferPointer {
                    Decisions.encode(
                        .submitReply, request: header.request, shard: submit.shard, $0, responseDelay: responseDelay,
                        quorumRoundTrip: quorumRoundTrip, into: &writer)
                }
            }
        case .position:
            guard let request = try? PositionRequest.decode(body) else { preconditionFailure("position") }
            reply(connection, at: node) {
                PositionReply(
                    participant: request.participant, shard: ShardID(1), status: .active, currency: 156,
                    applied: LogIndex(1), directoryVersion: DirectoryVersion(1), prefunded: 1, netDebitCap: 2,
                    available: 3,
                    rows: []
                ).encode(request: header.request, into: &$0)
            }
        case .window:
            guard let request = try? WindowRequest.decode(body) else { preconditionFailure("window") }
            reply(connection, at: node) {
                WindowReply(
                    request.operation == nil ? .done : .notNext, windows: .first, digest: 0, scheduleSeconds: 0,
                    cutOffAt: .zero
                ).encode(request: header.request, into: &$0)
            }
        case .report:
            guard let request = try? ReportRequest.decode(body) else { preconditionFailure("report") }
            reply(connection, at: node) {
                ReportReply(.notClosed, shard: request.shard, windows: .first, closed: .zero).encode(
                    request: header.request, into: &$0)
            }
        case .subscribe:
            guard let subscription = try? Subscribe.decode(body) else { preconditionFailure("subscribe") }
            if let refusal = nodes[node].refusal {
                return reply(connection, at: node) { refusal.encode(request: header.request, into: &$0) }
            }
            nodes[node].subscriptions.append((connection, header.request, subscription))
        case .unsubscribe:
            nodes[node].subscriptions.removeAll { ($0.connection, $0.request) == (connection, header.request) }
        default: preconditionFailure("unexpected \(header.type)")
        }
    }

    /// The node that serves a shard's feed, and the cursor of the subscription.
    func publisher(of shard: ShardID) -> (node: Int, next: Ordinal)? {
        for node in nodes.indices where nodes[node].isUp {
            if let found = nodes[node].subscriptions.last(where: { $0.subscription.shard == shard }) {
                return (node, found.subscription.next)
            }
        }
        return nil
    }

    /// Makes the next map, in which these nodes are all that the cluster has, and `wanted` have every shard.
    func remap(nodes ids: ClosedRange<UInt32>, wanted: [UInt32], leader: UInt32) {
        map.number += 1
        map.topology.nodes = topology.nodes.filter { ids.contains($0.id.rawValue) }
        for shard in leaders.indices {
            map.topology.placements[shard].nodes = wanted.map { NodeID($0) }
            leaders[shard] = Int(leader) - 1
        }
    }

    /// Ends the subscriptions of a node whose replicas are removed, and refuses new ones.
    func removeReplicas(of node: Int) {
        let refusal = Refusal(.unavailable)
        nodes[node].refusal = refusal
        for (connection, request, _) in nodes[node].subscriptions {
            reply(connection, at: node) { refusal.encode(request: request, into: &$0) }
        }
        nodes[node].subscriptions = []
    }

    /// Notifies the subscribers of a shard of these payments.
    func publish(_ payments: [Instruction], of shard: ShardID, next: UInt64, isExpired: Bool = false) {
        let lines = payments.map { PaymentNotification(decide($0, slot: 0, shard: shard), $0) }
        for node in nodes.indices {
            for (connection, request, subscription) in nodes[node].subscriptions where subscription.shard == shard {
                reply(connection, at: node) { writer in
                    FeedFrame.encode(
                        request: request, shard: shard, isExpired: isExpired, next: Ordinal(next),
                        lines: lines.withUnsafeBytes { Array($0) }, into: &writer)
                }
            }
        }
    }

    private func refusal(of submit: Submit, at node: Int) -> Refusal? {
        if let refusal = nodes[node].refusal { return refusal }
        let leader = leaders[Int(submit.shard.rawValue)]
        if leader != node {
            return Refusal(.notLeader, shard: submit.shard, leader: leader.map { topology.nodes[$0].id })
        }
        for index in 0..<submit.count where submit[index].error != nil {
            return Refusal(.malformed, shard: submit.shard, record: index)
        }
        return nil
    }

    private func decide(_ instruction: Instruction, slot: Int, shard: ShardID) -> Decision {
        precondition(topology.slots.route(instruction.id) == shard, "routed to the wrong shard")
        if var known = decided[instruction.id] {
            let isSame = bodies[instruction.id] == instruction
            known.statusCode = (isSame ? SubmitStatus.duplicate : .idConflict).rawValue
            return known
        }
        let isExpired = isExpired(instruction.id)
        let decision = Decision(
            outcome: outcome(instruction), status: isExpired ? .expired : .decided, slot: UInt16(slot),
            window: WindowID(1), index: LogIndex(nextIndex), shard: shard,
            ledgerTime: WallTime(rawValue: nextIndex))
        nextIndex += 1
        guard outcome(instruction).isKept, !isExpired else { return decision }
        decided[instruction.id] = decision
        bodies[instruction.id] = instruction
        timesDecided[instruction.id, default: 0] += 1
        return decision
    }
}

/// A client and a scripted cluster with a clock of their own: one step is a millisecond.
struct World {
    var core: ClientCore
    let cluster: ScriptedCluster
    var now = MonotonicTime(1_000_000_000)
    var out = ClientOutput()
    var open: Set<UInt32> = []
    /// Connections in their handshake, and when each will be open.
    private var opening: [(connection: ConnectionID, at: MonotonicTime)] = []
    var completions: [Completion] = []
    var completedAt: [UInt64: MonotonicTime] = [:]
    var calls: [CallCompletion] = []
    var received: [NotificationBatch] = []
    var refusedFeeds: [Refusal] = []
    var refusedConnections: [Refusal] = []

    /// - Parameter steps: that pass at once. Three are enough to connect.
    init(
        nodes: Int = 3, shards: Int = 4, identities: Int = 1,
        configuration: ClientConfiguration = ClientConfiguration(), after steps: Int = 0
    ) {
        cluster = ScriptedCluster(topology: .sample(nodes: nodes, shards: shards))
        core = ClientCore(topology: cluster.topology, identities: identities, configuration: configuration, now: now)
        step(steps)
    }

    func position(_ id: NodeID) -> Int { Int(id.rawValue) - 1 }

    /// One millisecond: actions, bytes there, bytes back, tick.
    mutating func step(_ count: Int = 1) {
        for _ in 0..<count {
            now = now + .milliseconds(1)
            core.tick(now: now, &out)
            act()
            for (connection, at) in opening where at == now {
                open.insert(connection.rawValue)
                core.connectionUp(connection, now: now, &out)
            }
            var sent: [(ConnectionID, [UInt8])] = []
            core.flush { sent.append(($0, $1)) }
            for (connection, bytes) in sent where open.contains(connection.rawValue) {
                let node = position(core.node(of: connection).id)
                cluster.receive(bytes, at: node, on: connection.rawValue)
            }
            let replies = cluster.replies
            cluster.replies = []
            for (connection, bytes) in replies where open.contains(connection) {
                bytes.withUnsafeBytes { core.received($0, on: ConnectionID(connection), now: now, &out) }
            }
            act()
        }
    }

    private mutating func act() {
        while !out.actions.isEmpty {
            let actions = out.actions
            out.actions = []
            for action in actions {
                switch action {
                case .connect(let connection):
                    let node = position(core.node(of: connection).id)
                    cluster.nodes[node].dials += 1
                    if case let steps = cluster.nodes[node].handshakeSteps, steps > 0 {
                        opening.append((connection, now + .milliseconds(UInt64(steps))))
                    } else if cluster.nodes[node].isUp {
                        open.insert(connection.rawValue)
                        core.connectionUp(connection, now: now, &out)
                    } else {
                        core.connectionDown(connection, now: now, &out)
                    }
                case .close(let connection): disconnect(connection.rawValue)
                case .connectionRefused(let connection, let refusal):
                    refusedConnections.append(refusal)
                    guard refusal.code == .tooManyConnections else { continue }
                    disconnect(connection.rawValue)
                    core.connectionDown(connection, now: now, &out)
                }
            }
        }
        for completion in out.completions {
            completions.append(completion)
            completedAt[completion.token] = now
        }
        calls += out.calls
        for (_, event) in out.feeds {
            switch event {
            case .received(let part): received.append(part)
            case .refused(let refusal): refusedFeeds.append(refusal)
            }
        }
        out.removeAll()
    }

    private mutating func disconnect(_ connection: UInt32) {
        open.remove(connection)
        for node in cluster.nodes.indices {
            cluster.nodes[node].decoders[connection] = nil
            cluster.nodes[node].subscriptions.removeAll { $0.connection == connection }
        }
    }

    mutating func kill(_ node: Int) {
        cluster.nodes[node].isUp = false
        cluster.nodes[node].unread = []
        for connection in open.sorted() where position(core.node(of: ConnectionID(connection)).id) == node {
            disconnect(connection)
            core.connectionDown(ConnectionID(connection), now: now, &out)
        }
        cluster.replies.removeAll { position(core.node(of: ConnectionID($0.connection)).id) == node }
    }

    mutating func submit(
        _ sequence: UInt64, debtor: UInt32 = 1, identity: Int = 0, within: MonotonicTime.Span = .seconds(5)
    ) {
        let taken = core.submit(
            World.instruction(sequence, debtor: debtor), identity: identity, deadline: now + within, token: sequence,
            now: now, &out)
        precondition(taken, "room")
    }

    /// Subscribes participant 1 to every shard, from the same payment on.
    mutating func subscribe(from next: UInt64) {
        core.subscribe(
            to: ParticipantID(1), from: FeedCursor(cluster.topology, from: Ordinal(next)), token: 1, now: now, &out)
    }

    static func instruction(_ sequence: UInt64, debtor: UInt32 = 1) -> Instruction {
        payment(debtor, 9, 100 + sequence, sequence: sequence, instructing: 7, kind: .payout)
    }

    func shard(of debtor: UInt32) -> ShardID { cluster.topology.slots.home(of: ParticipantID(debtor)) }
    func leader(of debtor: UInt32) -> Int { cluster.leaders[Int(shard(of: debtor).rawValue)]! }

    mutating func lead(_ debtor: UInt32, _ node: Int?) { cluster.leaders[Int(shard(of: debtor).rawValue)] = node }

    /// A replica of the debtor's shard that does not lead it.
    func follower(of debtor: UInt32) -> Int {
        let placement = cluster.topology.placement(of: shard(of: debtor))!
        return placement.nodes.map { position($0) }.first { $0 != leader(of: debtor) }!
    }

    func isAccepted(_ token: UInt64) -> Bool {
        guard let completion = completions.first(where: { $0.token == token }) else { return false }
        if case .decided(let decision) = completion.result { return decision.outcome == .accepted }
        return false
    }

    func result(_ token: UInt64) -> RecordResult? { completions.first { $0.token == token }?.result }
}

extension World: CustomTestStringConvertible {
    /// Without the slot map, which fills screens.
    var testDescription: String { "World at \(now) with \(completions.count) completions" }
}
