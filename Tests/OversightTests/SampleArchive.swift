import Foundation
import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanOversight
import SuanpanTestKit
import SuanpanWire
import Testing

extension Trait where Self == ConditionTrait {
    static var needsDuckDB: Self { needs((try? DuckDB()) != nil, "needs DuckDB: run 'scripts/build/duckdb.sh'") }
}

extension PaymentNotification {
    /// - Parameter second: the ledger time, from midnight UTC of the id's business day.
    init(_ payment: Instruction, _ outcome: Outcome = .accepted, second: Double = 0, window: UInt32 = 1) {
        let time = payment.id.day.start(offsetMinutes: 0).rawValue + UInt64(second * 1e6)
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: WindowID(window), index: LogIndex(time),
            shard: ShardID(1), ledgerTime: WallTime(time))
        self.init(decision, payment)
    }
}

extension FeedCursor {
    /// A cursor for two shards.
    static func sample(_ next: Int, cluster: Int = 1) -> FeedCursor {
        FeedCursor("\(ClusterID(high: 0, low: UInt64(cluster))):\(next).\(next)")!
    }
}

/// What the ledger would report for a window with these outcomes.
func closedReport(of lines: [PaymentNotification], window: UInt32) -> [SettlementRow] {
    var rows: [ParticipantID: SettlementRow] = [:]
    for line in lines where line.decision.window.rawValue == window && line.decision.outcome == .accepted {
        let payment = line.payment
        guard payment.kind?.isPayment == true, payment.amount > 0 else { continue }
        for id in [payment.id.debtor, payment.creditor] where rows[id] == nil {
            rows[id] = SettlementRow(participant: id, currency: payment.currency)
        }
        rows[payment.id.debtor]!.debits += UInt128(payment.amount)
        rows[payment.id.debtor]!.debitCount += 1
        rows[payment.creditor]!.credits += UInt128(payment.amount)
        rows[payment.creditor]!.creditCount += 1
    }
    return rows.values.sorted { $0.participant < $1.participant }
}

/// Gives `body` the path of a folder that does not exist yet, and removes the folder afterwards.
func withArchiveFolder<Result>(_ body: (String) async throws -> Result) async throws -> Result {
    signal(SIGPIPE, SIG_IGN)
    let folder = FileManager.default.temporaryDirectory.path + "/suanpan-archive-\(UUID())"
    defer { try? FileManager.default.removeItem(atPath: folder) }
    return try await body(folder)
}

/// Gives `body` an archive with these outcomes of shards 1 and 2. All windows up to the last one are complete.
func withArchive<Result>(
    _ lines: [PaymentNotification], state: NetworkState = NetworkState(), subfolder: String = "",
    _ body: (Archive) async throws -> Result
) async throws -> Result {
    try await withArchiveFolder { parent in
        let folder = parent + subfolder
        let writer = try await ArchiveWriter(folder: folder, start: .sample(0), duckDB: DuckDB())
        var batch = OutcomeBatch(cursor: .sample(lines.count))
        batch.append(lines)
        try await writer.write(batch)
        let last = lines.map(\.decision.window.rawValue).max() ?? 1
        try await writer.check((1...last).map { closedReport(of: lines, window: $0) }, state: state)
        return try await body(Archive(folder: folder))
    }
}
