/// Every limit of the system. `check` tests once, when a process starts, that the limits fit together.
public enum Limits {
    // Records and frames
    /// Records in one request, and in one log entry.
    public static let maximumRecords = 8_192
    /// Bytes of an entry's payload: header, records, sections and facts.
    public static let maximumEntryBytes = 1 << 20 + 384 << 10
    /// Bytes of all sections (credits, confirmations, directory changes) of an entry.
    public static let maximumSectionBytes = 128 << 10
    /// Bytes of one frame, including its header.
    public static let maximumFrameBytes = maximumEntryBytes + 64 << 10
    /// Bytes of the revocation lists that a node hands out, in PEM: about 19,000 certificates.
    public static let maximumRevocationBytes = 1 << 20
    /// When one connection has this many bytes of undecided requests, the node stops reading from it.
    public static let connectionWindowBytes = 8 << 20
    /// Undecided requests of one connection.
    public static let connectionWindowRequests = 65_536
    /// Bytes that all clients of a node together may keep in its memory: requests that have only partly arrived, bytes
    /// that wait to be processed, and unread replies.
    public static let clientMemoryBytes = 256 << 20
    /// Bytes of cluster descriptions and directory pages that one connection gets in one loop iteration. Such replies
    /// are large, and their requests small. Further requests get `overloaded`. Look-ups of one directory item are
    /// refused only after `maximumFrameBytes` more.
    public static let largeReplyBytes = 64 << 10
    /// A client's frame must arrive completely within this time.
    public static let frameTime = MonotonicTime.Span.seconds(30)
    /// Connections that only operators may use on a node.
    public static let operatorConnections = 16
    /// Ids that a node looks up for queries at the same time. A query for a position counts as one id. Operators always
    /// have room for `maximumRecords` ids, also beyond this limit.
    ///
    /// Of this limit, `waitingDuplicates` and `shardQueueRecords`, no participant gets more than stays free, so one
    /// alone gets half. Further requests get `overloaded`.
    public static let maximumReads = 65_536
    /// Reads of earlier payments that a node has under way at the same time, for queries and duplicate checks.
    /// Requests that wait for the same entry count as one read, if the table of its segment is in memory.
    public static let originalReads = 16
    /// Possible duplicates that wait on a node to be compared with their originals. A participant that has used its
    /// share gets `overloaded` for all further payments.
    public static let waitingDuplicates = 65_536
    /// Undecided records of a shard.
    public static let shardQueueRecords = 524_288

    // Authorisations
    /// Longest authorisation timeout, in units of 100 ms: ten minutes.
    public static let longestTimeout: UInt16 = 6_000
    /// Payments of one shard that are reserved at the same time. All of them are in each checkpoint, which a replica
    /// encodes in one loop iteration.
    public static let reservations = 1 << 18
    /// In microseconds. An offline authoriser gets one authorisation request in this time, as a probe.
    public static let offlineProbeInterval: UInt64 = 1_000_000
    /// How often a leader looks for reservations that have timed out.
    public static let expiryInterval = MonotonicTime.Span.milliseconds(250)

    // Subscriptions
    /// Subscriptions of one connection. Each is for one shard.
    public static let connectionSubscriptions = 512
    /// Subscriptions of one account to one shard on one node that are for the same participant or certificate.
    public static let listenerSubscriptions = 16
    /// While this many bytes wait for a connection, its subscriptions get nothing. They continue from their cursors
    /// later. Reading the log again is expensive, so the lines of one full entry (1.3 MB) must not fill the window.
    public static let feedWindowBytes = 4 << 20
    /// A node reads this many bytes of old entries for subscribers at a time, and the extra records of `feedRecords`.
    /// A single entry may be larger.
    public static let feedReadBytes = 256 << 10
    /// Old records that a node looks at for subscribers in a tick. It adds twice as many as it has applied meanwhile,
    /// up to `feedExtraRecords`, so that a subscriber gains on the load.
    public static let feedRecords = maximumRecords
    /// Replaces `feedRecords` on a busy node, for subscribers that miss more than `feedShortGap` records. It takes 0.2
    /// ms.
    public static let feedBusyRecords = 512
    public static let feedShortGap: UInt64 = 262_144
    /// An overloaded node applies several full entries during one read for its subscribers. With a lower limit, they
    /// fall further behind, and so banks get their authorisation requests later.
    public static let feedExtraRecords = 8 * maximumRecords

