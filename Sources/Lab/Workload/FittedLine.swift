/// The straight line through some points that has the least squares.
package struct FittedLine: Sendable {
    /// The value at x = 0.
    package let intercept: Double
    package let slope: Double
    /// The standard error of the slope.
    package let error: Double

    /// `nil` if there are fewer than three points, or all have the same x.
    package init?(_ points: [(x: Double, y: Double)]) {
        func sum(_ term: (Double, Double) -> Double) -> Double { points.reduce(0) { $0 + term($1.x, $1.y) } }
        let count = Double(points.count)
        let mean = (x: sum { x, _ in x } / count, y: sum { _, y in y } / count)
        let spread = sum { x, _ in (x - mean.x) * (x - mean.x) }
        guard count > 2, spread > 0 else { return nil }
        let slope = sum { x, y in (x - mean.x) * (y - mean.y) } / spread
        let intercept = mean.y - slope * mean.x
        let rest = sum { x, y in (y - intercept - slope * x) * (y - intercept - slope * x) }
        self.intercept = intercept
        self.slope = slope
        error = (rest / (count - 2) / spread).squareRoot()
    }
}
