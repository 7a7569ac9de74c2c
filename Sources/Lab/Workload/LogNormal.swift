import Glibc
import SuanpanClearingModel

/// Makes amounts with a log-normal distribution, in minor units. The smallest amount is 1.
struct LogNormal {
    private let logMedian: Double
    private let sigma: Double

    /// - Parameters: median and mean in minor units. Their ratio determines the spread: mean = median · exp(σ²/2).
    init(median: Double, mean: Double) {
        precondition(median >= 1 && mean > median, "a log-normal's mean lies above its median")
        logMedian = log(median)
        sigma = (2 * log(mean / median)).squareRoot()
    }

    @inline(__always)
    func amount(normal: Double) -> UInt64 {
        let value = exp(logMedian + sigma * normal)
        return value < 1 ? 1 : min(UInt64(min(value, 1e15)), Limits.maximumAmount)
    }
}

/// Draws numbers with a normal distribution. Makes two at a time (polar method of Marsaglia).
package struct NormalSource {
    private var spare: Double?

    package init() {}

    @inline(__always)
    package mutating func draw(_ random: inout SeededRandom) -> Double {
        if let value = spare.take() { return value }
        while true {
            let x = 2 * random.fraction() - 1
            let y = 2 * random.fraction() - 1
            let s = x * x + y * y
            if s < 1, s > 0 {
                let factor = (-2 * log(s) / s).squareRoot()
                spare = y * factor
                return x * factor
            }
        }
    }
}
