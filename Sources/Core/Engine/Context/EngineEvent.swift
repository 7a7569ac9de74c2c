import SuanpanClearingModel

/// Something that happened on a node and that its operator may want to know. `NodeContext.emit` reports events.
package struct EngineEvent: Sendable {
    package enum Severity: String, Sendable { case debug, info, notice, warning, error }

    package let kind: Kind
    package let severity: Severity
    /// The shard that the event concerns, or `nil`.
    package let shard: ShardID?
    /// More information, as names and values.
    package let details: KeyValuePairs<String, String>

    /// All fields of the log line after the kind, in this order.
    package var fields: [(name: String, value: String)] {
        (shard.map { [("shard", "\($0)")] } ?? []) + details.map { ($0.key, $0.value) }
    }

    /// All kinds of events. The raw value is the key in the node's log. Programs match on it, never on the message.
    package enum Kind: String, CaseIterable, Sendable {
        // The node
        case recovered = "recovery_complete"
        case clockJump = "clock_jump"
        case clockRestored = "clock_restored"
        case clockAheadOfLog = "clock_ahead_of_log"
        case nodeStalled = "node_stalled"
        case operation = "operator_command"
        // The map
        case nodeWaiting = "node_waiting"
        case nodeAdmitted = "node_admitted"
        case nodeDropped = "node_dropped"
        case mapPlanned = "map_planned"
        case mapChanged = "map_changed"
        case mapNotWritten = "map_failed"
        // Links
        case peerConnected = "peer_connected"
        case peerLeft = "peer_left"
        case peerLost = "peer_lost"
        case peerSilent = "peer_unresponsive"
        case linkSilent = "link_timeout"
        case linkSlow = "link_slow"
        case refusedByPeer = "refused_by_peer"
        case connectionRefused = "connection_refused"
        case unreachedByClients = "unreachable_by_clients"
        case slowToClients = "slow_to_clients"
        case leadsForClientsAgain = "leadership_allowed"
        // Groups and their replicas
        case leader = "leader_elected"
        case leadershipLost = "leadership_lost"
        case noLeader = "no_leader"
        case leadersRestored = "leaders_restored"
        case leadershipTransfer = "leadership_transfer"
        case shardReady = "shard_ready"
        case directoryChange = "directory_change"
        case secretRefused = "secret_refused"
        case windowBlocked = "window_blocked"
        case settlementBacklog = "settlement_backlog"
        case creditsHalted = "credits_halted"
        case creditsCorrected = "credits_corrected"
        case membership = "membership_committed"
        case membershipFromCheckpoint = "membership_restored"
        case learnerPromoted = "learner_promoted"
        case replicaRemoved = "replica_removed"
        case replicaCameBackEmpty = "replica_empty"
        case replicaQuarantined = "replica_quarantined"
        case replicaHalted = "replica_halted"
        case replicaFenced = "replica_fenced"
        case fence = "fence_changed"
        case bootstrapWaiting = "bootstrap_waiting"
        case unsafeRecovery = "unsafe_recovery"
        case epochBegins = "epoch_begins"
        case logEnded = "log_ended_at_hole"
        case directoryResynced = "directory_resynced"
        case replicaBarred = "replica_barred"
        case oldImage = "disk_copied_back"
        case stateMismatch = "state_mismatch"
        case entriesMismatch = "entries_mismatch"
        case replicaRebuilt = "replica_rebuilt"
        // The disk
        case diskFull = "disk_full"
        case diskRecovered = "disk_recovered"
        case segmentExpired = "segment_expired"
        case tailCut = "torn_tail_cut"
        case checkpoint = "checkpoint_started"
        case checkpointNotWritten = "checkpoint_failed"
        case checkpointDamaged = "checkpoint_damaged"
        case runNotWritten = "run_failed"
        case idDecidedTwice = "id_decided_twice"
        // Damage and its repair
        case runDamaged = "run_damaged"
        case runRepaired = "run_repaired"
        case damagedRecords = "records_damaged"
        case damageRepaired = "damage_repaired"
        case damageSkipped = "damage_skipped"
        case entriesRepaired = "entries_repaired"
        case committedEntryUnreadable = "entry_unreadable"
        case originalUnreadable = "original_unreadable"
        case backfillBegins = "backfill_started"
        case backfillEnds = "backfill_complete"
        case backfillRefused = "backfill_refused"
        // Snapshots
        case stateLost = "state_lost"
        case stateRestored = "state_restored"
        /// Emitted by the sender of a snapshot. After the start, either the receiver has installed the snapshot, or the
        /// transfer was aborted.
        case snapshotBegins = "snapshot_started"
        case snapshotInstalled = "snapshot_sent"
        case snapshotEnded = "snapshot_aborted"
        /// Emitted by the receiver of a snapshot.
        case snapshotApplied = "snapshot_installed"
        case snapshotDropped = "snapshot_dropped"

        /// The usual severity, and the message for people.
        package var definition: (severity: Severity, message: String) {
            switch self {
            case .recovered: (.notice, "the node has recovered its state from disk")
            case .clockJump: (.error, "the wall clock jumped; payments and business days ignore the jump")
            case .clockRestored: (.notice, "the wall clock is correct again")
            case .clockAheadOfLog: (.error, "the log has been silent for long; payments wait")
            case .nodeStalled: (.notice, "this node stalled, and sent nothing for a while")
            case .operation: (.notice, "an operator sent a command")
            case .nodeWaiting: (.notice, "this node waits for an incarnation or a map")
            case .nodeAdmitted: (.notice, "a node on an empty disk has got an incarnation")
            case .nodeDropped: (.notice, "this node is decommissioned, and may be stopped")
            case .mapPlanned: (.notice, "the planner changes the cluster map")
            case .mapChanged: (.info, "this node uses a new cluster map")
            case .mapNotWritten: (.error, "cluster map not written; this node keeps its old one")
            case .peerConnected: (.info, "peer connected")
            case .peerLeft: (.info, "peer shut down")
            case .peerLost: (.warning, "connection to peer lost")
            case .peerSilent: (.notice, "peer unresponsive; its shards elect other leaders")
            case .linkSilent: (.warning, "link timed out; reconnecting")
            case .linkSlow: (.warning, "the link to this peer lags far more than the other links")
            case .refusedByPeer: (.error, "peer refuses this node")
            case .connectionRefused: (.warning, "connection refused")
            case .unreachedByClients: (.warning, "clients cannot reach this node; it transfers leadership")
            case .slowToClients: (.warning, "replies reach most clients late; this node leaves them to others")
            case .leadsForClientsAgain: (.notice, "this node may lead for clients again")
            case .leader: (.notice, "this node is now the leader")
            case .leadershipLost: (.notice, "leadership lost")
            case .noLeader: (.error, "this node knows no leader of these shards")
            case .leadersRestored: (.notice, "this node knows a leader of every shard again")
            case .leadershipTransfer: (.notice, "this node hands its leadership over")
            case .shardReady: (.notice, "shard ready")
            case .directoryChange: (.notice, "directory change submitted")
            case .secretRefused: (.error, "a second cluster secret was refused; the first one stays")
            case .windowBlocked: (.warning, "a settlement window cannot close: credits are missing")
            case .settlementBacklog: (.warning, "too many unsettled windows; no further cut-off")
            case .creditsHalted: (.error, "a credit stream has halted; no settlement window can close")
            case .creditsCorrected: (.warning, "credits from another shard were corrected by its totals")
            case .membership: (.notice, "membership committed")
            case .membershipFromCheckpoint: (.warning, "membership taken from the checkpoint")
            case .learnerPromoted: (.notice, "a learner becomes a voter")
            case .replicaRemoved: (.notice, "replica removed; its state is deleted")
            case .replicaCameBackEmpty: (.warning, "replica came back empty; not voting until it has caught up")
            case .replicaQuarantined: (.error, "replica lost acknowledged entries; it gets them again")
            case .replicaHalted: (.error, "replica halted")
            case .replicaFenced: (.error, "replica fenced")
            case .fence: (.notice, "the replica's fence has changed")
            case .bootstrapWaiting: (.warning, "shards on new disks wait for all their nodes")
            case .unsafeRecovery: (.error, "unsafe recovery: this replica is now the only member")
            case .logEnded: (.warning, "a recovery has removed a damaged entry and all later ones")
            case .epochBegins: (.warning, "a recovery has begun a new epoch")
            case .directoryResynced: (.warning, "the directory takes back lost changes from the shards")
            case .replicaBarred: (.error, "this disk knows entries that the shard has lost, so it gets no replica")
            case .oldImage: (.error, "this disk is an old image; not voting until it has caught up")
            case .stateMismatch: (.error, "two replicas hold different states")
            case .entriesMismatch: (.error, "two replicas have committed different entries")
            case .replicaRebuilt: (.error, "a quorum has another state from the same entries; fetching a snapshot")
            case .diskFull: (.error, "disk full, no new work is accepted; free space or move the node")
            case .diskRecovered: (.notice, "disk has free space again")
            case .segmentExpired: (.info, "segment expired")
            case .tailCut: (.warning, "an interrupted write at the end of the log is dropped")
            case .checkpoint: (.info, "checkpoint started")
            case .checkpointNotWritten: (.error, "checkpoint not written")
            case .checkpointDamaged: (.error, "checkpoint damaged; an earlier one is used")
            case .runNotWritten: (.error, "run not written")
            case .idDecidedTwice: (.error, "two records of one id are decided")
            case .runDamaged: (.error, "run damaged; it is repaired from a peer")
            case .runRepaired: (.info, "run complete")
            case .damagedRecords: (.error, "log records damaged")
            case .damageRepaired: (.notice, "damage repaired")
            case .damageSkipped: (.warning, "damage skipped; the log continues after a checkpoint")
            case .entriesRepaired: (.notice, "entries repaired")
            case .committedEntryUnreadable: (.error, "committed entry unreadable")
            case .originalUnreadable: (.error, "a duplicate check cannot read the original")
            case .backfillBegins: (.notice, "backfill started")
            case .backfillEnds: (.notice, "backfill complete")
            case .backfillRefused: (.error, "backfill refused")
            case .stateLost: (.error, "state lost; fetching a snapshot")
            case .stateRestored: (.notice, "state restored")
            case .snapshotBegins: (.notice, "sending a snapshot")
            case .snapshotInstalled: (.notice, "the follower has installed the snapshot")
            case .snapshotEnded: (.warning, "snapshot transfer aborted")
            case .snapshotApplied: (.notice, "snapshot installed")
            case .snapshotDropped: (.warning, "incoming snapshot dropped")
            }
        }

        /// The metric that counts these events.
        var counter: WritableKeyPath<EngineMetrics, UInt64>? {
            switch self {
            case .leader: \.elections
            case .checkpoint: \.checkpoints
            case .damagedRecords, .checkpointDamaged: \.damagedRecords
            case .runDamaged: \.damagedRuns
            case .stateLost: \.statesLost
            case .snapshotInstalled: \.snapshotsSent
            case .snapshotApplied: \.snapshotsInstalled
            default: nil
            }
        }

        /// The simulator's counter for these events.
        var rareEvent: RareEvent? {
            switch self {
            case .clockJump: .clockLeapt
            case .linkSilent: .silentLinkEnded
            case .learnerPromoted: .learnerPromoted
            case .replicaRemoved: .replicaRemoved
            case .nodeAdmitted: .nodeAdmitted
            case .nodeDropped: .nodeDropped
            case .replicaCameBackEmpty: .cameBackEmpty
            case .damagedRecords: .damageFound
            case .damageRepaired: .entriesRepaired
            case .runDamaged: .runDamaged
            case .runRepaired: .runFetched
            case .runNotWritten: .runNotWritten
            case .stateRestored: .stateRestored
            case .snapshotApplied: .snapshotInstalled
            default: nil
            }
        }
    }
}
