import Glibc

/// An axis: it gives each value a position from 0 (its beginning) to 1 (its end). Values beyond an end stand at the
/// end.
package struct Scale: Sendable {
    /// The values that have a label.
    package let ticks: [Double]
    private let low: Double
    private let high: Double
    private let isLogarithmic: Bool

    /// Every unit is equally long.
    ///
    /// - Parameter parts: about how many labels there are.
    package static func linear(from low: Double = 0, to high: Double, parts: Int = 4) -> Scale {
        let end = high.isFinite && high > low ? high : low + 1
        let step = roundNumber(atLeast: (end - low) / Double(parts))
        let ticks = Array(stride(from: (low / step).rounded(.up) * step, through: end, by: step))
        return Scale(ticks: ticks, low: low, high: end, isLogarithmic: false)
    }

    /// A scale for integers, from 0 to a round number, so that the axis of a live chart rarely changes.
    package static func steady(to high: Double, parts: Int = 4) -> Scale {
        let least = max(high, Double(parts))
        let step = roundNumber(atLeast: least / Double(parts))
        return linear(to: (least / step).rounded(.up) * step, parts: parts)
    }

    /// Every power of ten is equally long. The axis is long enough for all of these values that are finite.
    package static func logarithmic(for values: [Double]) -> Scale {
        let exponents = values.filter { $0 > 0 && $0.isFinite }.map { log10(min(max($0, 0.001), 1e9)) }
        let first = floor(exponents.min() ?? 0)
        let last = max(ceil(exponents.max() ?? 1), first + 1)
        let ticks: [Double] = stride(from: first, through: last, by: 1).map { pow(10, $0) }
        return Scale(ticks: ticks, low: pow(10, first), high: pow(10, last), isLogarithmic: true)
    }

    package func place(_ value: Double) -> Double {
        guard value.isFinite else { return value > 0 ? 1 : 0 }
        let part: Double
        if isLogarithmic {
            part = log10(max(value, low) / low) / log10(high / low)
        } else {
            part = (value - low) / (high - low)
        }
        return min(max(part, 0), 1)
    }

    /// The smallest number of the form 1, 2 or 5 with zeros that is at least so large.
    static func roundNumber(atLeast least: Double) -> Double {
        let unit = pow(10, floor(log10(least)))
        let factor = [1.0, 2.0, 5.0].first { unit * $0 >= least }
        return unit * (factor ?? 10)
    }
}
