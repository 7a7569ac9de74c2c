import ClearingModel
import Wire

/// The open file of an inbox. After an error it is opened anew, because `progress` may be ahead of the file.
final class InboxFile {
    /// How much the file has of one participant's events in one shard.
    struct Progress {
        /// It has followed the shard up to this ordinal.
        var next: UInt64 = 0
        /// Events below this ordinal may be missing.
        var gap: UInt64 = 0
    }

    /// An event's ordinal is unknown, but lies in `since..<until`, the range of its batch.
    private static let setUp = [
        // `progress` is also in memory, so no second process may use the file.
        "PRAGMA locking_mode = EXCLUSIVE", "PRAGMA journal_mode = WAL",
        // A power cut may lose the last transactions, but only whole ones.
        "PRAGMA synchronous = NORMAL", "PRAGMA journal_size_limit = 16777216", "PRAGMA cache_size = -16384",
        "CREATE TABLE IF NOT EXISTS cluster (id)",
        """
        CREATE TABLE IF NOT EXISTS events (participant, shard, position, since, until, sequence, window, line,
            PRIMARY KEY (participant, shard, position)) WITHOUT ROWID
        """,
        "CREATE INDEX IF NOT EXISTS sequences ON events (participant, sequence)",
        "CREATE INDEX IF NOT EXISTS windows ON events (participant, window)",
        "CREATE TABLE IF NOT EXISTS progress (participant, shard, next, gap, PRIMARY KEY (participant, shard))",
        """
        CREATE TABLE IF NOT EXISTS reports (participant, window, day, row,
            PRIMARY KEY (participant, window)) WITHOUT ROWID
        """,
    ]

    let database: SQLite
    private let topology: ClusterTopology
    /// For each shard, from shard 1.
    private var progress: [[ParticipantID: Progress]]
    private var savedAt = ContinuousClock.now

    init(path: String, topology: ClusterTopology) throws {
        database = try SQLite(path: path, setUp: Self.setUp)
        self.topology = topology
        progress = Array(repeating: [:], count: topology.shardCount)
        let cluster = Array("\(topology.cluster)".utf8)
        try database.run("INSERT INTO cluster SELECT $1 WHERE NOT EXISTS (SELECT * FROM cluster)", .bytes(cluster))
        guard try database.run("SELECT id FROM cluster").first?[0].bytes == cluster else {
            throw StoreError("\(path) belongs to another cluster", isDamage: true)
        }
        for row in try database.run("SELECT participant, shard, next, gap FROM progress") {
            guard progress.indices.contains(Int(row[1].integer) - 1) else { throw Self.damage }
            let participant = ParticipantID(UInt32(clamping: row[0].integer))
            progress[Int(row[1].integer) - 1][participant] = Progress(next: row[2].integer, gap: row[3].integer)
        }
    }

    static let damage = StoreError("the inbox has a damaged row", isDamage: true)

    func progress(of participant: ParticipantID) -> [Progress] { progress.map { $0[participant] ?? Progress() } }

    /// Stores batches in one transaction. Returns the participants that have news.
    ///
    /// A batch counts only for those whose events it continues. So the file never has a hole that it does not know.
    func add(_ batches: [Inbox.Batch]) throws -> Set<ParticipantID> {
        var concerned: Set<ParticipantID> = []
        try database.transaction {
            for batch in batches {
                let (at, since, until) = (Int(batch.shard.rawValue) - 1, batch.since.rawValue, batch.until.rawValue)
                let continued = batch.participants.filter { (since..<until).contains(progress[at][$0]?.next ?? 0) }
                for line in batch.lines {
                    for participant in line.recipients where continued.contains(participant) {
                        try database.run(
                            "INSERT OR IGNORE INTO events VALUES ($1, $2, $3, $4, $5, $6, $7, $8)",
                            Value(participant.rawValue), Value(at + 1), Value(line.position), Value(since),
                            Value(until), Value(line.payment.id.sequence), Value(line.decision.window.rawValue),
                            .bytes(withUnsafeBytes(of: line) { Array($0) }))
                        concerned.insert(participant)
                    }
                }
                for participant in continued {
                    progress[at][participant, default: Progress()].next = until
                    if batch.mayHaveGaps { progress[at][participant]?.gap = until }
                }
                if batch.mayHaveGaps { concerned.formUnion(continued) }
            }
            // There is a cursor for each participant and shard. An older one only brings the same lines again.
            if savedAt + .seconds(1) < .now || batches.contains(where: \.mayHaveGaps) {
                for at in progress.indices { for participant in progress[at].keys { try save(participant, at) } }
                savedAt = .now
            }
        }
        return concerned
    }

