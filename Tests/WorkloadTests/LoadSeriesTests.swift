import Histogram
import SuanpanClearingModel
import SuanpanWorkload
import Testing

/// What the tenths of a second of a load show together.
struct LoadSeriesTests {
    /// A load with 1,000 payments per second.
    private static func tenths(
        _ count: Int, _ change: (Int, inout LoadInterval) -> Void = { _, _ in }
    ) -> [LoadInterval] {
        (0..<count).map { number in
            var tenth = LoadInterval()
            tenth.end = Double(number + 1) / 10
            tenth.seconds = 0.1
            (tenth.offered, tenth.accepted) = (100, 100)
            (tenth.p50Ms, tenth.maxMs) = (2, 9)
            tenth.inFlight = 5
            change(number, &tenth)
            return tenth
        }
    }

    @Test(arguments: [1, 2, 99, 100, 101, 5_000])
    func theLatenciesOfATenthAreThoseOfItsSortedPayments(count: Int) {
        var random = SeededRandom(seed: UInt64(count))
        // Whole milliseconds, so that no bucket of the histogram lies on both sides of the limit.
        let sorted = (0..<count).map { _ in 1 + random.below(400) }.sorted()
        var histogram = Histogram<UInt64>(highestTrackableValue: 1_000_000, numberOfSignificantValueDigits: .three)
        for milliseconds in sorted { histogram.record(milliseconds * 1_000) }
        var tenth = LoadInterval()
        tenth.setLatencies(histogram, slowMs: 250.5)
        for (found, percent) in [(tenth.p50Ms, 50), (tenth.p99Ms, 99), (tenth.maxMs, 100)] {
            let exact = Double(sorted[(count * percent + 99) / 100 - 1])
            #expect(abs(found - exact) <= exact / 1_000, "p\(percent)")
        }
        #expect(Int(tenth.slow) == sorted.count { $0 > 250 })
    }

    @Test func growthThatMayBeChanceIsNone() {
        #expect(Self.tenths(50).growthPerSecond == 0)
        #expect(abs(Self.tenths(50) { $1.inFlight = 40 * $0 }.growthPerSecond - 400) < 1e-6)
        #expect(Self.tenths(50) { $1.inFlight = 4_000 - 40 * $0 }.growthPerSecond == 0)
        #expect(Self.tenths(50) { $1.inFlight = $0 == 45 ? 5_000 : 5 }.growthPerSecond == 0, "a single hiccup")
    }
}
