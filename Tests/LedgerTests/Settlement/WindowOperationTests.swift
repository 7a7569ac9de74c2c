import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/reference/entries.md, "Applying an entry of the directory".
@Suite("Window operations")
struct WindowOperationTests {
    private let driver = DirectoryDriver()

    private func windows(_ open: UInt32, _ settled: UInt32) -> WindowState {
        WindowState(open: WindowID(open), settled: WindowID(settled))
    }

    /// The result of an operation is known before it is applied.
    private func apply(_ operation: WindowOperation, at wall: WallTime = .zero) -> WindowReply.Result? {
        let expected = driver.ledger.reply(to: operation)
        let reply = driver.apply(operation, at: wall)
        #expect(reply?.result == expected && reply?.windows == driver.ledger.windows)
        return reply?.result
    }

    @Test("open one window after the other, and settle them in this order; operations are idempotent")
    func steps() {
        #expect(driver.ledger.windows == .first && driver.ledger.reply(to: nil) == .done)
        #expect(apply(.settled(WindowID(1), digest: 5)) == .notNext && apply(.cutOff(WindowID(3))) == .notNext)
        #expect(apply(.cutOff(WindowID(2)), at: noon) == .done && driver.ledger.cutOffAt == noon)
        #expect(apply(.cutOff(WindowID(2))) == .done && driver.ledger.cutOffAt == noon)
        #expect(apply(.cutOff(WindowID(3))) == .done && driver.ledger.windows == windows(3, 0))
        #expect(apply(.settled(WindowID(2), digest: 6)) == .notNext)
        #expect(apply(.settled(WindowID(1), digest: 5)) == .done && driver.ledger.windowDigest == 5)
        #expect(apply(.settled(WindowID(1), digest: 5)) == .done)
        #expect(apply(.settled(WindowID(1), digest: 6)) == .otherDigest)
        #expect(apply(.settled(WindowID(2), digest: 6)) == .done && apply(.settled(WindowID(3), digest: 7)) == .notNext)
        // The digest of window 1 is forgotten, so nobody can say whether this is the same operation again.
        #expect(apply(.settled(WindowID(1), digest: 5)) == .notNext)
        #expect(driver.ledger.windows == windows(3, 2) && driver.ledger.windowDigest == 6)
        #expect(driver.ledger.version == .zero && driver.ledger.commandCount == 0)
    }

    @Test("stop at 56 windows that are not settled, and go on after the next settlement")
    func backlog() {
        #expect(apply(.schedule(seconds: 1)) == .done)
        for window in UInt32(2)...56 { #expect(apply(.cutOff(WindowID(window))) == .done) }
        #expect(apply(.cutOff(WindowID(57))) == .backlog && driver.ledger.windows == windows(56, 0))
        #expect(driver.ledger.dueCutOff(at: noon) == nil)
        #expect(apply(.settled(WindowID(1), digest: 1)) == .done)
        #expect(driver.ledger.dueCutOff(at: noon) == .cutOff(WindowID(57)))
        #expect(apply(.cutOff(WindowID(57))) == .done)
    }

    @Test("after a loss, go on from the shards' windows, and leave room for one difference")
    func difference() throws {
        #expect(apply(.schedule(seconds: 1)) == .done)
        var begins = EpochBegins()
        begins.windows = windows(58, 2)
        driver.term = .start(of: Epoch(3))
        driver.log(begins)
        #expect(driver.ledger.windows == windows(58, 2) && driver.ledger.dueCutOff(at: noon) == nil)
        #expect(apply(.cutOff(WindowID(59))) == .backlog)
        for window in UInt32(59)...66 { #expect(apply(.cutOffDifference(WindowID(window))) == .done) }
        #expect(apply(.cutOffDifference(WindowID(67))) == .backlog)
        try driver.restart()
        func settle(_ window: UInt32, in epoch: UInt16 = 3) -> WindowReply.Result? {
            apply(.settled(WindowID(window), digest: 7, epoch: Epoch(epoch)))
        }
        #expect(settle(3, in: 0) == .otherEpoch && settle(2) == .notNext && settle(66) == .notNext)
        #expect(settle(9) == .done && settle(9) == .done && driver.ledger.windows == windows(66, 9))
        #expect(settle(11) == .notNext && apply(.cutOffDifference(WindowID(67))) == .backlog && settle(10) == .done)
    }

    @Test("a schedule wants a cut-off at midnight of the calendar, and then after so many seconds each")
    func schedule() {
        #expect(driver.ledger.dueCutOff(at: noon) == nil)
        #expect(apply(.schedule(seconds: 7_200)) == .done && driver.ledger.scheduleSeconds == 7_200)
        #expect(driver.ledger.dueCutOff(at: noon) == .cutOff(WindowID(2)))
        #expect(apply(.cutOff(WindowID(2)), at: later(5)) == .done)
        #expect(driver.ledger.dueCutOff(at: later(6)) == nil && driver.ledger.dueCutOff(at: later(7_199_999)) == nil)
        #expect(driver.ledger.dueCutOff(at: later(7_200_000)) == .cutOff(WindowID(3)))
        // A clock that goes back wants nothing.
        #expect(driver.ledger.dueCutOff(at: noon) == nil)
        // 50,000 seconds do not divide a day. The last window before midnight is shorter.
        let midnight = testDay.next.start(offsetMinutes: 480).rawValue
        #expect(apply(.schedule(seconds: 50_000)) == .done)
        #expect(apply(.cutOff(WindowID(3)), at: WallTime(midnight - 36_000_000_000)) == .done)
        #expect(driver.ledger.dueCutOff(at: WallTime(midnight - 1)) == nil)
        #expect(driver.ledger.dueCutOff(at: WallTime(midnight)) == .cutOff(WindowID(4)))
        #expect(apply(.schedule(seconds: 0)) == .done)
        #expect(driver.ledger.dueCutOff(at: WallTime(midnight)) == nil)
    }

    @Test("are kept in a checkpoint")
    func checkpoint() throws {
        for sent in [
            WindowOperation.schedule(seconds: 60), .cutOff(WindowID(2)), .cutOff(WindowID(3)),
            .settled(WindowID(1), digest: 9),
        ] { #expect(apply(sent, at: noon) == .done) }
        let restored = try DirectoryLedger(
            restoring: driver.ledger.encodeState(), cluster: testCluster,
            maximumParticipants: Limits.maximumParticipants)
        #expect(restored.stateHash == driver.ledger.stateHash)
        #expect(restored.windows == windows(3, 1) && restored.windowDigest == 9 && restored.scheduleSeconds == 60)
        #expect(restored.cutOffAt == driver.ledger.cutOffAt && restored.cutOffAt > noon)
    }
}
