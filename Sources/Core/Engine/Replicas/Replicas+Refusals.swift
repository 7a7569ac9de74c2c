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

extension Engine {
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
