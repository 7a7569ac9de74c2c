import SuanpanClearingModel
import SuanpanReports
import SuanpanText

// The formats of figures in reports and plans.

extension Double {
    /// A rate in TPS, rounded down to the two digits that a few seconds of measurement justify. At least 1.
    package var roughRate: Int {
        var unit = 1
        while Int(self) / unit >= 100 { unit *= 10 }
        return Swift.max(Int(self) / unit * unit, 1)
    }

    /// Payments, with three digits that say something, because no measurement is more exact: `720,000`, `12.3M`.
    package var rate: String {
        guard isFinite else { return "-" }
        var unit = 1.0
        while self / unit >= 1_000 { unit *= 10 }
        let value = (self / unit).rounded() * unit
        return value < 1e7 ? Readable.whole(value) : "\((value / 1e6).rounded(places: 1).plain)M"
    }

    /// A part as `40%` or `0.01%`.
    package var percent: String { "\((self * 100).rounded(places: 2).plain)%" }
    package var wholePercent: String { rounded(places: 2).percent }

    /// Seconds as `490 µs`.
    package var microseconds: String { "\(Readable.whole(self * 1e6)) µs" }

    /// Bytes as `49 GB` or `9.5 TB`.
    package var bytes: String {
        let (value, unit) = self < 1e12 ? (self / 1e9, "GB") : (self / 1e12, "TB")
        return "\(value.rounded(places: value < 9.95 ? 1 : 0).plain) \(unit)"
    }
}

extension String {
    /// The text as the beginning of a sentence.
    package var sentence: String { "\(prefix(1).uppercased())\(dropFirst())" }
}

extension WallTime {
    package var year: Int { BusinessDay(at: self, offsetMinutes: 0).civil.year }
}
