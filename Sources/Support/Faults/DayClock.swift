/// The times of day for which the seconds of a load stand.
package struct DayClock: Codable, Hashable, Sendable {
    /// The time of the load's second 0, in seconds from midnight.
    package var from: Double
    /// The seconds of the day that pass in one of the load.
    package var faster: Double

    package init(from: Double, faster: Double) { (self.from, self.faster) = (from, faster) }

    /// `20:30`, or `20:30:15` if the seconds are asked for.
    package func text(at seconds: Double, withSeconds: Bool = false) -> String {
        let time: Int = Int((from + seconds * faster + (withSeconds ? 0.5 : 30)).rounded(.down)) % 86_400
        return [time / 3_600, time / 60 % 60, time % 60].prefix(withSeconds ? 3 : 2).map { "\($0 / 10)\($0 % 10)" }
            .joined(separator: ":")
    }

    /// The second of the load at which it is this time of day for the first time.
    package func second(at timeOfDay: Double) -> Double {
        (timeOfDay - from + (timeOfDay < from ? 86_400 : 0)) / faster
    }

    /// Reads `20:30`, `20:30:15.5` or `8:30 PM`, as seconds from midnight.
    package static func timeOfDay(_ text: some StringProtocol) -> Double? {
        let word: String = text.lowercased().filter { !$0.isWhitespace }
        let isAfternoon: Bool? = word.hasSuffix("pm") ? true : word.hasSuffix("am") ? false : nil
        let parts: [Substring] = word.dropLast(isAfternoon == nil ? 0 : 2).split(
            separator: ":", omittingEmptySubsequences: false)
        guard (2...3).contains(parts.count), let hour = UInt8(parts[0]), let minute = UInt8(parts[1]),
            let second = parts.count == 2 ? 0 : Double(parts[2]), minute < 60, (0..<60).contains(second),
            isAfternoon == nil ? hour < 24 || (hour, minute, second) == (24, 0, 0) : (1...12).contains(hour)
        else { return nil }
        return Double(isAfternoon.map { hour % 12 + ($0 ? 12 : 0) } ?? hour) * 3_600 + Double(minute) * 60 + second
    }
}
