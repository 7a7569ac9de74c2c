import ClearingModel
import Foundation
import ISO20022
import Settlement
import Testing
import Text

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
    private func message(_ settlement: Settlement) throws -> String {
        try settlement.message(agent: ParticipantID(30), time: Self.time, ClearingCalendar()) ?? ""
    }

    @Test func aMessageForBanks() throws {
        let text = try message(sample())
        for part in [
            "<Document xmlns=\"urn:iso:std:iso:20022:tech:xsd:pacs.009.001.08\">", "<NbOfTxs>2</NbOfTxs>",
            "<CreDtTm>2026-12-21T20:05:11.177Z</CreDtTm>", "<SttlmMtd>CLRG</SttlmMtd>",
            // In the zone of the calendar, the next day has begun. The schema wants the date behind the sum.
            "<CtrlSum>106.00</CtrlSum>\n      <IntrBkSttlmDt>2026-12-22</IntrBkSttlmDt>\n      <SttlmInf>",
            "<EndToEndId>7-104</EndToEndId>",
            "<IntrBkSttlmAmt Ccy=\"CNY\">53.00</IntrBkSttlmAmt>",
        ] {
            #expect(text.contains(part), "'\(part)' is missing:\n\(text)")
        }
    }

    @Test func whoOwesPaysTheAgent() throws {
        let transfers = try message(sample()).split(separator: "<CdtTrfTxInf>").dropFirst()
        let fields = transfers.map { $0.matches(of: />([^<\s]+)</).map { String($0.1) } }
        #expect(fields == [["7-9", "53.00", "30", "9"], ["7-104", "53.00", "104", "30"]])
        #expect(try message(Settlement(WindowID(7), reports: [report(1, [])], cluster: testCluster)).isEmpty)
    }

    /// The schemas belong to ISO, so the repository has none. SUANPAN_SCHEMAS names a folder with them.
    private static let schemas = ProcessInfo.processInfo.environment["SUANPAN_SCHEMAS"]

    @Test(.enabled(if: hasXMLLint)) func xmllintAcceptsTheMessage() throws {
        let schema = Self.schemas.map { ["--schema", "\($0)/pacs.009.001.08.xsd"] } ?? []
        func isAccepted(_ text: String) throws -> Bool { try xmllint(text, schema + ["--noout"]) != nil }
        let text = try message(sample())
        #expect(try isAccepted(text))
        #expect(try !isAccepted(text.replacing(Self.schemas == nil ? "</CtrlSum>" : "CLRG", with: "wrong")))
    }

    @Test func currenciesHaveDifferentDecimals() throws {
        let rows = [
            row(5, debits: 700, currency: 392), row(6, credits: 700, currency: 392),
            row(7, debits: 1_234, currency: 48), row(8, credits: 1_234, currency: 48),
        ]
        let settlement = try Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster)
        let text = try message(settlement)
        #expect(text.contains("Ccy=\"JPY\">700<") && text.contains("Ccy=\"BHD\">1.234<"), "\(text)")
        #expect(text.contains("<CtrlSum>1402.468</CtrlSum>"), "\(text)")
    }

    @Test func aCurrencyWithoutLetters() throws {
        let rows = [row(5, debits: 7, currency: 1), row(6, credits: 7, currency: 1)]
        let settlement = try Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster)
        let error = #expect(throws: SettlementError.self) { try message(settlement) }
        #expect(error == .noLetters(currency: 1))
    }
}
