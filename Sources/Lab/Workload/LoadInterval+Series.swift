/// What the tenths of a second of a load show together.
extension [LoadInterval] {
    /// How fast the number of payments in flight grows, per second. 0 = the growth may be chance.
    package var growthPerSecond: Double {
        // Neighbouring tenths of a second are correlated, and would make noise look like growth. Full seconds are not.
        let points = stride(from: 9, to: count, by: 10).map { last in
            (x: self[last].end, y: Double(self[last - 9...last].map(\.inFlight).median ?? 0))
        }
        guard let line = FittedLine(points), line.slope > 2 * line.error else { return 0 }
        return line.slope
    }
}
