import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

@Suite("Markers are admitted before they are logged")
struct MarkerTests {
    @Test("days in order, no more than may be open at a time")
    func days() {
        let ledger = ShardDriver().ledger
        let wall = WallTime(milliseconds: 1_795_406_400_000)
        let due = ledger.dueMarkers(at: wall)
        #expect(!due.isEmpty && due.allSatisfy { ledger.admits($0) })
        #expect(!ledger.admits(.closeDay(BusinessDay(20_000))))
    }

    @Test("a closed day is forgotten only when the windows of its payments are settled, also after a restore")
    func unsettled() throws {
        let options = LedgerOptions(retainedClosedDays: 1)
        let driver = ShardDriver(options: options)
        driver.load([bank(1), bank(2)])
        let days = (0..<5).map { BusinessDay(testDay.rawValue + $0) }
        func pass(_ day: BusinessDay) {
            driver.open(day)
            #expect(driver.decide(payment(1, 2, 1, sequence: 1, day: day)).outcome == .accepted)
            driver.entry { _ = $0.add(Marker.closeDay(day)) }
        }
        pass(days[0])
        pass(days[1])
        driver.setWindows(open: 2)
        pass(days[2])
        try driver.restart()
        #expect(driver.ledger.retainedDays == Array(days[...2]) && !driver.ledger.isExpired(days[0]))
        #expect(driver.ledger.tableFills.first { $0.table == .days }?.ratio == 1)
        driver.setWindows(open: 3, settled: 1)
        pass(days[3])
        #expect(driver.ledger.retainedDays == Array(days[2...3]))
        driver.setWindows(open: 4, settled: 3)
        pass(days[4])
        #expect(driver.ledger.retainedDays == [days[4]])
    }

    /// A day that is neither would look as if nothing had been decided in it, and its payers would pay again.
    @Test(
        "in whatever order days are settled and closed, each one is kept or expired",
        arguments: orders, orders)
    func outOfOrder(paid: [Int], closed: [Int]) {
        for (retained, settled) in [(0, 1), (0, 2), (1, 1), (1, 2), (1, 3)] as [(Int, UInt32)] {
            let driver = ShardDriver(options: LedgerOptions(retainedClosedDays: retained))
            driver.load([bank(1), bank(2)])
            let days = (0..<3).map { BusinessDay(testDay.rawValue + $0) }
            for day in days { driver.open(day) }
            for (window, position) in zip(UInt32(2)..., paid) {
                #expect(driver.decide(payment(1, 2, 1, sequence: 1, day: days[position])).outcome == .accepted)
                driver.setWindows(open: window)
            }
            driver.setWindows(open: 5, settled: settled)
            for position in closed {
                driver.entry { _ = $0.add(Marker.closeDay(days[position])) }
                let kept = driver.ledger.retainedDays + driver.ledger.openDays
                #expect(days.allSatisfy { kept.contains($0) != driver.ledger.isExpired($0) }, "kept: \(kept)")
            }
            if settled == 3 { #expect(driver.ledger.retainedDays == [days[2]]) }
        }
    }

    private static let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]
}
