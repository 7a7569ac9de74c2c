import SuanpanClearingModel
import SuanpanClientCore
import SuanpanText
import SuanpanWire

extension ArchiveWriter {
    private struct LostPart: Decodable {
        var path: String
        var window: WindowID
        var shard: ShardID
        /// The number of outcomes in the part, and how many of them are lost.
        var outcomes, lost: Int
    }

    /// Whether a window that was complete has another report now.
    package func hasChanged(_ window: WindowID, report: [SettlementRow]) throws -> Bool {
        try folder.intactManifest(of: window).map { $0.report != report.digest } ?? false
    }

    /// Takes the archive into a new epoch. What is no longer true moves to `lost/`, and its windows are checked again.
    /// The cursor is stored last, so after a crash the feed reports the loss again, and all this is repeated.
    ///
    /// - Parameters:
    ///   - next: the cursor in the new epoch.
    ///   - lostAfter: see `EventBatch.lostAfter`.
    ///   - changed: the first window that may get another report, or more outcomes.
    /// - Returns: the number of lost outcomes.
    /// - Precondition: neither `write` nor `check` runs.
    package func enter(_ next: FeedCursor, lostAfter: [ShardID: WallTime], changed: WindowID) async throws -> Int {
        let epoch = (1...next.shardCount).map { next.epoch(of: ShardID(UInt16($0))) }.max() ?? .zero
        let aside = ArchiveFolder.lost(in: epoch)
        let staging = try Staging(in: folder)
        let parts = try await lostParts(from: next, after: lostAfter)
        var first = max(WindowID(1), min(changed, parts.map(\.window).min() ?? changed, checked.next))
        first = try folder.intactManifest(of: first)?.togetherFrom ?? first
        try await store(checked: first - 1)
        for (window, tables) in try folder.numbered(WindowID.self, in: "windows") where window >= first {
            let target = "\(aside)/window=\(window)"
            // Only a repetition finds it, and the first try has the older files.
            if folder.status(target) != nil {
                try folder.remove(tables)
            } else {
                try await publish([(tables, target)], from: staging)
            }
        }
        try await onThread { [folder] in if folder.status("windows") != nil { try folder.sync("windows") } }
        for (number, part) in parts.enumerated() {
            let target = "\(aside)/window-\(part.window)-\(part.path.split(separator: "/").last!)"
            if part.lost == part.outcomes {
                try await publish([(part.path, target)], from: staging)
                try await onThread { [folder] in try folder.sync(ArchiveFolder.parts(part.window)) }
                continue
            }
            let rows = "FROM read_parquet(\(DuckDB.literal(part.path)), hive_partitioning = false) WHERE"
            let isLost = "epoch_us(time) > \(lostAfter[part.shard]!.rawValue)"
            let copies =
                staging.copy("\(rows) \(isLost)", to: "lost-\(number)")
                + staging.copy("\(rows) NOT \(isLost)", to: "kept-\(number)")
            _ = try await duckDB.run(Staging.settings + copies)
            try await publish([("\(staging.path)/lost-\(number)", target)], from: staging)
            try await publish([("\(staging.path)/kept-\(number)", part.path)], from: staging)
        }
        try await store(cursor: next)
        return parts.reduce(0) { $0 + $1.lost }
    }

    /// The parts with lost outcomes. They begin at the new cursor or later, or are of the last batch before it.
    private func lostParts(from next: FeedCursor, after times: [ShardID: WallTime]) async throws -> [LostPart] {
        var all: [ShardID: [(first: Ordinal, path: String)]] = [:]
        for (_, parts) in try folder.numbered(WindowID.self, in: "payments") {
            for name in try folder.names(in: parts) {
                if let part = Self.part(named: name) {
                    all[part.shard, default: []].append((part.first, "\(parts)/\(name)"))
                }
            }
        }
        let queries = times.flatMap { shard, time -> [String] in
            let parts = all[shard] ?? []
            let first = parts.map(\.first).filter { $0 < next[shard] }.max() ?? .zero
            return parts.filter { $0.first >= first }.map { part in
                """
                INSERT INTO found SELECT \(DuckDB.literal(part.path)), min(settlement_window), \(shard), count(*),
                    count(*) FILTER (epoch_us(time) > \(time.rawValue))
                FROM read_parquet(\(DuckDB.literal(part.path)), hive_partitioning = false);

                """
            }
        }
        let sql = """
            CREATE TABLE found (path VARCHAR, "window" BIGINT, shard INTEGER, outcomes BIGINT, lost BIGINT);
            \(queries.joined())FROM found WHERE lost > 0;
            """
        let output = try await duckDB.run(Staging.settings + sql, format: "-json")
        return output.isEmpty ? [] : try JSON.decode(from: output)
    }
}
