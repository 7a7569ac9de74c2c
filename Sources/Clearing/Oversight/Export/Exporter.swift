import ClearingModel
import Client
import SuanpanClient
import Synchronization
import Wire

/// Copies all outcomes of a cluster into an archive. docs/internals/decisions/0029-export.md says why it works so.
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
        case complete(window: UInt32, outcomes: Int)
        case gap(Gap)
        case waiting(String)
    }

    private struct Shared {
        var batch: OutcomeBatch
        /// A window waits for the outcomes before this cursor.
        var wanted: FeedCursor?
        var reported: Set<Gap>
    }

    /// A batch of this size is written at once: about 60 MB. At twice the size, the feed waits.
    private static let batchSize = 250_000
    private static let longestWait = Duration.seconds(60)
    private static let windowsOfOneCheck: UInt32 = 128

    private let client: SuanpanClient
    private let writer: ArchiveWriter
    private let emit: @Sendable (Event) -> Void
    private let shared: Mutex<Shared>

    /// - Parameter client: has a regulator's certificate.
    package init(_ client: SuanpanClient, folder: String, emit: @escaping @Sendable (Event) -> Void) async throws {
        let writer = try await ArchiveWriter(folder: folder, start: .start(of: client.topology), duckDB: DuckDB())
        (self.client, self.writer, self.emit) = (client, writer, emit)
        shared = Mutex(Shared(batch: OutcomeBatch(cursor: writer.cursor), reported: Set(writer.gaps)))
    }

    /// Runs until the goal is reached; without one, until it is cancelled.
    package func run(until goal: Goal?) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await self.receive() }
            group.addTask { try await self.write() }
            group.addTask { try await self.check(until: goal) }
            defer { group.cancelAll() }
            try await group.next()
        }
        reportGaps()
    }

    private func receive() async throws {
        do {
            for try await events in client.events(filter: .instructed, from: writer.cursor) {
                // What is missing was decided by now. The gap is stored before the cursor that passes it.
                let expiredThrough = events.mayHaveGaps ? try await openWindow() : nil
                shared.withLock { shared in
                    shared.batch.append(events.events)
                    shared.batch.cursor = events.cursor
                    guard let expiredThrough else { return }
                    shared.batch.expiredThrough = max(shared.batch.expiredThrough ?? 0, expiredThrough)
                }
                while shared.withLock({ $0.batch.count >= 2 * Self.batchSize }) { try await pause() }
            }
        } catch ClientError.refused(let refusal) where refusal.code == .cursorAhead {
            throw OversightError.invalid(
                "the archive has payments that shard \(refusal.shard) has lost, as after an unsafe recovery: keep it, "
                    + "and export to another --archive")
        }
        throw CancellationError()
    }

    private func write() async throws {
        var due = ContinuousClock.now + Self.longestWait
        while true {
            let stored = writer.cursor
            let batch = shared.withLock { shared -> OutcomeBatch? in
                let batch = shared.batch
                let isWanted = shared.wanted.map { covers(batch.cursor, $0) && !covers(stored, $0) } ?? false
                guard isWanted || batch.count >= Self.batchSize || due < .now else { return nil }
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
            guard let oldest = batch.oldest else { continue }
            let lag = max(Int64(Clocks.wall().rawValue) - Int64(oldest.rawValue), 0)
            emit(.written(outcomes: batch.count, lag: .microseconds(lag)))
        }
    }

    private func check(until goal: Goal?) async throws {
        var (last, end): (UInt32?, FeedCursor?)
        if case .window(let window) = goal { last = window.rawValue }
        var needsEnd = goal != nil && last == nil
        var failures = 0
        // The reports are fetched early, because the cluster may forget them before the feed has caught up.
        var closed: [(reports: [[SettlementRow]?], end: FeedCursor)] = []
        var hint = Optional(ContinuousClock.now + .seconds(10))
        while writer.checked < last ?? .max || end.map({ !covers(writer.cursor, $0) }) ?? false {
            do {
                if needsEnd {
                    (last, end) = (try await client.windows().open.rawValue - 1, try await logEnds())
                    needsEnd = false
                }
                let known = writer.checked + UInt32(closed.reduce(0) { $0 + $1.reports.count })
                let (reports, reportsEnd) = try await reports(after: known, through: last ?? .max)
                if !reports.isEmpty { closed.append((reports, reportsEnd)) }
                shared.withLock { [wanted = closed.first?.end ?? end] in $0.wanted = wanted }
                let ready = closed.prefix { covers(writer.cursor, $0.end) }
                if !ready.isEmpty {
                    let complete = try await writer.check(ready.flatMap(\.reports), state: try await networkState())
                    closed.removeFirst(ready.count)
                    reportGaps()
                    for (window, outcomes) in complete { emit(.complete(window: window, outcomes: outcomes)) }
                }
                failures = 0
                if let last, known < last, reports.isEmpty, hint.map({ $0 < .now }) == true {
                    emit(.waiting("window \(known + 1) is not closed: see 'suanpan window'"))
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

    private func covers(_ cursor: FeedCursor, _ other: FeedCursor) -> Bool {
        client.clearingShards.allSatisfy { cursor[$0] >= other[$0] }
    }

    private func reportGaps() {
        for gap in writer.gaps where shared.withLock({ $0.reported.insert(gap).inserted }) { emit(.gap(gap)) }
    }

    // MARK: - Requests

    /// It waits for a cluster that is down. `check` reports that, and decides whether the export ends.
    private func openWindow() async throws -> UInt32 {
        while true {
            if let windows = try? await client.windows() { return windows.open.rawValue }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    /// The reports of the next windows that all shards have closed. `nil` = a shard has forgotten it. None of
    /// their outcomes is behind the cursor.
    private func reports(after known: UInt32, through last: UInt32) async throws -> ([[SettlementRow]?], FeedCursor) {
        let last = min(last, try await client.windows().open.rawValue - 1, known + Self.windowsOfOneCheck)
        var reports: [[SettlementRow]?] = []
        var end = FeedCursor.start(of: client.topology)
        for window in stride(from: known + 1, through: last, by: 1) {
            var rows: [SettlementRow]? = []
            for shard in client.clearingShards {
                let report = try await client.report(of: shard, window: WindowID(window))
                if report.result == .notClosed { return (reports, end) }
                end[shard] = report.next
                if report.result == .found { rows? += report.rows } else { rows = nil }
            }
            reports.append(rows)
        }
        return (reports, end)
    }

    /// Where the logs end now.
    private func logEnds() async throws -> FeedCursor {
        var ends = FeedCursor.start(of: client.topology)
        for shard in client.clearingShards { ends[shard] = try await client.report(of: shard, window: .zero).next }
        return ends
    }

    private func networkState() async throws -> NetworkState {
        let participants = try await client.allParticipants()
        var positions: [PositionReply] = []
        for first in stride(from: 0, to: participants.count, by: 256) {
            let requests = participants[first...].prefix(256).map { PositionRequest(participant: $0.id) }
            positions += try await client.send(all: requests).map { try $0.get() }
        }
        return NetworkState(
            participants: participants, profiles: try await client.profiles(), merchants: try await client.merchants(),
            positions: positions.filter { $0.status != nil }, time: Clocks.wall())
    }
}
