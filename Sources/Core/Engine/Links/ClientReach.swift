import SuanpanClearingModel

/// Detects that clients cannot reach this node, while its peers can. Then no election happens by itself.
///
/// ```
///   client ──✗──▶ leader          transfers leadership, if it misses more accounts than it hears
///     │             ▲
///     ▼             │ heartbeat: "these accounts keep being redirected to you"
///   follower ───────┘
/// ```
/// An account is the first participant of a certificate, and `none` stands for all operators and regulators. So more
/// connections give nobody more weight. docs/internals/decisions/0021-partial-reachability.md has the reasons.
struct ClientReach {
    /// An account counts as heard for this long after its last bytes.
    private static let memory = MonotonicTime.Span.seconds(2)
    /// One account alone may be wrong or hostile. It moves the leaders of a node at most once in this time.
    private static let loneInterval = MonotonicTime.Span.seconds(60)
    /// After this time the missed accounts may never return, and the node tries to lead again.
    private static let longestRetreat = MonotonicTime.Span.seconds(600)
    /// A node may have a new address after a start. Caches of name servers keep the old one for up to this long.
    private static let trial = MonotonicTime.Span.seconds(60)

    private let startedAt: MonotonicTime
    private var hasMetClient = false
    /// When each account was last heard, within `memory`. Open connections are added once a second.
    private var heard: [ParticipantID: MonotonicTime] = [:]
    /// The accounts that could not reach this node, and have not reached it since.
    private var missed: Set<ParticipantID> = []
    private var missedAt: MonotonicTime?

    init(now: MonotonicTime) { startedAt = now }

    /// Whether this node must leave the leadership to others.
    var isUnreached: Bool { !missed.isEmpty }
    var missedAccounts: Int { missed.count }
    /// Whether clients have used this node lately.
    var isInUse: Bool { !heard.isEmpty }

    /// Whether this node has just started, and nothing shows yet that clients find it.
    func isUntried(now: MonotonicTime) -> Bool { !hasMetClient && now - startedAt < Self.trial }

    /// Call this for each connection once a second, and when it ends.
    mutating func note(_ connection: Connection, now: MonotonicTime) {
        guard case .client = connection.kind else { return }
        hasMetClient = true
        guard now - connection.heardAt < Self.memory else { return }
        heard[connection.accountID] = max(connection.heardAt, heard[connection.accountID] ?? .zero)
    }

    /// Call this once a second, after `note`.
    ///
    /// - Parameter redirected: the accounts that peers keep sending to this node.
    mutating func evaluate(redirected: [ParticipantID], now: MonotonicTime) {
        heard = heard.filter { now - $0.value < Self.memory }
        let age = missedAt.map { now - $0 } ?? Self.longestRetreat
        missed = missed.filter { heard[$0] == nil }
        if missed.count <= heard.count || age >= Self.longestRetreat { missed = [] }
        let stuck = Set(redirected.filter { heard[$0] == nil })
        guard !isUnreached, stuck.count > heard.count, stuck.count > 1 || age >= Self.loneInterval else { return }
        missed = stuck
        missedAt = now
    }
}

/// The accounts that this node sends to one peer, because that peer leads. A client that reaches the peer comes back no
/// more. One that does not retries again and again.
struct Redirects {
    /// In one heartbeat.
    static let most = 256
    private static let span = MonotonicTime.Span.seconds(1)

    private var retries: [ParticipantID: (first: MonotonicTime, last: MonotonicTime)] = [:]
    /// The accounts that have kept retrying for a second, as of the last `review`.
    private(set) var lasting: [ParticipantID] = []

    mutating func add(_ account: ParticipantID, now: MonotonicTime) {
        let first = retries[account].flatMap { now - $0.last < Self.span ? $0.first : nil }
        retries[account] = (first ?? now, now)
    }

    /// Call this once a second.
    mutating func review(now: MonotonicTime) {
        retries = retries.filter { now - $0.value.last < Self.span }
        let accounts = retries.filter { $0.value.last - $0.value.first >= Self.span }.keys
        lasting = Array(accounts.sorted().prefix(Self.most))
    }
}

extension Connection {
    /// Names the account in the same way on all nodes: see `ClientReach`.
    var accountID: ParticipantID { authority.participants.first ?? .none }
}

extension Links {
    /// Runs once a second.
    func watchClientReach() {
        for peer in peers { peer.redirects.review(now: now) }
        // After a stall, the clients' bytes may still be unread.
        guard linkWatch.maySuspect(now) else { return }
        for connection in connections.all { clientReach.note(connection, now: now) }
        let wasUnreached = clientReach.isUnreached
        clientReach.evaluate(redirected: peers.flatMap { $0.heartbeat?.redirected ?? [] }, now: now)
        guard clientReach.isUnreached != wasUnreached else { return }
        if wasUnreached { return context.emit(.leadsForClientsAgain) }
        context.emit(
            .unreachedByClients,
            [
                "accounts": "\(clientReach.missedAccounts)",
                "action": "check the clients' network, and the address that their name servers give for this node",
            ])
    }
}
