import SuanpanClearingModel
import SuanpanClientCore
import SuanpanSQL
import SuanpanWire

/// The open file of an inbox. After an error it is opened anew, because `progress` may be ahead of the file.
final class InboxFile {
    /// How much the file has of one participant's events in one shard.
    struct Progress {
        /// The inbox has followed the shard up to this ordinal.
        var next: UInt64 = 0
        /// Events below this ordinal may be missing.
        var gap: UInt64 = 0
        /// The epoch of `next` and `gap`.
        var epoch = EpochID.initial
    }

    /// An event's ordinal is unknown, but lies in `since..<until`, the range of its batch.
    private static let setUp = [
        // `progress` is also in memory, so no second process may use the file.
        "PRAGMA locking_mode = EXCLUSIVE", "PRAGMA journal_mode = WAL",
        // A power cut may lose the last transactions, but never leaves one half applied.
        "PRAGMA synchronous = NORMAL", "PRAGMA journal_size_limit = 16777216", "PRAGMA cache_size = -16384",
        "CREATE TABLE IF NOT EXISTS cluster (id)",
        """
        CREATE TABLE IF NOT EXISTS events (participant, shard, position, since, until, sequence, window, line,
            PRIMARY KEY (participant, shard, position)) WITHOUT ROWID
        """,
        "CREATE INDEX IF NOT EXISTS windows ON events (participant, window)",
        "CREATE INDEX IF NOT EXISTS relations ON events (participant, \(related)) WHERE \(hasRelated)",
        // Events with ids of this business day, and of earlier ones, may be missing.
        "CREATE TABLE IF NOT EXISTS gaps (participant PRIMARY KEY, day)",
        // The first window that lies wholly after this gap of the participant's own shard.
        "CREATE TABLE IF NOT EXISTS whole_windows (participant PRIMARY KEY, gap, window)",
        // Events that a shard has lost. Each names the event before it, so a caller can walk back along what it got.
        """
        CREATE TABLE IF NOT EXISTS lost (participant, shard, position, time, day, line, last_position, last_time,
            PRIMARY KEY (participant, shard, position, time)) WITHOUT ROWID
        """,
        // It has a row while the inbox is ahead of its cluster.
        "CREATE TABLE IF NOT EXISTS halt (epoch, has_missed_events)",
        // The forks that the inbox has found itself after a halt, by the epoch that followed.
        "CREATE TABLE IF NOT EXISTS forks (shard, epoch, time, next)",
        "CREATE TABLE IF NOT EXISTS progress (participant, shard, next, gap, epoch, PRIMARY KEY (participant, shard))",
        """
        CREATE TABLE IF NOT EXISTS reports (participant, window, day, row,
            PRIMARY KEY (participant, window)) WITHOUT ROWID
        """,
    ]

    // Fields of a line's record, as SQL. docs/reference/protocol.md has their offsets.
    static let debtor = field(at: 0, size: 4)
    static let related = field(at: 16, size: 16)
    static let hasRelated = field(at: 16, size: 4) + " != x'00000000'"

    static func field(at offset: Int, size: Int) -> String {
        "substr(line, \(Decision.size + offset + 1), \(size))"
    }

    let database: SQLite
    /// Finds events by sequence and by alias.
    let index: DeferredIndex
    /// Whether release 0.1.0 has had the file. Then `index` is incomplete until `replaceOrdinaryIndexes`.
    var hasOrdinaryIndexes = false
    let topology: ClusterTopology
    /// For each shard, from shard 1.
    private var progress: [[ParticipantID: Progress]]
    private var savedAt = ContinuousClock.now
    /// The earliest ledger time of an event in the open transaction.
    private var oldestUncommitted = WallTime(.max)
    /// By the older epoch, as far as somebody has needed them.
    var forks: [ShardID: [EpochID: Fork]] = [:]
    private(set) var halt: Inbox.Halt?

