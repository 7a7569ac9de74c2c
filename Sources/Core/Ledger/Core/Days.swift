import SuanpanClearingModel
import SuanpanWire

/// One business day of a shard.
final class Day {
    let day: BusinessDay
    /// The log entry that opened the day.
    let openedAt: LogIndex
    /// The records that were applied while the day was open. Until it closes, the range ends at `Ordinal.count`.
    var ordinals: Range<Ordinal>
    /// Only an open day has cells of ceilings, and sums under daily caps.
    var ceilings: Ceilings
    var caps: CapUsage
    /// Number of the day's payments that are reserved. The day stays open until there are none.
    var reservations = 0
    /// The last window in which a record of the day was decided; 0 = none. The day is kept until it is settled.
    var lastWindow = WindowID.zero

    init(_ day: BusinessDay, openedAt: LogIndex, ordinals: Range<Ordinal>, cells: Int, secret: ClusterSecret) {
        self.day = day
        self.openedAt = openedAt
        self.ordinals = ordinals
        ceilings = Ceilings(count: cells, factor: SipHash.factor(.ceilings, of: secret))
        caps = CapUsage(secret)
    }
}

/// One business day as the apply loop sees it.
struct DayRow: BitwiseCopyable {
    var day: UInt16
    /// Ledger time at which the day starts, in microseconds.
    var start: UInt64
    /// Whether the calendar wants the day closed. Then it takes no more authorisation requests.
    var isClosing: Bool
    /// Whether the entry has written a slot of this day.
    var isWritten = false
    /// See `Day.reservations`, which gets this number after the entry.
    var reservations: Int
    /// The ceilings and the sums belong to the `Day`, which lives longer than this row is used.
    let ceilings: Ceilings.Cells
    let caps: CapUsage.Sums

    init(_ day: Day, start: WallTime, isClosing: Bool) {
        self.day = day.day.rawValue
        self.start = start.rawValue
        self.isClosing = isClosing
        ceilings = day.ceilings.cells
        caps = day.caps.sums
        reservations = day.reservations
    }
}
