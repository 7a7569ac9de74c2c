import SuanpanClearingModel

/// Payments that have come to a replica while its shard has no leader, or to a new leader that cannot decide yet. They
/// are refused when the leader is known, and the refusal names it. So the sender finds the new leader without trying
/// one replica after the other.
///
/// ```
///   no leader ──▶ request waits ──▶ leader elected ──▶ "try node 3"
///                               └── 50 ms are over ──▶ "try another replica"
/// ```
struct PostponedRefusals {
    private static let timeout = MonotonicTime.Span.milliseconds(50)
    /// Clients may send thousands of requests to a new leader. Those without room here are refused at once.
    private static let room = 64

    private var replies: [ReplyAddress] = []
    private var since = MonotonicTime(0)

    var count: Int { replies.count }

    /// Returns `false` if too many requests wait already.
    mutating func add(_ reply: ReplyAddress, now: MonotonicTime) -> Bool {
        guard replies.count < Self.room else { return false }
        if replies.isEmpty { since = now }
        replies.append(reply)
        return true
    }

    func isDue(_ now: MonotonicTime) -> Bool { !replies.isEmpty && now - since >= Self.timeout }

    mutating func take() -> [ReplyAddress] {
        defer { replies.removeAll() }
        return replies
    }
}

/// Refuses the requests that a replica cannot serve.
extension Replicas {
    /// Refuses a request. If another node could serve it, the refusal names the shard's leader.
    func refuse(
        _ reply: ReplyAddress, shard: ShardID, _ code: RefusalCode, inDoubt: Bool = false, record: Int? = nil,
        message: String = ""
    ) {
        let leader = code == .notLeader || code == .unavailable ? leader(of: shard) : nil
        links.refuse(reply, shard: shard, code, inDoubt: inDoubt, record: record, message: message, leader: leader)
    }

    /// The node to which a refusal sends the client; `nil` = not known.
    private func leader(of shard: ShardID) -> NodeID? {
        guard let known = links.leaders[shard] else { return nil }
        guard let group = groups[shard] else { return known.node }
        // A new leader names itself to those who have waited for the end of its election.
        if known.node == me.node { return group.isReady ? me.node : nil }
        // After this replica has lost its leader, `leaders` names that one until there is a new one.
        return group.raft.leader != nil || known.term > group.raft.term ? known.node : nil
    }

    /// Refuses a request to a leader whose ledger has not begun the epoch yet. Returns whether it did.
    func refusesForEpoch(_ reply: ReplyAddress, _ group: Group) -> Bool {
        guard group.ledger.epoch < context.map.epoch else { return false }
        let message = "epoch \(context.map.epoch) has not begun: if that lasts, see 'suanpan cluster status'"
        refuse(reply, shard: group.shard, .unavailable, message: message)
        return true
    }

    /// Refuses a request for a shard that this node does not lead, or does not lead yet.
    func refuseAsFollower(_ reply: ReplyAddress, _ group: Group) {
        let hasLeader = group.raft.leader != nil && !group.isLeader
        if hasLeader || phase != .running || !group.postponed.add(reply, now: now) {
            refuse(reply, shard: group.shard, .notLeader)
        }
    }

    /// The shard has a leader, or it takes too long.
    func refusePostponed(_ group: Group) {
        for reply in group.postponed.take() { refuse(reply, shard: group.shard, .notLeader) }
    }
}
