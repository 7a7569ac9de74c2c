import Foundation
import SuanpanClearingModel
import SuanpanISO20022
import SuanpanSettlement
import SuanpanText
import Testing

/// The settlement file: CSV with the sums in the last line, and an ISO 20022 message.
struct SettlementFileTests {
    @Test func theLastLineHasTheSums() throws {
        let settlement = try sample()
        let expected = """
            window,participant,currency,debitsMinorUnits,creditsMinorUnits,netMinorUnits,dueMinorUnits,\
            debitCount,creditCount,digest
            7,9,156,0,5300,5300,0,0,1,
            7,104,156,5200,0,-5200,5300,1,0,
            7,1048680,156,100,0,-100,0,1,0,
            7,sum,156,5300,5300,0,5300,2,1,\(settlement.digestText)

            """
        #expect(settlement.csv == expected)
    }

    private static let time = WallTime(milliseconds: 1_797_883_511_177)
    private func messages(_ settlement: Settlement, cluster: ClusterID = testCluster) throws -> [String] {
        let agents = AgentDirectory([
            ParticipantProfile(participant: ParticipantID(9), name: "A", bic: "AAAACNBJ"),
            ParticipantProfile(participant: ParticipantID(104), name: "B", clearingSystem: "CNAPS", memberID: "0104"),
        ])
        return try settlement.messages(agent: ParticipantID(30), time: Self.time, (cluster, ClearingCalendar()), agents)
            .map(\.text)
    }

    private func texts(_ name: String, in message: some StringProtocol) -> [String] {
        String(message).matches(of: /<(\w+)[^>]*>([^<\s]+)</).filter { $0.1 == name }.map { String($0.2) }
    }

    @Test func aMessageForBanks() throws {
        let text = try messages(sample())[0]
        for part in [
            "<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:pacs.009.001.08\">", "<NbOfTxs>2</NbOfTxs>",
            "<CreDtTm>2026-12-21T20:05:11.177Z</CreDtTm>", "<SttlmMtd>CLRG</SttlmMtd>", "<CtrlSum>106.00</CtrlSum>",
            // In the zone of the calendar, the next day has begun.
            "<IntrBkSttlmDt>2026-12-22</IntrBkSttlmDt>", "<MsgDefIdr>pacs.009.001.08</MsgDefIdr>",
        ] {
            #expect(text.contains(part), "'\(part)' is missing:\n\(text)")
        }
        #expect(texts("BizMsgIdr", in: text) == texts("MsgId", in: text))
        #expect(texts("UETR", in: text).filter(Identification.isUETR).count == 2)
    }

    @Test func whoOwesPaysTheAgent() throws {
        let transfers = try messages(sample())[0].split(separator: "<CdtTrfTxInf>").dropFirst()
        let fields = transfers.map { $0.matches(of: />([^<\s]+)</).dropFirst(3).map(\.1).joined(separator: " ") }
        // The instructing and the instructed agent, and then debtor and creditor.
        let (received, paid) = ("SUANPAN 30 AAAACNBJ A", "CNAPS 0104 B SUANPAN 30")
        #expect(fields == ["53.00 \(received) \(received)", "53.00 \(paid) \(paid)"])
        #expect(transfers.allSatisfy { $0.contains("<InstdAgt>") })
        #expect(try messages(Settlement(WindowID(7), reports: [report(1, [])], cluster: testCluster)).isEmpty)
    }

    @Test func noOtherClusterRepeatsAnID() throws {
        let ids = try [testCluster, ClusterID(high: 77, low: 78)].flatMap { cluster in
            let text = try messages(sample(), cluster: cluster)[0]
            return ["MsgId", "EndToEndId", "TxId", "UETR"].flatMap { texts($0, in: text) }
        }
        #expect(Set(ids).count == 14, "\(ids)")
    }

    @Test func eachCurrencyHasItsMessage() throws {
        let rows = [
            row(5, debits: 700, currency: 392), row(6, credits: 700, currency: 392),
            row(7, debits: 1_234, currency: 48), row(8, credits: 1_234, currency: 48),
        ]
        let all = try messages(Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster))
        #expect(all.map { texts("IntrBkSttlmAmt", in: $0) } == [["1.234", "1.234"], ["700", "700"]])
        #expect(all.flatMap { texts("CtrlSum", in: $0) } == ["2.468", "1400"])
        #expect(Set(all.flatMap { texts("MsgId", in: $0) }).count == 2)
    }

    @Test func aCurrencyWithoutLetters() throws {
        let rows = [row(5, debits: 7, currency: 1), row(6, credits: 7, currency: 1)]
        let settlement = try Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster)
        let error = #expect(throws: SettlementError.self) { try messages(settlement) }
        #expect(error == .noLetters(currency: 1))
    }
}
