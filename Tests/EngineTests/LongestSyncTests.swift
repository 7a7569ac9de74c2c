import SuanpanClearingModel
import SuanpanEngine
import Testing

@Suite("What a node says about the pace of its disk")
struct LongestSyncTests {
    private var longest = LongestSync()

    private mutating func sync(taking milliseconds: UInt64, endingAt seconds: UInt64) -> Double {
        longest.add(.milliseconds(milliseconds), now: MonotonicTime(0) + .seconds(seconds))
        return longest.wait.milliseconds
    }

    @Test("a slow sync counts until a later write shows that the disk is quick again")
    mutating func memory() {
        #expect(sync(taking: 2_000, endingAt: 10) == 2_000)
        #expect(sync(taking: 1, endingAt: 10) == 2_000)
        #expect(sync(taking: 1_000, endingAt: 12) == 2_000, "the waits for one disk vary twofold")
        #expect(sync(taking: 1, endingAt: 12) == 2_000)
        #expect(sync(taking: 900, endingAt: 14) == 900)
        #expect(sync(taking: 1, endingAt: 60) == 1)
    }
}
