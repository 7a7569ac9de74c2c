import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// Reports what blocks payments or settlement in the groups that this node leads. Credits that have halted are in
/// `windowStatus`.
extension Engine {
    /// From this fill on, a table counts as full. Shares refuse single participants before the table has no row left.
    private static let fullRatio = 0.9
    /// In microseconds. A change of the leader alone can put ledger time ahead by twice `Limits.clockTolerance`.
    private static let aheadTolerance: UInt64 = 2_000_000

    /// Empty if nothing does, or if this node does not lead the group. O(participants + reservations).
    package func blockers(of shard: ShardID) -> [Blocker] {
        guard let group = groups[shard], group.isReady else { return [] }
        // Everything else is only a consequence.
        if group.awaitsDate(in: self) { return [clockAheadOfLog(of: group)] }
        var found = group.clearing.map(blockers) ?? []
        found += [forkBlocker(of: group), group.clearing?.rulesBlocker(now: now)].compactMap { $0 }
        if let ahead = ledgerAheadMicros(of: group), ahead > Self.aheadTolerance {
            found.append(
                Blocker(
                    .ledgerTimeAhead,
                    "ledger time is \(ahead / 1_000_000) s ahead of the clock, so payments with an acceptBy may fail",
                    do: "check the clocks; if they are right, wait that long"))
        }
        return found + group.ledger.tableFills.filter { $0.ratio >= Self.fullRatio }.map(Blocker.init)
    }

    /// By how many microseconds ledger time is ahead of the clock; `nil` if this node does not lead the group.
    func ledgerAheadMicros(of group: Group) -> UInt64? {
        group.isReady ? max(group.lastLedgerTime, wall).rawValue - wall.rawValue : nil
    }

    private func blockers(of shard: ClearingShard) -> [Blocker] {
        func named(_ shards: [ShardID]) -> String {
            (shards.count == 1 ? "shard " : "shards ") + shards.map(\.description).joined(separator: " ")
        }
        var found: [Blocker] = []
        if shard.sequence.recordRoom < Limits.maximumRecords {
            found.append(Blocker(.ordinalsUsedUp, "no ordinals are left for payments", do: Blocker.newCluster))
        }
        if hasStoppedTimeouts(shard) {
            found.append(
                Blocker(
                    .timeoutsStopped, "timeouts do not run, so money stays reserved",
                    do: isDiskFull ? "free space on node \(me.node)" : "suanpan cluster logs \(me.node)"))
        }
        if shard.missingRunRecords > 0, wholePeers(of: shard.group).isEmpty {
            found.append(
                Blocker(
                    .runsMissing, "runs are missing or damaged, so some old ids and refunds are unavailable",
                    do: "start the other nodes of the shard, or restore the files"))
        }
        if shard.areRunsBehind {
            found.append(
                Blocker(
                    .runsBehind, "runs wait for the disk, so new payments are refused",
                    do: "check the speed and the free space of the disk of node \(me.node)"))
        }
        let network = "check the network between the leaders of the shards"
        let silent = windowWatch.unconfirming(shard, now: now)
        if !silent.isEmpty {
            found.append(Blocker(.creditsDelayed, "credits to \(named(silent)) are not confirmed", do: network))
        }
        if windowWatch.isLate(shard, now: now) {
            let (window, awaited) = (shard.ledger.closedThrough.next, named(shard.ledger.awaitedShards))
            found.append(
                Blocker(.windowNotClosing, "window \(window) cannot close without credits of \(awaited)", do: network))
        }
        return found
    }

    /// Whether a payment is long overdue, although this leader has had the time to end it.
    private func hasStoppedTimeouts(_ shard: ClearingShard) -> Bool {
        guard now - (shard.group.leaderSince ?? now) >= WindowWatch.timeout else { return false }
        let (time, timeout) = (shard.timeOfDeadlines(in: self).rawValue, WindowWatch.timeout.nanoseconds / 1_000)
        return time > timeout && !shard.ledger.overdue(at: WallTime(time - timeout), atMost: 1).isEmpty
    }
}

extension Blocker {
    fileprivate static let newCluster = "continue in a new cluster with more shards"

    fileprivate init(_ fill: TableFill) {
        let (kind, refused, advice): (Kind, String, String) =
            switch fill.table {
            case .days: (.daysUnsettled, "", "suanpan window cut-off; suanpan settle")
            case .reservations: (.reservationsFull, "payments with authorisation", "find the banks that do not respond")
            case .ordinals: (.ordinalsFull, "all payments", Self.newCluster)
            case .windows: (.windowsFull, "cut-offs", "suanpan settle")
            case .participants: (.participantsFull, "new participants", "plan a new cluster with fewer shards per node")
            case .permissions: (.permissionsFull, "new permissions", "use permissions for all debtors of a kind")
            case .merchants: (.merchantsFull, "new merchants", "plan a second cluster")
            case .blocks: (.blocksFull, "new blocks", "suanpan oversight block list; remove those that have ended")
            }
        let percent = min(Int(fill.ratio * 100), 100)
        let why =
            fill.table == .days
            ? "old business days are not settled, so they stay and fill the disks"
            : "the table of \(fill.table) is \(percent)% full, and at 100% it refuses \(refused)"
        self.init(kind, why, do: advice)
    }
}
