import SuanpanClearingModel

/// Compares a shard's ledger time with elapsed time, so that its leader can keep timeouts at their length.
///
/// Ledger time follows the wall clock, but never goes back. So it jumps when the clock is set forward, and stands
/// still when the clock was set back. The leader writes the difference into the entry (`EntryHeader.timeShift`).
///
///     elapsed time     0   1    2    3    4
///     wall clock       0   1  302    3    4
///     ledger time      0   1  302  302  302
///     time shift           0 +300   −1   −1
struct TimeoutClock {
    /// In microseconds. A smaller difference waits until it has grown, because a shift costs each replica some work.
    private static let step: UInt64 = 10_000

    /// A ledger time, and when it was.
    private var anchor: (ledgerMicros: Int64, at: MonotonicTime)
    /// False until this leader has stamped an entry. It does not know how old the last entry of another leader was when
    /// it arrived here. So until then, more time may have elapsed than it has counted.
    private var isExact = false

    /// - Parameter appliedAt: a moment after the entry with this ledger time was stamped.
    init(_ ledgerTime: WallTime, appliedAt: MonotonicTime) { anchor = (Self.micros(ledgerTime), appliedAt) }

    /// The shift in microseconds that an entry with this ledger time needs now.
    func shift(for time: WallTime, at now: MonotonicTime) -> Int64 {
        let shift = Self.micros(time) - anchor.ledgerMicros - Int64((now - anchor.at).nanoseconds / 1_000)
        return shift.magnitude >= Self.step && (isExact || shift < 0) ? shift : 0
    }

    /// An entry gets this ledger time. Returns its shift.
    mutating func stamp(_ time: WallTime, at now: MonotonicTime) -> Int64 {
        let shift = shift(for: time, at: now)
        if shift != 0 || !isExact { anchor = (Self.micros(time), now) }
        isExact = true
        return shift
    }

    /// An entry with this shift will not reach the log. The next one makes up for it.
    mutating func takeBack(_ shift: Int64) { anchor.ledgerMicros -= shift }

    /// The limit prevents an overflow. Real times are far below it.
    static func micros(_ time: WallTime) -> Int64 { Int64(min(time.rawValue, 1 << 61)) }
}