    init(path: String, topology: ClusterTopology) throws {
        database = try SQLite(path: path, setUp: Self.setUp + DeferredIndex.tables("keys"))
        index = DeferredIndex("keys", in: database)
        self.topology = topology
        progress = Array(repeating: [:], count: topology.shardCount)
        let cluster = Array("\(topology.cluster)".utf8)
        try database.run("INSERT INTO cluster SELECT $1 WHERE NOT EXISTS (SELECT * FROM cluster)", .bytes(cluster))
        guard try database.run("SELECT id FROM cluster").first?[0].bytes == cluster else {
            throw StoreError("\(path) belongs to another cluster", isDamage: true)
        }
        hasOrdinaryIndexes = try !database.run("SELECT 1 FROM sqlite_master WHERE name = 'sequences'").isEmpty
        halt = try database.run("SELECT epoch, has_missed_events FROM halt").first.map {
            Inbox.Halt(epoch: Epoch(.init(clamping: $0[0].integer)), hasMissedEvents: $0[1].integer != 0)
        }
        for row in try database.run("SELECT participant, shard, next, gap, epoch FROM progress") {
            guard progress.indices.contains(Int(row[1].integer) - 1) else { throw Self.damage }
            let participant = ParticipantID(UInt32(clamping: row[0].integer))
            guard let epoch = EpochID(String(decoding: row[4].bytes, as: UTF8.self)) else { throw Self.damage }
            let next = row[2].integer
            progress[Int(row[1].integer) - 1][participant] = Progress(next: next, gap: row[3].integer, epoch: epoch)
        }
    }

    static let damage = StoreError("the inbox has a damaged row", isDamage: true)

    func progress(of participant: ParticipantID) -> [Progress] { progress.map { $0[participant] ?? Progress() } }

    /// Stores batches. Returns the participants that have news.
    ///
    /// The batches of a second share a transaction, because each commit writes whole pages. Reads see them at once.
    func add(_ batches: [Inbox.Batch]) throws -> Set<ParticipantID> {
        if !database.isInTransaction { try database.run("BEGIN") }
        let concerned = try batches.reduce(into: Set()) { $0.formUnion(try add($1)) }
        // There is a cursor for each participant and shard. An older one only brings the same lines again.
        if savedAt + .seconds(1) < .now || batches.contains(where: \.mayHaveGaps) {
            for at in progress.indices { for participant in progress[at].keys { try save(participant, at) } }
            try commit()
            savedAt = .now
        }
        return concerned
    }

    /// A batch counts only for those whose events it continues. So the file never has a hole that it does not know.
    private func add(_ batch: Inbox.Batch) throws -> Set<ParticipantID> {
        let at = Int(batch.shard.rawValue) - 1
        let since = batch.since.rawValue
        let until = batch.until.rawValue
        let continued = batch.participants.filter {
            let known = progress[at][$0] ?? Progress()
            return known.epoch == batch.epoch && (since..<until).contains(known.next)
        }
        var concerned = batch.mayHaveGaps ? continued : []
        var entries: [DeferredIndex.Entry] = []
        let insert = try database.statement("INSERT OR IGNORE INTO events VALUES ($1, $2, $3, $4, $5, $6, $7, $8)")
        for line in batch.lines {
            oldestUncommitted = min(oldestUncommitted, line.decision.ledgerTime)
            try line.forEachRecipient { participant in
                guard continued.contains(participant) else { return }
                let row = try insert.bind(Int(participant.rawValue)).bind(at + 1).bind(Int(line.position))
                    .bind(Int(since)).bind(Int(until)).bind(Int(line.payment.id.sequence))
                    .bind(Int(line.decision.window.rawValue))
                try withUnsafeBytes(of: line, row.bind).run()
                line.forEachIndexEntry(of: participant, in: batch.shard) { entries.append($0) }
                concerned.insert(participant)
            }
        }
        if !hasOrdinaryIndexes { try index.add(entries) }
        for participant in continued {
            progress[at][participant, default: Progress()].next = until
            guard let day = batch.gapsThrough else { continue }
            progress[at][participant]?.gap = until
            try noteGap(of: participant, through: day)
        }
        return concerned
    }

    /// Commits the batches that were added.
    private func commit() throws {
        if database.isInTransaction { try database.run("COMMIT") }
        oldestUncommitted = WallTime(.max)
    }

    func transaction(_ body: () throws -> Void) throws {
        try commit()
        try database.transaction(body)
    }

