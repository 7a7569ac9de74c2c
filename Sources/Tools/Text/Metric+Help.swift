extension Metric {
    /// One line that describes the metric.
    package var help: String {
        switch self {
        case .build: "The version of the program. The value is always 1."
        case .cpu: "User and system CPU time of the process."
        case .residentBytes: "Resident memory of the process."
        case .certificateExpiry: "Time until the node's certificate expires; negative afterwards."
        case .clockOffset:
            "How far the node's clock is ahead of the median of its voters' clocks. Only leaders compare clocks."
        case .clockJump: "After a clock jump: the wall clock minus the time that the node uses."
        case .activeFaults:
            "1 for each injected fault. peer is a node, or 'clients', or empty."
        case .loopBusy: "Time the event loop spent on the work that ends its iterations."
        case .loopIterations: "Iterations of the event loop that ended with work."
        case .longestIteration: "CPU time of the longest loop iteration in the last one to two minutes."

        case .connections: "Open connections."
        case .connectionsOpened: "Connections whose TLS handshake succeeded."
        case .connectionsClosed: "Connections closed."
        case .connectionsRefused: "Connections refused before or at their first frame."
        case .receivedBytes: "Plaintext bytes received."
        case .sentBytes: "Plaintext bytes sent."
        case .malformedFrames: "Frames that do not follow the protocol."
        case .truncatedFrames: "Connections that ended inside a frame."
        case .clientMemory: "Memory held by incomplete requests and unread replies."
        case .limitFill: "Utilisation of a limit that clients share. At 1, the heaviest client gets no more."

        case .submittedRecords: "Records admitted to a log entry."
        case .appliedRecords: "Records applied, as leader or follower."
        case .decisions: "Decisions on submitted records, by outcome."
        case .submitStatuses: "Replies to submitted records, by status."
        case .refusals: "Requests and connections refused before the log."
        case .duplicateChecks: "Originals read for a duplicate check."
        case .recordsFetched: "Records read from another node's log, for duplicate checks or notifications."
        case .commitTime: "Commit latency: from closing an entry to applying it, on its leader."
        case .creditBatchesSent: "Credit batches sent, retries included."
        case .ledgerImbalance:
            "Difference between participants' available liquidity and their net debit caps, prefunding, positions "
                + "and reservations. Each shard checks only its own ledger. It must be 0."

        case .subscriptions: "Open subscriptions, each to one shard."
        case .notifications: "Payment notifications sent, one for each subscriber."
        case .expiredFrames: "Frames that warn a subscriber that old payments may be missing."

        case .logWrittenBytes: "Bytes written to the data directory."
        case .logSyncs: "fdatasync and fsync calls."
        case .writeTime: "Latency of one gather write."
        case .syncTime: "Latency of one sync."
        case .logThreadBusy: "Busy time of the log thread."
        case .readThreadBusy: "Busy time of the read thread."
        case .unsyncedBytes: "Bytes handed to the log and not yet durable."
        case .freeBytes: "Free space of the data directory."

        case .checkpoints: "Checkpoints started."
        case .snapshotsSent: "Snapshots sent to other nodes."
        case .snapshotsInstalled: "Snapshots installed on this node."
        case .damagedRecords: "Log records or checkpoints found damaged."
        case .statesLost: "Replicas that started without an intact checkpoint and fetched a snapshot."
        case .repairRequests: "Requests to a peer for damaged entries."
        case .repairedEntries: "Damaged entries rewritten from a peer's log."
        case .backfillRequests: "Requests to a peer for old entries."
        case .backfilledEntries: "Old entries fetched from a peer after a snapshot."
        case .stateHashMismatches: "Checkpoints whose state differed from another node's. It must be 0."

        case .openWindow: "The open settlement window."
        case .settledWindow: "The last settled window; 0 = none."

        case .electionsWon: "Times a replica of this node became leader."
        case .failoverTime:
            "Failover time of a shard: from the old leader's last message until this node was ready to lead."
        case .shardLeader: "1 where this node leads the shard."
        case .shardTerm: "Raft term."
        case .shardCommitIndex: "Commit index."
        case .shardAppliedIndex: "Applied index."
        case .shardQueue: "Records admitted and not yet applied."
        case .shardFollowerLag: "Replication lag of the slowest follower."
        case .shardUnconfirmedBatches: "Closed credit batches without a confirmation."
        case .shardHaltedStreams: "Halted credit streams. It must be 0."
        case .shardClosedWindow: "The last settlement window that the shard has closed; 0 = none."
        case .shardAwaitedShards: "Shards whose credits are missing, so that the next window cannot close."
        case .shardMissingEntries: "Entries of retained days that this node's log lacks: being backfilled."
        case .shardDamagedEntries: "Entries of this node's log that cannot be read back: being repaired."
        case .shardNotVoting: "1 where this replica is not voting; /healthz says why."
        case .shardBlocked: "1 for each reason why money cannot move. Only leaders have it; /status says more."
        case .shardLedgerAhead: "How far ledger time is ahead of the leader's clock, after clocks went back."
        case .shardTableFill: "Utilisation of each bounded table of the ledger. At 1, it refuses more."
        case .shardCreditsInFlight: "Money in open and unconfirmed credit batches."
        }
    }
}
