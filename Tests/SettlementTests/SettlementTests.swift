import SuanpanClearingModel
import SuanpanSettlement
import SuanpanWire
import Testing

/// The reports of all shards become one settlement, with sums of 0.
struct SettlementTests {
    @Test func reportsAreJoined() throws {
        let settlement = try sample()
        #expect(settlement.rows.map(\.participant.rawValue) == [9, 104, 1_048_680])
        let sum = try #require(settlement.sums.first)
        #expect(settlement.sums.count == 1 && sum.debits == 5_300 && sum.net == 0 && sum.due == 5_300)
        // The sponsor settles for both.
        let positions = settlement.positions
        #expect(positions.map(\.participant.rawValue) == [9, 104] && positions.map(\.currency) == [156, 156])
        #expect(positions.map(\.net) == [5_300, -5_300])
        #expect(positions.map(\.due) == [0, 5_300])
        #expect(try sample().digest == settlement.digest)
        #expect(try sample(window: 8).digest != settlement.digest)
    }

    @Test func anEmptyWindowSettles() throws {
        let settlement = try Settlement(WindowID(3), reports: [report(1, [], window: 3)], cluster: testCluster)
        #expect(settlement.rows.isEmpty && settlement.sums.isEmpty && settlement.positions.isEmpty)
    }

    private func error(_ reports: [ReportReply]) -> SettlementError? {
        return #expect(throws: SettlementError.self) {
            try Settlement(WindowID(7), reports: reports, cluster: testCluster)
        }
    }

    @Test func sumsThatAreNotZero() {
        let missing = error([report(1, [row(104, debits: 5_200)]), report(2, [row(9, credits: 5_199)])])
        #expect(missing == .unbalanced(WindowID(7), currency: 156, difference: -1))
        #expect("\(missing, default: "")".contains("add up to CNY -0.01, not to 0"))
        // Each currency counts by itself.
        let mixed = error([report(1, [row(104, debits: 5), row(9, credits: 5, currency: 978)])])
        #expect(mixed == .unbalanced(WindowID(7), currency: 156, difference: -5))
    }

    @Test func reportsThatAreNotThere() {
        let closed = report(1, [])
        var open = report(2, [])
        (open.result, open.waitsFor) = (.notClosed, [ShardID(1), ShardID(3)])
        #expect("\(error([closed, open]), default: "")".hasSuffix("shard 2 waits for credits of shard 1, 3"))
        open.result = .forgotten
        #expect(error([closed, open]) == .forgotten(WindowID(7)))
        var damaged = report(2, [row(9, credits: 5)])
        damaged.rows[0].credits += 1
        #expect(error([closed, damaged]) == .damaged(WindowID(7), ShardID(2)))
    }
}
