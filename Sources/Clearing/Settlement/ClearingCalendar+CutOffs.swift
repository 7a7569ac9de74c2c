import SuanpanClearingModel

extension ClearingCalendar {
    /// When the schedule cuts off next: at midnight, and then every so many seconds.
    package func nextCutOff(after time: WallTime, every seconds: UInt32) -> WallTime {
        let today = day(at: time)
        let midnight = start(of: today).rawValue
        let span = UInt64(seconds) * 1_000_000
        let next = midnight + ((time.rawValue - midnight) / span + 1) * span
        return min(WallTime(next), start(of: today.next))
    }
}
