import SuanpanClearingModel
import SuanpanWire

/// The report of a closed window, as a replica shows it.
struct ClosedReport: Equatable {
    var rows: [SettlementRow]
    var hash: UInt64
}

/// The reports of all closed windows, each from the first replica that had it. All others must agree.
struct ReportTable {
    /// For each clearing shard, its reports from window 1 on.
    private var reports: [[ClosedReport]]

    init(shards: Int) { reports = Array(repeating: [], count: shards) }

    /// `nil` if no replica was seen to close the window.
    func find(_ window: WindowID, of shard: ShardID) -> ClosedReport? {
        let known = reports[shard.position - 1]
        return window > .zero && window.rawValue <= known.count ? known[Int(window.rawValue) - 1] : nil
    }

    /// Adds the report of the shard's next window.
    mutating func add(_ report: ClosedReport, of shard: ShardID) { reports[shard.position - 1].append(report) }

    /// Removes the newest reports of a shard, down to one that is kept.
    mutating func cut(_ shard: ShardID, isKept: (WindowID) -> Bool) {
        while case let count = reports[shard.position - 1].count, count > 0, !isKept(WindowID(UInt32(count))) {
            reports[shard.position - 1].removeLast()
        }
    }

    /// Every shard has closed this window; 0 = none.
    var closedThrough: WindowID { WindowID(UInt32(reports.map(\.count).min() ?? 0)) }

    /// The rows of all shards. Every shard must have closed the window.
    func rows(of window: WindowID) -> [SettlementRow] { reports.flatMap { $0[Int(window.rawValue) - 1].rows } }
}
