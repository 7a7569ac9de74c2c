import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import Synchronization

/// What a load observes, for each shard and millisecond: how many payments were accepted, and the latest ledger time
/// among them. `Acceptances` derives from it how long a shard accepted nothing.
///
/// The load's event loop collects the rows without a lock, and hands them over 50 times a second. Other threads may
/// read them at any time.
package final class AcceptanceLog: Sendable {
    private struct Part {
        /// No row of the part is later.
        var end: UInt32
        var rows: [Acceptances.Row]
    }

    private static let handOverMilliseconds: UInt32 = 20
    private let parts = Mutex<[Part]>([])
    /// The rows count their milliseconds from here.
    private let start = Clocks.monotonic()

    package init() {}

    /// What was recorded since a moment. While the load runs, the last 20 ms are missing.
    package func recorded(since moment: MonotonicTime = .zero) -> Acceptances {
        let first = Acceptances.milliseconds(from: start, to: moment)
        let parts = parts.withLock { $0 }
        let recent = parts.reversed().prefix { $0.end >= first }.reversed()
        return Acceptances(start: start, rows: recent.flatMap(\.rows))
    }

    /// The load writes through this part, which belongs to its event loop.
    struct Writer {
        private let log: AcceptanceLog
        private let capacity: Int
        /// One row for each shard. `count` 0 = nothing was accepted yet.
        private var open: [Acceptances.Row]
        private var closed: [Acceptances.Row] = []
        private var millisecond: UInt32 = 0
        private var handedOver: UInt32 = 0

        init(_ log: AcceptanceLog, shards: Int) {
            self.log = log
            // A shard has one row for each millisecond, and rarely one more.
            capacity = shards * Int(AcceptanceLog.handOverMilliseconds + 2)
            open = (0..<shards).map { Self.emptyRow($0, millisecond: 0) }
            closed.reserveCapacity(capacity)
        }

        private static func emptyRow(_ shard: Int, millisecond: UInt32) -> Acceptances.Row {
            Acceptances.Row(shard: ShardID(UInt16(shard)), millisecond: millisecond, count: 0, ledgerTime: .zero)
        }

        /// Call this in every iteration of the event loop, and before a series of calls of `ended`.
        mutating func turn(_ now: MonotonicTime) {
            millisecond = max(millisecond, Acceptances.milliseconds(from: log.start, to: now))
            if millisecond >= handedOver + AcceptanceLog.handOverMilliseconds { handOver() }
        }

        @inline(__always)
        mutating func ended(_ result: RecordResult) {
            guard case .decided(let decision) = result, decision.outcomeCode == Outcome.accepted.rawValue else {
                return
            }
            let shard = Int(decision.shard.rawValue)
            if open[shard].millisecond != millisecond || open[shard].count == .max { beginRow(shard) }
            open[shard].count += 1
            open[shard].ledgerTime = max(open[shard].ledgerTime, decision.ledgerTime)
        }

        private mutating func beginRow(_ shard: Int) {
            if open[shard].count > 0 { closed.append(open[shard]) }
            open[shard] = Self.emptyRow(shard, millisecond: millisecond)
        }

        /// Makes everything visible to the other threads.
        mutating func handOver() {
            handedOver = millisecond
            for shard in open.indices { beginRow(shard) }
            guard !closed.isEmpty else { return }
            let part = Part(end: millisecond, rows: closed)
            log.parts.withLock { $0.append(part) }
            closed = []
            closed.reserveCapacity(capacity)
        }
    }
}
