import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// One program of a participant, of a bank, of a subscriber, of the settlement agent or of the operator: the real
/// `ClientCore` on simulated connections.
final class SimulatedClient {
    enum Role { case payer, office, subscriber, bank, agent, hostile }

    let number: Int
    let role: Role
    let authority: Authority
    var core: ClientCore
    var out = ClientOutput()
    /// Only a subscriber and a bank have one.
    var listener: SimulatedListener?
    var bank: SimulatedBank?
    var agent: SimulatedAgent?
    var hostile: HostileParticipant?
    /// The wire of each connection; `nil` if it has none.
    private(set) var wires: [Int?]
    private var attempts: [Int]
    private var isIterationScheduled = false
    /// The oldest epoch of a node whose bytes have arrived since the last iteration.
    private var replyEpoch = Epoch.last
    private let monotonicBase: UInt64
    var workload: SimulatedWorkload
    /// For each position read, by token: the newest entry of the shard that any client knew when the read was sent.
    var readsAfter: [UInt64: LogIndex] = [:]

    init(number: Int, role: Role, world: World, recent: RecentPayments, seed: UInt64) {
        self.number = number
        self.role = role
        let parameters = world.parameters
        if role == .subscriber || role == .bank {
            listener = SimulatedListener(role, parameters, world.topology, seed: seed)
        }
        if role == .bank { bank = SimulatedBank(seed: seed) }
        bank?.isPrompt = parameters.hasPromptBanks
        if role == .agent { agent = SimulatedAgent(parameters, world.topology, seed: seed) }
        if role == .hostile { hostile = HostileParticipant(seed: seed) }
        authority =
            switch role {
            case .office: Authority(roles: [.operator("office")])
            case .hostile: Authority(roles: [.participant(HostileParticipant.id)])
            // The settlement agent reads all positions, and declares defaults.
            case .agent:
                Authority(roles: [.participant(parameters.agent), .regulator("central bank"), .operator("agent")])
            // Every client may instruct for every participant, so two clients can use the same id at the same time.
            case .payer, .subscriber, .bank: listener?.authority ?? parameters.everybody
            }
        monotonicBase = seed >> 30
        var configuration = ClientConfiguration()
        configuration.maximumPending = 4_096
        configuration.seed = seed
        core = ClientCore(
            topology: world.topology, configuration: configuration, now: MonotonicTime(rawValue: monotonicBase))
        wires = Array(repeating: nil, count: core.connectionCount)
        attempts = Array(repeating: 0, count: core.connectionCount)
        workload = SimulatedWorkload(
            parameters: parameters, client: number, recent: recent, calendar: world.topology.calendar, seed: seed)
    }

    func monotonic(_ world: World) -> MonotonicTime { MonotonicTime(rawValue: monotonicBase + world.now * 1_000) }

    func start(in world: World) {
        core.start(now: monotonic(world), &out)
        subscribe(in: world)
        scheduleIteration(in: world)
        world.queue.push(.clientTick(client: number), at: world.now + 1_000 + UInt64(number) * 100)
    }

    func scheduleIteration(in world: World) {
        guard !isIterationScheduled else { return }
        isIterationScheduled = true
        world.queue.push(.clientIteration(client: number), at: world.now + 50)
    }

    func tick(in world: World) {
        core.tick(now: monotonic(world), &out)
        if listener != nil, bank == nil || !world.parameters.hasPromptBanks { wander(in: world) }
        if listener?.isAheadOfLog == true, world.disaster.imageEpoch == nil { restartListener(in: world) }
        if agent != nil { agentTick(in: world) }
        if role == .office { world.editorsTick() }
        if role != .office, role != .subscriber { submitMore(in: world) }
        scheduleIteration(in: world)
        world.queue.push(.clientTick(client: number), at: world.now + 10_000)
    }

    func iteration(in world: World) {
        isIterationScheduled = false
        world.checker.replyEpoch = replyEpoch
        replyEpoch = .last
        while !out.isEmpty {
            var taken = ClientOutput()
            swap(&taken, &out)
            for action in taken.actions { carryOut(action, in: world) }
            for completion in taken.completions { ended(completion, in: world) }
            for call in taken.calls { ended(call, in: world) }
            for (_, feedEvent) in taken.feeds { received(feedEvent, in: world) }
        }
        var sent: [(SuanpanClientCore.ConnectionID, [UInt8])] = []
        core.flush { sent.append(($0, $1)) }
        for (connection, bytes) in sent {
            guard let number = wires[Int(connection.rawValue)], let wire = world.wires[number] else { continue }
            bytes.withUnsafeBytes { world.trace.add(.sent, at: world.now, node: self.number, UInt64(crc32c($0))) }
            world.push(.parts([.bytes(bytes)]), on: wire, to: 0)
        }
    }

