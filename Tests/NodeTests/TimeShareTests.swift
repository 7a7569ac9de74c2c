import SuanpanClearingModel
import SuanpanNode
import Testing

@Suite("The clients' share of the event loop")
struct TimeShareTests {
    /// The milliseconds that clients get in each pass of a loop.
    ///
    /// - Parameters:
    ///   - arriving: the milliseconds of work that clients send before each pass.
    ///   - other: the milliseconds that the loop spends on everything else, in each pass.
    private func served(arriving: UInt64, other: [UInt64]) -> [UInt64] {
        var share = TimeShare.clients
        var waiting: UInt64 = 0
        return other.map { other in
            waiting += arriving
            var used: UInt64 = 0
            while used < waiting, share.hasTimeLeft {
                share.use(.milliseconds(1))
                used += 1
            }
            waiting -= used
            share.endPass(busy: .milliseconds(used + other))
            return used
        }
    }

    @Test("a node with long passes still reads all that its clients send")
    func longPasses() {
        #expect(served(arriving: 10, other: [30, 30, 30, 30]) == [2, 18, 10, 10])
    }

    @Test("what one long pass has earned lasts for the short ones after it")
    func unevenPasses() {
        #expect(served(arriving: 5, other: [40, 0, 0, 40, 0, 0]) == [2, 8, 5, 5, 5, 5])
    }

    @Test("reading a flood earns no time")
    func flood() {
        #expect(served(arriving: 1_000, other: [0, 0, 0, 0]) == [2, 2, 2, 2])
    }

    @Test("after a stall, a flood gets one pass that is shorter than half a heartbeat interval")
    func stall() {
        let passes = served(arriving: 1_000, other: [5_000, 0, 0])
        #expect(passes == [2, 20, 2])
        #expect(MonotonicTime.Span.milliseconds(passes[1]) * 2 < Limits.heartbeatInterval)
    }
}
