import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore

/// The properties of a world. They come from its seed or from the caller.
package struct WorldParameters: Sendable {
    package var seed: UInt64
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
    /// Whether some nodes may stay dead for good when the other faults have ended.
    package var mayLoseNodes = true
    /// City and data centre of each machine. Without them the nodes take turns in three cities.
    package var sites: [(city: String, dataCentre: String)] = []

    // Time, in microseconds
    var tick: UInt64 = 4_000
    var iteration: UInt64 = 100
    package var latency: UInt64 = 300
    var jitter: UInt64 = 300
    var syncLatency: UInt64 = 500
    /// The wall clock at the start, in minutes after midnight in the calendar's time zone.
    var startMinute: UInt64 = 12 * 60

    // Log and ledger
    var segmentBytes = 1 << 20
    var checkpointBytes = 256 << 10
    package var snapshotChunk = 64 << 10
    var checkpointLagSegments: UInt64 = 4
    var fingerprintMask = UInt64.max
    var retainedClosedDays = 2
    var products = ProductLimits()
    var runRecords = 256
    var ceilings = 64
    var runOptions = RunStore.Options()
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
    /// Whether half of the look-ups are fetches, and the hostile participant fetches the payments of others.
    package var hasFetches = false
    /// Whether wallets race for the bills of a merchant.
    package var hasBills = false
    /// Whether payments name accounts, and operators block some of them and lift the blocks again.
    package var hasBlocks = false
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
    /// Whether participants have a net debit cap of 0, so that they pay only what they have prefunded.
    package var isPrefunded = false
    /// Whether some participants have euros. All others have yuan.
    package var hasTwoCurrencies = false

    /// The kinds of faults in this world, and the number of faults.
    package var faultKinds = FaultKind.allCases.filter { !(FaultKind.growth + FaultKind.losses).contains($0) }
    package var faults = 12
    /// The number of further faults, of the kinds in `FaultKind.growth`.
    var growthFaults = 0
    /// The number of further faults that end with a recovery.
    var losses = 0
    /// Whether `suanpan backup` runs. Most recoveries then use it.
    package var hasBackup = false
    /// The number of further faults `days`, one in each of the first seconds.
    var earlyDays = 0
    /// Whether `cluster init` and its nodes crash while the cluster is founded.
    package var interruptsFounding = false
    /// What the operators set after the founding; `nil` = the usual ten minutes.
    package var deadAfterSeconds: UInt32?
    /// The faults of a scenario, in any order. `nil` = the seed draws them.
    package var scenario: [PlannedFault]?
    /// Percentage of participants whose net debit caps are so small that payments reach them.
    var poorParticipants: UInt64 = 20

    /// The standard world: three nodes and four shards.
    package init(seed: UInt64) {
        self.seed = seed
        runOptions.scrubPeriod = .seconds(20)
    }

    /// Draws all properties from the seed: sizes, speeds and the kinds of faults (swarm testing: Groce et al., ISSTA
    /// 2012).
    package static func drawn(seed: UInt64) -> WorldParameters {
        var random = SeededRandom(seed: seed ^ 0x5EED_0FA1_7000_0001)
        var it = WorldParameters(seed: seed)
        it.nodes = random.pick([1, 3, 3, 3, 3, 4, 5, 5, 6, 7, 9])
        it.replicas = random.pick([1, 3, 3, 3, 3, 5].filter { $0 <= it.nodes })
        // The cost of a world grows with its replicas. So large clusters get few shards or little work.
        let shardCounts: [Int] = it.nodes <= 5 ? [1, 2, 2, 3, 4, 4, 6] : [1, 2, 4, 8, 16]
        it.shards = random.pick(shardCounts)
        it.clients = Int(1 + random.below(4))
        it.participants = Int(8 + random.below(60))
        let rates: [Int] = it.nodes * it.shards > 24 ? [5, 10, 25] : [5, 20, 50, 100, 250]
        it.rate = random.pick(rates)
        it.tick = random.pick([4_000, 5_000, 7_000, 10_000])
        it.iteration = random.pick([20, 100, 100, 500])
        it.latency = random.pick([100, 300, 300, 1_000, 5_000])
        it.jitter = random.pick([50, 300, 1_000, 5_000])
        it.syncLatency = random.pick([100, 500, 500, 2_000, 5_000])
        // Noon, shortly before a day opens, or shortly before a day closes.
        it.startMinute = random.pick([720, 720, 1_379, 119])
        it.segmentBytes = random.pick([256, 512, 1_024]) << 10
        it.checkpointBytes = random.pick([16, 64, 256, 1_024]) << 10
        it.snapshotChunk = random.pick([700, 4_096, 65_536])
        it.checkpointLagSegments = random.pick([1, 4])
        it.fingerprintMask = random.below(8) == 0 ? (1 << 12) - 1 : .max
        it.retainedClosedDays = random.pick([0, 1, 2])
        // These are drawn further down, so that older seeds keep their worlds.
        let later: [FaultKind] =
            [.slowReader, .clocksBack, .clocksWrongAtStart, .slowReads, .runDamage] + FaultKind.growth
            + FaultKind.losses
        it.faultKinds = FaultKind.allCases.filter { !later.contains($0) && random.below(5) < 2 }
        it.faults = Int(random.below(30))
        it.isBeyondBudget = random.below(10) == 0
        it.poorParticipants = random.pick([0, 20, 60])
        if random.below(5) < 2 { it.faultKinds.append(.slowReader) }
        it.entryRecords = random.pick([Limits.maximumRecords, Limits.maximumRecords, 16, 5])
        it.hasSubscriber = random.below(3) > 0
        it.banks = random.pick([1, 1, 1, 2])
        it.hasSettlement = random.below(8) > 0
        // A cut-off costs each shard a message to every other one.
        let isLarge = it.nodes * it.shards > 24
        it.schedule = random.pick(isLarge ? [0, 5, 10] : [0, 0, 1, 3])
        it.cutOffPace = random.pick(isLarge ? [20, 50] : [1, 5, 20])
        // With fingerprints of 12 bits, a day may have no free id left for a deposit.
        it.isPrefunded = random.below(3) == 0 && it.hasSettlement && it.fingerprintMask == .max
        it.products = ProductLimits(&random)
        it.hasTwoCurrencies = random.oneIn(5)
        if random.oneIn(4), it.shards > 1 { it.drawLosses() }
        it.hasHostile = random.oneIn(2)
        it.hasProfiles = random.oneIn(3)
        it.hasFetches = random.oneIn(2)
        // The seeds that find the other known bugs are not among these, so they keep their worlds.
        it.hasBills = [4, 7].contains(seed % 8)
        it.hasBlocks = [0, 4].contains(seed % 7)
        var clockRandom = SeededRandom(seed: seed ^ 0xC10C_BAC4)
        if clockRandom.oneIn(3) { it.faultKinds.append(.clocksBack) }
        if clockRandom.oneIn(6) { it.faultKinds.append(.clocksWrongAtStart) }
        it.drawRuns()
        it.drawGrowth()
        return it
    }

    /// About a third of the worlds grow and shrink. Moves take time, so these are the smaller ones.
    private mutating func drawGrowth() {
        var random = SeededRandom(seed: seed ^ 0x6207_0047)
        interruptsFounding = random.oneIn(4)
        guard random.below(5) < 2, nodes <= 7, shards <= 6 else { return }
        spares = min(Int(random.within(1...3)), 9 - nodes)
        growthFaults = Int(random.within(2...9))
        faultKinds += [.addNode, .decommission] + FaultKind.growth.dropFirst(2).filter { _ in random.below(5) < 3 }
        if !faultKinds.contains(.days), random.oneIn(3) { faultKinds.append(.days) }
        // Then every longer fault moves replicas.
        if random.oneIn(2) { deadAfterSeconds = UInt32(random.within(1...4)) }
        // In one city every node can take every replica.
        if random.oneIn(2) { sites = (1...machines).map { (city: "city-0", dataCentre: "dc-\($0 % 6)") } }
        // Only after its leader has compacted the log does a new replica need a snapshot, old entries and runs.
        guard random.oneIn(4) else { return }
        (earlyDays, retainedClosedDays, hasSettlement, schedule) = (5, min(retainedClosedDays, 1), true, 1)
        (segmentBytes, checkpointBytes, checkpointLagSegments) = (256 << 10, 16 << 10, 1)
    }

    private mutating func drawLosses() {
        var random = SeededRandom(seed: seed ^ 0x1055_0049)
        losses = Int(random.within(1...4))
        faultKinds += [.interruptedRecovery, .secondOperator].filter { _ in random.oneIn(2) }
        hasBackup = random.oneIn(2)
    }

    var machines: Int { nodes + spares }

    private mutating func drawRuns() {
        var random = SeededRandom(seed: seed ^ 0x2055_0F1D)
        // Each run costs every replica two files. So a busy shard gets larger ones.
        let recordsPerSecond = rate / shards
        runRecords = random.pick([4, 8, 16, 32, 64].filter { $0 * 2 >= min(recordsPerSecond, 128) })
        runOptions.fanIn = random.pick([2, 3, 4, 8])
        runOptions.levels = [2: 7, 3: 5, 4: 4][runOptions.fanIn] ?? 3
        runOptions.filterBits = random.pick([1, 4, 20])
        // One request can fill many of these memtables.
        runOptions.memtableWeight = 1
        // An id above its ceiling is not compared with the runs, so its collisions there would go unnoticed.
        ceilings = fingerprintMask == .max ? random.pick([1, 4, 64]) : 0
        horizonDelay = .milliseconds(random.pick([0, 0, 100, 1_000]))
        sequences = random.pick(Sequences.allCases)
        faultKinds += [.slowReads, .runDamage].filter { _ in random.below(5) < 2 }
    }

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
        // So reads search the tables of old segments on disk.
        if seed % 2 == 1 { (options.searchedRows, options.recentTables, options.loadedTables) = (4, 1, 1) }
        return options
    }

    var ledgerOptions: LedgerOptions {
        var options = LedgerOptions(
            retainedClosedDays: retainedClosedDays, checkpointIntervalBytes: checkpointBytes,
            fingerprintMask: fingerprintMask, products: products)
        (options.runRecords, options.ceilings) = (runRecords, ceilings)
        return options
    }

    /// All properties in one line.
    package var summary: String {
        let kinds = faultKinds.map { "\($0)" }.joined(separator: " ")
        var parts = ["nodes \(nodes)", "shards \(shards)", "replicas \(replicas)", "participants \(participants)"]
        parts += ["clients \(clients)", "\(rate) requests/s", "\(seconds) s", "tick \(tick) µs"]
        parts += ["latency \(latency)+\(jitter) µs", "sync \(syncLatency) µs", "segments \(segmentBytes >> 10) KiB"]
        parts += ["checkpoints \(checkpointBytes >> 10) KiB", "faults \(faults) of [\(kinds)]"]
        parts += ["runs of \(runRecords), merged by \(runOptions.fanIn)", "\(sequences) sequences"]
        if spares > 0 { parts.append("\(spares) spare machines, \(growthFaults) faults of growth") }
        if let deadAfterSeconds { parts.append("dead after \(deadAfterSeconds) s") }
        if earlyDays > 0 { parts.append("early days") }
        if interruptsFounding { parts.append("an interrupted founding") }
        if entryRecords < Limits.maximumRecords { parts.append("\(entryRecords) records an entry") }
        if fingerprintMask != .max { parts.append("fingerprints of 12 bits") }
        if hasSubscriber { parts.append("a subscriber") }
        if banks > 0 { parts.append(banks == 1 ? "a bank" : "\(banks) banks") }
        if hasHostile { parts.append("a hostile participant") }
        if hasSettlement { parts.append(schedule > 0 ? "cut-offs every \(schedule) s" : "cut-offs by hand") }
        if hasProfiles { parts.append("profiles") }
        if hasFetches { parts.append("fetches") }
        if hasBills { parts.append("bills") }
        if hasBlocks { parts.append("blocks") }
        if isPrefunded { parts.append("prefunded") }
        if hasTwoCurrencies { parts.append("two currencies") }
        if losses > 0 { parts.append("\(losses) losses") }
        if hasBackup { parts.append("a backup") }
        if isBeyondBudget { parts.append("beyond the budget") }
        return parts.joined(separator: ", ")
    }
}

extension SeededRandom {
    mutating func pick<T>(_ list: [T]) -> T { list[Int(below(UInt64(list.count)))] }
    /// True once in `n` times, on average.
    mutating func oneIn(_ n: UInt64) -> Bool { below(n) == 0 }
    mutating func within(_ range: ClosedRange<UInt64>) -> UInt64 {
        range.lowerBound + below(range.upperBound - range.lowerBound + 1)
    }
}
