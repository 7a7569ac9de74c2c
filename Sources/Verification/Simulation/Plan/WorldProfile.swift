import SuanpanClearingModel

/// A family of small worlds in which one part of the system gets dense faults. The faults and features of the other
/// profiles appear too, but less often, so that a sweep still tries their combinations.
package enum WorldProfile: String, CaseIterable, Sendable {
    /// Elections and moves of replicas, under crashes and partitions.
    case consensus
    /// Damaged and emptied disks.
    case damage
    /// Days that pass, compacted logs and wrong clocks.
    case days
    /// Lost majorities, disaster recoveries and backups.
    case losses
    /// Many payments of all products. Only here a shard may have a single replica.
    case ledger
    /// Few and long faults, prompt banks, batches and small queues. Payments must be served while the faults last.
    case service

    /// In a sweep of all profiles, they take turns.
    package init(seed: UInt64) { self = Self.allCases[Int(seed % UInt64(Self.allCases.count))] }

    /// The dense faults. A kind that stands twice is drawn twice as often. Losses are drawn by `drawLosses`.
    fileprivate var faultKinds: [FaultKind] {
        switch self {
        case .consensus: [.hunt, .hunt, .isolate, .split, .oneWay, .powerOff, .pause, .transfer, .wipe, .slowDisk]
        case .damage:
            [
                .damage, .damage, .damage, .runDamage, .runDamage, .lostFile, .lostFile, .emptied, .crashPoint,
                .oldImage, .powerOff, .transfer, .lastWrite, .lastWrite, .tornWrite,
            ]
        case .days: [.days, .clock, .clocksBack, .clocksWrongAtStart, .outage, .kill, .isolate]
        case .losses, .service: []
        case .ledger: [.burst, .slowReads, .slowDisk, .kill, .resetLinks, .tornWrite]
        }
    }
}

extension WorldParameters {
    /// Draws sizes, speeds, features and the kinds of faults (swarm testing: Groce et al., ISSTA 2012).
    ///
    /// - Parameter seconds: how long faults are injected, in place of the drawn time.
    package init(seed: UInt64, profile: WorldProfile, seconds: Int? = nil) {
        self.init(seed: seed)
        self.profile = profile
        drawSize()
        if let seconds { self.seconds = seconds }
        drawTimes()
        drawStorage()
        drawBusiness()
        if chance("hasLastingFaults", 60, [.service: 100, .consensus: 90]) {
            lastingFaults = draws.number("lasting faults", 1...4)
            lastingRestarts = draws.pick("lasting restarts", [0, 0, 1, 2])
        }
        if profile == .service {
            drawService(keepingSeconds: seconds != nil)
            return
        }
        drawFaults(dense: profile.faultKinds)
        if nodes <= 7, shards <= 6, chance("hasGrowth", 20, [.consensus: 60, .days: 50]) { drawGrowth() }
        if shards > 1, chance("hasLosses", 4, [.losses: 100]) { drawLosses() }
        if shards <= 6, chance("hasEarlyDays", 5, [.days: 50]) { compactEarly() }
        if !isLarge, chance("hasSlowLookUps", 0, [.ledger: 40]) { slowDownLookUps() }
        if chance("hasFullPipelines", 0, [.ledger: 25]) { fillPipelines() }
        if chance("hasClockLeaps", 0, [.days: 70]) { addFaults("leap", 6...12, of: [.clocksLeap]) }
    }

    /// True in `usual` percent of the worlds, except in the profiles that have a percentage of their own.
    private func chance(_ name: String, _ usual: Int, _ special: [WorldProfile: Int] = [:]) -> Bool {
        draws.chance(name, percent: profile.flatMap { special[$0] } ?? usual)
    }

    /// The cost of a world grows with its replicas. So large clusters get little work.
    private var isLarge: Bool { nodes * shards > 24 }

    private mutating func drawSize() {
        let isWide = chance("isWide", 6)
        let isSingle = chance("hasOneReplica", 0, [.ledger: 70])
        nodes = draws.pick("nodes", isWide ? [3, 4, 5, 6, 7, 9] : isSingle ? [1, 1, 3] : [3, 3, 3, 3, 4, 5])
        replicas = isSingle ? 1 : nodes >= 5 && chance("hasFiveReplicas", 35) ? 5 : 3
        shards = draws.pick("shards", !isWide ? [1, 2, 2, 3] : nodes <= 5 ? [4, 6] : [1, 2, 4, 8, 16])
        if profile == .losses { shards = max(shards, 2) }
        clients = draws.number("clients", 1...4)
        participants = draws.number("participants", 8...67)
        let isBusy = chance("isBusy", 10, [.ledger: 70, .damage: 30])
        rate = draws.pick("rate", isLarge ? [5, 10, 25] : isBusy ? [100, 250] : [5, 20, 50])
        seconds = chance("isLong", 4) ? 60 : 10
    }

