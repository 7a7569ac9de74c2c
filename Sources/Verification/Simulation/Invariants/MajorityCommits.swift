import SuanpanClearingModel

/// Judges each shard by itself while faults stay, as in the liveness mode of TigerBeetle's simulator. The time that a
/// shard may take follows from the injected faults alone, so the engine's own queues excuse nothing.
struct MajorityCommits: Invariant {
    static let rule =
        "a shard with a connected majority that can vote and write, and has right clocks, commits within 3 s plus ten "
        + "times that majority's round trip and sync time; after that time its leader changes only by plan"
    private(set) var tally = Tally()
    /// Whether some shard has had a working majority for longer than its limit.
    private(set) var hasJudged = false

    /// What the world knows about a shard at one moment.
    struct Sample {
        /// The injected round trip and sync time of its best working majority, in microseconds.
        var pace: UInt64
        /// The last committed entry.
        var committed: (index: LogIndex, term: Term)
        /// Whether the leader of that term still leads, and has nothing to commit.
        var isIdle: Bool
        /// The end of the majority's shortest log, if that lacks committed entries and gets them over a narrow link.
        var catchesUpAt: LogIndex?
        /// The leader of that term, if it still leads, and the node that the map prefers.
        var leader: NodeID?
        var preferred: NodeID?
        /// Whether the shard's replicas move, or some client cannot reach a node within two seconds.
        var mayMove: Bool
        /// Whether a link from that leader to a client is slow.
        var hasSlowClient: Bool
        /// Whether a link between its replicas has a limited bandwidth, or loses many packets.
        var hasNarrowOrLossyLink: Bool
        /// Whether the disk of one of its voters is slow or stalled.
        var hasSlowDisk: Bool
        /// Whether that leader's own disk is stalled.
        var hasStalledLeader: Bool
        /// When a node last fell silent for a moment. Its peers cannot tell that from its death.
        var stalledAt: UInt64

        /// In microseconds.
        var limit: UInt64 { 3_000_000 + 10 * pace }
    }

    /// For each shard with a working majority: since when nothing has changed for it, until when it then had nothing
    /// to write, and its last progress.
    private var watches: [(since: UInt64, idleUntil: UInt64, progressAt: UInt64, last: Sample)?]

    /// The shards that have moved once without a gain (docs/internals/consensus.md#who-leads). An idle link looks
    /// better than a full one that is just as narrow, and one lossy link may be luckier than another.
    private var moved: Set<ShardID> = []

    /// For each shard, when a leader with a stalled disk last led it. Such a leader gives way after up to eight of the
    /// majority's syncs, and its successor's election and first commit take five more. So the change may begin within
    /// the limit, and show only after it.
    private var stalledLeaders: [ShardID: (term: Term, ledAt: UInt64)] = [:]

    init(shards: Int) { watches = Array(repeating: nil, count: shards) }

    /// When the shard must have settled down; `nil` while it has no working majority.
    func settlesAt(_ shard: ShardID) -> UInt64? { watches[shard.position].map { $0.since + $0.last.limit } }

    /// - Parameters:
    ///   - sample: `nil` = the shard has no working majority.
    ///   - disturbedAt: when a fault last began or ended, or a process started.
    mutating func judge(_ shard: ShardID, _ sample: Sample?, disturbedAt: UInt64, at now: UInt64) -> String? {
        guard let sample, var watch = watches[shard.position], watch.since >= disturbedAt,
            watch.last.pace == sample.pace
        else {
            watches[shard.position] = sample.map { (now, now, now, $0) }
            return nil
        }
        tally.checks += 1
        let last = watch.last
        if sample.isIdle, sample.committed == last.committed, watch.idleUntil == watch.progressAt {
            watch.idleUntil = now
        }
        if sample.isIdle || sample.committed.index > last.committed.index || sample.catchesUpAt != last.catchesUpAt {
            watch.progressAt = now
        }
        watch.last = sample
        if sample.leader == nil { (watch.last.leader, watch.last.hasSlowClient) = (last.leader, last.hasSlowClient) }
        watches[shard.position] = watch
        if sample.hasStalledLeader { stalledLeaders[shard] = (sample.committed.term, now) }
        let majority = "shard \(shard), whose majority has needed \(sample.pace) µs since \(watch.since) µs,"
        guard now - watch.progressAt <= sample.limit else {
            return "\(majority) has committed nothing since \(watch.progressAt) µs"
        }
        guard now - watch.since > sample.limit else { return nil }
        hasJudged = true
        // Only an operator begins an epoch.
        let isPlanned =
            sample.mayMove || last.hasSlowClient || sample.leader == sample.preferred && sample.leader != last.leader
            || sample.committed.term.epoch != last.committed.term.epoch
        guard sample.committed.term != last.committed.term, !isPlanned, now > sample.stalledAt + sample.limit
        else { return nil }
        if let (term, ledAt) = stalledLeaders[shard], term == last.committed.term, ledAt <= watch.since + sample.limit {
            return nil
        }
        // Only a write shows that a disk is slow.
        if sample.hasSlowDisk, now <= watch.idleUntil + sample.limit { return nil }
        if sample.hasNarrowOrLossyLink, moved.insert(shard).inserted { return nil }
        return "\(majority) has got another leader in term \(sample.committed.term)"
    }
}
