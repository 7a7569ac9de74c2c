import SuanpanClearingModel
import SuanpanWire

/// What the client knows about one group: its leader, or which replica to try next.
///
/// ```
///            reply, or hint of a leader                     connection lost, silent, refused
///   unknown ────────────────────────────▶ leader = node ─────────────────────────────────────▶ unknown
///      │ ▲
///      ▼ │ notLeader without a useful hint: backoff, next replica
///   one probe in flight, everything else waits in the lanes
/// ```
struct Route {
    /// The nodes that the map wants, as positions in `ClientCore.nodes`. A fixed route has one node.
    var replicas: [Int]
    /// The route of a `RequestTarget.node`. It always goes to this node, so no leader is needed.
    var isFixed = false
    /// Position of the leader's node, or `Route.unknown`. While a replica moves, it may be none of `replicas`.
    var leader: Int
    /// When that node last replied as the leader, and when a reply last showed a queue or a new leader.
    var confirmedAt: MonotonicTime = MonotonicTime(0)
    var busyAt: MonotonicTime = MonotonicTime(0)
    /// The position in `replicas` of the node to try next, while the leader is unknown.
    var nextReplica = 0
    /// The request that was sent to find the leader, or `Pending.none`.
    var probe = Pending.none
    /// Nothing is sent before this time, because the shard requested a backoff or the last probe failed.
    var holdUntil = MonotonicTime(0)
    /// When the client last suspected the leader because a request had no reply.
    var doubtedAt = MonotonicTime(0)
    /// Number of failed probes and redirects in a row, and when the last one was counted. It decides the length of the
    /// backoff.
    var failures = 0
    var failedAt = MonotonicTime(0)
    /// Number of requests that wait for this route, over all identities.
    var waiting = 0
    /// Number of requests that were sent and have not ended.
    var inflight = 0
    /// The node that last refused a request because its disk is full, as a position in `ClientCore.nodes`, and when.
    var fullDisk: (node: Int, at: MonotonicTime)?

    static let unknown = -1

    init(replicas: [Int], isFixed: Bool = false) {
        precondition(!replicas.isEmpty, "a group has replicas")
        self.replicas = replicas
        self.isFixed = isFixed
        leader = replicas[0]
    }
}

/// What the client knows about one node, from all connections to it.
struct NodeSigns {
    /// The node, with the address that the client knew first. It may differ from the map's on purpose, as behind NAT.
    var site: TopologyNode
    /// The node, with the address in the cluster map. A connection that fails tries both addresses in turn.
    var mapped: TopologyNode?
    /// The client's map does not have the node, so the client does not connect to it.
    var isAbsent = true
    /// The node has not joined the cluster yet. It gets only the requests that name it.
    var isNewcomer = false
    var lastHeard = MonotonicTime(0)
    /// When the client last sent a request only to see whether the node replies.
    var pingedAt = MonotonicTime(0)
    /// When another node last said that it misses this one.
    var missedAt = MonotonicTime(0)
    /// The shortest time in which the node has replied to a hello. Before the first reply, the client expects a second.
    var distance = MonotonicTime.Span.seconds(1)
    var pauses = ReplyPauses()
    /// The node is silent on every connection although replies or a handshake are due. It may be paused or partitioned.
    var isSuspect = false
    /// The node has refused the last handshake, because it has another topology.
    var mismatch: Refusal?

    /// Whether another node has missed this one, and the client has not heard it since.
    var isMissed: Bool { missedAt > lastHeard }
}

struct Connection {
    enum Phase: UInt8 {
        case idle
        /// The owner is opening the connection.
        case connecting
        /// The client has sent its hello and waits for the node's hello.
        case handshaking
        case ready
        /// The node said goodbye. It may still reply to requests in flight, but gets no new ones.
        case draining
    }

    var phase = Phase.idle
    var identity: Int
    var node: Int
    var inflight = 0
    var inflightBytes = 0
    /// When the connection last received bytes, when its first reply became due, or when its phase of opening began.
    var lastProgress = MonotonicTime(0)
    /// How long the node took to reply to the hello. Before that, how long TCP and TLS took to open the connection.
    var roundTrip = MonotonicTime.Span.zero
    /// When the client last sent a request on it only to see whether the node replies.
    var pingedAt = MonotonicTime(0)
    /// The connection is silent although replies are due.
    var isSuspect = false
    var failures = 0
    /// The value of `failures` when the node last refused this connection with `tooManyConnections`.
    var turnedAwayAt: Int?
    /// The connection is not opened again before this time.
    var retryAt = MonotonicTime(0)
    var usesMappedAddress = false
    var isDirty = false
    /// The client received bytes that it cannot read, so the connection must be closed.
    var isBroken = false

    var isOpen: Bool { phase == .ready || phase == .draining }
    /// Whether the last attempt ended with `tooManyConnections`.
    var isTurnedAway: Bool { turnedAwayAt.map { failures <= $0 + 1 } ?? false }
}
