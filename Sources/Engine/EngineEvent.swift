import ClearingModel

/// Something that happened on a node and that its operator may want to know. `Engine.emit` reports events.
public struct EngineEvent: Sendable {
    public enum Severity: Sendable { case debug, info, notice, warning, error }

    public let kind: Kind
    public let severity: Severity
    /// The shard that the event concerns, or `nil`.
    public let shard: ShardID?
    /// More information, as names and values.
    public let details: KeyValuePairs<String, String>

    /// All fields of the log line after the kind, in this order.
    public var fields: [(name: String, value: String)] {
        (shard.map { [("shard", "\($0)")] } ?? []) + details.map { ($0.key, $0.value) }
    }

    /// All kinds of events. The raw value is the text in the node's log.
    public enum Kind: String, Sendable {
        // The node
        case recovered
        case clockLeapt = "the wall clock leapt; payments and business days go on by the time before"
        case clockBack = "the wall clock is back"
        case clockAheadOfLog = "the clock is days ahead of the log; payments wait"
        case heldUp = "this node was held up, and sent nothing for a while"
        case operation
        // Links
        case peerConnected = "peer connected"
        case peerLeft = "peer left"
        case peerLost = "peer lost"
        case peerSilent = "peer silent; the shards that it leads look for other leaders"
        case linkSilent = "link silent; it is opened anew"
        case refusedByPeer = "peer refuses this node"
        case connectionRefused = "connection refused"
        case unreachedByClients = "clients do not reach this node; it hands its shards over"
        case leadsForClientsAgain = "this node may lead for clients again"
        // Groups and their replicas
        case leader
        case leadershipLost = "leadership lost"
        case noLeader = "this node hears no leader of these shards"
        case leadersAreBack = "this node hears a leader of every shard again"
        case returnsToPreferredLeader = "shard returns to its preferred leader"
        case shardReady = "shard ready"
        case directoryChange = "directory change"
        case secretRefused = "another secret of the cluster is refused; the first one counts"
        case windowWaits = "a settlement window does not close, because credits of other shards are missing"
        case settlementBacklog = "too many windows wait for their settlement, so there is no further cut-off"
        case creditsHalted = "credits from one shard to another have stopped, and no settlement window closes any more"
        case creditsCorrected = "credits from another shard were corrected by its totals"
        case membership
        case membershipChangeWaits = "membership change waits"
        case membershipFromCheckpoint = "membership taken from the checkpoint"
        case replicaReplaced = "replica replaced"
        case replicaCameBackEmpty =
            "replica came back with an empty disk; it counts again once a leader has brought it up to date"
        case replicaQuarantined = "replica lost what it had acknowledged; it no longer counts"
        case replicaHalted = "replica halted"
        case replicaFenced = "replica fenced"
        case fence
        case newShardsWait = "shards on new disks wait for all their nodes"
        case notTakenIn = "no leader has taken this replica in"
        case goesOnAlone = "shard goes on with this replica alone, by an operator's order"
        case statesDiffer = "two replicas hold different states"
        case peerHoldsAnotherState = "a peer holds another state"
        // The disk
        case diskFull = "disk full: no new work is taken; free space or move the node"
        case diskHasRoom = "disk has room again"
        case segmentExpired = "segment expired"
        case checkpoint
        case checkpointNotWritten = "checkpoint not written"
        case checkpointDamaged = "checkpoint damaged; an earlier one is used"
        // Damage and its repair
        case damagedRecords = "damaged records"
        case damageRepaired = "damage repaired"
        case damagePassed = "damage passed: the log goes on behind a checkpoint"
        case entriesRepaired = "entries repaired"
        case committedEntryUnreadable = "committed entry unreadable"
        case originalUnreadable = "original unreadable"
        case backfillBegins = "backfill begins"
        case backfillEnds = "backfill ends"
        case backfillRefused = "backfill refused"
        // Snapshots
        case stateLost = "state lost; a snapshot is fetched"
        case stateRestored = "state restored"
        /// Reported by the sender of a snapshot. After the start, either the receiver has installed the snapshot, or
        /// the transfer has ended early.
        case snapshotBegins = "snapshot begins"
        case snapshotInstalled = "snapshot installed"
        case snapshotEnded = "snapshot ended"
        /// Reported by the receiver of a snapshot.
        case snapshotInForce = "snapshot in force"
        case snapshotDropped = "snapshot dropped"

        var severity: Severity {
            switch self {
            case .membershipChangeWaits: .debug
            case .peerConnected, .peerLeft, .returnsToPreferredLeader, .segmentExpired, .checkpoint: .info
            case .peerLost, .linkSilent, .connectionRefused, .membershipFromCheckpoint, .replicaCameBackEmpty,
                .newShardsWait, .notTakenIn, .damagePassed, .snapshotEnded, .snapshotDropped, .windowWaits,
                .settlementBacklog, .creditsCorrected, .unreachedByClients:
                .warning
            case .clockLeapt, .refusedByPeer, .noLeader, .replicaQuarantined, .replicaHalted, .replicaFenced,
                .goesOnAlone, .statesDiffer, .peerHoldsAnotherState, .secretRefused, .creditsHalted, .diskFull,
                .checkpointNotWritten, .checkpointDamaged, .damagedRecords, .committedEntryUnreadable,
                .originalUnreadable, .backfillRefused, .stateLost, .clockAheadOfLog:
                .error
            default: .notice
            }
        }

        /// The metric that counts these events.
        var counter: WritableKeyPath<EngineMetrics, UInt64>? {
            switch self {
            case .leader: \.elections
            case .checkpoint: \.checkpoints
            case .damagedRecords, .checkpointDamaged: \.damagedRecords
            case .stateLost: \.statesLost
            case .snapshotInstalled: \.snapshotsSent
            case .snapshotInForce: \.snapshotsInstalled
            default: nil
            }
        }

        /// The simulator's counter for these events.
        var rareEvent: RareEvent? {
            switch self {
            case .clockLeapt: .clockLeapt
            case .linkSilent: .silentLinkEnded
            case .replicaReplaced: .replicaReplaced
            case .replicaCameBackEmpty: .cameBackEmpty
            case .damagedRecords: .damageFound
            case .damageRepaired: .entriesRepaired
            case .stateRestored: .stateRestored
            case .snapshotInForce: .snapshotInstalled
            default: nil
            }
        }
    }
}

extension Engine {
    /// Reports an event to the node's log, the metrics and the simulator's count of rare events.
    ///
    /// - Parameter severity: replaces the usual severity of this kind.
    func emit(
        _ kind: EngineEvent.Kind, of shard: ShardID? = nil, _ details: KeyValuePairs<String, String> = [:],
        severity: EngineEvent.Severity? = nil
    ) {
        if let counter = kind.counter { metrics[keyPath: counter] += 1 }
        kind.rareEvent?.happened()
        effects.events.append(
            EngineEvent(kind: kind, severity: severity ?? kind.severity, shard: shard, details: details))
    }
}