    // Cluster
    public static let maximumNodes = 64
    public static let maximumShards = 256
    public static let maximumReplicas = 7
    /// Voters and learners of a shard. While a replica moves, the shard has one member more.
    public static let maximumMembers = maximumReplicas + 1
    /// The ids that a cluster may have had in its life. The map keeps the last incarnation of each.
    public static let maximumNodeIDs = 4_096
    /// How often a node reports its replicas to its peers, and a leader compares its members with the map.
    public static let reportInterval = MonotonicTime.Span.milliseconds(250)
    /// How long a message may take from one city to another, in milliseconds, if the topology file sets it. With more,
    /// votes would come back after the next election has begun.
    public static let cityDistance: ClosedRange<UInt32> = 1...100
    public static let maximumParticipants = 100_000
    public static let maximumPermissions = 200_000
    /// Accounts that are blocked at the same time. All of them are in each checkpoint of every shard, with 13 bytes.
    public static let maximumBlocks = 100_000
    /// Merchants in the directory. All of them are in each checkpoint of the directory, with up to 165 bytes.
    public static let maximumMerchants = 100_000
    /// The merchants that one acquirer may add itself. Those that the operator adds under other numbers do not count.
    public static let ownMerchants: UInt64 = 1_000
    /// How often in a second an acquirer may change a merchant, together with its indirect participants.
    public static let merchantChanges = 20
    /// Bytes of a merchant's name and of its city, in UTF-8.
    public static let merchantName = 60
    public static let merchantCity = 30
    /// Bytes of a merchant's name and of its city in ASCII, as fields 59 and 60 of a QR code have them.
    public static let merchantLatinName = 25
    public static let merchantLatinCity = 15
    /// Unicode scalars of a participant's name.
    public static let profileName = 140
    /// Bytes of a bank's repair address.
    public static let repairURL = 200
    /// How many BICs, member ids and code prefixes a participant may have in its lifetime. The directory keeps all.
    public static let profileIdentifiers = 16
    /// Accounts on one node. Every shard has an account of every participant, so this limits participants × shards of a
    /// node. An account takes about 210 bytes, so all accounts of a node take up to 1.4 GB.
    public static let maximumAccounts = 6_400_000

    // Windows
    /// The open window and those that wait for their settlement. With so many, no further cut-off is possible.
    public static let unsettledWindows = 56
    /// The higher limit of unsettled windows after a loss, whose settlement needs cut-offs of its own.
    public static let windowsAfterLoss = 64
    /// Each shard keeps the reports of so many closed windows.
    public static let keptReports = 128

    // Money
    /// Largest amount of one payment, in minor units: 10 billion units of a currency with two decimals.
    public static let maximumAmount: UInt64 = 1_000_000_000_000
    /// Largest net debit cap of one participant, in minor units.
    public static let maximumNetDebitCap: UInt64 = 1 << 60

