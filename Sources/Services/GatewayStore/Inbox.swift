import SuanpanClearingModel
import SuanpanClientCore
import SuanpanSQL
import SuanpanWire
import Synchronization

/// The events of a gateway's participants, in a SQLite file of this process alone.
///
/// It is a cache of the cluster's feeds. A file that is damaged, or belongs to another cluster, moves to `PATH.old`.
package final class Inbox: Sendable {
    /// Asks the cluster where a shard has parted from an older epoch.
    package typealias Forks = @Sendable (ShardID, EpochID) async throws -> Fork

    /// What a subscription has brought from one shard: all lines of its participants in `since..<until`.
    package struct Batch: Sendable {
        let participants: Set<ParticipantID>
        let shard: ShardID
        let epoch: EpochID
        let since: Ordinal
        let until: Ordinal
        let lines: [PaymentNotification]
        /// Lines with ids up to this business day may be missing; `nil` = none are.
        let gapsThrough: BusinessDay?
        var mayHaveGaps: Bool { gapsThrough != nil }

        package init(
            for participants: Set<ParticipantID>, shard: ShardID, ordinals: Range<Ordinal>,
            lines: [PaymentNotification],
            gapsThrough: BusinessDay?, epoch: EpochID = .initial
        ) {
            self.participants = participants
            self.shard = shard
            self.lines = lines
            self.gapsThrough = gapsThrough
            self.epoch = epoch
            since = ordinals.lowerBound
            until = ordinals.upperBound
        }
    }

    package struct Page: Sendable {
        /// Each shard's are in the order of its log. Shards are merged by time.
        package var lines: [PaymentNotification] = []
        /// Events before the cursor that their shard has lost, each shard's newest first. Then there are no lines.
        package var lost: [PaymentNotification] = []
        package let next: EventCursor
        /// Events after the cursor may be missing, or the inbox cannot name the lost ones before it. Then there are no
        /// lines, and `next` continues with what is kept.
        package var hasGap = false
        /// Without it, the file cannot say what follows the cursor.
        var needsFork: (shard: ShardID, old: EpochID)?
    }

    /// Where the subscriptions for some participants must begin, with an ordinal for each shard.
    package struct Coverage: Sendable {
        /// The ordinals of the participant that is furthest behind (`oldest`), and furthest ahead (`newest`).
        package let oldest: [Ordinal]
        package let newest: [Ordinal]
        /// The oldest of any participant. The ordinals count only once all have entered the shard's epoch.
        package let epochs: [EpochID]
        /// The participants that are behind `newest`.
        package let behind: Set<ParticipantID>
        package let hasGaps: Bool
        /// A counter that changes whenever the inbox may have lost batches.
        package let generation: Int
    }

    /// The state of an inbox that is ahead of its cluster. It takes no batch, and its gateway serves nobody.
    package struct Halt: Equatable, Sendable {
        /// The epoch that has forgotten payments.
        package let epoch: Epoch
        /// Whether the cluster was seen to lack events of the inbox. Then their return shows that it is whole again.
        package let hasMissedEvents: Bool

        package init(epoch: Epoch, hasMissedEvents: Bool) {
            self.epoch = epoch
            self.hasMissedEvents = hasMissedEvents
        }
    }

    package struct StoredEvent: Sendable {
        package let participant: ParticipantID
        package let line: PaymentNotification
        /// An ordinal at or before the event's.
        package let since: Ordinal
    }

    private final class Holder { var file: InboxFile? }

    private struct Shared {
        var generation = 0
        /// Why the generation has changed.
        var error: (any Error)?
        var waiting: [Batch] = []
        var waitingLines = 0
        var nextWrite: ContinuousClock.Instant = .now
        /// It holds also if the file could not store it.
        var halt: Halt?
        var hasTriedFile = false
    }

    /// The longest authorisation timeout and one more minute, in milliseconds.
    private static let requestSpan: UInt64 = 660_000
    /// To wake the file's thread costs as much as several events, so writes that nobody awaits keep this distance.
    private static let writeInterval: Duration = .milliseconds(50)

    private let path: String
    package let topology: ClusterTopology
    private let worker = Worker(Holder())
    private let shared = Mutex(Shared())
    private let polls = Polls()

    /// The first call opens the file. So a gateway starts, and pays, while the inbox's disk is full.
    package init(path: String, topology: ClusterTopology) throws {
        self.path = path
        self.topology = topology
    }

    // MARK: - Writing

    package func coverage(of participants: Set<ParticipantID>) async throws -> Coverage {
        try await run { [self] file in
            let all = participants.map(file.progress)
            let shards = (0..<topology.shardCount).map { at in all.map { Ordinal($0[at].next) } }
            let newest = shards.map { $0.max() ?? .zero }
            return Coverage(
                oldest: shards.map { $0.min() ?? .zero }, newest: newest,
                epochs: shards.indices.map { at in all.map { $0[at].epoch }.min() ?? .initial },
                behind: Set(zip(participants, all).filter { $1.map { Ordinal($0.next) } != newest }.map(\.0)),
                hasGaps: all.joined().contains { $0.gap > 0 }, generation: shared.withLock { $0.generation })
        }
    }

    /// Queues a batch, which each later call sees. It waits only if much is queued. While no poll waits, a batch may
    /// stay queued until a later one comes.
    ///
    /// - Throws: if batches may have been lost since that generation. Subscribe again from the `coverage`.
    package func add(_ batch: Batch, generation: Int) async throws {
        let (isBusy, isDue) = try shared.withLock { shared in
            if shared.generation != generation, let error = shared.error { throw error }
            shared.waiting.append(batch)
            shared.waitingLines += batch.lines.count + 1
            return (shared.waitingLines > 1_000, shared.nextWrite <= .now)
        }
        if isBusy || isDue || polls.isAnyWaiting { worker.start(write) }
        if isBusy { try await worker.run { _ in } }
    }

    @Sendable private func write(to holder: Holder) {
        let batches: [Batch] = shared.withLock { shared in
            if !shared.waiting.isEmpty { shared.nextWrite = .now + Self.writeInterval }
            shared.waitingLines = 0
            return exchange(&shared.waiting, with: [])
        }
        guard !batches.isEmpty else { return }
        if let concerned = try? use(holder, { try $0.add(batches) }) { polls.wake(concerned) }
    }

    /// Takes participants into a shard's new epoch, and puts aside the events that the shard has lost. Subscribe again
    /// from the `coverage` afterwards.
    package func enter(_ epoch: EpochID, of shard: ShardID, for participants: Set<ParticipantID>, forks: Forks)
        async throws
    {
        let byEpoch = try await run { file in
            Dictionary(grouping: participants) { file.progress(of: $0)[Int(shard.rawValue) - 1].epoch }
        }
        for (old, members) in byEpoch where old < epoch {
            let fork = try await forks(shard, old)
            for member in members {
                try await run { try $0.enter($0.earliest(fork, from: old), from: old, for: member) }
            }
            polls.wake(Set(members))
        }
    }

    /// Deletes what was decided before this day, and then has room to replace the indexes of release 0.1.0.
    package func delete(before day: BusinessDay) async throws {
        for participant in try await run({ $0.participants }) {
            while !Task.isCancelled, try await run({ try $0.deleteSome(of: participant, before: day) }) {}
        }
        try await run { try $0.replaceOrdinaryIndexes() }
    }

    // MARK: - Halts

    /// The first call reads it from the file, where it outlives the process.
    package var halt: Halt? {
        get async {
            if !shared.withLock({ $0.hasTriedFile }) { try? await run { _ in } }
            return shared.withLock { $0.halt }
        }
    }

    /// Begins a halt, unless there is one, and ends the subscriptions of all members.
    package func beginHalt(in epoch: Epoch) async throws {
        let halt = shared.withLock { shared in
            shared.generation += 1
            shared.error = StoreError("the inbox is ahead of the cluster")
            shared.halt = shared.halt ?? Halt(epoch: epoch, hasMissedEvents: false)
            return shared.halt!
        }
        try await store(halt)
    }

    package func store(_ halt: Halt) async throws {
        shared.withLock { $0.halt = halt }
        try await run { if $0.halt != halt { try $0.store(halt) } }
    }

    /// - Parameter forks: where the shards of a new epoch have parted from the inbox, at the earliest.
    package func endHalt(forks: [Fork]) async throws {
        try await run { try $0.store(nil, forks: forks) }
        shared.withLock { $0.halt = nil }
    }

    /// The next 100 events of these participants in a shard, going back from the newest.
    package func events(of participants: Set<ParticipantID>, in shard: ShardID, before last: StoredEvent?) async throws
        -> [StoredEvent]
    {
        let statement = """
            SELECT line, since FROM events WHERE participant = $1 AND shard = $2 AND position < $3
            ORDER BY position DESC LIMIT 100
            """
        let end = last?.line.position ?? UInt64(Int64.max)
        var events: [StoredEvent] = []
        for party in participants {
            events += try await run { file in
                try file.database.run(statement, Value(party.rawValue), Value(shard.rawValue), Value(end)).map {
                    StoredEvent(participant: party, line: try InboxFile.line($0[0]), since: Ordinal($0[1].integer))
                }
            }
            events = Array(events.sorted { $0.line.position > $1.line.position }.prefix(100))
        }
        return events
    }

    // MARK: - Reading

    /// Returns the next events. If there are none, it waits for some until the time is over or the task is cancelled.
    ///
    /// - Parameter cursor: `nil` = from the oldest event that is kept.
    package func page(
        of participant: ParticipantID, after cursor: EventCursor?, limit: Int = 1_000, wait: Duration = .zero,
        forks: Forks
    ) async throws -> Page {
        func hasNews(_ page: Page) -> Bool { !page.lines.isEmpty || !page.lost.isEmpty || page.hasGap }
        return try await polls.wait(for: participant, atMost: wait, until: hasNews) {
            while true {
                let page = try await run { try $0.page(of: participant, after: cursor, limit: limit) }
                guard let (shard, old) = page.needsFork else { return page }
                let fork = try await forks(shard, old)
                try await run { $0.forks[shard, default: [:]][old] = try $0.earliest(fork, from: old) }
            }
        }
    }

    /// The participant's newest events, and the cursor after them.
    package func page(of participant: ParticipantID, last count: Int) async throws -> Page {
        try await run { try $0.page(of: participant, last: count) }
    }

    /// The authorisation requests to a participant that have no end here. In each shard, the search goes back from the
    /// participant's newest event for as long as a request can stay open.
    package func requestsWithoutEnd(to participant: ParticipantID) async throws -> [PaymentNotification] {
        let statement = """
            SELECT line FROM events WHERE participant = $1 AND shard = $2 AND position < $3
            ORDER BY position DESC LIMIT 1000
            """
        var requests: [PaymentNotification] = []
        for shard in 1...topology.shardCount {
            var ended: Set<TransactionID> = []
            var position = UInt64(Int64.max)
            var newest: UInt64 = 0
            while !Task.isCancelled {
                let lines = try await run { [position] file in
                    try file.database.run(statement, Value(participant.rawValue), Value(shard), Value(position))
                        .map { try InboxFile.line($0[0]) }
                }
                newest = max(newest, lines.first?.decision.ledgerTime.milliseconds ?? 0)
                let recent = lines.prefix { $0.decision.ledgerTime.milliseconds + Self.requestSpan > newest }
                for line in recent where line.payment.authoriser == participant {
                    if line.payment.act?.isEnd == true {
                        ended.insert(line.payment.id)
                    } else if line.decision.outcome == .reserved, ended.remove(line.payment.id) == nil {
                        requests.append(line)
                    }
                }
                guard let last = recent.last else { break }
                position = last.position
            }
        }
        return requests
    }

    /// Up to `limit` of the participant's events about accepted refunds of a payment by its payee.
    package func refunds(of payment: Instruction, for participant: ParticipantID, limit: Int) async throws
        -> [PaymentNotification]
    {
        let statement = """
            SELECT line FROM events INDEXED BY relations WHERE participant = $1 AND \(InboxFile.hasRelated)
            AND \(InboxFile.related) = $2 AND \(InboxFile.debtor) = $3 AND substr(line, 1, 1) = $4 LIMIT $5
            """
        let original = withUnsafeBytes(of: payment.id) { Array($0) }
        let payee = withUnsafeBytes(of: payment.creditor) { Array($0) }
        return try await run { file in
            try file.database.run(
                statement, Value(participant.rawValue), .bytes(original), .bytes(payee),
                .bytes([Outcome.accepted.rawValue]), Value(limit)
            ).map { try InboxFile.line($0[0]) }.filter { $0.payment.kind == .refund }
        }
    }

    /// Up to 500 of the participant's events in one window and shard, in the order of the log.
    package func lines(of participant: ParticipantID, in window: WindowID, shard: ShardID, after: PaymentNotification?)
        async throws -> [PaymentNotification]
    {
        try await run { file in
            // A window's events lie together. So the index gives only their range, which saves a seek for each.
            let ofWindow: String =
                "FROM events INDEXED BY windows WHERE participant = $1 AND window = $2 AND shard = $3 AND position > $4"
            let select = try file.database.statement(
                """
                SELECT line FROM events WHERE participant = $1 AND +window = $2 AND shard = $3
                AND position BETWEEN (SELECT min(position) \(ofWindow)) AND (SELECT max(position) \(ofWindow))
                ORDER BY position LIMIT 500
                """)
            var lines: [PaymentNotification] = []
            try select.bind(Int(participant.rawValue)).bind(Int(window.rawValue)).bind(Int(shard.rawValue))
                .bind(Int(after?.position ?? 0)).run {
                    lines.append(try InboxFile.line($0.bytes(0)))
                    return true
                }
            return lines
        }
    }

    /// Whether events with ids of this business day were deleted, or had left the cluster before the inbox got them.
    package func mayLack(_ day: BusinessDay, of participant: ParticipantID) async throws -> Bool {
        try await run { file in
            let statement = "SELECT day FROM gaps WHERE participant = $1 AND day >= $2"
            return try !file.database.run(statement, Value(participant.rawValue), Value(day.rawValue)).isEmpty
        }
    }

    // MARK: - Reports

    /// Keeps rows of a closed report. Shards keep only 128 reports, which may be less than a day.
    ///
    /// - Parameter reports: for each participant its own row, and then those of the participants that it sponsors.
    /// - Returns: `false` if the participants are in another epoch of their shard. Then nothing is kept.
    @discardableResult
    package func keep(_ reports: [[SettlementRow]], of window: WindowID, in epoch: Epoch = .zero, on day: BusinessDay)
        async throws -> Bool
    {
        try await run { [topology] file in
            for row in reports.compactMap(\.first) {
                let home = topology.slots.home(of: row.participant)
                if file.progress(of: row.participant)[Int(home.rawValue) - 1].epoch.number != epoch { return false }
            }
            try file.transaction {
                for rows in reports {
                    var writer = WireWriter()
                    for row in rows { row.encode(into: &writer) }
                    try file.database.run(
                        "INSERT OR IGNORE INTO reports VALUES ($1, $2, $3, $4)", Value(rows[0].participant.rawValue),
                        Value(window.rawValue), Value(day.rawValue), .bytes(writer.bytes))
                }
            }
            return true
        }
    }

    /// The rows that were kept for a participant. Each has 72 bytes.
    package func report(of participant: ParticipantID, in window: WindowID) async throws -> [SettlementRow]? {
        try await run { file in
            try file.database.run(
                "SELECT row FROM reports WHERE participant = $1 AND window = $2", Value(participant.rawValue),
                Value(window.rawValue)
            ).first.flatMap { try? $0[0].bytes.parts(of: 72).map { try SettlementRow.decode(Array($0)) } }
        }
    }

    /// The last window whose report is kept for all these participants; 0 = none.
    package func lastReport(of participants: [ParticipantID]) async throws -> WindowID {
        try await run { file in
            let statement = "SELECT max(window) FROM reports WHERE participant = $1"
            let windows = try participants.map { try file.database.run(statement, Value($0.rawValue))[0][0].integer }
            return WindowID(UInt32(clamping: windows.min() ?? 0))
        }
    }

    // MARK: - The file

    func run<Reply: Sendable>(_ work: @escaping @Sendable (InboxFile) throws -> Reply) async throws -> Reply {
        try await worker.run { holder in
            self.write(to: holder)
            return try self.use(holder, work)
        }
    }

    private func use<Reply>(_ holder: Holder, _ work: (InboxFile) throws -> Reply) throws -> Reply {
        if holder.file?.database.isUsable == false { close(holder, after: StoreError("\(path) was deleted")) }
        do {
            let file = try holder.file ?? open(holder)
            return try work(file)
        } catch {
            close(holder, after: error)
            if (error as? StoreError)?.isDamage == true { try SQLite.move(path, to: path + ".old") }
            throw error
        }
    }

    private func open(_ holder: Holder) throws -> InboxFile {
        defer {
            shared.withLock {
                $0.hasTriedFile = true
                $0.halt = $0.halt ?? holder.file?.halt
            }
        }
        let file = try InboxFile(path: path, topology: topology)
        holder.file = file
        return file
    }

    private func close(_ holder: Holder, after error: any Error) {
        holder.file = nil
        shared.withLock {
            $0.generation = $0.generation + 1
            $0.error = error
        }
    }
}