    private func noteGap(of participant: ParticipantID, through day: BusinessDay) throws {
        try database.run(
            "INSERT INTO gaps VALUES ($1, $2) ON CONFLICT DO UPDATE SET day = max(day, $2)",
            Value(participant.rawValue), Value(day.rawValue))
    }

    private func save(_ participant: ParticipantID, _ at: Int) throws {
        let progress = progress[at][participant] ?? Progress()
        try database.run(
            "INSERT INTO progress VALUES ($1, $2, $3, $4, $5) ON CONFLICT DO UPDATE SET next = $3, gap = $4, epoch = $5",
            Value(participant.rawValue), Value(at + 1), Value(progress.next), Value(progress.gap),
            .bytes(Array(progress.epoch.description.utf8)))
    }

    // MARK: - Losses

    /// Replaces the halt, and adds the forks that were found at its end.
    func store(_ halt: Inbox.Halt?, forks found: [Fork] = []) throws {
        try transaction {
            try database.run("DELETE FROM halt")
            if let halt {
                try database.run(
                    "INSERT INTO halt VALUES ($1, $2)", Value(halt.epoch.rawValue), Value(halt.hasMissedEvents ? 1 : 0))
            }
            for fork in found {
                try database.run(
                    "INSERT INTO forks VALUES ($1, $2, $3, $4)", Value(fork.shard.rawValue),
                    Value(fork.epoch.number.rawValue), Value(fork.time.rawValue), Value(fork.next.rawValue))
            }
        }
        // A commit alone does not sync.
        try database.run("PRAGMA wal_checkpoint(FULL)")
        self.halt = halt
        forks = [:]
    }

    /// Moves a fork of the cluster back to those that the inbox has found since the older epoch.
    func earliest(_ fork: Fork, from old: EpochID) throws -> Fork {
        var fork = fork
        let statement = "SELECT time, next FROM forks WHERE shard = $1 AND epoch > $2"
        for row in try database.run(statement, Value(fork.shard.rawValue), Value(old.number.rawValue)) {
            fork.time = min(fork.time, WallTime(row[0].integer))
            fork.next = min(fork.next, Ordinal(row[1].integer))
        }
        return fork
    }

    /// Takes a participant from an older epoch into that of the fork. Its events beyond the fork are lost.
    func enter(_ fork: Fork, from old: EpochID, for participant: ParticipantID) throws {
        let at = Int(fork.shard.rawValue) - 1
        let who = Value(participant.rawValue)
        let known = progress[at][participant] ?? Progress()
        guard known.epoch == old else { return }
        try transaction {
            while true {
                let newest = try events(of: participant, at, after: 0, limit: 101, order: "DESC").map(\.line)
                let lost = newest.prefix(100).prefix { $0.decision.ledgerTime > fork.time }
                guard let oldest = lost.last else { break }
                for (index, line) in lost.enumerated() {
                    var last = EventCursor.Mark()
                    last.move(to: newest.dropFirst(index + 1).first)
                    let time = line.decision.ledgerTime
                    try database.run(
                        "INSERT OR REPLACE INTO lost VALUES ($1, $2, $3, $4, $5, $6, $7, $8)", who, Value(at + 1),
                        Value(line.position), Value(time.rawValue), Value(topology.calendar.day(at: time).rawValue),
                        .bytes(withUnsafeBytes(of: line) { Array($0) }), Value(last.position), Value(last.time))
                }
                try database.run(
                    "DELETE FROM events WHERE participant = $1 AND shard = $2 AND position >= $3", who, Value(at + 1),
                    Value(oldest.position))
            }
            // The shard may close its last windows again with other sums, so their reports are deleted here. The shard
            // still has the reports that remain valid.
            if topology.slots.home(of: participant) == fork.shard {
                try database.run(
                    """
                    DELETE FROM reports WHERE participant = $1
                    AND window > (SELECT max(window) FROM reports WHERE participant = $1) - $2
                    """, who, Value(Limits.windowsAfterLoss))
            }
            let end = fork.next.rawValue
            progress[at][participant] = Progress(
                next: min(known.next, end), gap: min(known.gap, end), epoch: fork.epoch)
            try save(participant, at)
        }
    }

