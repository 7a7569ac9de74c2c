import SuanpanClearingModel
import SuanpanClientCore
import SuanpanEngine
import SuanpanLogStore
import SuanpanWire

/// The whole path of authorised payments on one thread, without sockets, TLS and disks.
///
///     payer's client core ──▶ three engines ──▶ bank's client core ──▶ three engines ──▶ notifications of both
final class WholePath {
    private final class Client {
        let authority: Authority
        var core: ClientCore
        var out = ClientOutput()
        var links: [SuanpanClientCore.ConnectionID: End] = [:]

        init(_ roles: [CertificateHolder], _ topology: ClusterTopology, now: MonotonicTime) {
            authority = Authority(roles: roles)
            core = ClientCore(topology: topology, now: now)
        }
    }

    /// The receiving end of a connection.
    private enum End {
        case node(Engine, SuanpanEngine.ConnectionID)
        case client(Client, SuanpanClientCore.ConnectionID)
    }

    /// TLS delivers plaintext in pieces of this size.
    private static let pieceBytes = 16 << 10
    private static let noon = Microbenchmark.day.start(offsetMinutes: 480).rawValue + 12 * 3_600_000_000

    private let engines: [Engine]
    /// For each engine, where its connections lead.
    private var links: [[SuanpanEngine.ConnectionID: End]]
    private let payer, bank, office: Client
    private var now = MonotonicTime(0)
    private var wall: WallTime { WallTime(Self.noon + now.rawValue / 1_000) }
    /// The accepted payments of which the payer was notified.
    private var accepted = 0
    /// What a node keeps for its memory. The engines share it.
    private var spare: (effects: EngineEffects, parts: [OutputQueue.Part]) = (EngineEffects(), [])

    /// Starts three nodes with six shards, adds the population, and subscribes payer and bank.
    init(_ population: Population) {
        let topology = Self.topology(for: population)
        engines = topology.nodes.map { node in
            let configuration = EngineConfiguration(
                replica: ReplicaID(node: node.id, incarnation: Incarnation(1)),
                map: ClusterMap(topology, bootstrapID: 1),
                seed: UInt64(node.id.rawValue), secret: ClusterSecret(high: 3, low: 4))
            return Engine(configuration: configuration, now: MonotonicTime(0), wall: WallTime(Self.noon))
        }
        links = engines.map { _ in [:] }
        payer = Client(population.instructing.map { .participant($0.participant) }, topology, now: now)
        bank = Client(population.banks.map { .participant($0.participant) }, topology, now: now)
        office = Client([.operator("office")], topology, now: now)
        for engine in engines { engine.start() }
        settle()
        for (caller, callee) in [(1, 0), (2, 0), (2, 1)] { link(caller, to: callee) }

        let changes: [DirectoryChange] =
            population.participants.map { .participant($0) } + population.permissions.map { .permission($0) }
        for request in DirectoryChangeRequest.requests(for: changes) {
            _ = office.core.call(request, deadline: now + .seconds(10), token: 0, now: now, &office.out)
            while office.core.pendingRequests > 0 { tick() }
        }
        // The shards fetch the directory, and open the day.
        run(for: .seconds(3))
        let cursor = FeedCursor(topology, from: Subscribe.now)
        payer.core.subscribe(to: .none, filter: .instructed, from: cursor, token: 0, now: now, &payer.out)
        bank.core.subscribe(to: .none, filter: [.authorisations, .debits], from: cursor, token: 0, now: now, &bank.out)
        run(for: .seconds(1))
    }

    private static func topology(for population: Population) -> ClusterTopology {
        let nodes = (1...3 as ClosedRange<UInt32>).map {
            TopologyNode(id: NodeID($0), city: "\($0)", dataCentre: "dc", address: "node\($0)", port: 1, adminPort: 2)
        }
        guard let placements = try? ShardPlacement.spread(shardCount: 6, replicas: 3, nodes: nodes) else {
            preconditionFailure("three nodes have room for three replicas")
        }
        return ClusterTopology(
            cluster: Microbenchmark.cluster, nodes: nodes, placements: placements,
            slots: SlotMap(shardCount: 6, largest: population.largest))
    }

    /// Submits `round` payments in each tick, one in each request, and returns when all are accepted.
    func pay(_ payments: ArraySlice<Instruction>, round: Int) {
        let wanted = accepted + payments.count
        for start in stride(from: payments.startIndex, to: payments.endIndex, by: round) {
            for payment in payments[start...].prefix(round) {
                _ = payer.core.submit(payment, deadline: now + .seconds(10), token: 0, now: now, &payer.out)
            }
            tick()
        }
        let deadline = now + .seconds(1)
        while accepted < wanted, now < deadline { tick() }
        if accepted != wanted { fatalError("\(accepted) of \(wanted) payments were accepted") }
    }

