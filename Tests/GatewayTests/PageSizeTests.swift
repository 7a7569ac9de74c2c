import SuanpanGateway
import Testing

/// A bank works through a backlog of requests, page by page, on a simulated clock.
struct PageSizeTests {
    private var pages = PageSize()
    private var now = ContinuousClock.now

    /// Returns the size of each page.
    ///
    /// - Parameter time: how long the bank needs for a page of so many requests; `nil` = it leaves them open.
    private mutating func work(through backlog: Int, time: (Int) -> Duration?) -> [Int] {
        var sizes: [Int] = []
        while case let left = backlog - sizes.reduce(0, +), left > 0 {
            let size = min(left, pages.beginPage(at: now))
            sizes.append(size)
            for _ in 1...size { pages.countNewRequest() }
            now += time(size) ?? .seconds(1)
            for _ in 1...size where time(size) != nil { pages.countAnswer(at: now) }
        }
        return sizes
    }

    @Test(arguments: [33, 50, 100, 300, 1_000, 3_000])
    mutating func aBankThatAnswersSinglySeesANewRequestWithinItsSecond(perSecond: Int) throws {
        let longest = try #require(work(through: 4_000) { .seconds($0) / perSecond }.max())
        #expect(Duration.seconds(longest) / perSecond < .milliseconds(750))
    }

    @Test(arguments: [(5, 4), (100, 5), (400, 8)])
    mutating func aBankThatAnswersInBulkSoonGetsFullPages(milliseconds: Int, pages: Int) {
        let sizes = work(through: 9_000) { _ in .milliseconds(milliseconds) }
        #expect(sizes.prefix { $0 < 1_000 }.count <= pages + 1 && sizes.max() == 1_000, "\(sizes)")
    }

    @Test mutating func aBankThatLeavesRequestsOpenGetsThemAll() {
        #expect(work(through: 1_336) { _ in nil } == [16, 64, 256, 1_000])
    }

    @Test mutating func aBankThatHasBecomeSlowGetsShortPages() {
        #expect(work(through: 2_336) { _ in .milliseconds(5) }.last == 1_000)
        #expect(work(through: 1_200) { .seconds($0) / 300 }.dropFirst().allSatisfy { $0 < 100 })
        _ = work(through: 3_000) { _ in .milliseconds(5) }
        now += .seconds(2)
        pages.restartIfIdle(at: now)
        #expect(pages.beginPage(at: now) == PageSize.short)
    }
}
