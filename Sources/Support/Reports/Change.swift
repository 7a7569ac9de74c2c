/// What became of a figure from one run to the next.
package struct Change: Sendable {
    /// Which values are good.
    package enum Aim: Sendable {
        case low
        case high
        /// Only 0 is good, so every difference counts.
        case zero
    }

    package enum Effect: Sendable {
        case better
        case worse
        /// The values are equal, or differ as much as two runs of the same program.
        case same
    }

    private let first: Double
    private let second: Double
    private let aim: Aim
    private let isNoise: Bool

    /// Neither value is negative.
    ///
    /// - Parameter isNoise: whether runs of one program differ so much; `nil` = nobody has measured that.
    package init(from first: Double, to second: Double, aim: Aim, isNoise: Bool? = nil) {
        let larger: Double = max(first, second)
        // Results of the same program differ by up to a third (docs/concepts/performance.md).
        self.isNoise = aim != .zero && isNoise ?? (larger.isFinite && abs(second - first) <= larger / 3)
        self.first = first
        self.second = second
        self.aim = aim
    }

    package var effect: Effect {
        if first == second || isNoise { return .same }
        return (second < first) == (aim != .high) ? .better : .worse
    }

    /// `✓ better, -40%`
    package var markup: Markup {
        let detail = percent.map { ", \($0)" } ?? ""
        return switch effect {
        case .better: Mark.good.around("better\(detail)")
        case .worse: Mark.bad.around("worse\(detail)")
        case .same: "<span class='soft'>\(percent ?? "the same")</span>"
        }
    }

    /// `nil` = there is no difference, or it is no number.
    private var percent: String? {
        guard first != second, first > 0, first.isFinite, second.isFinite else { return nil }
        let percent = ((second / first - 1) * 100).rounded()
        return "\(percent > 0 ? "+" : "")\(percent.plain)%"
    }
}