    // MARK: Time

    private func run(for span: MonotonicTime.Span) {
        let end = now + span
        while now < end { tick() }
    }

    private func tick() {
        now = now + Limits.tickInterval
        for engine in engines { engine.tick(now: now, wall: wall) }
        for client in [payer, bank, office] { client.core.tick(now: now, &client.out) }
        settle()
    }

    /// Ends loop iterations until nothing moves any more.
    private func settle() {
        var (effects, parts): (EngineEffects, [OutputQueue.Part]) = exchange(&spare, with: (EngineEffects(), []))
        defer { spare = (effects, parts) }
        var hasMoved = true
        while hasMoved {
            hasMoved = false
            for client in [payer, bank, office] { iterate(client) }
            for node in engines.indices where iterate(node, &effects, &parts) { hasMoved = true }
        }
    }

    /// Returns whether the node had something to do.
    private func iterate(_ node: Int, _ effects: inout EngineEffects, _ parts: inout [OutputQueue.Part]) -> Bool {
        let engine = engines[node]
        engine.endIteration(now: now, wall: wall)
        engine.takeEffects(into: &effects)
        if let failure = effects.fatal { fatalError("node \(node + 1) has failed: \(failure.text)") }
        for id in effects.dirty {
            engine.takeOutput(id, into: &parts)
            defer { parts.removeAll(keepingCapacity: true) }
            for part in parts {
                switch part {
                case .bytes(let bytes): bytes.withUnsafeBytes { deliver($0, to: links[node][id]!) }
                case .slab(let slab): withExtendedLifetime(slab) { deliver(slab.bytes, to: links[node][id]!) }
                }
            }
        }
        for operation in effects.disk {
            // A running node would stop if it saw that its files are missing.
            if case .list = operation.kind, engine.isRunning { continue }
            engine.completed(DiskCompletion(id: operation.id, result: Microbenchmark.answer(operation.kind)), now: now)
        }
        return !effects.isEmpty
    }

    private func iterate(_ client: Client) {
        for case .connect(let connection) in client.out.actions { connect(client, connection) }
        var approvals: [Instruction] = []
        for case (_, .received(let batch)) in client.out.feeds {
            if client === payer {
                accepted += batch.lines.count { $0.decision.outcome == .accepted }
            } else {
                for line in batch.lines where line.decision.outcome == .reserved {
                    approvals.append(line.payment.accepting)
                }
            }
        }
        if !client.out.isEmpty { client.out.removeAll() }
        approvals.withUnsafeBufferPointer {
            _ = client.core.submit($0, deadline: now + .seconds(10), token: 0, now: now, &client.out)
        }
        client.core.flush { id, bytes in bytes.withUnsafeBytes { deliver($0, to: client.links[id]!) } }
    }

    // MARK: Connections

    private func link(_ caller: Int, to callee: Int) {
        let callerID = NodeID(UInt32(caller + 1))
        let calleeID = NodeID(UInt32(callee + 1))
        let far = engines[callee].opened(authority: Authority(roles: [.node(callerID)]), dialled: nil, now: now)
        let near = engines[caller].opened(authority: Authority(roles: [.node(calleeID)]), dialled: calleeID, now: now)
        links[caller][near] = .node(engines[callee], far)
        links[callee][far] = .node(engines[caller], near)
    }

    private func connect(_ client: Client, _ near: SuanpanClientCore.ConnectionID) {
        let node = Int(client.core.node(of: near).id.rawValue) - 1
        let far = engines[node].opened(authority: client.authority, dialled: nil, now: now)
        client.links[near] = .node(engines[node], far)
        links[node][far] = .client(client, near)
        client.core.connectionUp(near, now: now, &client.out)
    }

    private func deliver(_ bytes: UnsafeRawBufferPointer, to end: End) {
        for start in stride(from: 0, to: bytes.count, by: Self.pieceBytes) {
            let piece = UnsafeRawBufferPointer(rebasing: bytes[start...].prefix(Self.pieceBytes))
            switch end {
            case .node(let engine, let id): engine.received(piece, on: id, now: now)
            case .client(let client, let id): client.core.received(piece, on: id, now: now, &client.out)
            }
        }
    }
}

extension Microbenchmark {
    /// Authorised payments in rounds of this size. As many payments before them let the buffers grow.
    static func wholePath(payments count: Int, round: Int) -> () -> Void {
        let population = Population.generate()
        let path = WholePath(population)
        var payments = payments(population, count: 2 * count)
        for position in payments.indices { payments[position].requestAuthorisation() }
        path.pay(payments[..<count], round: round)
        return { path.pay(payments[count...], round: round) }
    }
}
