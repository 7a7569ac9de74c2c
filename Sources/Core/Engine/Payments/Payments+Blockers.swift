import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// Reports what blocks payments or settlement in the groups that this node leads. Credits that have halted are in
/// `windowStatus`.
extension Payments {
    /// From this fill on, a table counts as full. Shares refuse single participants before the table has no row left.
    private static let fullRatio = 0.9
    /// In microseconds. A change of the leader alone can put ledger time ahead by twice `Limits.clockTolerance`.
    private static let aheadTolerance: UInt64 = 2_000_000
    /// A failover is over after this time: the shard has a leader again, and its subscribers have another replica.
    private static let longestFailover = MonotonicTime.Span.seconds(2)

    /// What blocks a group; empty if this node does not lead it. O(participants + reservations).
    func blockers(of shard: ShardID) -> [Blocker] {
        guard let group = replicas.groups[shard], group.isReady else { return [] }
        // Everything else is only a consequence.
        if group.awaitsDate(in: context) { return [replicas.clockAheadOfLog(of: group)] }
        var found = leader(of: shard).map(blockers) ?? []
        found += [replicas.forkBlocker(of: group), leader(of: shard)?.rulesBlocker].compactMap { $0 }
        if shard.isDirectory, case let down = context.map.downShards, !down.isEmpty {
            found.append(
                Blocker(
                    .shardLost, "no node has \(named(down)), so no window can settle",
                    do: "suanpan admin recover --backup DIR"))
        }
        if let ahead = ledgerAheadMicros(of: group), ahead > Self.aheadTolerance {
            let why = "ledger time is \(ahead / 1_000_000) s ahead of the clock, so payments with an acceptBy may fail"
            // The directory has no open days, and the first blocker of a kind speaks for all groups.
            let open = group.ledger.calendar.openDays(at: group.lastLedgerTime).lowerBound
            found.append(
                open > context.today
                    ? Blocker(
                        .ledgerTimeAhead, "\(why), and today is closed for good",
                        do: "if the clocks are right, pay with the date \(open.compactText) in the ids, and no acceptBy"
                    )
                    : Blocker(.ledgerTimeAhead, why, do: "check the clocks; if they are right, wait that long"))
        }
        return found + group.ledger.tableFills.filter { $0.ratio >= Self.fullRatio }.map(Blocker.init)
    }

    /// By how many microseconds ledger time is ahead of the clock; `nil` if this node does not lead the group.
    func ledgerAheadMicros(of group: Group) -> UInt64? {
        group.isReady ? max(group.lastLedgerTime, wall).rawValue - wall.rawValue : nil
    }

    private func blockers(of leader: ShardLeader) -> [Blocker] {
        let shard = leader.replica
        var found = leader.lossBlockers
        if leader.sequence.recordRoom < Limits.maximumRecords {
            found.append(Blocker(.ordinalsUsedUp, "no ordinals are left for payments", do: Blocker.newCluster))
        }
        if hasStoppedTimeouts(leader) {
            found.append(
                Blocker(
                    .timeoutsStopped, "timeouts do not run, so money stays reserved",
                    do: replicas.isDiskFull ? "free space on node \(me.node)" : "suanpan cluster logs \(me.node)"))
        }
        found += [pastBlocker(of: shard)].compactMap { $0 }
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
            let window = shard.ledger.closedThrough.next
            let awaited = named(shard.ledger.awaitedShards)
            found.append(
                Blocker(.windowNotClosing, "window \(window) cannot close without credits of \(awaited)", do: network))
        }
        return found
    }

    private func named(_ shards: [ShardID]) -> String {
        (shards.count == 1 ? "shard " : "shards ") + shards.map(\.description).joined(separator: " ")
    }

    private func pastBlocker(of shard: ClearingShard) -> Blocker? {
        let isGivenUp = replicas.hasGivenUpPast(shard)
        if replicas.lacksPermanently(shard), !isGivenUp {
            return Blocker(
                .runsMissing, "all replicas lack sorted runs or old entries, so some old ids and subscribers wait",
                do: "restore the files; or: suanpan admin recover")
        }
        guard shard.missingRunRecords > 0, replicas.peersWithAllRuns(of: shard.group).isEmpty else { return nil }
        return Blocker(
            .runsMissing, "runs are missing or damaged, so some old ids and refunds are unavailable",
            do: isGivenUp
                ? "wait until their days have expired; or: suanpan admin recover --backup DIR"
                : "start the other nodes of the shard, or restore the files")
    }

    /// Whether a payment is long overdue, although this leader has had the time to end it.
    private func hasStoppedTimeouts(_ leader: ShardLeader) -> Bool {
        guard now - (leader.group.leaderSince ?? now) >= WindowWatch.timeout else { return false }
        let time = leader.timeOfDeadlines().rawValue
        let timeout = WindowWatch.timeout.nanoseconds / 1_000
        return time > timeout && !leader.ledger.overdue(at: WallTime(time - timeout), atMost: 1).isEmpty
    }

    // MARK: Availability

    /// Whether this node leads the shard, and has been unable to decide for longer than a failover takes.
    func isStalled(_ shard: ShardID) -> Bool {
        guard let group = replicas.groups[shard], group.isLeader else { return false }
        let time = group.clearing.map { canDecide($0) ? .zero : $0.availability.silence(now: now) } ?? stall(of: group)
        return time >= Self.longestFailover
    }

    /// Whether this node leads the shard, and would decide a payment that came now. A slow shard decides too, as long
    /// as its entries do not take far longer than the last one did.
    func canDecide(_ shard: ClearingShard) -> Bool {
        let group = shard.group
        guard let leader = leader(of: shard.shard), !replicas.isDiskFull, !shard.areRunsBehind,
            !shard.ledger.openDays.isEmpty, now < shard.rules.paysUntil, group.mayStamp(in: context),
            stall(of: group) < Limits.slowSync + leader.commitTime * 2, !leader.waitsAfterLoss
        else { return false }
        let members: Membership = group.raft.inspectMembership()
        return Quorum.outcome(of: members) { $0.node == me.node || links.peer($0.node)?.isAlive == true } == .won
    }

    /// How long a leader has waited for its oldest entry that is not applied.
    private func stall(of group: Group) -> MonotonicTime.Span {
        now - ((group.isReady ? leader(of: group.shard)?.proposed.first?.entry.closedAt : group.leaderSince) ?? now)
    }

    /// Notes what keeps authorisations waiting: a leader that is stalled, or a follower that lags or has just fallen
    /// silent. Runs at every heartbeat.
    func watchDelays() {
        for shard in replicas.groups.clearing where shard.isReady {
            var isDelayed = false
            for (position, other) in shard.group.comparison.others.enumerated() {
                if links.peer(other.node)?.isAlive == true, !other.summary.standing.handicaps[.behind] {
                    shard.group.comparison.others[position].promptAt = now
                } else if let promptAt = other.promptAt, now - promptAt < Self.longestFailover {
                    isDelayed = true
                }
            }
            if isDelayed || stall(of: shard.group) > ShardAvailability.longestGap {
                shard.availability.noteDelay(now: now)
            }
        }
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
