import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Outcomes that wait to be written.
package struct OutcomeBatch: Sendable {
    /// The CSV of each window, in chunks.
    package private(set) var rows: [WindowID: [[UInt8]]] = [:]
    package private(set) var count = 0
    /// The earliest ledger time.
    package private(set) var oldest: WallTime?
    /// The position at which the feed continues after the outcomes of this batch.
    package var cursor: FeedCursor
    /// The feed has reported that outcomes may be missing, up to this window.
    package var expiredThrough: WindowID?

    package init(cursor: FeedCursor) { self.cursor = cursor }

    package mutating func append(_ lines: [PaymentNotification]) {
        var rest = lines[...]
        while let first = rest.first?.decision {
            let run = rest.prefix { $0.decision.window == first.window }
            rows[first.window, default: []].add(OutcomeRows.csv(run))
            oldest = min(oldest ?? first.ledgerTime, first.ledgerTime)
            rest.removeFirst(run.count)
        }
        count += lines.count
    }
}

extension [[UInt8]] {
    /// Joins small chunks, because each costs a system call.
    fileprivate mutating func add(_ bytes: [UInt8]) {
        if last?.count ?? .max < 1 << 16 { self[count - 1] += bytes } else { append(bytes) }
    }
}
