import SuanpanClearingModel
import SuanpanGrowth
import SuanpanMeters
import SuanpanWire

extension Engine {
    /// Reading all of them costs O(participants + shards²), so it is too slow for every loop iteration.
    package static var meters: [Meter<Engine>] {
        [
            // Connections
            Meter(
                "suanpan_connections_opened_total", "Connections whose TLS handshake succeeded.",
                \.metrics.connectionsOpened),
            Meter("suanpan_connections_closed_total", "Connections closed.", \.metrics.connectionsClosed),
            Meter("suanpan_received_bytes_total", "Plaintext bytes received.", \.metrics.bytesReceived),
            Meter("suanpan_sent_bytes_total", "Plaintext bytes sent.", \.metrics.bytesSent),
            Meter("suanpan_peer_sent_bytes_total", "Plaintext bytes sent to other nodes.", \.metrics.bytesSentToPeers),
            Meter(
                "suanpan_malformed_frames_total", "Frames that do not follow the protocol.", \.metrics.malformedFrames),
            Meter(
                "suanpan_truncated_frames_total", "Connections that ended inside a frame.", \.metrics.truncatedFrames),

            // Payments
            Meter("suanpan_submitted_records_total", "Records admitted to a log entry.", \.metrics.submittedRecords),
            Meter("suanpan_applied_records_total", "Records applied, as leader or follower.", \.metrics.appliedRecords),
            Meter(
                "suanpan_decisions_total", "Decisions on submitted records, by outcome. A retry does not count.",
                by: ["outcome"]
            ) {
                engine, page in
                for outcome in Outcome.allCases {
                    page.add(engine.distributions.outcomes[Int(outcome.rawValue)], outcome.name)
                }
            },
            Meter("suanpan_submit_statuses_total", "Replies to submitted records, by status.", by: ["status"]) {
                engine, page in
                for status in SubmitStatus.allCases where status != .needsDuplicateCheck {
                    page.add(engine.distributions.statuses[Int(status.rawValue)], "\(status)")
                }
            },
            Meter("suanpan_refusals_total", "Requests and connections refused before the log.", by: ["reason"]) {
                engine, page in
                for code in RefusalCode.allCases {
                    page.add(engine.distributions.refused[Int(code.rawValue)], code.name)
                }
            },
            Meter("suanpan_duplicate_checks_total", "Originals read for a duplicate check.", \.metrics.duplicateChecks),
            Meter(
                "suanpan_records_fetched_total",
                "Records read from another node's log, for duplicate checks or notifications.", \.metrics.recordsFetched
            ),
            Meter(
                "suanpan_credit_batches_sent_total", "Credit batches sent, retries included.",
                \.metrics.creditBatchesSent),
            Meter(
                "suanpan_ledger_imbalance_minor_units",
                "Difference between participants' available liquidity and their net debit caps, prefunding, "
                    + "positions and reservations. Each shard checks only its own ledger. It must be 0.",
                by: ["currency"]
            ) { engine, page in
                let all = engine.replicas.groups.clearing.flatMap { $0.ledger.imbalances() }
                for currency in Set(all.map(\.currency)).sorted() {
                    page.add(all.filter { $0.currency == currency }.reduce(0) { $0 + $1.amount }, letters(currency))
                }
            },
            Meter("suanpan_open_window", "The open settlement window.", \.windows.open.rawValue),
            Meter("suanpan_settled_window", "The last settled window; 0 = none.", \.windows.settled.rawValue),

            // Availability
            .ofShard(
                "suanpan_shard_available_seconds_total",
                "Time in which the shard could decide payments, as this replica has heard from its leaders."
            ) { $1.clearing?.availability.availableSeconds },
            .ofShard("suanpan_shard_unavailable_seconds_total", "The rest of this replica's time.") {
                $1.clearing?.availability.unavailableSeconds(now: $0.now)
            },
            Meter(
                "suanpan_shard_failed_payments_total",
                "Payments that failed by the network's fault: the leader refused them, or their bank timed out within "
                    + "10 s of a delay in the shard. A retry counts again.",
                by: ["shard", "cause"]
            ) { engine, page in
                for shard in engine.replicas.groups.clearing {
                    page.add(shard.availability.refused, "\(shard.shard)", "refused")
                    page.add(shard.availability.bankTimeouts, "\(shard.shard)", "bankBlamed")
                }
            },

            // Subscribers
            Meter("suanpan_subscriptions", "Open subscriptions, each to one shard.", \.subscriptionCount),
            Meter(
                "suanpan_notifications_total", "Payment notifications sent, one for each subscriber.",
                \.metrics.notifications),
            Meter(
                "suanpan_expired_frames_total", "Frames that warn a subscriber that old payments may be missing.",
                \.metrics.expiredFrames),

            // Clocks
            Meter(
                "suanpan_clock_offset_seconds",
                "How far the node's clock is ahead of the median of its voters' clocks. Only leaders compare clocks."
            ) { $0.clockOffsetMicros.map { Double($0) / 1e6 } },
            Meter(
                "suanpan_clock_jump_seconds", "After a clock jump: the wall clock minus the time that the node uses.",
                \.clockJumpSeconds),

            // The disk, damage and repair
            Meter(
                "suanpan_log_unsynced_bytes", "Bytes handed to the log and not yet durable.", \.replicas.unsyncedBytes),
            Meter("suanpan_disk_free_bytes", "Free space of the data directory.", \.freeBytes),
            Meter("suanpan_checkpoints_total", "Checkpoints started.", \.metrics.checkpoints),
            Meter("suanpan_snapshots_sent_total", "Snapshots sent to other nodes.", \.metrics.snapshotsSent),
            Meter(
                "suanpan_snapshots_installed_total", "Snapshots installed on this node.", \.metrics.snapshotsInstalled),
            Meter(
                "suanpan_damaged_records_total", "Log records or checkpoints found damaged.", \.metrics.damagedRecords),
            Meter(
                "suanpan_states_lost_total",
                "Replicas that started without an intact checkpoint and fetched a snapshot.", \.metrics.statesLost),
            Meter("suanpan_repair_requests_total", "Requests to a peer for damaged entries.", \.metrics.repairRequests),
            Meter(
                "suanpan_repaired_entries_total", "Damaged entries rewritten from a peer's log.",
                \.metrics.repairedEntries),
            Meter("suanpan_backfill_requests_total", "Requests to a peer for old entries.", \.metrics.backfillRequests),
            Meter(
                "suanpan_backfilled_entries_total", "Old entries fetched from a peer after a snapshot.",
                \.metrics.backfilledEntries),
            Meter(
                "suanpan_state_hash_mismatches_total",
                "How often the entries or the state of a replica differed from another node's. It must be 0.",
                \.metrics.stateHashMismatches),
            Meter(
                "suanpan_fork_index", "The first entry in which a halted replica differs from its shard's quorum.",
                by: ["shard", "halted"]
            ) { engine, page in
                for fork in engine.forks { page.add(fork.index.rawValue, "\(fork.shard)", "\(fork.replica.node)") }
            },
            Meter("suanpan_scrub_age_seconds", "Time since the scrubber's last whole pass, or since the start.") {
                ($0.now - $0.scrubber.finishedAt).milliseconds / 1_000
            },
            Meter(
                "suanpan_backup_age_seconds",
                "The age of the newest backup that has told this node that it can be restored. Absent without one."
            ) { $0.backup?.ageSeconds },

            // Sorted runs
            Meter("suanpan_run_page_reads_total", "Pages of sorted runs read for look-ups.", \.metrics.pageReads),
            Meter("suanpan_facts_total", "Old slots and refund rows that this node has logged.", \.metrics.facts),
            Meter("suanpan_damaged_runs_total", "Sorted runs found damaged.", \.metrics.damagedRuns),
            Meter("suanpan_run_fetched_bytes_total", "Bytes of sorted runs from peers.", \.metrics.fetchedRunBytes),
            Meter(
                "suanpan_ids_decided_twice_total", "Ids of which a merge has found two slots. It must be 0.",
                \.metrics.idsDecidedTwice),
            .ofShard(
                "suanpan_shard_missing_run_records",
                "Ordinals whose sorted runs this replica lacks or has found damaged: being fetched."
            ) { $1.clearing?.missingRunRecords },
            .ofShard(
                "suanpan_shard_run_backlog",
                "Sorted runs of one level that wait for the disk; a memtable counts as 8. At 64, a leader refuses "
                    + "payments."
            ) { $1.clearing?.runBacklog },
            .ofShard("suanpan_shard_runs", "Sound runs.") { $1.clearing.map { $0.idRuns.count + $0.refundRuns.count } },
            .ofShard("suanpan_shard_run_bytes", "Bytes of sorted runs on disk.") {
                $1.clearing.map { $0.idRuns.diskBytes + $0.refundRuns.diskBytes }
            },
            .ofShard("suanpan_shard_filter_bytes", "Memory of the sorted runs' filters.") {
                $1.clearing.map { $0.idRuns.filterBytes + $0.refundRuns.filterBytes }
            },
            .ofShard("suanpan_shard_index_bytes", "Memory of the newest part of the index.") {
                $1.clearing?.ledger.indexBytes
            },
            .ofShard("suanpan_shard_horizon", "The ordinal below which only leaders search the index.") {
                $1.clearing?.ledger.horizon.rawValue
            },

            // The map
            Meter("suanpan_map_number", "The number of the map that this node uses.", \.map.number),
            Meter("suanpan_replicas_wanted", "Replicas that the map wants on this node.") {
                $0.map.shards(of: $0.me.node).count
            },
            Meter(
                "suanpan_replicas_held", "Replicas that this node has, learners included.",
                { $0.replicas.groups.all.count }),
            .ofShard("suanpan_shard_learner", "1 where this replica is a learner.") { $0.isLearner($1) ? 1 : 0 },
            Meter(
                "suanpan_node_state",
                "1 for each node that is leaving, dropped or dead. Only the directory's leader names dead ones.",
                by: ["member", "state"]
            ) { engine, page in
                let map = engine.map
                for node in map.leaving { page.add(1, "\(node)", "leaving") }
                for node in map.incarnations.map(\.node) where map.topology.node(node) == nil {
                    page.add(1, "\(node)", "dropped")
                }
                for node in engine.placement.deadNodes { page.add(1, "\(node)", "dead") }
            },
            Meter(
                "suanpan_move_progress_ratio",
                "For each move: the share of the log that the new replica has. Only the directory's leader has it.",
                by: ["shard", "member"]
            ) { engine, page in
                for one in engine.plannedCensus?.moves ?? [] {
                    page.add(one.share, "\(one.move.shard)", "\(one.move.to)")
                }
            },
            Meter(
                "suanpan_move_blockers",
                "Reasons why moves, a decommission or a rebalance wait. Only the directory's leader has it."
            ) { $0.plannedCensus.map { Planner($0).blockers.count } },
            Meter(
                "suanpan_stranded_replicas",
                "For each dead node: its replicas that no other node can take. Only the directory's leader has it.",
                by: ["member"]
            ) { engine, page in
                guard !engine.placement.deadNodes.isEmpty else { return }
                let planner = Planner(engine.census)
                for node in engine.placement.deadNodes { page.add(planner.stranded(on: node).count, "\(node)") }
            },

            // Shards
            Meter("suanpan_elections_won_total", "Times a replica of this node became leader.", \.metrics.elections),
            .histogram(
                "suanpan_commit_seconds", "Commit latency: from closing an entry to applying it, on its leader.",
                \.distributions.commitTime),
            .histogram(
                "suanpan_failover_seconds",
                "Failover time of a shard: from the old leader's last message until this node was ready to lead.",
                \.distributions.failoverTime),
            .ofShard("suanpan_shard_leader", "1 where this node leads the shard.") { $1.isLeader ? 1 : 0 },
            .ofShard("suanpan_shard_term", "Raft term.") { $1.raft.term.rawValue },
            .ofShard("suanpan_shard_commit_index", "Commit index.") { $1.commit.rawValue },
            .ofShard("suanpan_shard_applied_index", "Applied index.") { $1.applied.rawValue },
            .ofShard("suanpan_shard_queue_records", "Records admitted and not yet applied.") {
                $0.payments.leader(of: $1.shard)?.queuedRecords ?? 0
            },
            .ofShard("suanpan_shard_follower_lag_entries", "Replication lag of the slowest follower.") {
                $1.raft.followerStatus.map(\.lag).max() ?? 0
            },
            .ofShard("suanpan_shard_unconfirmed_credit_batches", "Closed credit batches without a confirmation.") {
                $1.clearing?.unconfirmedBatchCount ?? 0
            },
            .ofShard("suanpan_shard_halted_streams", "Halted credit streams. It must be 0.") {
                $1.clearing.map($0.payments.stoppedCredits)?.count ?? 0
            },
            .ofShard("suanpan_shard_closed_window", "The last settlement window that the shard has closed; 0 = none.") {
                $1.clearing?.ledger.closedThrough.rawValue ?? 0
            },
            .ofShard(
                "suanpan_shard_awaited_shards",
                "Shards whose credits are missing, so that the next window cannot close."
            ) { $1.clearing?.ledger.awaitedShards.count ?? 0 },
            .ofShard(
                "suanpan_shard_missing_entries",
                "Entries of retained days that this node's log lacks: being backfilled."
            ) { $1.clearing?.missingEntries ?? 0 },
            .ofShard("suanpan_shard_unavailable_entries", "The missing entries, if no peer has sent them on request.") {
                $1.clearing.map { $0.hasTriedBackfill ? $0.missingEntries : 0 }
            },
            .ofShard(
                "suanpan_shard_damaged_entries", "Entries of this node's log that cannot be read back: being repaired."
            ) { $0.replicas.damagedEntries($1) },
            .ofShard(
                "suanpan_shard_not_voting", "1 where this replica is not voting, and is no learner; /healthz says why."
            ) {
                $0.notVoting($1.shard) == nil || $0.isLearner($1) ? 0 : 1
            },
            .ofShard(
                "suanpan_shard_ledger_time_ahead_seconds",
                "How far ledger time is ahead of the leader's clock, after clocks went back."
            ) { $0.payments.ledgerAheadMicros(of: $1).map { Double($0) / 1e6 } },
            Meter(
                "suanpan_shard_blocked",
                "1 for each reason why money cannot move. Only leaders have it; /status says more.",
                by: ["shard", "reason"]
            ) { engine, page in
                for shard in engine.replicas.groups.all.map(\.shard) {
                    for blocker in engine.blockers(of: shard) { page.add(1, "\(shard)", blocker.kind.rawValue) }
                }
            },
            Meter(
                "suanpan_shard_table_fill_ratio",
                "Utilisation of each bounded table of the ledger. At 1, it refuses more.", by: ["shard", "table"]
            ) { engine, page in
                for group in engine.replicas.groups.all {
                    for fill in group.ledger.tableFills { page.add(fill.ratio, "\(group.shard)", fill.table.rawValue) }
                }
            },
            Meter(
                "suanpan_shard_credits_in_flight_minor_units", "Money in open and unconfirmed credit batches.",
                by: ["shard", "currency"]
            ) { engine, page in
                for shard in engine.replicas.groups.clearing {
                    for balance in shard.ledger.balances() {
                        page.add(balance.creditsInFlight, "\(shard.shard)", letters(balance.currency))
                    }
                }
            },
        ]
    }

    /// `nil` unless this node leads the directory. So the cluster has each move once.
    private var plannedCensus: Census? { replicas.groups[.directory]?.isReady == true ? census : nil }

    /// A replica that is no voter for a worse reason does not count.
    private func isLearner(_ group: Group) -> Bool { notVoting(group.shard) == Self.learning }

    private static func letters(_ currency: UInt16) -> String {
        CurrencyCode(number: currency)?.letters ?? "\(currency)"
    }
}

extension Meter<Engine> {
    /// A metric with a sample for each group of this node whose value is not `nil`.
    fileprivate static func ofShard(
        _ name: String, _ help: String, _ value: @escaping (Engine, Group) -> (some MetricsText.Value)?
    ) -> Self {
        Meter(name, help, by: ["shard"]) { engine, page in
            for group in engine.replicas.groups.all {
                if let value = value(engine, group) { page.add(value, "\(group.shard)") }
            }
        }
    }
}

extension ClearingShard {
    fileprivate var unconfirmedBatchCount: Int {
        ledger.outgoing.reduce(0) { $0 + $1.unconfirmed.count }
    }
}