    private mutating func drawTimes() {
        tick = draws.pick("tick", [4_000, 5_000, 7_000, 10_000])
        iteration = draws.pick("iteration", [20, 100, 100, 500])
        latency = draws.pick("latency", [100, 300, 300, 1_000, 5_000])
        jitter = draws.pick("jitter", [50, 300, 1_000, 5_000])
        syncLatency = draws.pick("syncLatency", [100, 500, 500, 2_000, 5_000])
        // Noon, or so that a day opens (23:00) or closes (02:00) in the middle of the faults.
        startSecond = draws.pick("startHour", [12, 12, 23, 2]) * 3_600 - UInt64(seconds / 2)
    }

    private mutating func drawStorage() {
        segmentBytes = draws.pick("segmentBytes", [256, 512, 1_024] + (profile == .damage ? [4_096] : [])) << 10
        checkpointBytes = draws.pick("checkpointBytes", [4, 16, 16, 64, 256, 1_024]) << 10
        snapshotChunk = draws.pick("snapshotChunk", [700, 4_096, 65_536])
        checkpointLagSegments = draws.pick("checkpointLagSegments", [1, 4])
        searchesTablesOnDisk = chance("searchesTablesOnDisk", 50)
        entryRecords = draws.pick("entryRecords", [Limits.maximumRecords, Limits.maximumRecords, 16, 5])
        retainedClosedDays = draws.number("retainedClosedDays", 0...2)
        fingerprintMask = chance("hasShortFingerprints", 12) ? (1 << 12) - 1 : .max
        // Each sorted run costs every replica two files. So a busy shard gets larger ones.
        runRecords = draws.pick("runRecords", [4, 8, 16, 32, 64].filter { $0 * 2 >= min(rate / shards, 128) })
        runOptions.fanIn = draws.pick("fanIn", [2, 3, 4, 8])
        runOptions.levels = [2: 7, 3: 5, 4: 4][runOptions.fanIn] ?? 3
        runOptions.filterBits = draws.pick("filterBits", [1, 4, 20])
        // One request can fill many of these memtables.
        runOptions.memtableWeight = 1
        // An id above its ceiling is not compared with the sorted runs, so its collisions there would go unnoticed.
        ceilings = fingerprintMask == .max ? draws.pick("ceilings", [1, 4, 64]) : 0
        horizonDelay = .milliseconds(draws.pick("horizonDelay", [0, 0, 100, 1_000]))
    }

    private mutating func drawBusiness() {
        sequences = draws.pick("sequences", Sequences.allCases)
        poorParticipants = draws.pick("poorParticipants", [0, 20, 60])
        banks = draws.pick("banks", [1, 1, 1, 2])
        products = ProductLimits(draws)
        hasSubscriber = chance("hasSubscriber", 67)
        hasSettlement = chance("hasSettlement", 88)
        // A cut-off costs each shard a message to every other one.
        schedule = draws.pick("schedule", isLarge ? [0, 5, 10] : [0, 0, 1, 3])
        cutOffPace = draws.pick("cutOffPace", isLarge ? [20, 50] : [1, 5, 20])
        // With fingerprints of 12 bits, a day may have no free id left for a deposit.
        isPrefunded = chance("isPrefunded", 33) && hasSettlement && fingerprintMask == .max
        hasTwoCurrencies = chance("hasTwoCurrencies", 20)
        hasHostile = chance("hasHostile", 30, [.ledger: 75])
        hasProfiles = chance("hasProfiles", 25, [.ledger: 60])
        hasEditors = chance("hasEditors", 25, [.consensus: 75])
        hasFetches = chance("hasFetches", 50, [.ledger: 75])
        hasBills = chance("hasBills", 20, [.ledger: 60])
        hasBlocks = chance("hasBlocks", 20, [.ledger: 60])
        cashPace = chance("hasBusyDepositors", 10, [.losses: 70]) ? 4 : 20
        changePace = chance("hasBusyOperators", 10, [.ledger: 75]) ? 1 : 10
    }