    // Raft. Slow links and disks make its timeouts longer (RaftReplica+Pace.swift)
    public static let heartbeatInterval = MonotonicTime.Span.milliseconds(50)
    /// Each election timeout is a random time between these two.
    public static let electionTimeoutMinimum = MonotonicTime.Span.milliseconds(300)
    public static let electionTimeoutMaximum = MonotonicTime.Span.milliseconds(600)
    /// If a leader's node is silent for this long, its followers suspect it. They wait longer for a node that was often
    /// silent lately (see `PeerSilence`).
    public static let minimumTimeout = MonotonicTime.Span.milliseconds(150)
    /// When the connection to a leader breaks, the next voter requests pre-votes at once. Each of the others waits for
    /// this time, and then for a random time up to this.
    public static let disconnectElectionDelayMaximum = MonotonicTime.Span.milliseconds(15)
    /// The entries in one message to a follower.
    public static let maximumAppendEntries = 64
    /// Messages with entries that one follower has not acknowledged yet. One read from disk may come on top. A slow
    /// follower gets fuller messages, so it keeps up with a leader that commits without it.
    public static let maximumInflightAppends = 64
    /// The bytes in those messages: as many as a leader can have uncommitted. On a follower with a slow disk, the votes
    /// of all shards wait behind them.
    public static let maximumInflightBytes = 3 * maximumEntryBytes
    /// Bytes of recent entries that a replica keeps in memory for its followers.
    public static let entryCacheBytes = 32 << 20
    /// A leader closes no further entry while this many of its entries are uncommitted. With an entry in every tick,
    /// they last for the longest round trip of `cityDistance`.
    public static let maximumUncommittedEntries = 64
    /// Changes and window operations that wait for the directory's log.
    public static let directoryCommands = 16
    /// The time between two ticks of a node. An idle node ticks less often.
    public static let tickInterval = MonotonicTime.Span.milliseconds(4)
    public static let idleTickInterval = MonotonicTime.Span.milliseconds(25)
    /// A round of a loaded node ends at once with `roundRecords`, and otherwise at the next tick. A wait that gathers
    /// `tickRecords` was useful (see `Batching`).
    public static let roundRecords: UInt64 = 512
    public static let tickRecords: UInt64 = 32
    /// How long a replica must have been free of trouble, and a leader in office, before a shard returns to its
    /// preferred leader.
    public static let probation = MonotonicTime.Span.seconds(10)
    public static let leadershipTransferTimeout = MonotonicTime.Span.milliseconds(300)
    /// Transfers and elections expect a disk's next sync to be as slow as its latest ones, but at most this slow.
    public static let longestExpectedSync = MonotonicTime.Span.seconds(4)
    /// A leader that waits this long for a disk gives way to a faster quorum. Busy disks take a few hundred
    /// milliseconds now and then.
    public static let slowSync = MonotonicTime.Span.milliseconds(500)
    /// In microseconds. A leader whose clock is further than this from the median of its voters' clocks sets no ledger
    /// time and hands over its leadership.
    public static let clockTolerance: UInt64 = 500_000
    /// In microseconds: ten minutes. A node ignores a larger jump of the wall clock against the monotonic clock.
    public static let largestClockCorrection: UInt64 = 600_000_000
    /// In microseconds: ten minutes. If a node starts with a clock that is further ahead of a log, it writes nothing to
    /// this log until an operator has confirmed the date. The disk may be an old image, or the clock may be wrong.
    public static let longestSilence: UInt64 = 600_000_000
    /// In microseconds: two days. It takes the place of `longestSilence` while another part of the cluster works.
    public static let longestOutage: UInt64 = 2 * 86_400_000_000
    /// In microseconds: two minutes. An idle leader writes an empty entry this often, so that only an outage makes a
    /// log old.
    public static let idleEntryInterval: UInt64 = 120_000_000
    /// In microseconds: the same for release 0.1.0.
    public static let firstReleaseIdleEntryInterval: UInt64 = 3_600_000_000
    /// A node closes a link, and dials again, after this silence. A live peer sends node heartbeats.
    public static let linkSilence = MonotonicTime.Span.seconds(1)
    /// How long a node waits for the first reply on a new link. A longer link counts as cut.
    public static let longestRoundTrip = MonotonicTime.Span.seconds(10)

    // Log
    /// A start reads the whole active segment, so this size bounds the time of a restart.
    public static let segmentBytes = 64 << 20
    public static let batchAlignment = 4_096
    /// Log bytes that are written and not synced yet, over all shards of a node.
    public static let maximumUnsyncedBytes = 64 << 20
    /// Bytes of entries that a shard applies between two checkpoints.
    public static let checkpointIntervalBytes = 128 << 20
    /// Bytes of old entries, sorted runs and snapshots that a busy node copies from its peers in a second. An idle node
    /// copies four times as many, and one whose log syncs are slow half as many.
    public static let copyBytesPerSecond: UInt64 = 50 << 20
    /// A node is busy when it applies more records a second than this.
    public static let busyRecords: UInt64 = 5_000
    /// A node with fewer free bytes than this on its disk accepts no new work.
    public static let diskReserveBytes = 1 << 30

