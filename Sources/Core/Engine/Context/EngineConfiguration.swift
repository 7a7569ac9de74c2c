import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// The settings of an engine. They do not change after the start.
package struct EngineConfiguration: Sendable {
    package var replica: ReplicaID
    /// The map with which the node starts.
    package let map: ClusterMap
    /// What never changes: `map.fixed`. `NodeContext.map` has the present nodes and placements.
    let topology: ClusterTopology
    /// Seed for all random choices, such as election timeouts.
    package var seed: UInt64
    /// New random bits for this start. If this node is the first leader of a new cluster's directory, they become the
    /// cluster's secret. The node also uses them for its own hash tables.
    package var secret: ClusterSecret
    /// Sizes of the log's files. Tests use small sizes.
    package var logOptions: NodeLog.Options
    /// How long days are retained, and how often checkpoints are taken. Must be the same on all nodes of a cluster.
    package var ledgerOptions: LedgerOptions
    package var runOptions = SortedRunStore.Options()
    package var scrubPeriod = Limits.scrubPeriod
    /// The simulator also tries small queues.
    package var shardQueueRecords = Limits.shardQueueRecords
    package var horizonDelay = Limits.horizonDelay
    /// When a supervisor has started the whole cluster, and will compare its logs with the witnesses. A log that ends
    /// before this time waits for that, however short the outage was.
    package var comparedAfter = WallTime.zero
    /// See `NodeFaults.discardsLog`.
    package var discardsLog = false
    /// The maximum number of records in an entry. A single request may exceed it. Tests use a small value, so that
    /// entries must wait for the pipeline.
    package var entryRecords = Limits.maximumRecords
    /// While a leader has this many records in flight, its next entry stays open and grows. Two full entries last for
    /// 250,000 records a second at a round trip of 60 ms.
    var pipelineRecords: Int { 2 * entryRecords }
    /// What a follower that catches up applies in one loop iteration, for each shard. Its peers must not miss it
    /// meanwhile. So the simulator's slow processes get a small value.
    package var replayBytes = 256 << 10
    /// Number of snapshot bytes in one frame.
    package var snapshotChunkBytes = 512 << 10
    /// The maximum size of old entries in one reply to a peer. The first entry may exceed it.
    package var repairReplyBytes = 1 << 20
    /// While this many bytes wait for a subscriber, it gets nothing more. Tests use small values.
    package var feedWindowBytes = Limits.feedWindowBytes
    /// Number of old records that the node scans for subscribers in a tick. Tests use small values.
    package var feedRecords = Limits.feedRecords
    /// If a group's newest checkpoint is this many segments old, the group takes a new checkpoint early. Otherwise the
    /// log could not delete its old segments.
    package var checkpointLagSegments: UInt64 = 4
    /// The pace of old entries and sorted runs; see `CopyBudget`.
    package var copyBytesPerSecond = Limits.copyBytesPerSecond

    /// - Parameter ledgerOptions: with `nil`, the usual ones, with the map's number of retained days.
    package init(
        replica: ReplicaID, map: ClusterMap, seed: UInt64, secret: ClusterSecret,
        logOptions: NodeLog.Options = NodeLog.Options(), ledgerOptions: LedgerOptions? = nil
    ) {
        precondition(secret != .none, "a secret is random")
        self.replica = replica
        self.map = map
        topology = map.fixed
        self.seed = seed
        self.secret = secret
        self.logOptions = logOptions
        self.ledgerOptions = ledgerOptions ?? LedgerOptions(retainedClosedDays: topology.retainedDays)
    }
}
