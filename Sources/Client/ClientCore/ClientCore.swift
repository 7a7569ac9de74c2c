import SuanpanClearingModel
import SuanpanWire

/// The client side of the protocol, as a state machine without I/O.
///
/// ```
///   submit ──▶ `Admission` ──▶ lane (identity, shard) ──▶ connection to the shard's leader ──▶ output bytes
///                                ▲    window full,             │
///                                │    no leader, backoff       ├─▶ reply ──▶ completions
///                                └──── refusal, loss, silence ─┘
///   tick ───▶ deadlines, suspicion, probes, reconnects, the cluster map
/// ```
///
/// Every submitted record ends exactly once, at the latest at its deadline. The client retries requests with the same
/// ids until it knows their outcome. Submission is idempotent: a duplicate gets the first outcome.
///
/// Use it from one thread only. Methods append effects to a `ClientOutput`; `flush` returns the bytes to send. After
/// the buffers have grown to their working size, only `flush` allocates memory.
package struct ClientCore {
    /// The topology, with the nodes and placements of the newest map that the client has seen.
    package internal(set) var topology: ClusterTopology
    /// The number of that map; 0 = the client still has the topology with which it began.
    package internal(set) var mapNumber: UInt64 = 0
    package let configuration: ClientConfiguration
    package let identityCount: Int

    let topologyDigest: TopologyDigest
    var slab: PendingSlab
    var wheel: TimerWheel
    /// The digest in the first hello of a node. A cluster that was bootstrapped again would decide a retry a second
    /// time.
    var firstDigest: TopologyDigest?
    /// The newest epoch that any node has named in its hello.
    var lineage = Lineage()
    var watch: MapWatch
    /// One route for each shard, then one for each node.
    var routes: [Route]
    /// The admission control of each shard.
    var admissions: [Admission]
    /// The lane of (identity, route) is at `route * identityCount + identity`.
    var lanes: [Lane]
    var connections: [Connection] = []
    /// The connections of (identity, node) are at `node * identityCount + identity`.
    var bundles: [Range<Int>] = []
    /// All nodes that the client has heard of. Each keeps its position, also after the map has dropped it.
    var nodes: [NodeSigns] = []
    /// `outputs` and `decoders` have one element for each connection, in the order of `connections`.
    var outputs: [WireWriter] = []
    var decoders: [FrameDecoder] = []
    var dirty: [ConnectionID] = []
    var fired: [Int32] = []
    /// For each route, the slot of the batch that `submit` is filling. `Pending.none` outside of `submit`.
    var openBatch: [Int32]
    var touchedRoutes: [Int32] = []
    /// All shards of all subscriptions.
    var streams: [FeedStream] = []
    /// When `tick` last ran, and whether it took no node for silent, because this program was stalled itself.
    var tickedAt = MonotonicTime(0)
    var hasSkippedWatch = false
    var random: SeededRandom
    /// Decides which of an identity's connections to a node is tried first. It changes with each flush, so
    /// that the requests of one flush share a write.
    var rotation = 0
    /// Requests that wait in all lanes, or for their admission.
    package internal(set) var waitingRequests = 0

    /// - Parameter identities: number of certificates of the owner. Each one gets its own connections.
    package init(
        topology: ClusterTopology, identities: Int = 1, configuration: ClientConfiguration = ClientConfiguration(),
        now: MonotonicTime
    ) {
        let width = configuration.connections ?? topology.nodes.count
        precondition(identities >= 1 && width >= topology.nodes.count, "an identity has a connection to every node")
        self.topology = topology
        topologyDigest = TopologyDigest(topology)
        self.configuration = configuration
        identityCount = identities
        slab = PendingSlab(capacity: configuration.maximumPending)
        wheel = TimerWheel(now: now)
        let position = { (id: NodeID) in topology.nodes.firstIndex { $0.id == id } }
        routes = topology.placements.map { Route(replicas: $0.nodes.compactMap(position)) }
        admissions = routes.map { _ in Admission() }
        lanes = [Lane](repeating: Lane(), count: identities * routes.count)
        openBatch = [Int32](repeating: Pending.none, count: routes.count)
        random = SeededRandom(seed: configuration.seed)
        watch = MapWatch(dueAt: now + configuration.mapInterval)
        let count = topology.nodes.count
        for (number, site) in topology.nodes.enumerated() {
            let node = place(site.id, width: (width - number + count - 1) / count)
            nodes[node].site = site
            nodes[node].isAbsent = false
        }
    }

    // MARK: - State for the owner

    package var pendingRequests: Int { slab.used }
    package var hasRoom: Bool { slab.used < slab.capacity }
    /// Every `ConnectionID` is below this. It grows when the cluster gets more nodes.
    package var connectionCount: Int { connections.count }

    /// The number of the certificate that this connection uses.
    package func identity(of connection: ConnectionID) -> Int { connections[Int(connection.rawValue)].identity }
    package func node(of connection: ConnectionID) -> TopologyNode {
        let connection = connections[Int(connection.rawValue)]
        let node = nodes[connection.node]
        return connection.usesMappedAddress ? node.mapped ?? node.site : node.site
    }
    /// Why nodes refuse this client's topology; `nil` = none does.
    package var topologyMismatch: Refusal? { nodes.compactMap(\.mismatch).first }
    /// Number of connections on which requests can be sent.
    package var readyConnections: Int { connections.reduce(0) { $0 + ($1.phase == .ready ? 1 : 0) } }
    /// Whether all connections to the nodes of the map are ready.
    package var isFullyConnected: Bool { connections.allSatisfy { $0.phase == .ready || nodes[$0.node].isAbsent } }
    /// Whether all connections are ready, apart from those to nodes that refuse them or are silent.
    package var isConnectedToLiveNodes: Bool {
        connections.allSatisfy { $0.phase == .ready || nodes[$0.node].isAbsent || isUnreachable($0.node) }
    }

    /// Opens all connections before the first request needs them.
    package mutating func start(now: MonotonicTime, _ out: inout ClientOutput) {
        for index in connections.indices { want(index, now, &out) }
    }

    // MARK: - Bytes to send

    /// Gives the caller the bytes to send: one array for each connection.
    package mutating func flush(_ body: (ConnectionID, [UInt8]) -> Void) {
        for connection in dirty {
            let index = Int(connection.rawValue)
            connections[index].isDirty = false
            let count = outputs[index].count
            guard count > 0 else { continue }
            body(connection, outputs[index].lend())
            // The next flush is likely to be as large as this one.
            if outputs[index].capacity == 0 { outputs[index].reserve(count + count / 4) }
        }
        dirty.removeAll(keepingCapacity: true)
        rotation &+= 1
    }

    @inline(__always)
    mutating func markDirty(_ index: Int) {
        if !connections[index].isDirty {
            connections[index].isDirty = true
            dirty.append(ConnectionID(UInt32(index)))
        }
    }

    @inline(__always)
    func laneIndex(_ identity: Int32, _ route: Int32) -> Int { Int(route) * identityCount + Int(identity) }

    @inline(__always)
    func bundleIndex(_ identity: Int, _ node: Int) -> Int { node &* identityCount &+ identity }
}
