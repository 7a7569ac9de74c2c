import SuanpanClearingModel

/// What one participant has paid and received in one window: sums in minor units, and numbers of payments.
package struct WindowTotals: Hashable, Sendable, BitwiseCopyable {
    package var debits: UInt128 = 0
    package var credits: UInt128 = 0
    package var debitCount: UInt64 = 0
    package var creditCount: UInt64 = 0

    package var net: Int128 { Int128(credits) - Int128(debits) }

    @inline(__always)
    mutating func credit(_ amount: UInt128, payments: UInt64) {
        credits += amount
        // A forged batch may have any number.
        creditCount &+= payments
    }
}

/// What one participant has to pay or to get for one closed window.
package struct ReplayedRow: Hashable, Sendable {
    package var participant: ParticipantID
    package var currency: UInt16
    package var totals: WindowTotals
    /// What the central bank has to collect.
    package var due: UInt128

    /// What the participant gets at the central bank when the window is settled.
    var money: Int128 { totals.net + Int128(due) }
}

/// The report of a closed window: the final result of one shard. It has a row for each participant with business or
/// with a due, in ascending order.
package struct ReplayedReport: Hashable, Sendable {
    package let window: WindowID
    package let rows: [ReplayedRow]
    /// The hash of all bytes of the report, as defined in docs/reference/entries.md.
    package let hash: UInt64

    init(window: WindowID, rows: [ReplayedRow], key: SipKey) {
        self.window = window
        self.rows = rows
        var words = [UInt64(window.rawValue) | UInt64(rows.count) << 32]
        words.reserveCapacity(1 + 9 * rows.count)
        func append(_ sum: UInt128) {
            words.append(UInt64(truncatingIfNeeded: sum))
            words.append(UInt64(truncatingIfNeeded: sum >> 64))
        }
        for row in rows {
            words.append(UInt64(row.participant.rawValue) | UInt64(row.currency) << 32)
            append(row.totals.debits)
            append(row.totals.credits)
            words.append(row.totals.debitCount)
            words.append(row.totals.creditCount)
            append(row.due)
        }
        hash = words.map { $0.littleEndian }.withUnsafeBytes { key.hash($0) }
    }
}

extension ByteReader {
    /// Reads a sum of money. No real sum is near the limit of 128 bits, so the model can add such sums.
    mutating func money<T: FixedWidthInteger & BitwiseCopyable>(_ what: StaticString) throws(DecodeError) -> T {
        let value = try take(T.self)
        guard value.magnitude >> 104 == 0 else { throw DecodeError("\(what) is out of bounds") }
        return value
    }

    mutating func windowTotals() throws(DecodeError) -> WindowTotals {
        WindowTotals(
            debits: try money("a position"), credits: try money("a position"), debitCount: try take(),
            creditCount: try take())
    }

    mutating func report(_ key: SipKey) throws(DecodeError) -> ReplayedReport {
        let window = try window()
        var rows: [ReplayedRow] = []
        for _ in 0..<(try count("rows of a report", atMost: Limits.maximumParticipants)) {
            let participant: UInt32 = try take()
            let currency: UInt16 = try take()
            try zero(UInt16.self, "a report's reserved field")
            rows.append(
                ReplayedRow(
                    participant: ParticipantID(participant), currency: currency, totals: try windowTotals(),
                    due: try money("a due")))
        }
        return ReplayedReport(window: window, rows: rows, key: key)
    }
}