    // Sorted runs (docs/internals/storage.md#the-index)
    /// Ordinals in a memtable, and in a sorted run of the lowest level.
    public static let runRecords = 1 << 18
    /// So many sorted runs merge into one of the next level. The runs of the top level have 2²⁷ ordinals, and never
    /// merge.
    public static let runFanIn = 8
    public static let runLevels = 4
    /// Bits for each key in the Bloom filter of a sorted run. About one in 4,000 absent keys then needs a read.
    public static let filterBits = 20
    /// Cells of ceilings for each open day.
    public static let ceilings = 8_192
    /// A leader raises the horizon this long after its sorted run is durable. By then its followers have theirs too.
    public static let horizonDelay = MonotonicTime.Span.seconds(1)
    /// With so many sorted runs of one level that wait to be merged, a leader takes no new payments.
    public static let runBacklog = 64
    /// A memtable that waits for the disk counts as so many sorted runs. It takes about 15 MB, and 4 MB of every
    /// checkpoint.
    public static let memtableWeight = 8
    /// Pages of sorted runs that a node reads at the same time.
    public static let pageReads = 64
    /// A node reads all its entries, checkpoints and sorted runs once in this time, to find damage.
    public static let scrubPeriod = MonotonicTime.Span.seconds(7 * 86_400)

    // Credits and business days
    /// A shard closes its credit batches at most this often. Their number grows with the square of the shards.
    public static let flushInterval = MonotonicTime.Span.milliseconds(20)
    /// When a shard has logged nothing for this long, it logs waiting confirmations in an entry of their own.
    public static let confirmationInterval = MonotonicTime.Span.milliseconds(50)
    public static let maximumUnconfirmedBatches = 8
    public static let creditResendInterval = MonotonicTime.Span.milliseconds(200)
    public static let maximumOpenDays = 3
    /// How many closed business days a cluster may keep. With none, the sender of a day's last payment could not learn
    /// the outcome after the day has closed.
    public static let retainedDays = 1...30
    public static let usualRetainedDays = 2

    /// Stops the process if two limits contradict each other. Call it once, at start.
    public static func check() {
        precondition(MemoryLayout<Instruction>.size == Instruction.size && MemoryLayout<Instruction>.stride == 128)
        precondition(MemoryLayout<Decision>.size == Decision.size && MemoryLayout<Decision>.stride == 32)
        precondition(UInt16(1).littleEndian == 1, "records are little endian in memory; this machine is not")
        precondition(maximumRecords * (Instruction.size + 24) + maximumSectionBytes < maximumEntryBytes)
        precondition(maximumEntryBytes < maximumFrameBytes && maximumFrameBytes < segmentBytes / 16)
        precondition(maximumInflightBytes >= maximumEntryBytes && entryCacheBytes >= maximumInflightBytes)
        // Beside one participant that takes all it can, another one has room for the largest request.
        precondition(min(maximumReads, shardQueueRecords) >= 4 * maximumRecords)
        precondition(connectionSubscriptions >= maximumShards)
        // A generated cluster has 3,000 participants. They fit even if one node has every shard.
        precondition(maximumAccounts >= maximumShards * 3_000)
        // A confirmation must arrive before its batch is sent again.
        precondition(confirmationInterval * 2 <= creditResendInterval)
        precondition(
            tickInterval * UInt64(maximumUncommittedEntries) > .milliseconds(2) * UInt64(cityDistance.upperBound))
        precondition(maximumUncommittedEntries <= maximumInflightAppends)
        precondition(heartbeatInterval * 4 <= electionTimeoutMinimum)
        precondition(electionTimeoutMinimum < electionTimeoutMaximum)
        precondition(heartbeatInterval * 2 < minimumTimeout && minimumTimeout < electionTimeoutMinimum)
        // A slow node must lose an election before its connections are closed.
        precondition(linkSilence > electionTimeoutMaximum)
        precondition(segmentBytes % batchAlignment == 0 && maximumUnsyncedBytes > maximumEntryBytes)
        // A position is the sum of at most 2^48 payments in each direction. This bound keeps the sum within 96 bits.
        precondition(maximumAmount < 1 << 40)
    }
}
