import SuanpanClearingModel
import SuanpanWire

/// Reports why settlement windows do not close on the shards that this node leads, and why there are no more cut-offs.
///
/// A window closes when the credits of all shards have arrived. So one shard without a leader blocks all others, and so
/// do credits that have stopped between two shards. If nobody settles the windows, the cut-offs end. Payments go on.
final class WindowWatch: NodePart {
    /// How long credits may be missing before this node reports them. A shard finds a new leader sooner.
    static let timeout = MonotonicTime.Span.seconds(5)

    /// The credits that have stopped, as last reported.
    private var stopped: [NodeStatus.StoppedCredits] = []
    /// For each shard whose next window could close: this window, and since when the shard has waited for credits.
    private var waiting: [ShardID: (window: WindowID, since: MonotonicTime)] = [:]
    /// For each shard and destination: the last confirmed batch, and since when a later one has waited.
    private var unconfirmed: [ShardID: [(destination: ShardID, after: BatchNumber, since: MonotonicTime)]] = [:]
    private var hasReportedDate = false
    /// The shards whose credits are missing, as last reported.
    private var reportedMissing: (missing: [ShardID], at: MonotonicTime)?
    /// Whether it was reported that too many windows wait for their settlement.
    private var hasReportedBacklog = false

    let context: NodeContext
    private let replicas: Replicas

    init(_ context: NodeContext, _ replicas: Replicas) {
        self.context = context
        self.replicas = replicas
    }

    /// Runs once a second.
    func watch(_ led: [ShardLeader]) {
        reportStopped(led)
        reportMissing(led)
        reportBacklog()
        watchConfirmations(led, now: now)
        reportDate()
    }

    /// Whether a shard's next window has waited too long for credits.
    func isLate(_ shard: ClearingShard, now: MonotonicTime) -> Bool {
        guard let (window, since) = waiting[shard.shard] else { return false }
        return window == shard.ledger.closedThrough.next && now - since >= Self.timeout
    }

    /// The shards that have confirmed none of a shard's credits for too long.
    func unconfirming(_ shard: ClearingShard, now: MonotonicTime) -> [ShardID] {
        unconfirmed[shard.shard, default: []].filter {
            now - $0.since >= Self.timeout && shard.ledger.confirmed(by: $0.destination).number == $0.after
        }.map(\.destination)
    }

    private func watchConfirmations(_ led: [ShardLeader], now: MonotonicTime) {
        let before = unconfirmed
        unconfirmed = [:]
        for shard in led {
            unconfirmed[shard.shard] = (1..<shard.outgoing.count).compactMap { number in
                let destination = ShardID(UInt16(number))
                let confirmed = shard.ledger.confirmed(by: destination).number
                guard confirmed < shard.ledger.lastClosed(to: destination).number else { return nil }
                let known = before[shard.shard]?.first { $0.destination == destination && $0.after == confirmed }
                return known ?? (destination, confirmed, now)
            }
        }
    }

    /// Reports once that groups wait for an operator to confirm the date.
    private func reportDate() {
        let group = replicas.groups.all.first {
            // A supervisor confirms the date within a moment, so that wait is no error.
            $0.isReady && $0.awaitsDate(in: context)
                && (context.configuration.comparedAfter == .zero || now - ($0.leaderSince ?? now) >= Self.timeout)
        }
        defer { hasReportedDate = group != nil }
        guard let group, !hasReportedDate else { return }
        let blocker = replicas.clockAheadOfLog(of: group)
        context.emit(.clockAheadOfLog, ["reason": blocker.why, "action": blocker.advice])
    }

    /// The leader of the directory reports a backlog once. It does so again only after half of it was settled.
    private func reportBacklog() {
        guard let directory = replicas.directory, directory.group.isReady else { return hasReportedBacklog = false }
        let windows = directory.ledger.windows
        let unsettled = Int(windows.open.rawValue - windows.settled.rawValue)
        if unsettled <= Limits.unsettledWindows / 2 { hasReportedBacklog = false }
        guard unsettled >= Limits.unsettledWindows, !hasReportedBacklog else { return }
        hasReportedBacklog = true
        context.emit(
            .settlementBacklog,
            ["open": "\(windows.open)", "settled": "\(windows.settled)", "action": "suanpan settle"])
    }

    private func reportStopped(_ led: [ShardLeader]) {
        let before = stopped
        stopped = []
        for shard in led {
            for credits in shard.stoppedCredits {
                stopped.append(credits)
                guard !before.contains(credits) else { continue }
                context.emit(
                    .creditsHalted, of: shard.shard,
                    ["missing": credits.text, "action": "suanpan admin recover --copied-back"])
            }
        }
    }

    /// Reports again when other shards are missing, and every minute.
    private func reportMissing(_ led: [ShardLeader]) {
        let before = waiting
        waiting = [:]
        var late: [ShardLeader] = []
        for shard in led {
            let window = shard.ledger.closedThrough.next
            guard window < shard.ledger.windowState.open else { continue }
            let since =
                if let known = before[shard.shard], known.window == window { known.since } else { now }
            waiting[shard.shard] = (window, since)
            if now - since >= Self.timeout { late.append(shard) }
        }
        let missing: [ShardID] = Set(late.flatMap(\.ledger.awaitedShards)).sorted()
        guard let window = late.map(\.ledger.closedThrough.next).min(), !missing.isEmpty else {
            return reportedMissing = nil
        }
        if let reportedMissing, reportedMissing.missing == missing, now - reportedMissing.at < .seconds(60) {
            return
        }
        reportedMissing = (missing, now)
        context.emit(
            .windowBlocked,
            [
                "window": "\(window)", "shards": late.map(\.shard.description).joined(separator: " "),
                "missing": "credits of shards " + missing.map(\.description).joined(separator: " "),
            ])
    }
}
