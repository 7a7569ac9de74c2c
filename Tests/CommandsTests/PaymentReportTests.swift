import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanText
import SuanpanWorkspace
import Testing

struct PaymentReportTests {
    private static func decision(_ outcome: Outcome) -> Decision {
        Decision(
            outcome: outcome, status: .decided, slot: 1, window: WindowID(2), index: LogIndex(3), shard: ShardID(4),
            ledgerTime: WallTime(5))
    }

    private func report(isRepeated: Bool, _ call: () throws -> Decision) async throws -> PaymentReport {
        PaymentReport(
            TransactionID("17-1-20261123-1")!, try await RecordResult(of: call), isRepeated: isRepeated,
            in: Workspace(path: "/dev/null/cluster"))
    }

    /// A script that reads 1 pays in another way.
    @Test(arguments: [
        (ClientError.outcomeUnknown(.noReply("")), 2, 2), (.outcomeUnknown(.cancelled), 2, 2),
        (.outcomeUnknown(.expired), 2, 2), (.outcomeUnknown(.notFinal(decision(.reserved))), 2, 2),
        (.outcomeUnknown(.notFinal(decision(.dayNotOpen))), 1, 2), (.refused(Refusal(.unavailable)), 1, 2),
        (.idConflict(decision(.accepted)), 1, 1),
    ])
    func onlyWhatCannotBePaidHasFailed(error: ClientError, first: Int, repeated: Int) async throws {
        #expect(try await report(isRepeated: false) { throw error }.exitStatus == Int32(first))
        #expect(try await report(isRepeated: true) { throw error }.exitStatus == Int32(repeated))
    }

    @Test func json() async throws {
        let accepted = try await report(isRepeated: false) { Self.decision(.accepted) }
        #expect(
            JSON.text(accepted) == """
                {"guidance":"none","id":"17-1-20261123-1","index":3,"ledgerTime":5,"outcome":"accepted","shard":4,\
                "slot":1,"status":"decided","window":2}
                """)
        let refused = try await report(isRepeated: true) { throw ClientError.refused(Refusal(.diskFull)) }
        #expect(JSON.text(refused) == #"{"id":"17-1-20261123-1","outcome":"unknown","reason":"diskFull"}"#)
    }
}
