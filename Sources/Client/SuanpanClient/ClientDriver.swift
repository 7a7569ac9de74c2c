import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanTLS
import SuanpanWire

/// The user of a `ClientDriver`. All calls come on the driver's event loop.
package protocol ClientDriverOwner: AnyObject {
    /// Called when requests have ended, or subscriptions have events. The driver empties `output` afterwards.
    func driver(_ driver: ClientDriver, ended output: ClientOutput)
    /// Called once in every loop iteration, before the driver sends. The owner can submit more requests here. `isTick`
    /// is true in the iterations that a timer starts. All other iterations follow received data.
    func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool)
    /// The longest time that the owner can wait for the next tick; `nil` = as long as the core can.
    var tickInterval: MonotonicTime.Span? { get }
}

extension ClientDriverOwner {
    package var tickInterval: MonotonicTime.Span? { nil }
}

/// Connects a `ClientCore` to sockets, TLS and a clock. Everything runs on one event loop.
///
/// The driver runs an iteration after it has received data. It passes the results to the owner, and the owner submits
/// more requests. Then the driver sends all new requests, with one write for each connection.
package final class ClientDriver: NIOScheduledCallbackHandler {
    package private(set) var core: ClientCore
    package let loop: any EventLoop
    private var out = ClientOutput()
    private var identities: [IdentityContext]
    private let buffers = TLSBuffers()
    private var links: [SecureConnection?]
    /// The simulated distance of each link that has one, by its token.
    private var distances: [UInt64: MonotonicTime.Span] = [:]
    private var delayed: DelayLine = DelayLine()
    private weak var owner: (any ClientDriverOwner)?
    /// Connections that are being made, and those that are queued. A node ends handshakes when there are too
    /// many at a time, so a client with thousands of connections would never get in.
    private var dialled: [NodeID: Set<ConnectionID>] = [:]
    private var undialled: [ConnectionID] = []
    private static let dialsOfNode = 32
    /// If a client has at most so many connections, they all keep the buffers of TLS, which take up to 2 MB together.
    private static let fewConnections = 64
    private var isIterationScheduled = false
    private var tickedAt = MonotonicTime(0)
    private var nextTick: (due: MonotonicTime, timer: NIOScheduledCallback)?
    private var isClosed = false
    /// The reasons why connections ended or were refused, as text. Each is listed once, the newest last.
    package private(set) var errors: [String] = []
    /// Why connections with one of the certificates are refused at the moment. `nil` = they are not.
    package var refusal: String? {
        core.isFullyConnected ? nil : identities.compactMap(\.refusal).first
    }

    /// While it is set, the driver reads nothing and the core's time stands still. What the nodes send waits in the
    /// sockets, so they stop sending. Only for a driver that has nothing but subscriptions.
    var isPaused = false {
        didSet {
            guard oldValue, !isPaused else { return }
            // The first connection may fill the reader's buffer again, so they take turns in being first.
            firstToResume += 1
            for step in links.indices { links[(firstToResume + step) % links.count]?.resume() }
        }
    }
    private var firstToResume = 0

    package init(
        loop: any EventLoop, topology: ClusterTopology, identities: [ClientIdentity],
        configuration: ClientConfiguration, owner: any ClientDriverOwner
    ) throws {
        self.loop = loop
        self.owner = owner
        self.identities = try identities.map { try IdentityContext($0) }
        core = ClientCore(
            topology: topology, identities: identities.count, configuration: configuration, now: Clocks.monotonic())
        links = [SecureConnection?](repeating: nil, count: core.connectionCount)
    }

    /// Starts the timer. Also connects to all nodes, if the configuration says so.
    package func start() {
        if core.configuration.keepAllConnected { core.start(now: Clocks.monotonic(), &out) }
        tick()
    }

    /// Says goodbye on every connection, closes the connections, and stops.
    package func close() {
        isClosed = true
        var goodbye = WireWriter()
        goodbye.frame(.goodbye, request: 0) { _ in }
        for link in links.compactMap({ $0 }) {
            link.send([.bytes(goodbye.bytes)])
            link.flush()
            link.close()
        }
    }

    /// Ends all requests that are due by this time, as their deadlines would. Only `close` may follow.
    package func expire(by deadline: MonotonicTime) {
        core.tick(now: deadline, &out)
        out.actions = []
        act()
    }

    // MARK: - What the owner submits

    package func submit(
        _ instruction: Instruction, identity: Int, deadline: MonotonicTime, token: UInt64, now: MonotonicTime
    ) -> Bool {
        core.submit(instruction, identity: identity, deadline: deadline, token: token, now: now, &out)
    }

    package func submit(
        _ instructions: [Instruction], identity: Int, deadline: MonotonicTime, token: UInt64, now: MonotonicTime
    ) -> Int {
        instructions.withUnsafeBufferPointer {
            core.submit($0, identity: identity, deadline: deadline, token: token, now: now, &out)
        }
    }

    package func call(
        _ request: some Request, identity: Int = 0, deadline: MonotonicTime, token: UInt64, now: MonotonicTime
    ) -> Bool {
        core.call(request, identity: identity, deadline: deadline, token: token, now: now, &out)
    }

    package func subscribe(
        to participant: ParticipantID, filter: FeedFilter, from cursor: FeedCursor, identity: Int = 0, token: UInt64,
        now: MonotonicTime
    ) {
        core.subscribe(
            to: participant, filter: filter, from: cursor, identity: identity, token: token, now: now, &out)
    }

    // MARK: - Loop iterations

    private func tick() {
        guard !isClosed else { return }
        tickedAt = Clocks.monotonic()
        // NIO fires a cancelled timer if it has already dequeued it. The timer that replaced it is then still set.
        nextTick.take()?.timer.cancel()
        if !isPaused { core.tick(now: tickedAt, &out) }
        iterate(isTick: true)
    }

    /// Sets the timer of the next tick, unless an earlier one is set.
    private func scheduleTick() {
        let interval = delayed.isEmpty ? owner?.tickInterval ?? .seconds(1) : DelayLine.interval
        let due = tickedAt + min(core.tickInterval(), interval)
        if let nextTick, nextTick.due <= due { return }
        nextTick?.timer.cancel()
        // Without a pause between ticks, NIO would never poll its sockets.
        let wait = TimeAmount.nanoseconds(Int64(max((due - Clocks.monotonic()).nanoseconds, 200_000)))
        // Scheduling fails only while the event loop shuts down.
        nextTick = try? (due, loop.assumeIsolated().scheduleCallback(in: wait, handler: self))
    }

    package func handleScheduledCallback(eventLoop: some EventLoop) { tick() }

    /// Runs an iteration after all ready sockets have been read.
    package func scheduleIteration() {
        guard !isIterationScheduled else { return }
        isIterationScheduled = true
        let driver = NIOLoopBound(self, eventLoop: loop)
        loop.execute { driver.value.iterate(isTick: false) }
    }

    private func iterate(isTick: Bool) {
        isIterationScheduled = false
        guard !isClosed else { return }
        var written: [SecureConnection] = distances.isEmpty ? [] : releaseDelayed()
        act()
        owner?.driverWillSend(self, now: Clocks.monotonic(), isTick: isTick)
        act()
        // Write only after `core.flush` has returned. A write may find a broken connection, and then it calls the core.
        // This must not happen while the core is still in `flush`.
        core.flush { connection, bytes in
            guard let link = links[Int(connection.rawValue)] else { return }
            if !distances.isEmpty, let distance = distances[link.token] {
                return delayed.hold(bytes, of: link, isIncoming: false, for: distance)
            }
            link.send([.bytes(bytes)])
            written.append(link)
        }
        for link in written { link.flush() }
        scheduleTick()
    }

    /// Passes on the bytes that have travelled their distance. Returns the links that have something to write.
    private func releaseDelayed() -> [SecureConnection] {
        let now: MonotonicTime = Clocks.monotonic()
        var written: [SecureConnection] = []
        while let packet = delayed.takeDue(at: now) {
            guard isCurrent(packet.link) else { continue }
            if packet.isIncoming {
                let connection = ConnectionID(UInt32(packet.link.token))
                packet.bytes.withUnsafeBytes { core.received($0, on: connection, now: now, &out) }
            } else {
                packet.link.send([.bytes(packet.bytes)])
                written.append(packet.link)
            }
        }
        return written
    }

    /// Carries out the core's actions and passes results to the owner. Both can cause new ones, so this repeats.
    private func act() {
        while !out.isEmpty {
            var taken = ClientOutput()
            swap(&taken, &out)
            for action in taken.actions { carryOut(action) }
            if !taken.completions.isEmpty || !taken.calls.isEmpty || !taken.feeds.isEmpty {
                owner?.driver(self, ended: taken)
            }
            taken.removeAll()
            // Keep the buffer that was just used, because its memory is already reserved.
            if out.isEmpty { swap(&taken, &out) }
        }
    }

    private func carryOut(_ action: ClientAction) {
        switch action {
        case .connect(let connection): dial(connection)
        case .close(let connection):
            undialled.removeAll { $0 == connection }
            dialEnded(connection)
            let link = links[Int(connection.rawValue)]
            links[Int(connection.rawValue)] = nil
            link?.abort()
        case .connectionRefused(let connection, let refusal):
            let node = core.node(of: connection).id
            let code = refusal.code
            let message = "node \(node) refused the connection: \(code.name): \(refusal.message)"
            if code == .unauthorised { identities[core.identity(of: connection)].refused(message) }
            note(message)
        }
    }

    private func note(_ message: String) {
        if errors.last == message { return }
        errors.removeAll { $0 == message }
        if errors.count == 100 { errors.removeFirst() }
        errors.append(message)
    }
}

