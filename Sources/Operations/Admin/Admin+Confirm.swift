import CSuanpanPlatform
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanWire
import SuanpanWorkspace

/// Lets shards go on whose logs have been silent (docs/internals/ledger.md#a-clock-far-ahead-of-the-log).
extension Admin {
    /// Who says what day it is.
    package enum DateSource: Sendable {
        /// The operator, who is believed after any silence.
        case typed(BusinessDay)
        /// This machine's clock, which the user trusts. It is believed for `longestUnconfirmedDays`.
        case clock
        /// The same, but only if the kernel calls the clock synchronised.
        case synchronisedClock
    }

    private static let longestUnconfirmedDays: UInt64 = 30
    /// How often a process that stays looks at the logs. A witness is at most this old.
    package static let witnessInterval = Duration.seconds(2)

    /// Confirms the date to the groups that wait for it, unless a witness knows more than the logs.
    ///
    /// - Returns: whether any group has waited.
    @discardableResult
    package func confirm(date source: DateSource, timeout: Duration = .seconds(30)) async throws -> Bool {
        try requireRunning()
        // `compareLogs` does without notes that it cannot read.
        _ = try workspace.witness()
        let status = try await awaitComparison(timeout: timeout)
        guard !status.awaitingDate.isEmpty else { return false }
        let date = try date(from: source, for: status)
        try await confirm(date, to: status.groups.filter { $0.leader != nil }.map(\.id), timeout: timeout)
        try await compareLogs()
        return true
    }

    /// One step of a process that stays: notes the positions, and confirms the date if groups wait.
    ///
    /// - Parameter source: `nil` = the process does not know the date.
    /// - Returns: whether some group has a ready leader.
    @discardableResult
    package func watchLogs(date source: DateSource?) async throws -> Bool {
        let status = try await compareLogs()
        if let source, !status.awaitingDate.isEmpty { try await confirm(date: source) }
        return status.groups.contains { $0.leader != nil }
    }

    /// Waits until all logs are compared that soon can be, because one group that goes on releases all others.
    private func awaitComparison(timeout: Duration) async throws -> ClusterStatus {
        let began = Clocks.monotonic()
        var unknown: [ClusterStatus.Group] = []
        let status = try await poll(every: .milliseconds(25), for: timeout) { () -> ClusterStatus? in
            let status = try await compareLogs()
            if let found = status.copiedBack {
                throw Failure(.copiedBack, "in \(found.shards.named), \(found.reason.why): \(found.reason.advice)")
            }
            let firstRelease = status.nodes.filter { $0.state == .running && $0.clock == nil }.map(\.id)
            unknown = status.groups.filter { $0.position == nil && $0.leader.map(firstRelease.contains) != true }
            guard unknown.allSatisfy({ $0.leader == nil }) else { return nil }
            let isAnyKnown = unknown.count < status.groups.count
            if isAnyKnown, status.awaitingDate.isEmpty { return status }
            // A backup on another machine is heard through the nodes, which it asks once a second.
            let isBackupHeard =
                status.backup.map { status.localBackup != nil || $0.ageSeconds ?? .infinity < 2 } ?? true
            guard unknown.isEmpty && isBackupHeard || Clocks.monotonic() - began > DisasterRecovery.outage else {
                return nil
            }
            guard isAnyKnown else { throw Failure.unavailable("no shard has a leader") }
            return status
        }
        guard let status else { throw Failure.unavailable("the leader of \(unknown.named) is not ready") }
        return status
    }

    private func date(from source: DateSource, for status: ClusterStatus) throws -> BusinessDay {
        if case .typed(let date) = source { return date }
        let (now, calendar) = (Clocks.wall(), try workspace.topology().calendar)
        func refusal(_ reason: String) -> Failure {
            Failure(
                .notConfirmed,
                "payments wait, because \(reason). A business day that has closed never opens again. If a clock is "
                    + "wrong, set it, and repeat the command. If not, type today's date: "
                    + "'suanpan window calendar confirm --day YYYYMMDD'")
        }
        if case .synchronisedClock = source, !Clocks.isSynchronised {
            throw refusal("the logs have been silent, and the kernel does not call this machine's clock synchronised")
        }
        if let last = status.groups.compactMap(\.position?.ledgerTime).max(),
            now.rawValue > last.rawValue + Self.longestUnconfirmedDays * 86_400_000_000
        {
            throw refusal(
                "the logs end on \(calendar.day(at: last).compactText), over \(Self.longestUnconfirmedDays) days "
                    + "before this machine's date, \(calendar.day(at: now).compactText)")
        }
        // The date alone would let a clock pass that is hours ahead.
        let leaders = status.groups.compactMap(\.leader)
        let ahead = status.nodes.filter {
            leaders.contains($0.id) && $0.clock?.rawValue ?? 0 > now.rawValue + Limits.longestSilence
        }
        guard ahead.isEmpty else { throw refusal("the clock of \(ahead.map(\.id).named) is ahead of this machine's") }
        return calendar.day(at: now)
    }

    /// Confirms the date without any comparison. The request is harmless to repeat.
    ///
    /// - Throws: `Failure.refused` if the clock of a leader that waits shows another date.
    func confirm(_ date: BusinessDay, to shards: [ShardID], timeout: Duration) async throws {
        let client = try asOperator(timeout: .seconds(2))
        defer { client.close() }
        for shard in shards {
            // The reply is `done` once the shard no longer waits.
            let isDone = try await waitUntil(every: .milliseconds(10), for: timeout) {
                let reply: OperateReply
                do throws(ClientError) {
                    reply = try await client.send(OperateRequest(.confirmDate(shard: shard, today: date)))
                } catch {
                    guard error.isTransient else { throw error }
                    return false
                }
                guard reply.result == .done || reply.result == .started else {
                    throw Failure(
                        .refused,
                        "\(reply.message): set the clocks, or name the right day with "
                            + "'suanpan window calendar confirm --day YYYYMMDD'")
                }
                return reply.result == .done
            }
            guard isDone else { throw Failure.unavailable("\([shard].named) logs nothing") }
        }
    }
}

extension Clocks {
    fileprivate static var isSynchronised: Bool { suanpan_is_clock_synchronised() }
}