    /// Takes a cursor into the epochs of this file. Returns the page that its caller must get first, if there is one.
    private func rewind(_ cursor: inout EventCursor, limit: Int) throws -> Inbox.Page? {
        let participant = cursor.participant
        var lost: [PaymentNotification] = []
        for (at, known) in progress(of: participant).enumerated() where cursor.marks[at].epoch != known.epoch {
            let shard = ShardID(UInt16(at + 1))
            let old = cursor.marks[at].epoch
            // A sibling epoch may have the same number. The cluster refuses the request for its fork.
            if old.number > known.epoch.number { continue }
            guard let fork = forks[shard]?[old], fork.epoch >= known.epoch else {
                return Inbox.Page(next: cursor, needsFork: (shard, old))
            }
            // There was another disaster recovery, whose epoch the file has not entered yet.
            if fork.epoch > known.epoch { continue }
            while lost.count < limit, cursor.marks[at].time > fork.time.rawValue,
                let row = try database.run(
                    """
                    SELECT line, last_position, last_time FROM lost
                    WHERE participant = $1 AND shard = $2 AND position = $3 AND time = $4
                    """, Value(participant.rawValue), Value(at + 1), Value(cursor.marks[at].position),
                    Value(cursor.marks[at].time)
                ).first
            {
                lost.append(try Self.line(row[0]))
                cursor.marks[at].position = row[1].integer
                cursor.marks[at].time = row[2].integer
            }
            let hasGap = cursor.marks[at].time > fork.time.rawValue
            if hasGap, !lost.isEmpty { break }
            cursor.marks[at].ordinal = min(cursor.marks[at].ordinal, fork.next.rawValue)
            cursor.marks[at].epoch = fork.epoch
            guard hasGap else { continue }
            // The caller has lost events from another gateway. The last one that stays is in the batch with the fork.
            let kept = try database.run(
                """
                SELECT line FROM events WHERE participant = $1 AND shard = $2 AND since < $3
                ORDER BY position DESC LIMIT $4
                """, Value(participant.rawValue), Value(at + 1), Value(fork.next.rawValue),
                Value(FeedFrame.maximumLines + 1)
            ).map { try Self.line($0[0]) }
            cursor.marks[at].move(to: kept.first { $0.decision.ledgerTime <= fork.time })
            return Inbox.Page(next: cursor, hasGap: true)
        }
        return lost.isEmpty ? nil : Inbox.Page(lost: lost, next: cursor)
    }

    // MARK: - Reading

    func page(of participant: ParticipantID, after cursor: EventCursor?, limit: Int) throws -> Inbox.Page {
        let progress = progress(of: participant)
        var next = cursor ?? EventCursor(of: participant, in: topology)
        if cursor == nil { for at in progress.indices { next.marks[at].epoch = progress[at].epoch } }
        if let page = try rewind(&next, limit: limit) { return page }
        // In the others, this file is behind the caller's epoch.
        let current = progress.indices.filter { next.marks[$0].epoch == progress[$0].epoch }
        let isBeforeGap = current.contains { next.marks[$0].ordinal < progress[$0].gap }
        for at in current { next.marks[at].ordinal = max(next.marks[at].ordinal, progress[at].gap) }
        if cursor != nil, isBeforeGap { return Inbox.Page(next: next, hasGap: true) }
        // One row more than the limit shows that the shard has more.
        var shards = try progress.indices.map { at in
            try events(
                of: participant, at, after: next.marks[at].position, limit: current.contains(at) ? limit + 1 : 0)[...]
        }
        var lines: [PaymentNotification] = []
        func time(_ at: Int) -> WallTime { shards[at].first?.line.decision.ledgerTime ?? WallTime(.max) }
        while lines.count < limit, let at = shards.indices.min(by: { time($0) < time($1) }),
            let event = shards[at].popFirst()
        {
            lines.append(event.line)
            next.marks[at].move(to: event.line)
        }
        for at in current {
            next.marks[at].ordinal = max(next.marks[at].ordinal, shards[at].first?.since ?? progress[at].next)
        }
        try commit(before: lines)
        return Inbox.Page(lines: lines, next: next)
    }