// MARK: - Connections

extension ClientDriver: SecureConnectionDelegate {
    private func dial(_ connection: ConnectionID) {
        guard !isClosed else { return }
        // The cluster may have got more nodes.
        links += repeatElement(nil, count: core.connectionCount - links.count)
        let node = core.node(of: connection).id
        if dialled[node, default: []].count >= Self.dialsOfNode { return undialled.append(connection) }
        dialled[node, default: []].insert(connection)
        connect(connection)
    }

    /// The connection is there, or cannot be made. The next one to the same node may start.
    private func dialEnded(_ connection: ConnectionID) {
        let node = core.node(of: connection).id
        guard dialled[node]?.remove(connection) != nil,
            let next = undialled.firstIndex(where: { core.node(of: $0).id == node })
        else { return }
        dial(undialled.remove(at: next))
    }

    private func connect(_ connection: ConnectionID) {
        let node = core.node(of: connection)
        ClientBootstrap(group: loop)
            .connectTimeout(.seconds(1))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { _ = try SecureConnection.setOptions(of: channel) }
            }
            .connect(toHost: node.address, port: Int(node.port), names: .system, on: loop) { [self] result in
                attemptEnded(connection, result)
            }
    }

    private func attemptEnded(_ connection: ConnectionID, _ result: Result<any Channel, SocketError>) {
        switch result {
        case .success(let channel):
            guard !isClosed else { return channel.close(promise: nil) }
            do {
                // The link is made only now, because an attempt may try several addresses. The link misses no bytes,
                // because the client sends first.
                try channel.pipeline.syncOperations.addHandler(try link(connection))
            } catch {
                channel.close(promise: nil)
                unreachable(connection, "\(error)")
            }
        case .failure(let error): unreachable(connection, "\(error)")
        }
    }

    private func unreachable(_ connection: ConnectionID, _ reason: String) {
        note("node \(core.node(of: connection).id): \(reason)")
        ended(connection, link: nil)
    }

    private func link(_ connection: ConnectionID) throws -> SecureConnection {
        let identity = core.identity(of: connection)
        do {
            try identities[identity].prepare(now: Clocks.monotonic())
        } catch {
            note("the certificate cannot be loaded again: \(error)")
        }
        let link = try SecureConnection(context: identities[identity].tls, buffers: buffers, delegate: self)
        link.token = UInt64(connection.rawValue)
        if let city = core.configuration.cities.dropFirst(identity).first ?? nil {
            let distance: MonotonicTime.Span = core.topology.distance(
                between: city, and: core.node(of: connection).city)
            distances[link.token] = distance > .zero ? distance : nil
        }
        link.receiveLargePieces()
        if links.count <= Self.fewConnections { link.keepBuffers() }
        links[Int(connection.rawValue)] = link
        return link
    }

    /// The connection has ended. `link` is `nil` if the node could not be reached at all.
    private func ended(_ connection: ConnectionID, link: SecureConnection?) {
        let index = Int(connection.rawValue)
        // If the core has closed this connection itself, there may already be a new one. Then nothing is left to do.
        if let link, links[index] !== link { return }
        links[index] = nil
        core.connectionDown(connection, now: Clocks.monotonic(), &out)
        dialEnded(connection)
        scheduleIteration()
    }

    private func isCurrent(_ link: SecureConnection) -> Bool { links[Int(link.token)] === link }

    package func connectionEstablished(_ connection: SecureConnection, peer: PeerIdentity) {
        guard isCurrent(connection) else { return }
        let id = ConnectionID(UInt32(connection.token))
        let node = core.node(of: id).id
        guard peer.authority(in: core.topology.cluster).node == node else {
            note("node \(node): the certificate names \(peer.uris.joined(separator: ", ")) instead")
            return connection.abort()
        }
        core.connectionUp(id, now: Clocks.monotonic(), &out)
        dialEnded(id)
        scheduleIteration()
    }

    package func mayReceive(_ connection: SecureConnection) -> Bool { !isPaused || isClosed }

    package func connection(_ connection: SecureConnection, received bytes: UnsafeRawBufferPointer) {
        guard isCurrent(connection) else { return }
        if !distances.isEmpty, let distance = distances[connection.token] {
            return delayed.hold(Array(bytes), of: connection, isIncoming: true, for: distance)
        }
        core.received(bytes, on: ConnectionID(UInt32(connection.token)), now: Clocks.monotonic(), &out)
    }

    package func connectionReadComplete(_ connection: SecureConnection) { scheduleIteration() }

    package func connectionInputEnded(_ connection: SecureConnection) { connection.close() }

    package func connectionClosed(_ connection: SecureConnection, reason: ConnectionEnd) {
        let id = ConnectionID(UInt32(connection.token))
        // A node checks the certificate only after this side has finished its handshake. So its refusal may end a
        // connection that was established.
        if case .tls(let error) = reason, error != .truncated {
            let message = "node \(core.node(of: id).id): \(error)"
            identities[core.identity(of: id)].refused(message)
            note(message)
        }
        ended(id, link: connection)
    }
}
