import SuanpanClearingModel

extension WallTime {
    /// `YYYY-MM-DD`, in UTC.
    package var date: String {
        let (year, month, day) = BusinessDay(at: self, offsetMinutes: 0).civil
        return "\(year)-\(month.zeroPadded(2))-\(day.zeroPadded(2))"
    }

    /// `HH:MM:SS.mmm` of the day, in UTC.
    package var timeOfDay: String {
        let (seconds, rest) = (milliseconds % 86_400_000).quotientAndRemainder(dividingBy: 1_000)
        return "\(hoursAndMinutes(seconds / 60)):\((seconds % 60).zeroPadded(2)).\(rest.zeroPadded(3))"
    }

    /// The time as part of a file name: `YYYY-MM-DD-HHMMSS`.
    package var stamp: String {
        let time = timeOfDay.prefix(8).filter { $0 != ":" }
        return "\(date)-\(time)"
    }

    /// `YYYY-MM-DD HH:MM UTC`.
    package var minute: String { "\(date) \(timeOfDay.prefix(5)) UTC" }
}

/// `HH:MM`, of minutes since midnight.
package func hoursAndMinutes(_ minutes: some BinaryInteger) -> String {
    "\((minutes / 60).zeroPadded(2)):\((minutes % 60).zeroPadded(2))"
}

extension Double {
    /// Reads a time with its unit, as seconds: `0ms`, `30s`, `5m` or `1h`. `nil` = the text is no such time, or the
    /// time is longer than 10 million seconds. So the callers can count it in nanoseconds.
    package init?(seconds text: String) {
        let units: [(name: String, seconds: Double)] = [("ms", 0.001), ("s", 1), ("m", 60), ("h", 3_600)]
        guard let unit = units.first(where: { text.hasSuffix($0.name) }) else { return nil }
        guard let value = Double(text.dropLast(unit.name.count)) else { return nil }
        let seconds = value * unit.seconds
        guard seconds.sign == .plus, seconds <= 1e7 else { return nil }
        self = seconds
    }
}
