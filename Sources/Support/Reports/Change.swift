import SuanpanText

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

    /// Neither value is negative.
    package init(from first: Double, to second: Double, aim: Aim) {
        self.first = first
        self.second = second
        self.aim = aim
    }

    package var effect: Effect {
        let larger = max(first, second)
        // Results of the same program differ by up to a third (docs/concepts/performance.md).
        let isNoise = aim != .zero && larger.isFinite && abs(second - first) <= larger / 3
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
