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

    @Test func aLoadIsSteadyWhenTwoSecondsAreAlike() {
        #expect(!Self.tenths(19).isSteady)
        #expect(Self.tenths(20).isSteady)
        #expect(!Self.tenths(20) { $1.p50Ms = $0 < 10 ? 2.3 : 2 }.isSteady)
        #expect(!Self.tenths(20) { $1.accepted = $0 < 10 ? 100 : 89 }.isSteady)
        #expect(Self.tenths(30) { $1.p50Ms = $0 < 10 ? 200 : 2 }.isSteady, "only the last two seconds count")
        #expect(!Self.tenths(20) { ($1.accepted, $1.maxMs) = (0, 0) }.isSteady, "nothing was decided")
    }

    @Test func growthThatMayBeChanceIsNone() {
        #expect(Self.tenths(50).growthPerSecond == 0)
        #expect(abs(Self.tenths(50) { $1.inFlight = 40 * $0 }.growthPerSecond - 400) < 1e-6)
        #expect(Self.tenths(50) { $1.inFlight = 4_000 - 40 * $0 }.growthPerSecond == 0)
        #expect(Self.tenths(50) { $1.inFlight = $0 == 45 ? 5_000 : 5 }.growthPerSecond == 0, "a single hiccup")
    }

    @Test func theFirstCalmSecond() throws {
        // The first two seconds are slow, and then 1% of the payments.
        let tenths = Self.tenths(50) { $1.slow = $0 < 20 ? 50 : 1 }
        let second = try #require(tenths.steadySecond(after: 0.5, late: 0.01))
        #expect(abs(second.begin - 2) < 1e-6 && abs(second.end - 3) < 1e-6)
        #expect(try #require(tenths.steadySecond(after: 3.05, late: 0.01)).begin > 3.05)
        #expect(tenths.steadySecond(after: 0, late: 0.005) == nil)
        #expect(tenths.steadySecond(after: 4.5, late: 0.01) == nil, "the load ended too early")
        #expect(Self.tenths(50) { $1.accepted = 90 }.steadySecond(after: 0, late: 0.01) == nil)
    }
}
