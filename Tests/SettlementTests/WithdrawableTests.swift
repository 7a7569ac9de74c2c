import SuanpanClearingModel
import SuanpanSettlement
import SuanpanWire
import Testing

/// How much a participant can withdraw, from what its shard says about it.
struct WithdrawableTests {
    /// - Parameter nets: what the participant has received less what it has paid, for each window that is not settled.
    private static func position(
        of participant: UInt32 = 104, prefunded: Int128, netDebitCap: UInt64 = 0, reserved: Int128 = 0, nets: [Int128],
        sponsored: Int128 = 0
    ) -> PositionReply {
        let rows = nets.indices.map { index in
            PositionRow(
                window: WindowID(UInt32(index) + 1), postedDebits: max(0, -nets[index]),
                postedCredits: max(0, nets[index]))
        }
        let net = nets.reduce(0, +)
        return PositionReply(
            participant: ParticipantID(participant), shard: ShardID(1), status: .active, currency: 156,
            applied: LogIndex(1), directoryVersion: DirectoryVersion(1), settled: 10, prefunded: prefunded - 10,
            netDebitCap: netDebitCap, reserved: reserved,
            available: prefunded + net - reserved + Int128(netDebitCap) + sponsored,
            rows: rows)
    }

    @Test func everyWindowMustBeSettled() {
        #expect(Self.position(prefunded: 100, nets: [0]).withdrawable == 100)
        // The first window needs 80, although the second one brings 90.
        #expect(Self.position(prefunded: 100, nets: [-80, 90]).withdrawable == 20)
        // What was received is not there before the settlement.
        #expect(Self.position(prefunded: 100, nets: [90]).withdrawable == 100)
        #expect(Self.position(prefunded: 100, reserved: 30, nets: [-20]).withdrawable == 50)
        // The limit is no money.
        #expect(Self.position(prefunded: 100, netDebitCap: 500, nets: [-300]).withdrawable == 0)
    }

    @Test func whatOtherRepliesHave() {
        #expect(Self.position(prefunded: 100, nets: [0], sponsored: -40).withdrawable == nil)
        #expect(Self.position(of: 104 + 1 << 20, prefunded: 0, nets: [0]).withdrawable == nil)
    }
}
