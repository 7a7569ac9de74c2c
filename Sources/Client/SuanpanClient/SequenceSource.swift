import SuanpanClearingModel

/// Makes the sequences of ``SuanpanClient/newID(debtor:instructing:)``: 27 bits count the milliseconds of the business
/// day, and 20 bits are the process's random *lane*.
///
/// Processes in different lanes never collide, however busy they are. With 47 random bits, ten million ids would
/// collide on one day in three. Rising numbers also save the leader a look-up.
package struct SequenceSource {
    private static let laneBits: UInt64 = 20
    private static let tickBits: UInt64 = 27
    /// How far the ticks may run ahead of the clock. A day's ticks then cannot wrap around.
    private static let longestLead: UInt64 = 3_600_000

    private var lane = UInt64.random(in: 0..<1 << laneBits)
    /// In milliseconds of the wall clock. Each tick is used once.
    private var tick: UInt64 = 0

    package init() {}

    package mutating func next(now: WallTime, dayStart: WallTime) -> UInt64 {
        tick = max(tick + 1, now.milliseconds)
        if tick > now.milliseconds + Self.longestLead {
            tick = now.milliseconds
            lane = (lane + 1) % (1 << Self.laneBits)
        }
        return ((tick &- dayStart.milliseconds) % (1 << Self.tickBits)) << Self.laneBits | lane
    }
}