    /// Whether the client knows a node of the newest map. A simulated cluster may replace all its nodes within a
    /// second, and an idle client requests the map only every `ClientConfiguration.mapInterval`.
    func knowsNode(of world: World) -> Bool { core.topology.nodes.contains { world.map.topology.node($0.id) != nil } }

    /// The program has ended, and starts again with new connections. Without a topology, it keeps the one it had.
    func restart(in world: World, with topology: ClusterTopology? = nil) {
        for index in wires.indices { close(index, in: world) }
        out = ClientOutput()
        core = ClientCore(topology: topology ?? core.topology, configuration: core.configuration, now: monotonic(world))
        core.start(now: monotonic(world), &out)
    }

    // MARK: Connections

    private func carryOut(_ action: ClientAction, in world: World) {
        switch action {
        case .connect(let connection):
            let index = Int(connection.rawValue)
            // A newer map may have more nodes.
            while wires.count < core.connectionCount {
                wires.append(nil)
                attempts.append(0)
            }
            attempts[index] += 1
            let node = Int(core.node(of: connection).id.rawValue) - 1
            let place = world.machines.count + number
            let delay = world.network.isPartitioned(place, node) ? 1_000_000 : 3 * world.latency(place, node)
            world.queue.push(
                .clientDial(client: number, connection: connection.rawValue, attempt: attempts[index]),
                at: world.now + delay)
        case .close(let connection): close(Int(connection.rawValue), in: world)
        case .connectionRefused(_, let refusal):
            // If all machines have slept meanwhile, the client's hello came far too late. A node looks for
            // that once a second, and a slow link delays its refusal by up to three more.
            if let sleptAt = world.sleptAt, world.now - sleptAt < 5_000_000, refusal.message.hasPrefix("no hello") {
                return
            }
            // The client has refused the node, which has missed a disaster recovery.
            if refusal.code == .unavailable, world.map.epoch > .zero { return }
            world.fail("ClientIsWelcome", "no node refuses a correct client", refusal.message)
        }
    }

    func close(_ index: Int, in world: World) {
        attempts[index] += 1
        guard let number = wires[index] else { return }
        wires[index] = nil
        if let wire = world.wires[number] { world.endSide(1, of: wire) }
    }

    /// An attempt to connect ends. The node is the first end of the wire, the client the second.
    func dialled(_ connection: UInt32, _ attempt: Int, in world: World) {
        let index = Int(connection)
        guard attempts[index] == attempt, wires[index] == nil else { return }
        let id = SuanpanClientCore.ConnectionID(connection)
        let node = Int(core.node(of: id).id.rawValue) - 1
        let machine = world.machines[node]
        let place = world.machines.count + number
        if !world.network.isPartitioned(place, node), world.now >= machine.pausedUntil, !machine.hasRehearsalDisk,
            let far = machine.accept(authority, at: world.now)
        {
            wires[index] = world.addWire(.node(node, far), .client(number, connection: connection))
            core.connectionUp(id, now: monotonic(world), &out)
            world.scheduleIteration(machine)
        } else {
            core.connectionDown(id, now: monotonic(world), &out)
        }
        scheduleIteration(in: world)
    }

    func received(_ bytes: UnsafeRawBufferPointer, on connection: UInt32, from epoch: Epoch, in world: World) {
        replyEpoch = min(replyEpoch, epoch)
        core.received(bytes, on: SuanpanClientCore.ConnectionID(connection), now: monotonic(world), &out)
        scheduleIteration(in: world)
    }

    func closed(_ connection: UInt32, wire: Int, in world: World) {
        guard wires[Int(connection)] == wire else { return }
        wires[Int(connection)] = nil
        core.connectionDown(SuanpanClientCore.ConnectionID(connection), now: monotonic(world), &out)
        scheduleIteration(in: world)
    }
}
