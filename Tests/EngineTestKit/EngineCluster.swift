import SuanpanClearingModel
import SuanpanEngine
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanWire
import Testing

/// Engines on memory disks, joined by byte pipes, in one thread and on a clock that the test moves.
package final class EngineCluster {
    package final class Machine {
        /// On an empty disk, it is still the one before.
        package fileprivate(set) var replica: ReplicaID
        package var disk = MemoryDisk()
        package fileprivate(set) var engine: Engine?
        /// Runs in place of the engine, until the node has an incarnation and a map.
        package fileprivate(set) var newcomer: Newcomer?
        /// Whether the next start goes through a `Newcomer`, as that of a real node always does.
        package var startsAsNewcomer = false
        /// Links by the other node, as connection ids of this engine.
        package fileprivate(set) var links: [NodeID: ConnectionID] = [:]
        /// Clients by connection.
        package var clients: [ConnectionID: TestClient] = [:]
        /// While set, disk operations wait: a slow disk.
        package var holdsDisk = false
        package var heldOperations: [DiskOperation] = []
        /// Sets `holdsDisk` in front of the operation for which this is true.
        package var stopsDisk: (DiskOperation.Kind) -> Bool = { _ in false }
        /// The operations for which this is true wait for `performDelayed`. Later ones pass them.
        package var delaysDisk: (DiskOperation.Kind) -> Bool = { _ in false }
        fileprivate var delayedOperations: [DiskOperation] = []
        package var log: [EngineEvent] = []
        package var fatal: EngineFailure?
        /// How far this node's wall clock is ahead of the true time.
        package var daysAhead: UInt64 = 0
        private var receiveBuffer: [UInt8] = []

        init(_ replica: ReplicaID) { self.replica = replica }

        package var node: NodeID { replica.node }
        package func has(_ kind: EngineEvent.Kind) -> Bool { log.contains { $0.kind == kind } }

        fileprivate func opened(_ authority: Authority, dialled: NodeID? = nil, now: MonotonicTime) -> ConnectionID? {
            engine?.opened(authority: authority, dialled: dialled, now: now) ?? newcomer?.opened(authority: authority)
        }

        fileprivate func received(_ bytes: [UInt8], on id: ConnectionID, now: MonotonicTime) {
            // The buffer is overwritten afterwards, as a real one is. So a view that outlives the call shows.
            receiveBuffer.replaceSubrange(0..., with: bytes)
            receiveBuffer.withUnsafeMutableBytes {
                engine?.received(UnsafeRawBufferPointer($0), on: id, now: now)
                newcomer?.received(UnsafeRawBufferPointer($0), on: id)
                $0.initializeMemory(as: UInt8.self, repeating: 0xA5)
            }
        }

        fileprivate func closed(_ id: ConnectionID, now: MonotonicTime) {
            engine?.closed(id, now: now)
            newcomer?.closed(id)
        }

        /// Whether its map has the other node, and itself.
        fileprivate func dials(_ other: Machine) -> Bool {
            engine.map { !$0.isDropped && $0.map.topology.node(other.node) != nil } ?? false
        }
    }

    /// What happens in the cluster, reported at once.
    package enum Event {
        /// An engine was made and is about to recover.
        case started(Machine)
        case ended(Machine, powerLost: Bool)
        /// The engine ended a loop iteration, and its effects are still to be carried out.
        case turned(Machine)
        /// The engine has not been notified yet.
        case performed(DiskOperation.Kind, Machine)
        /// `run` let time pass, and nothing moves any more.
        case ran
    }

    /// That of the first map.
    package let topology: ClusterTopology
    package let firstMap: ClusterMap
    package private(set) var machines: [Machine]
    package private(set) var now = MonotonicTime(1_000_000_000)
    /// By default, it starts on 2026-11-23 at 12:00 in Beijing.
    package private(set) var wall = WallTime(milliseconds: 1_795_406_400_000)
    /// By how many seconds all wall clocks are ahead of the true time.
    package var secondsAhead: Int64 = 0
    private var seed: UInt64
    /// Pairs of nodes that cannot reach each other.
    package var partitions: Set<[NodeID]> = []
    /// Pairs of nodes, smaller number first, between which everything is lost while their connection stands.
    package var silent: Set<[NodeID]> = []
    /// The slow directions of links, by sender and receiver.
    package var paces: [[NodeID]: Pace] = [:]
    private var pipes: [[NodeID]: SlowPipe] = [:]
    /// Breaks the connection to a node once that many bytes have come to it since a peer began to send it a snapshot.
    package var breaks: (to: NodeID, after: Int)?
    /// Gets all bytes that a node sends to another one. Each call has whole frames.
    package var overhear: ([UInt8]) -> Void = { _ in }
    /// Changes the configuration of every engine before it starts.
    package var configure: (inout EngineConfiguration) -> Void
    private let watch: (Event, MonotonicTime) -> Void

    /// - Parameter isBootstrapped: otherwise all nodes wait on empty disks.
    package init(
        _ topology: ClusterTopology, seed: UInt64 = 1, isBootstrapped: Bool = true, wall: WallTime? = nil,
        version: ClusterVersion = .highest, configure: @escaping (inout EngineConfiguration) -> Void = { _ in },
        watch: @escaping (Event, MonotonicTime) -> Void = { _, _ in }
    ) {
        self.topology = topology
        var map = ClusterMap(topology, bootstrapID: 1)
        (map.requiredVersion, map.activeVersion) = (version, version)
        firstMap = map
        self.seed = seed
        self.configure = configure
        self.watch = watch
        machines = topology.nodes.map { Machine(ReplicaID(node: $0.id, incarnation: Incarnation(1))) }
        if let wall { self.wall = wall }
        for machine in machines {
            machine.startsAsNewcomer = !isBootstrapped
            start(machine.node)
        }
    }

    package func machine(_ node: NodeID) -> Machine { machines[Int(node.rawValue) - 1] }

    // MARK: - Processes

    package func start(_ node: NodeID) {
        let machine = machine(node)
        if machine.startsAsNewcomer {
            machine.newcomer = Newcomer(cluster: topology.cluster, node: node)
            machine.newcomer?.start()
        } else {
            startEngine(of: machine, machine.disk.map ?? firstMap)
        }
        settle()
    }

    /// Starts one more node, on an empty disk. No map has it yet.
    @discardableResult
    package func addMachine() -> TopologyNode {
        let node = TopologyNode.sample(machines.count + 1)
        machines.append(Machine(ReplicaID(node: node.id, incarnation: .zero)))
        wipe(node.id)
        start(node.id)
        return node
    }

    private func startEngine(of machine: Machine, _ map: ClusterMap) {
        seed += 1
        var random = SeededRandom(seed: seed)
        var configuration = EngineConfiguration(
            replica: machine.replica, map: map, seed: seed, secret: ClusterSecret(using: &random))
        configuration.logOptions.segmentBytes = 1 << 20
        configure(&configuration)
        let engine = Engine(configuration: configuration, now: now, wall: wall(of: machine))
        machine.engine = engine
        watch(.started(machine), now)
        engine.start()
    }

    /// kill -9: the process is gone, its sockets end without a goodbye, unsynced bytes survive in the page cache.
    package func kill(_ node: NodeID, power: Bool = false) {
        let machine = machine(node)
        (machine.engine, machine.newcomer) = (nil, nil)
        if power { machine.disk.losePower() }
        watch(.ended(machine, powerLost: power), now)
        (machine.heldOperations, machine.delayedOperations) = ([], [])
        disconnect(machine)
    }

    private func disconnect(_ machine: Machine) {
        for (other, _) in machine.links { unlink(machine.node, other) }
        for client in machine.clients.values { client.connection = nil }
        machine.clients = [:]
    }

    /// An empty disk. After its start, the node waits for its next incarnation.
    package func wipe(_ node: NodeID) {
        precondition(machine(node).engine == nil, "kill it first")
        machine(node).disk = MemoryDisk()
        machine(node).startsAsNewcomer = true
    }

    // MARK: - Time

    /// Lets time pass in steps of 5 ms.
    package func run(milliseconds: Int) {
        for _ in 0..<max(1, milliseconds / 5) {
            now = now + .milliseconds(5)
            wall = WallTime(wall.rawValue + 5_000)
            connectAll()
            advancePipes(by: .milliseconds(5))
            for machine in machines {
                measureLinks(of: machine, all: true)
                machine.engine?.measureClients(now: now) { machine.clients[$0]?.undeliveredBytes ?? 0 }
                machine.engine?.tick(now: now, wall: wall(of: machine))
            }
            settle()
        }
        watch(.ran, now)
    }

    private static let dayMicros: UInt64 = 86_400_000_000

    /// Days pass while all machines sleep.
    package func jump(days: Int) { jump(seconds: days * 86_400) }

    package func jump(seconds: Int) {
        wall = WallTime(wall.rawValue + UInt64(seconds) * 1_000_000)
        now = now + .seconds(UInt64(seconds))
    }

    private func wall(of machine: Machine) -> WallTime {
        WallTime(UInt64(Int64(wall.rawValue + machine.daysAhead * Self.dayMicros) + secondsAhead * 1_000_000))
    }

    /// Runs until `condition` holds; false if it does not within `milliseconds` of simulated time.
    package func reaches(_ condition: @autoclosure () -> Bool, within milliseconds: Int = 5_000) -> Bool {
        for _ in 0..<milliseconds / 5 {
            if condition() { return true }
            run(milliseconds: 5)
        }
        return condition()
    }

    /// The same; it is an issue if `condition` does not hold in time.
    package func expect(
        _ condition: @autoclosure () -> Bool, within milliseconds: Int = 5_000,
        _ comment: @autoclosure () -> Comment? = nil, sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let isReached = reaches(condition(), within: milliseconds)
        #expect(isReached, comment(), sourceLocation: sourceLocation)
    }

    /// The same; the test ends if `condition` does not hold in time.
    package func require(
        _ condition: @autoclosure () -> Bool, within milliseconds: Int = 5_000,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        let isReached = reaches(condition(), within: milliseconds)
        try #require(isReached, sourceLocation: sourceLocation)
    }

    // MARK: - Effects

    /// Ends loop iterations and carries out effects until nothing moves any more.
    package func settle() {
        var moved = true
        while moved {
            moved = false
            for machine in machines {
                if let newcomer = machine.newcomer, turn(newcomer, of: machine) { moved = true }
                guard let engine = machine.engine else { continue }
                measureLinks(of: machine, all: false)
                engine.endIteration(now: now, wall: wall(of: machine))
                watch(.turned(machine), now)
                let effects = engine.takeEffects()
                if !effects.isEmpty { moved = true }
                carryOut(effects, of: machine, output: engine.takeOutput)
            }
        }
    }

    /// Returns whether anything happened.
    private func turn(_ newcomer: Newcomer, of machine: Machine) -> Bool {
        let effects = newcomer.takeEffects()
        carryOut(effects, of: machine, output: newcomer.takeOutput)
        guard effects.isEmpty, let (replica, map) = newcomer.result else { return !effects.isEmpty }
        disconnect(machine)
        (machine.newcomer, machine.replica) = (nil, replica)
        startEngine(of: machine, map)
        return true
    }

    private func carryOut(_ effects: EngineEffects, of machine: Machine, output: (ConnectionID) -> [OutputQueue.Part]) {
        machine.log += effects.events
        if let fatal = effects.fatal {
            // The process ends: whatever else it wanted is not done.
            machine.fatal = fatal
            return kill(machine.node)
        }
        for operation in effects.disk {
            if machine.delaysDisk(operation.kind) {
                machine.delayedOperations.append(operation)
            } else {
                machine.heldOperations.append(operation)
            }
        }
        if !machine.holdsDisk { releaseDisk(machine) }
        for (request, reply) in effects.nodeRequests { machine.engine?.reply(NodeReply(request.argument), to: reply) }
        for id in effects.dirty { deliver(output(id), from: id, of: machine) }
        for id in effects.close + effects.abort {
            if let (other, _) = machine.links.first(where: { $0.value == id }) {
                unlink(machine.node, other)
            } else {
                machine.clients.removeValue(forKey: id)?.connection = nil
                machine.closed(id, now: now)
            }
        }
    }

    package func performDelayed(_ machine: Machine) {
        machine.heldOperations += machine.delayedOperations
        machine.delayedOperations = []
        releaseDisk(machine)
    }

    /// Performs what the disk held back so far.
    package func releaseDisk(_ machine: Machine) {
        let operations = machine.heldOperations
        machine.heldOperations = []
        for (position, operation) in operations.enumerated() {
            if machine.stopsDisk(operation.kind) {
                machine.holdsDisk = true
                machine.heldOperations = Array(operations[position...])
                return
            }
            let completion = machine.disk.perform(operation)
            watch(.performed(operation.kind, machine), now)
            machine.engine?.completed(completion, now: now)
            machine.newcomer?.completed(completion)
        }
    }

    // MARK: - Connections

    /// Partitions these nodes from all others.
    package func separate(_ nodes: [NodeID]) {
        let others = machines.map(\.node).filter { !nodes.contains($0) }
        partitions = Set(nodes.flatMap { one in others.map { [one, $0].sorted() } })
    }

    /// Nodes that have just started meet their peers.
    package func link() {
        connectAll()
        settle()
    }

    private func connectAll() {
        for a in machines {
            for b in machines where a.node < b.node {
                guard [a, b].allSatisfy({ $0.engine?.isRunning ?? ($0.newcomer != nil) }) else { continue }
                guard !partitions.contains([a.node, b.node]) else {
                    unlink(a.node, b.node)
                    continue
                }
                guard a.links[b.node] == nil else { continue }
                let (from, to) = b.dials(a) ? (b, a) : (a, b)
                // A connection that only one side wants soon ends, and is not tried again at once.
                guard from.dials(to), to.dials(from) || now.rawValue % 50_000_000 == 0 else { continue }
                to.links[from.node] = to.opened(Authority(roles: [.node(from.node)]), now: now)
                from.links[to.node] = from.opened(Authority(roles: [.node(to.node)]), dialled: to.node, now: now)
            }
        }
    }

    private func unlink(_ a: NodeID, _ b: NodeID) {
        for (from, to) in [(a, b), (b, a)] {
            pipes[[from, to]] = nil
            if let id = machine(from).links.removeValue(forKey: to) { machine(from).closed(id, now: now) }
        }
    }

    /// The bytes that wait in the socket of a slow link, which is given by sender and receiver.
    package func unsentBytes(_ way: [NodeID]) -> Int { pipes[way]?.unsent.count ?? 0 }

    private func measureLinks(of machine: Machine, all: Bool) {
        machine.engine?.measureLinks(all: all) { id in
            pipes.isEmpty ? 0 : machine.links.first { $0.value == id }.map { unsentBytes([machine.node, $0.key]) } ?? 0
        }
    }

    private func advancePipes(by step: MonotonicTime.Span) {
        for way in pipes.keys.sorted(by: { $0.lexicographicallyPrecedes($1) }) {
            let bytes = pipes[way]!.advance(by: step, to: now, paces[way] ?? Pace())
            if pipes[way]!.isEmpty { pipes[way] = nil }
            guard !bytes.isEmpty, let id = machine(way[1]).links[way[0]] else { continue }
            machine(way[1]).received(bytes, on: id, now: now)
        }
    }

    private func deliver(_ parts: [OutputQueue.Part], from id: ConnectionID, of machine: Machine) {
        var bytes: [UInt8] = []
        for part in parts {
            switch part {
            case .bytes(let more): bytes += more
            case .slab(let slab): bytes += slab.bytes
            }
        }
        if let client = machine.clients[id] { return client.received(bytes) }
        guard let (other, _) = machine.links.first(where: { $0.value == id }),
            let far = self.machine(other).links[machine.node]
        else { return }
        overhear(bytes)
        if silent.contains([other, machine.node].sorted()) { return }
        if case let way = [machine.node, other], paces[way] != nil || pipes[way] != nil {
            return pipes[way, default: SlowPipe()].unsent += bytes
        }
        var isBroken = false
        if let link = breaks, link.to == other, machine.has(.snapshotBegins) {
            isBroken = bytes.count >= link.after
            breaks = isBroken ? nil : (other, link.after - bytes.count)
            if isBroken { bytes.removeLast(bytes.count - link.after) }
        }
        self.machine(other).received(bytes, on: far, now: now)
        if isBroken { unlink(machine.node, other) }
    }

    /// - Parameter hello: what the client says first; by default what every client does.
    package func connect(_ client: TestClient, to node: NodeID, hello: Hello? = nil) {
        guard open(client, to: node) else { return }
        var writer = WireWriter()
        (hello ?? Hello(cluster: topology.cluster, side: .client, name: "test")).encode(request: 0, into: &writer)
        send(writer.bytes, from: client)
    }

    /// Connects a client that says hello by itself. Returns whether the node runs.
    @discardableResult
    package func open(_ client: TestClient, to node: NodeID) -> Bool {
        // A test that plays a node takes the place of that node's link. Only a connection of the larger id does so.
        let dialled = client.authority.node.flatMap { $0 < node ? $0 : nil }
        guard let id = machine(node).opened(client.authority, dialled: dialled, now: now) else { return false }
        machine(node).clients[id] = client
        client.connection = (node, id)
        return true
    }

    package func close(_ client: TestClient) {
        guard let (node, id) = client.connection else { return }
        client.connection = nil
        machine(node).clients[id] = nil
        machine(node).closed(id, now: now)
    }

    package func send(_ bytes: [UInt8], from client: TestClient) {
        guard let (node, id) = client.connection else { return }
        machine(node).received(bytes, on: id, now: now)
    }
}
