import ClearingModel
import Reports
import Text

// How figures of a plan are written.

extension Double {
    /// Payments, with three digits that say something, because no measurement is more exact: `720,000`, `12.3M`.
    var rate: String {
        guard isFinite else { return "-" }
        var unit = 1.0
        while self / unit >= 1_000 { unit *= 10 }
        let value = (self / unit).rounded() * unit
        return value < 1e7 ? Readable.whole(value) : "\((value / 1e6).rounded(places: 1).json)M"
    }

    /// A part as `40%` or `0.01%`.
    var percent: String { "\((self * 100).rounded(places: 2).json)%" }

    /// Bytes as `49 GB` or `9.5 TB`.
    var bytes: String {
        let (value, unit) = self < 1e12 ? (self / 1e9, "GB") : (self / 1e12, "TB")
        return "\(value.rounded(places: value < 9.95 ? 1 : 0).json) \(unit)"
    }

    /// Seconds as `12 s`, `9 min` or `3 h`.
    var duration: String {
        if self < 120 { return Readable.seconds(self) }
        return self < 7_200 ? "\((self / 60).rounded().json) min" : "\((self / 3_600).rounded().json) h"
    }
}

extension Int {
    /// `one machine`, `nine machines`, `21 machines`.
    var machines: String { "\(word) \(self == 1 ? "machine" : "machines")" }

    /// Small numbers are words.
    var word: String {
        let words = [
            "no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten", "eleven", "twelve",
        ]
        return words.indices.contains(self) ? words[self] : grouped
    }
}

extension String {
    /// The text as the beginning of a sentence.
    var sentence: String { "\(prefix(1).uppercased())\(dropFirst())" }
}

extension WallTime {
    private static let months = [
        "January", "February", "March", "April", "May", "June", "July", "August", "September", "October", "November",
        "December",
    ]

    /// `February 2030`
    var month: String {
        let day = BusinessDay(at: self, offsetMinutes: 0).civil
        return "\(Self.months[day.month - 1]) \(day.year)"
    }

    var year: Int { BusinessDay(at: self, offsetMinutes: 0).civil.year }
}
