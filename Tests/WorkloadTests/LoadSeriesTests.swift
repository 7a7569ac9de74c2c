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

    @Test func growthThatMayBeChanceIsNone() {
        #expect(Self.tenths(50).growthPerSecond == 0)
        #expect(abs(Self.tenths(50) { $1.inFlight = 40 * $0 }.growthPerSecond - 400) < 1e-6)
        #expect(Self.tenths(50) { $1.inFlight = 4_000 - 40 * $0 }.growthPerSecond == 0)
        #expect(Self.tenths(50) { $1.inFlight = $0 == 45 ? 5_000 : 5 }.growthPerSecond == 0, "a single hiccup")
    }
}
