import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanHTTP
import SuanpanMeters
import SuanpanService
import SuanpanTLS
import SuanpanWire

/// A node that has an incarnation and a map. Sockets and engine run on one event loop; disk operations run on other
/// threads.
///
/// ```
///  sockets ──▶ SecureConnection ──▶ Engine ──▶ effects ──▶ DiskThreads (log, read) ──▶ completions ──▶ Engine
///                     ▲                          │
///                     └────────── output ◀───────┘
/// ```
/// In each loop iteration, NIO reads every socket that is ready, and then `endIteration` runs once. All code of this
/// class runs on the event loop.
package final class ClearingNode: NIOScheduledCallbackHandler {
    unowned let ports: NodePorts
    let configuration: NodeConfiguration
    let replica: ReplicaID
    let loop: any EventLoop
    let log: EventLog
    let engine: Engine
    var cluster: ClusterID { ports.cluster }
    var clock = ProcessClock()
    var disks: DiskThreads?
    var diskStatistics = DiskStatistics()
    /// Connections whose TLS handshake has succeeded, by the engine's id.
    var connections: [ConnectionID: SecureConnection] = [:]
    var connectionLimits: ConnectionLimits
    var addresses = NodeAddresses()
    var scheduler: FairScheduler
    var memory = ClientMemory()
    var refusedHandshakes: UInt64 = 0
    /// The durations of `endIteration`.
    var iterationTime = DurationHistogram()
    var longestIteration = LongestIteration()
    private var iterationEnded = MonotonicTime(0)
    /// True while the node itself works, and not the event loop.
    private var isInIteration = false
    /// A tick ends an iteration every few milliseconds, if the loop comes to it.
    private static let longIteration = MonotonicTime.Span.milliseconds(10)
    /// The last `/metrics` of the metrics address.
    var publicMetrics: (page: HTTPResponse, madeAt: MonotonicTime)?
    /// The timer of `findCallers`, and for `freeMemory`.
    private var lookUps: RepeatedTask?
    private let freeMemory = FreeMemory()
    /// The timer of the next `tick`.
    private(set) var nextTick: (due: MonotonicTime, timer: NIOScheduledCallback)?
    /// One for each other node.
    var dials: [Dial] = []
    /// The number of the map that the dials follow.
    var followedMap: UInt64 = 0
    /// Where an operator says that nodes are, and what the map said about them at that time.
    var announced: [NodeID: (mapped: TopologyNode, now: TopologyNode)] = [:]
    /// The node has said goodbye, and dials nobody any more.
    private(set) var isLeaving = false
    /// The active injected faults, and what they did on connections that have ended.
    var faults = NodeFaults()
    var faultReport = NodeFaultReport()
    /// Who has sent the faults, and the timer that ends them. `nil` = no operator holds a lease.
    var lease: (owner: UInt64, timer: Scheduled<Void>)?
    /// `nil` if this node takes no faults.
    let diskGate: DiskGate?
    /// The gates of the connections on which something may wait: see `makeGate`.
    var gates: [ConnectionID: LinkGate] = [:]
    /// The timer for what waits in the gates.
    var nextRelease: (due: MonotonicTime, timer: Scheduled<Void>)?
    private var iterationIsScheduled = false
    /// The last effects and the last output of a connection. They are kept for their memory.
    private var lastEffects: EngineEffects = EngineEffects()
    private var parts: [OutputQueue.Part] = []
    private var isEnding: Bool { ports.isEnding }

    /// - Parameter descriptors: how many files and sockets the process may have open.
    init(
        _ replica: ReplicaID, _ map: ClusterMap, ports: NodePorts, descriptors: Int, diskGate: DiskGate?,
        passes: LoopPasses
    ) {
        self.replica = replica
        self.ports = ports
        configuration = ports.configuration
        loop = ports.loop
        log = ports.log
        connectionLimits = ConnectionLimits(descriptors: descriptors, nodes: map.topology.nodes.count)
        scheduler = FairScheduler(passes: passes)
        self.diskGate = diskGate
        // The engine compares later times with its first one. So a wrong clock must be wrong from the beginning.
        let faults = try? configuration.faults()
        if let faults { clock.wallOffset = faults.clockMicroseconds }
        var generator = SystemRandomNumberGenerator()
        var settings = EngineConfiguration(
            replica: replica, map: map, seed: generator.next(),
            secret: ClusterSecret(using: &generator))
        settings.logOptions.segmentBytes = configuration.disk.segmentBytes
        settings.logOptions.diskReserveBytes = configuration.disk.reserveBytes
        settings.checkpointLagSegments = UInt64((1 << 30) / Limits.segmentBytes)
        settings.comparedAfter = configuration.comparedAfter
        settings.discardsLog = faults?.discardsLog ?? false
        engine = Engine(configuration: settings, now: clock.monotonic, wall: clock.wall)
    }

    // MARK: Loop iterations

    /// Starts the log replay from disk. The engine accepts requests when the replay is complete.
    func start(disks: DiskThreads) {
        readFaults()
        self.disks = disks
        engine.use(ports.revocations)
        engine.start()
        carryOut(engine.takeEffects())
        scheduleTick(after: clock.monotonic)
        followMap()
        let node = NIOLoopBound(self, eventLoop: loop)
        lookUps = loop.scheduleRepeatedTask(initialDelay: .zero, delay: .seconds(1)) { _ in
            node.value.findCallers()
            node.value.engine.freeMemoryBytes = node.value.freeMemory.poll()
        }
        log.write(
            .started,
            [
                "address": "\(configuration.listen.address):\(configuration.listen.port)",
                "admin": "127.0.0.1:\(configuration.adminPort)", "replica": "\(replica)",
                "data": "\(configuration.dataDirectory)",
            ])
    }

    /// Sets the timer of the next tick, unless an earlier one is set.
    private func scheduleTick(after now: MonotonicTime) {
        let due = now.next(multipleOf: engine.tickInterval)
        if let nextTick, nextTick.due <= due { return }
        nextTick?.timer.cancel()
        let wait = TimeAmount.nanoseconds(Int64((due - now).nanoseconds))
        // Scheduling fails only while the event loop shuts down.
        nextTick = try? (due, loop.assumeIsolated().scheduleCallback(in: wait, handler: self))
    }

    package func handleScheduledCallback(eventLoop: some EventLoop) {
        // NIO fires a cancelled timer if it has already dequeued it. The timer that replaced it is then still set.
        nextTick.take()?.timer.cancel()
        tick()
    }

    /// Runs `endIteration` after all ready sockets have been read.
    func scheduleIteration() {
        guard !iterationIsScheduled else { return }
        iterationIsScheduled = true
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.execute { node.value.endScheduledIteration() }
    }

    /// Ends an iteration that has already lasted long. Thousands of connections may end, or send something, in one pass
    /// of the event loop. Without this function, the other nodes would hear nothing until the pass is over.
    func endLongIteration() {
        guard !isInIteration, clock.monotonic - iterationEnded >= Self.longIteration else { return }
        tick(hasReadSockets: false)
        endIteration()
    }

    private func endScheduledIteration() {
        iterationIsScheduled = false
        endIteration()
    }

    private func endIteration() {
        isInIteration = true
        defer { isInIteration = false }
        while let connection = scheduler.next(now: clock.monotonic) { connection.resume() }
        measureLinks(all: false)
        let start = clock.monotonic
        engine.endIteration(now: start, wall: clock.wall)
        carryOutEffects(using: &lastEffects)
        if !ports.hasLoadedDisk, engine.isRunning { ports.hasLoadedDisk = true }
        followMap()
        let end = clock.monotonic
        iterationTime.add(end - start)
        longestIteration.ended(now: end)
        iterationEnded = end
        scheduler.endIteration(now: end)
        if !isEnding { scheduleTick(after: end) }
        if !scheduler.nobodyWaits { scheduleNextIteration() }
    }

    /// Clients wait for their share of the next iteration. The short pause lets the loop read its sockets first,
    /// because NIO runs a task without a pause before it polls them.
    private func scheduleNextIteration() {
        guard !iterationIsScheduled else { return }
        iterationIsScheduled = true
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: .microseconds(200)) { node.value.endScheduledIteration() }
    }

    /// The timer calls this. The loop has then read all ready sockets in this pass.
    private func tick(hasReadSockets: Bool = true) {
        isInIteration = true
        defer { isInIteration = false }
        limitClientMemory()
        for id in engine.slowReaders { engine.unsent(queuedBytes(on: id), on: id) }
        measureLinks(all: true)
        let now = clock.monotonic
        engine.measureClients(now: now) { (connections[$0]?.undeliveredBytes ?? 0) + (gates[$0]?.outgoingBytes ?? 0) }
        engine.tick(now: now, wall: clock.wall, hasReadSockets: hasReadSockets)
        scheduleIteration()
    }

    /// Output that waits for the socket. An injected bandwidth or partition holds it back as a full socket would.
    private func queuedBytes(on id: ConnectionID) -> Int {
        (connections[id]?.queuedBytes ?? 0) + (gates[id]?.unsentBytes(now: clock.monotonic) ?? 0)
    }

    private func measureLinks(all: Bool) {
        engine.measureLinks(all: all) { queuedBytes(on: $0) + (connections[$0]?.socketBytes ?? 0) }
    }

    func completed(_ batch: DiskBatch) {
        diskStatistics.add(batch)
        let now = clock.monotonic
        for completion in batch.completions { engine.completed(completion, now: now) }
        scheduleIteration()
    }

    private func carryOutEffects(using effects: inout EngineEffects) {
        engine.takeEffects(into: &effects)
        carryOut(effects)
    }

    private func carryOut(_ effects: EngineEffects) {
        if !effects.disk.isEmpty { disks?.submit(effects.disk) }
        for id in effects.dirty {
            engine.takeOutput(id, into: &parts)
            let connection: SecureConnection? = connections[id]
            connection?.send(throughGate(parts, to: id))
            parts.removeAll(keepingCapacity: true)
            guard let connection else { continue }
            connection.flush()
            // Subscribers that read slowly get no more until they have taken this.
            let unsent = connection.queuedBytes + (gates[id]?.unsentBytes(now: clock.monotonic) ?? 0)
            if unsent > 0 { engine.unsent(unsent, on: id) }
        }
        for id in effects.close { closeConnection(id) }
        for id in effects.abort { connections[id]?.abort(reset: true) }
        for event in effects.events { log.write(event) }
        serve(effects.nodeRequests)
        if !effects.revocations.isEmpty { ports.adopt(effects.revocations) }
        if let failure = effects.fatal { end(.failed(failure)) }
    }

    // MARK: End

    /// Accepts no new work and transfers its leadership. Then the node ends, at the latest after a second or the next
    /// call.
    func drain() {
        guard !isEnding, engine.isRunning else { return end(.stopped) }
        log.write(.stopping)
        engine.stop()
        scheduleIteration()
        // If all nodes stop at the same time, no other node can take over the leadership. So the wait is short.
        awaitDrained(until: clock.monotonic + .seconds(1))
    }

    private func awaitDrained(until deadline: MonotonicTime) {
        if engine.isDrained || clock.monotonic >= deadline {
            // The other nodes connect again as soon as they receive the goodbye. This node must not accept them.
            ports.listener?.close()
            isLeaving = true
            for dial in dials { dial.connector.unwant() }
            engine.sayGoodbye()
            carryOut(engine.takeEffects())
            let node = NIOLoopBound(self, eventLoop: loop)
            // `carryOut` has sent the goodbyes. The pause gives the loop time to write them before the sockets close.
            loop.scheduleTask(in: .milliseconds(50)) { node.value.end(.stopped) }
            return
        }
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: .milliseconds(10)) { node.value.awaitDrained(until: deadline) }
    }

    func end(_ reason: NodeEnd) { ports.end(reason) }

    func close() {
        isLeaving = true
        lookUps?.cancel()
        nextTick?.timer.cancel()
        for dial in dials { dial.connector.unwant() }
        for connection in connections.values { connection.abort() }
    }
}

enum NodeEnd: Sendable {
    case stopped
    case failed(EngineFailure)
}
