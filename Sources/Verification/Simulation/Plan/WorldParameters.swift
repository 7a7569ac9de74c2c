import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// The properties of a world. They come from its seed or from the caller.
package struct WorldParameters: Sendable {
    package var seed: UInt64
    /// What the other properties were drawn for; `nil` = the caller has set them.
    var profile: WorldProfile?
    package var nodes = 3
    /// Machines that operators may add to the cluster. Their ids follow those of the first nodes.
    package var spares = 0
    package var shards = 4
    package var replicas = 3
    package var participants = 40
    package var clients = 2
    /// Requests of all clients together in a simulated second. 76 of 100 are new payments.
    package var rate = 200
    /// Length of the phase with faults, in simulated seconds. The liveness phase follows it.
    package var seconds = 60
    /// Whether damage and wipes may hit a quorum. Then the cluster may stop, but must never be wrong.
    package var isBeyondBudget = false
    /// Whether banks always respond at once, and whether payers send several records in one request.
    var hasPromptBanks = false
    var sendsBatches = false
    var shardQueueRecords = Limits.shardQueueRecords
    /// Whether some nodes may stay dead when the other faults have ended.
    package var mayLoseNodes = true
    /// City and data centre of each machine. Without them the nodes take turns in three cities.
    package var sites: [(city: String, dataCentre: String)] = []
    /// `TopologyNode.machine` of each node. It decides where replicas may be; drawn faults still hit single nodes.
    package var machineNames: [String?] = []

    // Time, in microseconds
    var tick: UInt64 = 4_000
    var iteration: UInt64 = 100
    package var latency: UInt64 = 300
    var jitter: UInt64 = 300
    var syncLatency: UInt64 = 500
    /// The wall clock at the start, in seconds after midnight in the calendar's time zone.
    var startSecond: UInt64 = 12 * 3_600

    // Log and ledger
    var segmentBytes = 1 << 20
    var checkpointBytes = 256 << 10
    package var snapshotChunk = 64 << 10
    var checkpointLagSegments: UInt64 = 4
    /// Whether so few tables of old segments stay in memory that reads search them on disk.
    var searchesTablesOnDisk = false
    var fingerprintMask = UInt64.max
    var retainedClosedDays = 2
    var products = ProductLimits()
    var runRecords = 256
    var ceilings = 64
    var runOptions = SortedRunStore.Options()
    var horizonDelay = Limits.horizonDelay
    /// How payers number their payments. Only ascending sequences stay above their ceilings.
    var sequences = Sequences.ascending

    enum Sequences: CaseIterable { case ascending, shuffled, random }

    /// With a small number, entries have to wait for the pipeline, and shards can be overloaded.
    var entryRecords = Limits.maximumRecords
    /// Whether somebody subscribes to the payments.
    package var hasSubscriber = false
    /// Number of simulated banks. Without them, no payment needs authorisation.
    package var banks = 0
    /// Whether a participant tries to freeze the money of banks, and to learn the outcomes of others.
    package var hasHostile = false
    /// Whether operators change profiles, and try to move BICs and member ids between participants.
    package var hasProfiles = false
    /// Whether two operators edit the same rows of the directory, and read it from deposed leaders too.
    package var hasEditors = false
    /// Whether half of the look-ups are fetches, and the hostile participant fetches the payments of others.
    package var hasFetches = false
    /// Whether wallets race for the bills of a merchant.
    package var hasBills = false
    /// Whether payments name accounts, and operators block some of them and lift the blocks again.
    package var hasBlocks = false
    /// Operators change a participant or a permission about every `changePace` × 0.2 s.
    var changePace: UInt64 = 10
    /// While this many bytes wait for a subscriber, it gets nothing more.
    var feedWindow = 4_096
    /// Number of old records that a node looks at for subscribers in a tick.
    var feedRecords = 16

    // Windows
    /// Whether windows are cut off and settled, and participants deposit and withdraw money.
    package var hasSettlement = false
    /// Seconds between two cut-offs; 0 = operators cut off by hand, about every `cutOffPace` × 0.2 s.
    package var schedule: UInt32 = 0
    var cutOffPace: UInt64 = 10
    /// A participant deposits or withdraws about every `cashPace` × 10 ms.
    var cashPace: UInt64 = 20
    /// Whether participants have a net debit cap of 0, so that they pay only what they have prefunded.
    package var isPrefunded = false
    /// Whether some participants have euros. All others have yuan.
    package var hasTwoCurrencies = false

    // Faults
    var faultGroups = [FaultGroup(name: "common", count: 12, kinds: FaultKind.common)]
    /// The faults that stay while the world judges liveness, and the restarts among them.
    var lastingFaults = 0
    var lastingRestarts = 0
    /// What may happen during a disaster recovery.
    var recoveryFaults: [FaultKind] = []
    /// Whether `suanpan backup` runs. Most disaster recoveries then use it.
    package var hasBackup = false
    /// The number of further faults `days`, one in each of the first seconds.
    var earlyDays = 0
    /// Whether `cluster init` and its nodes crash while the cluster is bootstrapped.
    package var interruptsBootstrap = false
    /// What the operators set after the bootstrap; `nil` = the usual ten minutes.
    package var deadAfterSeconds: UInt32?
    /// The faults that a test has chosen, in any order. `nil` = the seed draws them.
    package var scenario: [PlannedFault]?
    /// Runs at the start of the phase with faults.
    var script: WorldScript?
    /// Percentage of participants whose net debit caps are so small that payments reach them.
    var poorParticipants: UInt64 = 20

    /// The standard world: three nodes and four shards.
    package init(seed: UInt64) {
        self.seed = seed
    }

    var draws: NamedDraws { NamedDraws(seed: seed) }
    var machines: Int { nodes + spares }

    /// With two currencies, participants 7, 8, 11, 12, 15, 16 and so on have euros.
    func currency(of participant: ParticipantID) -> UInt16 {
        let number = participant.direct.rawValue
        return hasTwoCurrencies && number > 6 && (number + 1) & 2 == 0 ? 978 : 156
    }

    /// A participant that pays with the money of participant 3.
    var indirect: ParticipantID { ParticipantID(1 << 20 | 3) }

    /// In a world with blocks, each participant has the accounts from 1 to this.
    static let accounts: UInt64 = 2

    /// The settlement agent. It makes no payments.
    var agent: ParticipantID { ParticipantID(1_000) }

    /// Number of replicas of a shard that may be damaged, wiped or under repair at the same time.
    var budget: Int { (replicas - 1) / 2 }

    var logOptions: NodeLog.Options {
        var options = NodeLog.Options()
        options.segmentBytes = segmentBytes
        options.batchBytes = segmentBytes / 4
        // The batches of a world are small. Half of the worlds have two in flight all the same, like a busy node.
        options.secondBatchBytes = draws.pick("secondBatchBytes", [0, options.secondBatchBytes])
        if searchesTablesOnDisk {
            options.searchedRows = 4
            options.recentTables = 1
            options.loadedTables = 1
        }
        return options
    }

    var ledgerOptions: LedgerOptions {
        var options = LedgerOptions(
            retainedClosedDays: retainedClosedDays, checkpointIntervalBytes: checkpointBytes,
            fingerprintMask: fingerprintMask, products: products)
        options.runRecords = runRecords
        options.ceilings = ceilings
        // With the usual number of buckets, the few reservations of a world would never share one.
        options.reservationsPerBucket = options.reservations / 8
        return options
    }

    /// All properties in one line.
    package var summary: String {
        var parts = ["nodes \(nodes)", "shards \(shards)", "replicas \(replicas)", "participants \(participants)"]
        parts += ["clients \(clients)", "\(rate) requests/s", "\(seconds) s", "tick \(tick) µs"]
        parts += ["latency \(latency)+\(jitter) µs", "sync \(syncLatency) µs", "segments \(segmentBytes >> 10) KiB"]
        parts += ["checkpoints \(checkpointBytes >> 10) KiB"]
        if let profile { parts.insert("profile \(profile)", at: 0) }
        parts += scenario.map { ["\($0.count) faults"] } ?? faultGroups.map(\.description)
        if lastingFaults > 0 { parts.append("\(lastingFaults) lasting faults") }
        parts += recoveryFaults.map(\.rawValue)
        parts += ["runs of \(runRecords), merged by \(runOptions.fanIn)", "\(sequences) sequences"]
        if spares > 0 { parts.append("\(spares) spare machines") }
        if let deadAfterSeconds { parts.append("dead after \(deadAfterSeconds) s") }
        if earlyDays > 0 { parts.append("early days") }
        if interruptsBootstrap { parts.append("an interrupted bootstrap") }
        if entryRecords < Limits.maximumRecords { parts.append("\(entryRecords) records an entry") }
        if fingerprintMask != .max { parts.append("fingerprints of 12 bits") }
        if hasSubscriber { parts.append("a subscriber") }
        if banks > 0 { parts.append(banks == 1 ? "a bank" : "\(banks) banks") }
        if hasHostile { parts.append("a hostile participant") }
        if hasSettlement { parts.append(schedule > 0 ? "cut-offs every \(schedule) s" : "cut-offs by hand") }
        if hasProfiles { parts.append("profiles of participants") }
        if hasEditors { parts.append("two editors of the directory") }
        if hasFetches { parts.append("fetches") }
        if hasBills { parts.append("bills") }
        if hasBlocks { parts.append("blocks") }
        if isPrefunded { parts.append("prefunded") }
        if hasTwoCurrencies { parts.append("two currencies") }
        if hasBackup { parts.append("a backup") }
        if isBeyondBudget { parts.append("beyond the budget") }
        return parts.joined(separator: ", ")
    }
}
