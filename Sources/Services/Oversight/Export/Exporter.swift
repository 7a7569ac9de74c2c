import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire
import Synchronization

/// Copies all outcomes of a cluster into an archive. docs/internals/tools.md#oversight says why it works so.
///
/// ```
///   receive ──batch in memory──▶ write ──parts, cursor──▶ check ──▶ manifest or gap
///                                  ▲                        │
///                                  └──"write up to here"────┘ ◀── closed reports
/// ```
package final class Exporter: Sendable {
    package enum Goal: Sendable {
        /// All outcomes so far are written, and all windows are checked that were cut off.
        case present
        case window(WindowID)
    }

    package enum Event: Sendable {
        /// `lag` is the time from the decision of the oldest outcome until it was durable.
        case written(outcomes: Int, lag: Duration)
        case complete(window: WindowID, outcomes: Int)
        case gap(Gap)
        /// The cluster was recovered from a disaster, and has lost so many outcomes of the archive.
        case lost(outcomes: Int)
        case waiting(String)
    }

    /// All shards are in a new epoch. It ends all tasks, which then begin again.
    private struct NewEpoch: Error {
        var cursor: FeedCursor
        var lostAfter: [ShardID: WallTime] = [:]
    }

    private struct Shared {
        var batch: OutcomeBatch
        /// A window waits for the outcomes before this cursor.
        var wanted: FeedCursor?
        var reported: Set<Gap>
        /// A new epoch that the archive enters after `batch` is written.
        var news: NewEpoch?
    }

    /// A batch of this size is written at once: about 60 MB. At twice the size, the feed waits.
    private static let batchSize = 250_000
    /// Rules and traces see an outcome, or a change of the directory, after about this time.
    private static let longestWait = Duration.seconds(5)
    private static let windowsOfOneCheck = 128

    let client: SuanpanClient
    let writer: ArchiveWriter
    let progress: Mutex<Progress>
    private let emit: @Sendable (Event) -> Void
    private let shared: Mutex<Shared>

    /// - Parameter client: has a regulator's certificate.
    package init(_ client: SuanpanClient, folder: String, emit: @escaping @Sendable (Event) -> Void) async throws {
        let writer = try await ArchiveWriter(folder: folder, start: .start(of: client.topology), duckDB: DuckDB())
        self.client = client
        self.writer = writer
        self.emit = emit
        progress = Mutex(Progress(in: ArchiveFolder(folder)))
        shared = Mutex(Shared(batch: OutcomeBatch(cursor: writer.cursor), reported: Set(writer.gaps)))
    }

    /// Runs until the goal is reached; without one, until it is cancelled.
    package func run(until goal: Goal?) async throws {
        while true {
            do {
                try await withThrowingTaskGroup(of: Void.self) { group in
                    group.addTask { try await self.receive(waits: goal == nil) }
                    group.addTask { try await self.write() }
                    group.addTask { try await self.measureLag() }
                    group.addTask { try await self.check(until: goal) }
                    defer { group.cancelAll() }
                    try await group.next()
                }
                return reportGaps()
            } catch let news as NewEpoch {
                do {
                    let changed = try await firstChangedWindow()
                    let isNew =
                        client.clearingShards.allSatisfy { writer.cursor[$0] == .zero } && writer.checked == .zero
                    let count = try await writer.enter(news.cursor, lostAfter: news.lostAfter, changed: changed)
                    if !isNew { emit(.lost(outcomes: count)) }
                } catch let error as ClientError where goal == nil {
                    // The feed reports the epoch again.
                    emit(.waiting("\(error)"))
                    try await Task.sleep(for: .seconds(1))
                }
                shared.withLock { $0 = Shared(batch: OutcomeBatch(cursor: writer.cursor), reported: $0.reported) }
            }
        }
    }

    /// - Parameter waits: whether to wait for the disaster recovery of a cluster started from old disk copies.
    private func receive(waits: Bool) async throws {
        for attempt in 0... {
            do {
                try await follow()
            } catch ClientError.refused(let refusal) where refusal.code == .cursorAhead {
                let problem =
                    "shard \(refusal.shard) lacks payments that the archive has. If its nodes were started from old "
                    + "copies of their disks, run 'suanpan admin recover --copied-back'"
                guard waits else { throw Failure(.archive, problem) }
                if attempt % 60 == 0 { emit(.waiting(problem)) }
            }
            try await Task.sleep(for: .seconds(1))
        }
    }

    private func follow() async throws {
        let start = shared.withLock { $0.batch.cursor }
        var news = NewEpoch(cursor: start)
        var entered = Set<ShardID>()
        for try await events in client.events(filter: .instructed, from: start) {
            let shard = events.shard
            let epoch = events.cursor.epoch(of: events.shard)
            if entered.contains(shard) {
                // After an interrupted disaster recovery, all shards move to the epoch of the next attempt.
                if epoch == news.cursor.epoch(of: shard) { continue } else { return }
            }
            guard epoch == start.epoch(of: shard) else {
                // The first batch of an epoch has no events.
                entered.insert(shard)
                news.cursor.set(shard, to: events.cursor[shard], in: events.cursor.epochID(of: shard))
                news.lostAfter[shard] = events.lostAfter
                if entered.count == start.shardCount, entered.allSatisfy({ news.cursor.epoch(of: $0) == epoch }) {
                    shared.withLock { [news] in $0.news = news }
                }
                continue
            }
            // What is missing was decided by now. The gap is stored before the cursor that passes it.
            let expiredThrough = events.mayHaveGaps ? try await openWindow() : nil
            shared.withLock { shared in
                shared.batch.append(events.events)
                shared.batch.cursor[shard] = events.cursor[shard]
                guard let expiredThrough else { return }
                shared.batch.expiredThrough = max(shared.batch.expiredThrough ?? .zero, expiredThrough)
            }
            while shared.withLock({ $0.batch.count >= 2 * Self.batchSize }) { try await pause() }
        }
        throw CancellationError()
    }

    private func write() async throws {
        var due = ContinuousClock.now + Self.longestWait
        while true {
            let stored = writer.cursor
            let news = shared.withLock { $0.news }
            let batch = shared.withLock { shared -> OutcomeBatch? in
                let batch = shared.batch
                let isWanted = shared.wanted.map { covers(batch.cursor, $0) && !covers(stored, $0) } ?? false
                guard isWanted || news != nil || batch.count >= Self.batchSize || due < .now else { return nil }
                shared.batch = OutcomeBatch(cursor: batch.cursor)
                return batch
            }
            guard let batch else {
                try await pause()
                continue
            }
            due = .now + Self.longestWait
            try await writer.write(batch)
            reportGaps()
            // Lost outcomes are written too, as evidence.
            if let news { throw news }
            guard let oldest = batch.oldest else { continue }
            let lag = max(Int64(Clocks.wall().rawValue) - Int64(oldest.rawValue), 0)
            emit(.written(outcomes: batch.count, lag: .microseconds(lag)))
        }
    }

    private func check(until goal: Goal?) async throws {
        var (last, end): (WindowID?, FeedCursor?)
        if case .window(let window) = goal { last = window }
        // The last window that may have corrections of a loss. `nil` = the cluster has not replied yet.
        var corrected: WindowID?
        var failures = 0
        // The reports are fetched early, because the cluster may forget them before the feed has caught up.
        var closed: [(reports: [[SettlementRow]?], end: FeedCursor)] = []
        var hint = Optional(ContinuousClock.now + .seconds(10))
        var directory: (written: NetworkState?, due: ContinuousClock.Instant) = (nil, .now)
        while corrected == nil || writer.checked < last ?? WindowID(.max)
            || end.map({ !covers(writer.cursor, $0) }) ?? false
        {
            do {
                if directory.due <= .now {
                    // Merchants do not raise the directory's version. A long list is fetched less often.
                    let state = try await directoryState()
                    if state != directory.written { try await writer.write(directory: state) }
                    directory = (state, .now + Self.longestWait * (1 + state.merchants.count / 20_000))
                }
                if corrected == nil {
                    let open = try await client.windows().open
                    var ends = writer.cursor
                    var through = WindowID.zero
                    for shard in client.clearingShards {
                        let status = try await client.report(of: shard, window: .zero)
                        ends.set(shard, to: last == nil ? status.next : .zero, in: status.epoch)
                        through = max(through, status.epochWindow)
                    }
                    let isHeld = writer.checked < through && through >= open
                    if isHeld, writer.checked.next < open {
                        emit(.waiting("after a loss, the windows up to \(through) are checked together: cut it off"))
                    }
                    switch goal {
                    case .present:
                        last = isHeld ? .zero : open - 1
                        end = ends
                    case .window(let window):
                        last = window
                        end = ends
                    case nil: break
                    }
                    corrected = through
                }
                let together = writer.checked < corrected! ? corrected! : .zero
                let known = writer.checked + closed.reduce(0) { $0 + $1.reports.count }
                let (reports, reportsEnd) = try await reports(
                    after: known, through: last.map { $0 > writer.checked ? max($0, together) : $0 } ?? WindowID(.max))
                if !reports.isEmpty { closed.append((reports, reportsEnd)) }
                let ready = closed.prefix { covers(writer.cursor, $0.end) }
                shared.withLock { [wanted = closed.dropFirst(ready.count).first?.end ?? end] in $0.wanted = wanted }
                let windows = ready.flatMap(\.reports)
                if !windows.isEmpty, writer.checked + windows.count >= together {
                    let state = try await networkState()
                    let complete = try await writer.check(windows, state: state, togetherThrough: together)
                    closed.removeFirst(ready.count)
                    reportGaps()
                    for (window, outcomes) in complete { emit(.complete(window: window, outcomes: outcomes)) }
                }
                failures = 0
                if let last, known < max(last, last > .zero ? together : .zero), reports.isEmpty,
                    hint.map({ $0 < .now }) == true
                {
                    emit(.waiting("window \(known.next) is not closed: see 'suanpan window'"))
                    hint = nil
                }
            } catch let error as ClientError {
                try Task.checkCancellation()
                if case .misconfigured = error { throw error }
                failures += 1
                // Somebody waits for an export with a goal, so it must end if the cluster is down.
                if goal != nil, failures == 3 { throw error }
                if failures == 1 { emit(.waiting("\(error)")) }
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func pause() async throws { try await Task.sleep(for: .milliseconds(50)) }

    func covers(_ cursor: FeedCursor, _ other: FeedCursor) -> Bool {
        client.clearingShards.allSatisfy { cursor.epoch(of: $0) == other.epoch(of: $0) && cursor[$0] >= other[$0] }
    }

    private func reportGaps() {
        for gap in writer.gaps where shared.withLock({ $0.reported.insert(gap).inserted }) { emit(.gap(gap)) }
    }

    // MARK: - Requests

    /// Returns the open window, and retries while the cluster is down. `check` reports that, and decides whether the
    /// export ends.
    private func openWindow() async throws -> WindowID {
        while true {
            if let windows = try? await client.windows() { return windows.open }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// The reports of the next windows that all shards have closed. `nil` = a shard has forgotten it. None of
    /// their outcomes is behind the cursor.
    private func reports(after known: WindowID, through last: WindowID) async throws -> ([[SettlementRow]?], FeedCursor)
    {
        let last = min(last, try await client.windows().open - 1, known + Self.windowsOfOneCheck)
        var reports: [[SettlementRow]?] = []
        var end = FeedCursor.start(of: client.topology)
        for window in known.next.through(last) {
            var rows: [SettlementRow]? = []
            for shard in client.clearingShards {
                let report = try await client.report(of: shard, window: window)
                if report.result == .notClosed { return (reports, end) }
                end.set(shard, to: report.next, in: report.epoch)
                if report.result == .found { rows? += report.rows } else { rows = nil }
            }
            reports.append(rows)
        }
        return (reports, end)
    }

    /// The first window that is open again in a new epoch, or has another report.
    private func firstChangedWindow() async throws -> WindowID {
        var first = writer.checked.next
        for shard in client.clearingShards {
            let status = try await client.report(of: shard, window: .zero)
            first = min(first, status.epochWindow, status.closed.next)
        }
        let known = first - (Int(Limits.windowsAfterLoss) + 1)
        let changed = try zip(known.following, await reports(after: known, through: first - 1).0).first {
            window, rows in
            try rows.map { try writer.hasChanged(window, report: $0) } ?? false
        }
        return changed?.0 ?? first
    }

    private func directoryState() async throws -> NetworkState {
        NetworkState(
            participants: try await client.allParticipants(), profiles: try await client.profiles(),
            merchants: try await client.merchants())
    }

    private func networkState() async throws -> NetworkState {
        var state = try await directoryState()
        for first in stride(from: 0, to: state.participants.count, by: 256) {
            let requests = state.participants[first...].prefix(256).map { PositionRequest(participant: $0.id) }
            state.positions += try await client.send(all: requests).map { try $0.get() }.filter { $0.status != nil }
        }
        state.time = Clocks.wall()
        return state
    }
}
