import SuanpanClearingModel
import SuanpanDigests
import SuanpanText
import SuanpanWire

extension ArchiveWriter {
    private struct Comparison: Decodable {
        var window: WindowID
        var outcomes: Int
        /// The participants whose sums or counts are not those of the report.
        var differing: [ParticipantID]
        /// Whether this window may have corrections, and the net positions of all such windows add up.
        var isCorrected: Bool
    }

    /// Gives each of the next windows a manifest, or a gap if its parts differ from its report.
    ///
    /// - Parameters:
    ///   - reports: the rows of all shards, for each window; `nil` = the cluster no longer keeps the report.
    ///   - corrected: after a loss, a report may have a lost credit, and another one its correction. So the windows up
    ///     to this one must only add up together.
    /// - Returns: the windows that are complete now.
    /// - Precondition: all outcomes of these windows are written.
    @discardableResult
    package func check(
        _ reports: [[SettlementRow]?], state: NetworkState, togetherThrough corrected: WindowID = .zero
    ) async throws -> [(window: WindowID, outcomes: Int)] {
        let windows = Array(zip(checked.following, reports))
        let staging = try Staging(in: folder)
        // After a crash, a window may have its manifest already.
        let lost = windows.filter { $1 == nil && folder.status(ArchiveFolder.manifest($0)) == nil }.map(\.0)
        for window in lost { try await addGap(window...window, "the cluster no longer kept the closed report") }
        let kept = windows.compactMap { window, rows in rows.map { (window, $0) } }
        let found = try await compare(kept, togetherThrough: corrected, state, staging)
        let group = found.first { !$0.differing.isEmpty && $0.isCorrected }.map { $0.window...corrected }
        for (one, (_, rows)) in zip(found, kept) {
            guard let first = one.differing.first, !one.isCorrected else {
                let manifest = Manifest(
                    window: one.window, outcomes: one.outcomes, files: [], report: rows.digest,
                    togetherFrom: group?.contains(one.window) == true ? group?.lowerBound : nil)
                try await write(manifest, staging)
                continue
            }
            let participants = "\(one.differing.count.counted("participant")), such as \(first)"
            try await addGap(one.window...one.window, "the sums differ from the closed report for \(participants)")
        }
        try await store(checked: checked + reports.count)
        return found.filter { $0.differing.isEmpty || $0.isCorrected }.map { ($0.window, $0.outcomes) }
    }

    /// Stages the tables of the windows, and adds up what their parts really contain.
    private func compare(
        _ reports: [(window: WindowID, rows: [SettlementRow])], togetherThrough corrected: WindowID,
        _ state: NetworkState, _ staging: Staging
    ) async throws -> [Comparison] {
        guard !reports.isEmpty else { return [] }
        var sql = Staging.settings
        for (name, rows) in state.tables {
            sql += "CREATE TABLE \(name) AS \(try staging.query(name, rows: rows, file: name));\n"
            for (window, _) in reports {
                sql += staging.copy(Self.rows("FROM \(name)", of: window), to: "\(name)-\(window)")
            }
        }
        for (window, rows) in reports {
            let query = try staging.query("reports", rows: rows.map(\.fields), file: "\(window)")
            sql += staging.copy(Self.rows(query, of: window), to: "reports-\(window)")
        }
        func read(_ paths: [String]) -> String {
            let list = paths.map(DuckDB.literal).joined(separator: ", ")
            return "read_parquet([\(list)], hive_partitioning = false)"
        }
        let parts = try ["schema/outcomes.parquet"] + reports.flatMap { try self.parts(of: $0.window) }
        sql += """
            WITH parts AS NOT MATERIALIZED (FROM \(read(parts))),
            pairs AS (SELECT settlement_window, debtor, creditor, sum(amount) AS amount, count(*) AS count FROM parts
                WHERE outcome = 'accepted' AND creditor <> 0 AND amount > 0 GROUP BY ALL),
            sides AS (SELECT settlement_window, participant, debits, credits, debit_count, credit_count
                FROM \(read(reports.map { "\(staging.path)/reports-\($0.window)" }))
                UNION ALL SELECT settlement_window, debtor, -amount, 0, -count, 0 FROM pairs
                UNION ALL SELECT settlement_window, creditor, 0, -amount, 0, -count FROM pairs),
            differences AS (SELECT settlement_window, participant FROM sides GROUP BY ALL
                HAVING sum(debits) <> 0 OR sum(credits) <> 0 OR sum(debit_count) <> 0 OR sum(credit_count) <> 0),
            nets AS (SELECT participant FROM sides WHERE settlement_window <= \(corrected) GROUP BY ALL
                HAVING sum(credits - debits) <> 0),
            counts AS (SELECT settlement_window, count(*) AS count FROM parts GROUP BY ALL)
            SELECT w AS window, coalesce(count, 0) AS outcomes,
                ARRAY(SELECT participant FROM differences d WHERE d.settlement_window = w ORDER BY 1) AS differing,
                w <= \(corrected) AND NOT EXISTS (FROM differences d JOIN nets USING (participant)
                    WHERE d.settlement_window = w) AS isCorrected
            FROM unnest(\(reports.map(\.window))) t(w) LEFT JOIN counts ON settlement_window = w ORDER BY w;
            """
        return try JSON.decode(from: try await duckDB.run(sql, format: "-json"))
    }

    /// Publishes the window's tables, and then the manifest with all its files.
    private func write(_ manifest: Manifest, _ staging: Staging) async throws {
        let window = manifest.window
        let tables = Archive.tables.map {
            ("\(staging.path)/\($0)-\(window)", "\(ArchiveFolder.tables(window))/\($0).parquet")
        }
        try await publish(tables, from: staging)
        try await onThread { [folder, paths = try parts(of: window) + tables.map(\.1)] in
            var manifest = manifest
            manifest.files = try paths.map { try Manifest.File($0, in: folder) }
            try folder.store(manifest, as: ArchiveFolder.manifest(window))
        }
    }

    func parts(of window: WindowID) throws -> [String] {
        let parts = ArchiveFolder.parts(window)
        return try folder.names(in: parts).filter { $0.hasSuffix(".parquet") }.map { "\(parts)/\($0)" }
    }
}

extension [SettlementRow] {
    var digest: String { Digest(of: [UInt8](flatMap(\.fields).map { "\($0)," }.joined().utf8)).description }
}

extension SettlementRow {
    fileprivate var fields: [Any] {
        [participant, Money.letters(currency), debits, credits, debitCount, creditCount, due]
    }
}