    private mutating func drawFaults(dense: [FaultKind]) {
        faultGroups = []
        addFaults("dense", 6...16, of: draws.subset("dense", of: dense, percent: 70))
        addFaults("common", 0...(3 + seconds / 2), of: draws.subset("common", of: FaultKind.common, percent: 40))
        isBeyondBudget = chance("isBeyondBudget", 7, [.damage: 20])
        // The label seeds the draw, so another one would change what each seed does.
        interruptsBootstrap = chance("interruptsBootstrap", 25)
    }

    private mutating func addFaults(_ name: String, _ count: ClosedRange<Int>, of kinds: [FaultKind]) {
        guard !kinds.isEmpty else { return }
        faultGroups.append(FaultGroup(name: name, count: draws.number("\(name) faults", count), kinds: kinds))
    }

    private mutating func drawService(keepingSeconds: Bool) {
        if !keepingSeconds { seconds = chance("hasFaultsOfMinutes", 8) && !isLarge ? 180 : 25 }
        // So many requests would use up the 4,096 short fingerprints of a shard, and leave none for the liveness phase.
        if rate * seconds / shards > 20_000 { fingerprintMask = .max }
        // The backlog of minutes may become one large entry, and an entry must fit into half a segment.
        if seconds >= 180 { segmentBytes = 4 << 20 }
        hasPromptBanks = true
        sendsBatches = chance("sendsBatches", 60)
        hasHostile = false
        shardQueueRecords = draws.pick("shardQueueRecords", [64, 256, Limits.shardQueueRecords])
        let kinds: [FaultKind] = [
            .diskStall, .diskStall, .slowDisk, .diskFull, .pause, .powerOff, .kill, .isolate, .pair, .oneWay, .slow,
            .slowLinks, .slowLinks,
        ]
        faultGroups = [FaultGroup(name: "long", count: draws.number("long faults", 1...2), kinds: kinds, isLong: true)]
    }

    private mutating func drawGrowth() {
        spares = min(draws.number("spares", 1...3), 9 - nodes)
        let further = FaultKind.growth.filter { $0 != .addNode && $0 != .decommission }
        addFaults("growth", 2...9, of: [.addNode, .decommission] + draws.subset("growth", of: further, percent: 60))
        // If nodes are declared dead this soon, every longer fault moves replicas.
        if chance("declaresDeadSoon", 50) { deadAfterSeconds = UInt32(draws.number("deadAfterSeconds", 1...4)) }
        // In one city every node can take every replica.
        if chance("hasOneCity", 50) { sites = (1...machines).map { (city: "city-0", dataCentre: "dc-\($0 % 6)") } }
        if chance("sharesMachines", 25) {
            let count = replicas + draws.number("more machines", 0...1)
            sites = (1...machines).map { _ in (city: "city-0", dataCentre: "dc-0") }
            machineNames = (1...machines).map { "m\($0 % count)" }
        }
    }

    private mutating func drawLosses() {
        hasBackup = chance("hasBackup", 50)
        let kinds: [FaultKind] = [.lostDisks, .lostDisks, .lostDisks, .newEpoch, .copiedBack, .copiedBack]
        addFaults("loss", 1...4, of: kinds + (hasBackup ? [.lostCities, .lostCities] : []))
        recoveryFaults = draws.subset("recovery", of: [.interruptedRecovery, .secondOperator], percent: 50)
        // A loss and its disaster recovery take several seconds.
        seconds = max(seconds, 15)
    }

    /// Many requests wait for a page, while the others raise the horizon.
    private mutating func slowDownLookUps() {
        rate = max(rate, 100)
        runRecords = 8
        // Every eight records then cost at least four syncs. A slower disk would be overloaded without any fault.
        syncLatency = min(syncLatency, UInt64(500_000 / rate))
        horizonDelay = .milliseconds(0)
        addFaults("look-up", 6...12, of: [.slowReads])
    }

    /// Small entries pile up behind stalled disks.
    private mutating func fillPipelines() {
        entryRecords = 5
        addFaults("pipeline", 3...6, of: [.diskStall])
    }

    /// Only after its leader has compacted the log does a new replica need a snapshot, old entries and sorted runs.
    private mutating func compactEarly() {
        earlyDays = 5
        for group in faultGroups.indices where faultGroups[group].name == "growth" { faultGroups[group].isLate = true }
        retainedClosedDays = min(retainedClosedDays, 1)
        hasSettlement = true
        schedule = 1
        segmentBytes = 256 << 10
        checkpointBytes = min(checkpointBytes, 16 << 10)
        checkpointLagSegments = 1
    }
}
