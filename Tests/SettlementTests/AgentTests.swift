import SuanpanClearingModel
import SuanpanSettlement
import SuanpanToolTestKit
import SuanpanWire
import Testing

/// The steps of the settlement agent. The simulator runs it against a whole cluster.
final class AgentTests {
    private let first = WindowID(1)
    private let debtor = ParticipantID(104)
    private var agent = SettlementAgent(cluster: testCluster, shards: 2, slots: SlotMap(shardCount: 2))
    private var bank = CentralBank()
    private let reports = [
        report(1, [row(104, debits: 5_200, due: 5_300), row(1_048_680, debits: 100)], window: 1),
        report(2, [row(9, credits: 5_300)], window: 1),
    ]

    private func windows(open: UInt32 = 2, settled: UInt32 = 0, _ result: WindowReply.Result = .done) -> WindowReply {
        let state = WindowState(open: WindowID(open), settled: WindowID(settled))
        return WindowReply(result, windows: state, digest: 0, scheduleSeconds: 0, cutOffAt: .zero)
    }

    /// Goes on until the central bank has replied.
    private func book() throws -> (Settlement, CentralBank.Booking) {
        _ = try agent.received(windows())
        for report in reports { _ = try agent.received(report) }
        let settlement = try sample(window: 1)
        try #require(agent.step == .book(settlement))
        let booking = try bank.settle(settlement, at: .zero)
        _ = agent.received(booking)
        return (settlement, booking)
    }

    @Test func reportsComeInPagesAndOutlastAFailure() throws {
        #expect(try agent.received(windows(open: 1)) == .idle(open: first))
        _ = try agent.received(windows())
        var (head, tail, open) = (reports[0], reports[0], reports[1])
        (head.rows, head.hasMore, tail.rows) = ([head.rows[0]], true, [tail.rows[1]])
        _ = try agent.received(head)
        agent.receivedNothing()
        #expect(agent.step == .windows(nil))
        _ = try agent.received(windows())
        #expect(agent.step == .report(ReportRequest(shard: ShardID(1), window: first, after: debtor)))
        _ = try agent.received(tail)
        (open.result, open.waitsFor) = (.notClosed, [ShardID(1)])
        let wait = SettlementError.Wait(shard: ShardID(2), waitsFor: [ShardID(1)])
        #expect(try agent.received(open) == .waiting(first, .notClosed(wait)))
        _ = try agent.received(reports[1])
        // Without the central bank's reply, the window is submitted again.
        #expect(agent.received(nil) == .waiting(first, .centralBank))
        _ = try agent.received(windows())
        #expect(agent.step == .book(try sample(window: 1)))
    }

    @Test func aShardKnowsOfADefaultBeforeTheSettlement() throws {
        bank.behaviour.short = [104]
        let (settlement, booking) = try book()
        _ = try agent.received(windows())
        #expect(agent.step == .change([.defaulted(debtor, true)]))
        _ = agent.received(DirectoryVersion(8))
        var position = PositionReply.blank
        position.directoryVersion = DirectoryVersion(7)
        #expect(agent.received(position) == .waiting(first, .lagging(position.shard)))
        #expect(agent.step == .position(debtor))
        position.directoryVersion = DirectoryVersion(8)
        #expect(agent.received(position) == .defaulted(settlement.positions[1]))
        #expect(agent.step == .windows(.settled(first, digest: settlement.digest)))
        #expect(try agent.received(windows(settled: 1)) == .settled(settlement, booking))
    }

    /// The participant may have paid since another agent has settled the window.
    @Test func noDefaultIsDeclaredForASettledWindow() throws {
        bank.behaviour.short = [104]
        let (settlement, _) = try book()
        #expect(agent.step == .windows(nil))
        _ = try agent.received(windows(settled: 1))
        #expect(agent.step == .windows(.settled(first, digest: settlement.digest)))
        #expect(throws: SettlementError.otherDigest(first, settlement.digestText)) {
            try self.agent.received(self.windows(settled: 1, .otherDigest))
        }
    }

    @Test func aWrongReportIsNeverBooked() throws {
        _ = try agent.received(windows())
        _ = try agent.received(reports[0])
        var wrong = reports[1]
        wrong.rows[0].credits += 1
        #expect(throws: SettlementError.damaged(first, ShardID(2))) { try self.agent.received(wrong) }
        #expect(agent.step == .windows(nil))
    }
}
