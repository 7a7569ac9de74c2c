import SuanpanClearingModel
import SuanpanSettlement
import Testing

/// When the schedule cuts off next, in seconds since midnight in the zone of the calendar.
struct CutOffTests {
    @Test(arguments: [
        (0, 7_200, 7_200), (7_199, 7_200, 7_200), (7_200, 7_200, 14_400), (86_399, 7_200, 86_400),
        // The schedule begins anew at midnight.
        (50_000, 50_000, 86_400),
    ])
    func theNextOne(now: Int, every: Int, next: Int) {
        let calendar = ClearingCalendar(zoneOffsetMinutes: 480)
        let midnight = calendar.start(of: BusinessDay(20_780)).milliseconds
        func time(_ second: Int) -> WallTime { WallTime(milliseconds: midnight + UInt64(second) * 1_000) }
        #expect(calendar.nextCutOff(after: time(now), every: UInt32(every)) == time(next))
    }
}
