extension Metric {
    /// One line that says what the metric counts.
    public var help: String {
        switch self {
        case .build: "The version of the program. The value is always 1."
        case .cpu: "User and system time of the process."
        case .residentBytes: "Memory of the process."
        case .certificateExpiry: "Time until the node's certificate ends. Negative after its end."
        case .clockOffset:
            "How far the node's clock is ahead of the median of its voters' clocks. Only leaders compare clocks."
        case .clockLeap: "How far the wall clock is from the time that the node goes by, after a leap."
        case .activeFaults:
            "1 for each fault on purpose that the node has now. peer is a node, or 'clients', or empty."
        case .loopBusy: "Time the event loop spent in ends of turns."
        case .loopIterations: "Turns of the event loop that ended with work."
        case .longestIteration: "Processor time of the longest turn of the event loop, in the last one to two minutes."

        case .connections: "Connections that stand."
        case .connectionsOpened: "Connections whose TLS handshake ended well."
        case .connectionsClosed: "Connections that have ended."
        case .connectionsRefused: "Connections refused before or at their first frame."
        case .receivedBytes: "Plaintext bytes received."
        case .sentBytes: "Plaintext bytes sent."
        case .malformedFrames: "Frames that do not follow the protocol."
        case .truncatedFrames: "Connections that ended inside a frame."
        case .clientMemory: "Requests that are not whole, and answers that no client reads."
        case .limitFill: "How full a limit is that clients share. At 1, the client that holds most gets no more."

        case .submittedRecords: "Records taken into an entry."
        case .appliedRecords: "Records applied, as leader or follower."
        case .decisions: "Answers to records by outcome."
        case .answers: "Answers to records by kind."
        case .refusals: "Requests and connections refused before the log."
        case .comparisons: "Originals read to compare a record whose id was known."
        case .recordsFetched: "Records read from another node's log, to compare or tell them."
        case .commitTime: "From closing an entry to applying it, on its leader."
        case .creditBatchesSent: "Credit batches sent, repeats included."
        case .moneyImbalance:
            "Minor units by which participants may pay more or less than their limits, deposits, positions and "
                + "reservations allow. Each shard compares its own books only. Not 0 is an alert."

        case .subscriptions: "Subscriptions that stand, each to one shard."
        case .notifications: "Payments told to subscribers, once for each."
        case .expiredFrames: "Frames that tell a subscriber that old payments may be missing."

        case .logWrittenBytes: "Bytes written to the data directory."
        case .logSyncs: "fdatasync and fsync calls."
        case .writeTime: "Time of one gather write."
        case .syncTime: "Time of one sync."
        case .logThreadBusy: "Time the log thread worked."
        case .readThreadBusy: "Time the read thread worked."
        case .unsyncedBytes: "Bytes handed to the log and not yet durable."
        case .freeBytes: "Free space of the data directory."

        case .checkpoints: "Checkpoints begun."
        case .snapshotsSent: "Snapshots sent to other nodes."
        case .snapshotsInstalled: "Snapshots that took the place of a state here."
        case .damagedRecords: "Log records or checkpoints found damaged."
        case .statesLost: "Replicas that started without a whole checkpoint and fetched a snapshot."
        case .repairsAsked: "Times a peer was asked for damaged entries."
        case .repairedEntries: "Damaged entries written again from a peer."
        case .backfillsAsked: "Times a peer was asked for old entries."
        case .backfilledEntries: "Old entries fetched from a peer after a snapshot."
        case .stateHashMismatches: "Checkpoints whose state differed from another node's; each is an alert."

        case .openWindow: "The open settlement window."
        case .settledWindow: "The settlement window that was settled last; 0 = none."

        case .electionsWon: "Times a replica of this node became leader."
        case .failoverTime:
            "How long shards stood still when this node became their leader: from the last message of the leader "
                + "before, until this node was ready."
        case .shardLeader: "1 where this node leads the shard."
        case .shardTerm: "Raft term."
        case .shardCommittedIndex: "Commit index."
        case .shardAppliedIndex: "Applied index."
        case .shardQueue: "Records taken and not yet applied."
        case .shardFollowerLag: "Entries that the slowest follower lacks."
        case .shardUnconfirmedBatches: "Closed credit batches without a confirmation."
        case .shardHaltedStreams: "Credit streams that halted; each is an alert."
        case .shardClosedWindow: "The last settlement window that the shard has closed; 0 = none."
        case .shardAwaitedShards: "Shards whose credits are missing, so that the next window cannot close."
        case .shardMissingEntries: "Entries of retained days that this node's log lacks: being backfilled."
        case .shardDamagedEntries: "Entries of this node's log that cannot be read back: being repaired."
        case .shardNotVoting: "1 where this replica does not count; /healthz says why."
        case .shardBlocked: "1 for each reason why money cannot move. Only leaders have it; /status says more."
        case .shardLedgerAhead: "How far ledger time is ahead of the leader's clock, after clocks went back."
        case .shardTableFill: "How full each bounded table of the ledger is. From 1 on, it refuses more."
        case .shardCreditsInFlight: "Minor units in open and unconfirmed credit batches."
        }
    }
}
