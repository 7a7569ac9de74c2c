/// What the tenths of a second of a load show together.
extension [LoadInterval] {
    /// Whether the load has warmed up: between the last two seconds, rate and median latency differ by less than 10%.
    package var isSteady: Bool {
        guard count >= 20 else { return false }
        let last = LoadInterval(joining: Array(suffix(10)), number: 2)
        let before = LoadInterval(joining: Array(suffix(20).prefix(10)), number: 1)
        let pairs = [(Double(last.accepted), Double(before.accepted)), (last.p50Ms, before.p50Ms)]
        return pairs.allSatisfy { new, old in abs(new - old) < 0.1 * Swift.max(new, old) }
    }

    /// How fast the number of payments in flight grows, per second. 0 = the growth may be chance.
    package var growthPerSecond: Double {
        // Neighbouring tenths of a second are correlated, and would make noise look like growth. Full seconds are not.
        let points = stride(from: 9, to: count, by: 10).map { last in
            (x: self[last].end, y: Double(self[last - 9...last].map(\.inFlight).median ?? 0))
        }
        guard let line = FittedLine(points), line.slope > 2 * line.error else { return 0 }
        return line.slope
    }

    /// The first full second after a moment in which the cluster served the payments that were due, and few of them
    /// late. `nil` = there was none.
    ///
    /// - Parameters:
    ///   - moment: in seconds from the beginning of the load.
    ///   - late: the part of the payments that may take longer than `LoadConfiguration.slowMs`, or not be served.
    package func steadySecond(after moment: Double, late: Double) -> (begin: Double, end: Double)? {
        guard let first = firstIndex(where: { $0.end - $0.seconds >= moment }) else { return nil }
        for position in first..<Swift.max(first, count - 9) {
            let second = self[position..<position + 10]
            let due = second.reduce(0) { $0 + $1.offered }
            let served = second.reduce(0) { $0 + $1.served }
            let slow = second.reduce(0) { $0 + $1.slow + $1.unserved }
            guard due > 0, served * 100 >= due * 95, Double(slow) <= late * Double(due) else { continue }
            return (begin: self[position].end - self[position].seconds, end: self[position + 9].end)
        }
        return nil
    }
}
