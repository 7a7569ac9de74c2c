/// All metrics that a node writes to `/metrics`. The raw value is the name.
///
/// A new metric begins here. The compiler then requires its help and for its value (`ClearingNode+Metrics.swift`).
package enum Metric: String, CaseIterable, Sendable {
    package enum Kind: String, Sendable {
        /// A number that only grows. Its name ends in `_total`.
        case counter
        case gauge
        /// Durations. Prometheus stores it under three names.
        case histogram
    }

    // The process
    case build = "suanpan_build_info"
    case cpu = "suanpan_cpu_seconds_total"
    case residentBytes = "suanpan_resident_bytes"
    case certificateExpiry = "suanpan_certificate_expiry_seconds"
    case clockOffset = "suanpan_clock_offset_seconds"
    case clockJump = "suanpan_clock_jump_seconds"
    case activeFaults = "suanpan_fault_active"
    case loopBusy = "suanpan_loop_busy_seconds_total"
    case loopIterations = "suanpan_loop_iterations_total"
    case longestIteration = "suanpan_loop_longest_iteration_seconds"

    // Connections
    case connections = "suanpan_connections"
    case connectionsOpened = "suanpan_connections_opened_total"
    case connectionsClosed = "suanpan_connections_closed_total"
    case connectionsRefused = "suanpan_connections_refused_total"
    case receivedBytes = "suanpan_received_bytes_total"
    case sentBytes = "suanpan_sent_bytes_total"
    case malformedFrames = "suanpan_malformed_frames_total"
    case truncatedFrames = "suanpan_truncated_frames_total"
    case clientMemory = "suanpan_client_memory_bytes"
    case limitFill = "suanpan_limit_fill_ratio"

    // Payments
    case submittedRecords = "suanpan_submitted_records_total"
    case appliedRecords = "suanpan_applied_records_total"
    case decisions = "suanpan_decisions_total"
    case submitStatuses = "suanpan_submit_statuses_total"
    case refusals = "suanpan_refusals_total"
    case duplicateChecks = "suanpan_duplicate_checks_total"
    case recordsFetched = "suanpan_records_fetched_total"
    case commitTime = "suanpan_commit_seconds"
    case creditBatchesSent = "suanpan_credit_batches_sent_total"
    case ledgerImbalance = "suanpan_ledger_imbalance_minor_units"

    // Subscribers
    case subscriptions = "suanpan_subscriptions"
    case notifications = "suanpan_notifications_total"
    case expiredFrames = "suanpan_expired_frames_total"

    // The disk
    case logWrittenBytes = "suanpan_log_written_bytes_total"
    case logSyncs = "suanpan_log_syncs_total"
    case writeTime = "suanpan_log_write_seconds"
    case syncTime = "suanpan_log_sync_seconds"
    case logThreadBusy = "suanpan_log_thread_busy_seconds_total"
    case readThreadBusy = "suanpan_read_thread_busy_seconds_total"
    case unsyncedBytes = "suanpan_log_unsynced_bytes"
    case freeBytes = "suanpan_disk_free_bytes"

    // Damage and repair
    case checkpoints = "suanpan_checkpoints_total"
    case snapshotsSent = "suanpan_snapshots_sent_total"
    case snapshotsInstalled = "suanpan_snapshots_installed_total"
    case damagedRecords = "suanpan_damaged_records_total"
    case statesLost = "suanpan_states_lost_total"
    case repairRequests = "suanpan_repair_requests_total"
    case repairedEntries = "suanpan_repaired_entries_total"
    case backfillRequests = "suanpan_backfill_requests_total"
    case backfilledEntries = "suanpan_backfilled_entries_total"
    case stateHashMismatches = "suanpan_state_hash_mismatches_total"

    // Settlement windows
    case openWindow = "suanpan_open_window"
    case settledWindow = "suanpan_settled_window"

    // Shards
    case electionsWon = "suanpan_elections_won_total"
    case failoverTime = "suanpan_failover_seconds"
    case shardLeader = "suanpan_shard_leader"
    case shardTerm = "suanpan_shard_term"
    case shardCommitIndex = "suanpan_shard_commit_index"
    case shardAppliedIndex = "suanpan_shard_applied_index"
    case shardQueue = "suanpan_shard_queue_records"
    case shardFollowerLag = "suanpan_shard_follower_lag_entries"
    case shardUnconfirmedBatches = "suanpan_shard_unconfirmed_credit_batches"
    case shardHaltedStreams = "suanpan_shard_halted_streams"
    case shardClosedWindow = "suanpan_shard_closed_window"
    case shardAwaitedShards = "suanpan_shard_awaited_shards"
    case shardMissingEntries = "suanpan_shard_missing_entries"
    case shardDamagedEntries = "suanpan_shard_damaged_entries"
    case shardNotVoting = "suanpan_shard_not_voting"
    case shardBlocked = "suanpan_shard_blocked"
    case shardLedgerAhead = "suanpan_shard_ledger_time_ahead_seconds"
    case shardTableFill = "suanpan_shard_table_fill_ratio"
    case shardCreditsInFlight = "suanpan_shard_credits_in_flight_minor_units"

    package var kind: Kind {
        switch self {
        case .commitTime, .writeTime, .syncTime, .failoverTime: .histogram
        default: rawValue.hasSuffix("_total") ? .counter : .gauge
        }
    }

    /// The names under which Prometheus stores the metric.
    package var samples: [String] {
        kind == .histogram ? ["_bucket", "_sum", "_count"].map { rawValue + $0 } : [rawValue]
    }

    /// The names of its labels.
    package var labels: [String] {
        switch self {
        case .build: ["version"]
        case .activeFaults: ["kind", "peer"]
        case .decisions: ["outcome"]
        case .submitStatuses: ["status"]
        case .refusals: ["reason"]
        case .limitFill: ["limit"]
        case .ledgerImbalance: ["currency"]
        case .shardCreditsInFlight: ["shard", "currency"]
        case .shardBlocked: ["shard", "reason"]
        case .shardTableFill: ["shard", "table"]
        case .shardLeader, .shardTerm, .shardCommitIndex, .shardAppliedIndex, .shardQueue, .shardFollowerLag,
            .shardUnconfirmedBatches, .shardHaltedStreams, .shardClosedWindow, .shardAwaitedShards,
            .shardMissingEntries, .shardDamagedEntries, .shardNotVoting, .shardLedgerAhead:
            ["shard"]
        default: kind == .histogram ? ["le"] : []
        }
    }
}
