import SuanpanClearingModel
import SuanpanSimulation
import Testing

@Suite("The checker, given a wrong map")
struct MapViolationTests {
    @Test("finds two maps with one number")
    func twoMaps() throws {
        let history = try ForgedHistory()
        history.show(history.follower, restarted: true) { $0.changeMap = { $0.wantsRebalance = true } }
        #expect(history.checker.violation?.invariant == "MapConverges")
    }

    @Test("finds a node that goes back to an older map")
    func olderMap() throws {
        let history = try ForgedHistory()
        history.show(history.follower) { $0.changeMap = { $0.number += 1 } }
        #expect(history.checker.violation == nil)
        history.show(history.follower) { _ in }
        #expect(history.checker.violation?.invariant == "MapConverges")
    }
}