    private func save(_ participant: ParticipantID, _ at: Int) throws {
        let progress = progress[at][participant] ?? Progress()
        try database.run(
            "INSERT INTO progress VALUES ($1, $2, $3, $4) ON CONFLICT DO UPDATE SET next = $3, gap = $4",
            Value(participant.rawValue), Value(at + 1), Value(progress.next), Value(progress.gap))
    }

    func page(of participant: ParticipantID, after cursor: EventCursor?, limit: Int) throws -> Inbox.Page {
        let progress = progress(of: participant)
        var next = cursor ?? EventCursor(of: participant, in: topology)
        let isBeforeGap = zip(next.marks, progress).contains { $0.ordinal < $1.gap }
        for at in progress.indices { next.marks[at].ordinal = max(next.marks[at].ordinal, progress[at].gap) }
        if cursor != nil, isBeforeGap { return Inbox.Page(lines: [], next: next, hasGap: true) }
        // One row more than the limit shows that the shard has more.
        var shards = try progress.indices.map { at in
            try events(of: participant, at, after: next.marks[at].position, limit: limit + 1)[...]
        }
        var lines: [FeedLine] = []
        func time(_ at: Int) -> WallTime { shards[at].first?.line.decision.ledgerTime ?? WallTime(.max) }
        while lines.count < limit, let at = shards.indices.min(by: { time($0) < time($1) }),
            let event = shards[at].popFirst()
        {
            lines.append(event.line)
            next.marks[at].position = event.line.position
        }
        for at in shards.indices {
            next.marks[at].ordinal = max(next.marks[at].ordinal, shards[at].first?.since ?? progress[at].next)
        }
        return Inbox.Page(lines: lines, next: next, hasGap: false)
    }

    func page(of participant: ParticipantID, last count: Int) throws -> Inbox.Page {
        var (next, lines) = (EventCursor(of: participant, in: topology), [FeedLine]())
        for (at, progress) in progress(of: participant).enumerated() {
            let newest = try events(of: participant, at, after: 0, limit: max(count, 1), order: "DESC").map(\.line)
            next.marks[at] = .init(position: newest.first?.position ?? 0, ordinal: max(progress.next, progress.gap))
            lines += newest
        }
        lines.sort { ($0.decision.ledgerTime, $0.position) < ($1.decision.ledgerTime, $1.position) }
        return Inbox.Page(lines: lines.suffix(count), next: next, hasGap: false)
    }

    private func events(
        of participant: ParticipantID, _ at: Int, after position: UInt64, limit: Int, order: String = "ASC"
    ) throws -> [(line: FeedLine, since: UInt64, until: UInt64)] {
        try database.run(
            """
            SELECT line, since, until FROM events WHERE participant = $1 AND shard = $2 AND position > $3
            ORDER BY position \(order) LIMIT $4
            """, Value(participant.rawValue), Value(at + 1), Value(position), Value(limit)
        ).map { (try Self.line($0[0]), $0[1].integer, $0[2].integer) }
    }

    static func line(_ value: Value) throws -> FeedLine {
        guard value.bytes.count == FeedLine.size else { throw damage }
        return value.bytes.withUnsafeBytes { $0.loadUnaligned(as: FeedLine.self) }
    }

    /// All that have ever been followed, also former members.
    var participants: Set<ParticipantID> { Set(progress.flatMap(\.keys)) }

    /// Deletes some events and reports of earlier days. Returns whether more may be left.
    func deleteSome(of participant: ParticipantID, before day: BusinessDay) throws -> Bool {
        func isOld(_ line: FeedLine) -> Bool { topology.calendar.day(at: line.decision.ledgerTime) < day }
        let who = Value(participant.rawValue)
        for at in progress.indices {
            guard try events(of: participant, at, after: 0, limit: 1).contains(where: { isOld($0.line) }),
                let last = try events(of: participant, at, after: 0, limit: 1_000).last(where: { isOld($0.line) })
            else { continue }
            let known = progress[at][participant] ?? Progress()
            progress[at][participant] = Progress(next: known.next, gap: max(known.gap, last.until))
            try database.transaction {
                try database.run(
                    "DELETE FROM events WHERE participant = $1 AND shard = $2 AND position <= $3", who, Value(at + 1),
                    Value(last.line.position))
                try save(participant, at)
            }
            return true
        }
        try database.run("DELETE FROM reports WHERE participant = $1 AND day < $2", who, Value(day.rawValue))
        return false
    }
}
