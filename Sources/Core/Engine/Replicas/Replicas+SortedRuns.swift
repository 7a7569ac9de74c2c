import DequeModule
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogStore

/// The ordinals up to which a replica's runs have become durable, and since when. As a leader, it takes the horizon
/// from them.
struct Horizons {
    private var waiting = Deque<(ordinal: Ordinal, since: MonotonicTime)>()
    /// The highest ordinal that has waited for `horizonDelay`.
    private(set) var due = Ordinal.zero

    var isWaiting: Bool { !waiting.isEmpty }

    mutating func note(durable end: Ordinal, now: MonotonicTime, delay: MonotonicTime.Span) {
        if end > waiting.last?.ordinal ?? due { waiting.append((end, now)) }
        while let first = waiting.first, now - first.since >= delay { due = waiting.removeFirst().ordinal }
    }
}

/// Lets the sorted runs follow the ledgers, and gives them their share of the event loop.
extension Replicas {
    /// Items that a node sorts into runs in a tick, and for each record that it applies. A slot is sorted five times in
    /// its life. So the runs keep up with any load, and take about half a millisecond at a time otherwise.
    private static let itemsPerTick = 16_384
    private static let itemsPerRecord = 8

    /// Lets a shard's sorted runs follow its ledger. Call it from time to time, and at once if `areRunsOutdated`.
    func updateRuns(of shard: ClearingShard) {
        let group = shard.group
        guard !group.lacksState else { return }
        let ledger = shard.ledger
        let newest = ledger.openMemtableStart
        // The last condition copies the replica, which is too dear for every call.
        if shard.logged.end != newest || shard.logged.next != newest, group.raft.durableIndex >= shard.logged.nextAt {
            shard.logged = (shard.logged.next, newest, group.applied)
        }
        runs.update(ledger, logged: shard.logged.end, now: now)
        shard.followed = shard.firstKept
        shard.areRunsBehind = shard.runBacklog >= Limits.runBacklog
        shard.areMemtablesBehind =
            max(shard.idRuns.memtableBacklog, shard.refundRuns.memtableBacklog) >= Limits.runBacklog
        let durable: Ordinal = min(shard.idRuns.durableEnd, shard.refundRuns.durableEnd)
        shard.horizons.note(durable: durable, now: now, delay: context.configuration.horizonDelay)
        shard.hasRunWork =
            shard.runBacklog > 0 || shard.idRuns.isBuilding || shard.refundRuns.isBuilding
            || shard.logged.end != newest || ledger.border < shard.horizons.due || shard.horizons.isWaiting
    }

    func tickRuns() {
        for event in runs.takeEvents() { report(event) }
        // Few shards have work. The others only have to notice business days that close, which is not urgent.
        let visitsAll: Bool = runs.takeChanges() || now - runsVisitedAt >= Limits.heartbeatInterval
        if visitsAll { runsVisitedAt = now }
        for shard in groups.clearing where visitsAll || shard.hasRunWork { updateRuns(of: shard) }
        runs.tick(now: now)
        let applied = Int(context.metrics.appliedRecords - runWork.appliedRecords)
        runWork = (
            min(runWork.items, 0) + Self.itemsPerTick + Self.itemsPerRecord * applied, context.metrics.appliedRecords
        )
        stepRuns()
    }

    /// Sorts the items that this tick has left. Steps wait for the disk, so a tick alone would be too rare.
    func stepRuns() {
        guard runWork.items > 0 else { return }
        let reserve = UInt64(context.configuration.logOptions.diskReserveBytes)
        let room = isDiskFull ? 0 : max(freeBytes ?? 0, reserve) - reserve
        runWork.items -= runs.step(items: runWork.items, now: now, room: room)
    }

    private func report(_ event: SortedRunEvent) {
        switch event {
        case .damaged(let name, let reason):
            context.emit(.runDamaged, of: name.shard, ["file": "\(FileName.run(name))", "reason": reason])
        case .repaired(let name, let bytes):
            context.emit(.runRepaired, of: name.shard, ["file": "\(FileName.run(name))", "fetched_bytes": "\(bytes)"])
        case .notWritten(let name, let error):
            context.emit(.runNotWritten, of: name.shard, ["file": "\(FileName.run(name))", "error": "\(error)"])
        case .decidedTwice(let name, let ids):
            // Stopping would not help: all replicas would stop at the same place for ever.
            context.metrics.idsDecidedTwice += UInt64(ids)
            context.emit(
                .idDecidedTwice, of: name.shard,
                ["file": "\(FileName.run(name))", "ids": "\(ids)", "action": "suanpan audit"])
        }
    }

    /// The connected nodes whose replicas of a shard say that they have all sorted runs.
    func peersWithAllRuns(of group: Group) -> [NodeID] {
        reachableMembers(of: group).filter { links.peer($0)?.hasAllRuns(of: group.shard) == true }
    }
}

extension ClearingShard {
    func runs(_ kind: SortedRunKind) -> SortedRunSet { kind == .ids ? idRuns : refundRuns }

    /// Whether others should neither fetch sorted runs from this replica, nor make it their leader.
    var lacksRuns: Bool { missingRunRecords > 0 || areMemtablesBehind || group.lacksState }

    var missingRunRecords: UInt64 {
        max(idRuns.missing(below: ledger.border), refundRuns.missing(below: ledger.border))
    }
    /// From which ordinals on the ledger needs sorted runs.
    var firstKept: (ids: Ordinal, refunds: Ordinal) {
        let ledger: ShardLedger = ledger
        let end: Ordinal = ledger.openMemtableStart
        return (min(ledger.firstKept(.ids), end), min(ledger.firstKept(.refunds), end))
    }
    /// Whether a memtable has filled, or a day has expired, since the runs last followed the ledger. After a replay,
    /// the replica would otherwise seem to lack the runs of that day.
    var areRunsOutdated: Bool { ledger.openMemtableStart != logged.next || firstKept != followed }
    var runBacklog: Int { max(idRuns.backlog, refundRuns.backlog) }
}
