import SuanpanClearingModel
import SuanpanEngine
import Testing

@Suite("How much may wait for a peer")
struct OutflowTests {
    /// A sender that always has more fills a link once in each loop iteration.
    ///
    /// - Returns: the most bytes that have waited.
    private func mostUnsent(bytesPerMillisecond: Int, iterationMilliseconds: Int) -> Int {
        var outflow = Outflow()
        var (position, unsent, most) = (0, 0, 0)
        for iteration in 1...100 {
            unsent = max(0, unsent - bytesPerMillisecond * iterationMilliseconds)
            let now = MonotonicTime(0) + .milliseconds(UInt64(iteration * iterationMilliseconds))
            outflow.measure(position: position, unsent: unsent, now: now)
            let written = max(0, outflow.limit - unsent)
            position += written
            unsent += written
            most = max(most, unsent)
        }
        return most
    }

    @Test(
        "a narrow link gets 200 ms of its bytes, or those of one long loop iteration", arguments: [10, 50, 400, 1_500])
    func narrowLink(iteration: Int) {
        let needed = 20 * max(200, iteration)
        let most = mostUnsent(bytesPerMillisecond: 20, iterationMilliseconds: iteration)
        #expect((needed...needed + 5_000).contains(most))
    }

    @Test("a wide link is soon filled", arguments: [10, 50, 100])
    func wideLink(iteration: Int) {
        #expect(mostUnsent(bytesPerMillisecond: 100_000, iterationMilliseconds: iteration) >= 100_000 * 200)
    }
}
