import SuanpanClearingModel

/// Detects that this node does not serve its clients, while its peers reach it. Then no election happens by itself.
/// Either its output reaches most clients late (`Delivery`), or clients do not reach it at all:
///
/// ```
///   client ──✗──▶ leader          transfers leadership, if it misses more accounts than it hears
///     │             ▲
///     ▼             │ heartbeat: "these accounts keep being redirected to you"
///   follower ───────┘
/// ```
/// An account is the first participant of a certificate, and `none` stands for all operators and regulators. So more
/// connections give nobody more weight. docs/internals/consensus.md#who-leads has the reasons.
struct ClientReach {
    /// An account counts as heard for this long after its last bytes.
    static let memory = MonotonicTime.Span.seconds(2)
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
    /// The lag that more than half of the accounts have.
    private(set) var lag = Lag()
    /// Until when this node leaves its clients to others because of that lag, and how long such a retreat lasts.
    private var retreat = (endsAt: MonotonicTime(0), length: MonotonicTime.Span.zero)
    /// Until when the lag counts as present: for the first quarter of a retreat, or for `loneInterval` if this node has
    /// only one account. So nodes that are all slow pass a shard on ever more rarely.
    private var slowUntil = MonotonicTime(0)
    /// When the output was last late; `nil` once a client has been heard since. A node whose clients are cut off has no
    /// late output any more, so only this keeps it from leading again.
    private var lateAt: MonotonicTime?

    init(now: MonotonicTime) { startedAt = now }

    /// Whether this node must leave the leadership to others.
    var isUnreached: Bool { !missed.isEmpty }
    var missedAccounts: Int { missed.count }
    /// Whether its output reaches clients late, as far as it can know.
    func isSlow(now: MonotonicTime) -> Bool { now < slowUntil }
    /// Whether it has been slow, and must not try again yet.
    func hasRetreated(now: MonotonicTime) -> Bool {
        now < retreat.endsAt || lateAt.map { now - $0 < Self.longestRetreat } ?? false
    }
    /// Whether clients have used this node lately.
    var isInUse: Bool { !heard.isEmpty }

    /// Whether this node has just started, and nothing shows yet that clients find it.
    func isUntried(now: MonotonicTime) -> Bool { !hasMetClient && now - startedAt < Self.trial }

    /// Call this at every heartbeat. Only clients can show that a fault is over. So the node has to try again, and it
    /// waits far longer after each try that has failed.
    ///
    /// - Parameters:
    ///   - lags: one for each account, in ascending order.
    ///   - leads: whether this node leads a group. Only then is a new lag a try that has failed.
    mutating func measure(_ lags: [MonotonicTime.Span], leads: Bool, now: MonotonicTime) {
        lag.add(lags.isEmpty ? .zero : lags[(lags.count - 1) / 2], now: now)
        guard min(lag.atLeast, lag.current) > Lag.harmless else { return }
        var length = now - retreat.endsAt < Self.longestRetreat ? retreat.length : .zero
        if !isSlow(now: now) {
            if lags.count == 1, let missedAt, now - missedAt < Self.loneInterval { return }
            if lags.count == 1 { slowUntil = now + Self.loneInterval }
            if leads { length = min(length * Lag.factor, Self.longestRetreat) }
        }
        length = max(length, Limits.probation)
        slowUntil = max(slowUntil, now + MonotonicTime.Span(nanoseconds: length.nanoseconds / Lag.factor))
        retreat = (max(now + length, slowUntil), length)
        lateAt = now
    }

    /// Call this for each connection once a second, and when it ends.
    mutating func note(_ connection: Connection, now: MonotonicTime) {
        guard case .client = connection.kind else { return }
        hasMetClient = true
        if connection.heardAt > lateAt ?? now { lateAt = nil }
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

/// How late the network delivers the output of one connection. It times one byte at a time, until the client's machine
/// has acknowledged it.
struct Delivery {
    /// What TLS adds to a record, and the most bytes in one (RFC 8446, 5.1 and 5.2).
    private static let record = (overhead: 22, bytes: 1 << 14)

    /// The end of the output, as if each of its parts had records of its own. So it grows at least as fast as what the
    /// kernel counts, and later output cannot make a delivered byte seem undelivered.
    private var position = 0
    /// The position of the byte that was timed last, and when that began.
    private var mark = (position: 0, at: MonotonicTime(0))
    private var isTiming = false
    private var wasLate = false
    /// That byte's time beyond the longest usual round trip.
    private(set) var lag = MonotonicTime.Span.zero

    mutating func wrote(bytes: Int, parts: Int) {
        position += bytes + (parts + bytes / Self.record.bytes) * Self.record.overhead
    }

    /// - Parameter undelivered: costs system calls, so it is asked only when a byte would be late.
    mutating func measure(undelivered: () -> Int, now: MonotonicTime) {
        let late = now - (mark.at + LinkQuality.longestUsual)
        if isTiming {
            guard late > Lag.harmless else { return }
            isTiming = position - undelivered() < mark.position
            lag = isTiming ? max(lag, late) : wasLate ? late : .zero
            wasLate = isTiming
        }
        guard !isTiming else { return }
        if position > mark.position {
            (mark, isTiming) = ((position, now), true)
        } else if late > lag + ClientReach.memory {
            // The connection is idle, so nothing shows that the fault lasts.
            lag = .zero
        }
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
    /// The open connections of participants. Operators and backups may be anywhere, and move no leader.
    private var participants: some Sequence<Connection> {
        connections.all.lazy.filter { $0.isOpenClient && $0.accountID != .none }
    }

    /// Runs at every heartbeat. An account has the lag of its worst connection.
    func measureClients(leads: Bool, _ undeliveredBytes: (ConnectionID) -> Int) {
        var lags: [ParticipantID: MonotonicTime.Span] = [:]
        var hasLag = false
        for client in participants {
            var delivery: Delivery = client.delivery
            delivery.measure(undelivered: { undeliveredBytes(client.id) }, now: now)
            client.delivery = delivery
            if client.delivery.lag > .zero { hasLag = true }
        }
        for client in participants where hasLag {
            lags[client.accountID] = max(lags[client.accountID] ?? .zero, client.delivery.lag)
        }
        let wasSlow = clientReach.isSlow(now: now)
        clientReach.measure(lags.values.sorted(), leads: leads, now: now)
        guard !wasSlow, clientReach.isSlow(now: now) else { return }
        context.emit(
            .slowToClients,
            ["milliseconds": "\(Int(clientReach.lag.atLeast.milliseconds))", "action": "check the clients' network"])
    }

    /// Runs once a second.
    func watchClientReach() {
        for peer in peers { peer.redirects.review(now: now) }
        // After a stall, the clients' bytes may still be unread.
        guard context.maySuspect else { return }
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
