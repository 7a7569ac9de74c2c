import SuanpanText

/// The rate of a load over time: `5000`, `70%`, or steps such as `2000:30s,0:5s,8000`.
///
/// The curve begins after the warm-up, which has the rate of the first step. The last rate lasts until the load ends.
package struct RateCurve: Hashable, Sendable {
    package struct Step: Hashable, Sendable {
        /// Payments per second, or a percentage of the cluster's capacity. 0 is a pause.
        package var rate: Double
        package var isPercentage = false
        /// Only the last step may have none.
        package var seconds: Double?
    }

    /// Why a text is no curve.
    package struct Mistake: Error, CustomStringConvertible {
        package let problem: String
        package let remedy: String
        package var description: String { "\(problem): \(remedy)" }
    }

    /// A load keeps a histogram of up to 27 kB for each step.
    package static let maximumSteps = 10_000
    /// How long a last step without a duration lasts, if nothing else says when the load ends.
    private static let lastSeconds = 5.0
    private static let forms = "write one rate, as in 1500, or steps with their times, as in 1000:30s,2000:30s"

    package private(set) var steps: [Step]

    /// A constant rate, in payments per second.
    package init(_ rate: Int) { steps = [Step(rate: Double(rate))] }

    /// Reads a curve. Spaces and line breaks may surround a step. A time without a unit means seconds.
    package init(reading text: String) throws(Mistake) {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        guard parts.count <= Self.maximumSteps else {
            throw Mistake(problem: "it has \(parts.count) steps", remedy: "give at most \(Self.maximumSteps)")
        }
        steps = []
        for part in parts {
            let words = part.split(whereSeparator: \.isWhitespace)
            let name = parts.count == 1 ? "it" : "step \(steps.count + 1), '\(words.joined(separator: " "))',"
            let step = try Self.step(words.count == 1 ? words[0] : "", named: name)
            guard step.seconds != nil || steps.count + 1 == parts.count else {
                throw Mistake(problem: "a comma separates steps, and \(name) has no time", remedy: Self.forms)
            }
            steps.append(step)
        }
        guard steps[0].rate > 0 || steps == [Step(rate: 0)] else {
            throw Mistake(problem: "it begins with a pause", remedy: "give the first step a rate above 0")
        }
        guard length(atLeast: nil) ?? 0 <= 1e7 else {
            throw Mistake(problem: "it lasts longer than 115 days", remedy: "shorten its steps")
        }
    }

    private static func step(_ text: Substring, named name: String) throws(Mistake) -> Step {
        let fields = text.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let isPercentage = fields[0].hasSuffix("%")
        guard let rate = Double(fields[0].dropLast(isPercentage ? 1 : 0)) else {
            throw Mistake(problem: "\(name) is no rate", remedy: forms)
        }
        guard rate == 0 || (1...(isPercentage ? 1_000 : 1e8)).contains(rate) else {
            let range = isPercentage ? "1% to 1000% of the capacity" : "1 to 100000000 payments per second"
            throw Mistake(problem: "\(name) is out of range", remedy: "give \(range), or 0 for a pause")
        }
        var step = Step(rate: abs(rate), isPercentage: isPercentage && rate > 0)
        guard fields.count == 2 else { return step }
        step.seconds = Double(seconds: Double(fields[1]) == nil ? "\(fields[1])" : "\(fields[1])s")?.rounded(places: 3)
        guard step.seconds ?? 0 > 0 else {
            throw Mistake(problem: "\(name) has a wrong time", remedy: "give a time above zero, as in 2000:30s")
        }
        return step
    }

    /// Whether the rates depend on a capacity that has still to be measured.
    package var hasPercentages: Bool { steps.contains(where: \.isPercentage) }
    /// The highest rate in payments per second. Percentages do not count.
    package var highest: Double { steps.filter { !$0.isPercentage }.map(\.rate).max() ?? 0 }

    /// Each step with its time, in seconds from the end of the warm-up. The last time ends at infinity.
    package var timed: [(rate: Double, time: Range<Double>)] {
        var begin = 0.0
        return steps.indices.map { position in
            let end = position == steps.count - 1 ? .infinity : (begin + steps[position].seconds!).rounded(places: 3)
            defer { begin = end }
            return (steps[position].rate, begin..<end)
        }
    }

    /// When the last step begins, in seconds from the end of the warm-up.
    package var lastBegin: Double { steps.dropLast().reduce(0) { $0 + $1.seconds! }.rounded(places: 3) }

    /// How long a load lasts that sends every step, and lasts at least `seconds`. `nil` = nothing says how long.
    package func length(atLeast seconds: Double?) -> Double? {
        if let last = steps[steps.count - 1].seconds { return max(seconds ?? 0, lastBegin + last) }
        return steps.count == 1 || seconds ?? 0 > lastBegin ? seconds : lastBegin + Self.lastSeconds
    }

    /// The curve with other rates, in payments per second. Pauses stay, and no other step becomes one.
    package func withRates(_ rate: (Step) -> Double) -> RateCurve {
        var curve = self
        curve.steps = steps.map { Step(rate: $0.rate == 0 ? 0 : max(rate($0), 1), seconds: $0.seconds) }
        return curve
    }

    /// The curve with every duration multiplied by a factor.
    package func stretched(by factor: Double) -> RateCurve {
        var curve = self
        for position in steps.indices {
            curve.steps[position].seconds = steps[position].seconds.map { max(($0 * factor).rounded(places: 3), 0.001) }
        }
        return curve
    }

    /// For a sentence: `5,000 TPS`, or `2,000 to 8,000 TPS`. Pauses do not count.
    package var summary: String {
        let ends = [steps.map(\.rate).filter { $0 > 0 }.min() ?? 0, highest].map { Int($0.rounded()).grouped }
        return ends[0] == ends[1] ? "\(ends[0]) TPS" : "\(ends[0]) to \(ends[1]) TPS"
    }
}

extension RateCurve: CustomStringConvertible, ExpressibleByIntegerLiteral {
    package init(integerLiteral rate: Int) { self.init(rate) }

    /// The text that `init(reading:)` reads as the same curve.
    package var description: String {
        steps.map { $0.rate.exactText + ($0.isPercentage ? "%" : "") + ($0.seconds.map { ":\($0.timeText)" } ?? "") }
            .joined(separator: ",")
    }
}

/// In JSON, a constant rate is a number, and any other curve is its text.
extension RateCurve: Codable {
    package init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        try self.init(reading: (try? value.decode(Int.self))?.description ?? value.decode(String.self))
    }

    package func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        if let rate = Int(description) { try value.encode(rate) } else { try value.encode(description) }
    }
}

extension Double {
    /// The number with all its digits, and without a decimal point if it is whole.
    var exactText: String { self == rounded() ? "\(Int(self))" : "\(self)" }
}