    func page(of participant: ParticipantID, last count: Int) throws -> Inbox.Page {
        var next = EventCursor(of: participant, in: topology)
        var lines = [PaymentNotification]()
        for (at, progress) in progress(of: participant).enumerated() {
            let newest = try events(of: participant, at, after: 0, limit: max(count, 1), order: "DESC").map(\.line)
            next.marks[at] = .init(ordinal: max(progress.next, progress.gap), epoch: progress.epoch)
            next.marks[at].move(to: newest.first)
            lines += newest
        }
        lines.sort { ($0.decision.ledgerTime, $0.position) < ($1.decision.ledgerTime, $1.position) }
        try commit(before: lines)
        return Inbox.Page(lines: lines.suffix(count), next: next)
    }

    /// A caller gets only events that outlive this process. The file could not report others as lost after a disaster.
    private func commit(before lines: [PaymentNotification]) throws {
        if lines.contains(where: { $0.decision.ledgerTime >= oldestUncommitted }) { try commit() }
    }

    private func events(
        of participant: ParticipantID, _ at: Int, after position: UInt64, limit: Int, order: String = "ASC"
    ) throws -> [(line: PaymentNotification, since: UInt64, until: UInt64)] {
        let select = try database.statement(
            """
            SELECT line, since, until FROM events WHERE participant = $1 AND shard = $2 AND position > $3
            ORDER BY position \(order) LIMIT $4
            """)
        var events: [(line: PaymentNotification, since: UInt64, until: UInt64)] = []
        try select.bind(Int(participant.rawValue)).bind(at + 1).bind(Int(position)).bind(limit).run {
            events.append(
                (try Self.line($0.bytes(0)), UInt64(clamping: $0.integer(1)), UInt64(clamping: $0.integer(2))))
            return true
        }
        return events
    }

    static func line(_ value: Value) throws -> PaymentNotification { try value.bytes.withUnsafeBytes(line) }

    static func line(_ bytes: UnsafeRawBufferPointer) throws -> PaymentNotification {
        guard bytes.count == PaymentNotification.size else { throw damage }
        return bytes.loadUnaligned(as: PaymentNotification.self)
    }

    /// All that have ever been followed, also former members.
    var participants: Set<ParticipantID> { Set(progress.flatMap(\.keys)) }

    /// Deletes some events and reports of earlier days. Returns whether more may be left.
    func deleteSome(of participant: ParticipantID, before day: BusinessDay) throws -> Bool {
        func isOld(_ line: PaymentNotification) -> Bool { topology.calendar.day(at: line.decision.ledgerTime) < day }
        let who = Value(participant.rawValue)
        for at in progress.indices {
            guard try events(of: participant, at, after: 0, limit: 1).contains(where: { isOld($0.line) }),
                case let oldest = try events(of: participant, at, after: 0, limit: 1_000),
                let end = oldest.lastIndex(where: { isOld($0.line) })
            else { continue }
            let last = oldest[end]
            var removals: [DeferredIndex.Entry] = []
            for event in oldest[...end] {
                event.line.forEachIndexEntry(of: participant, in: ShardID(UInt16(at + 1))) {
                    removals.append($0.removal)
                }
            }
            let gap = max(progress[at][participant]?.gap ?? 0, last.until)
            let whole =
                try topology.slots.home(of: participant).rawValue == at + 1 ? firstWholeWindow(of: participant) : nil
            progress[at][participant, default: Progress()].gap = gap
            try transaction {
                if let whole { try store(max(whole, last.line.decision.window.next), asFirstWholeOf: participant) }
                try database.run(
                    "DELETE FROM events WHERE participant = $1 AND shard = $2 AND position <= $3", who, Value(at + 1),
                    Value(last.line.position))
                if !hasOrdinaryIndexes { try index.add(removals) }
                // A business day may be opened up to two days before its date.
                try noteGap(of: participant, through: day.next)
                try save(participant, at)
            }
            return true
        }
        for table in ["reports", "lost"] {
            try database.run("DELETE FROM \(table) WHERE participant = $1 AND day < $2", who, Value(day.rawValue))
        }
        return false
    }
}
