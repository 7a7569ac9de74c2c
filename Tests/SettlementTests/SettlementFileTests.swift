import ClearingModel
import Settlement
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
        #expect(try Settlement(csv: settlement.csv) == settlement)
        #expect(try Settlement(csv: settlement.csv.replacing("\n", with: "\r\n")) == settlement)
    }

    @Test(arguments: [
        ("window,participant", "participant,window", "line 1: this is no settlement file"),
        ("7,104,156,5200,", "7,104,156,52.00,", "line 3 (debitsMinorUnits): '52.00' is no whole number"),
        ("7,104,156,5200,", "7,104,156,5201,", "line 3 (netMinorUnits): the net amount is not credits − debits"),
        ("7,104,", "8,104,", "line 3 (window): another window than above"),
        ("7,104,", "7,8,", "line 3 (participant): the participants are not in ascending order"),
        ("7,104,156,5200,0,-5200,5300,1,0,\n", "", "line 4: the sums are not those of the lines above"),
        ("5300,1,0,", "5300,1,0", "line 3: 9 fields where the first line has 10"),
        ("5300,1,0,", "99999999999999999999999999999999,1,0,", "line 3 (dueMinorUnits): '9999"),
    ])
    func brokenCSV(old: String, new: String, expected: String) throws {
        let text = try sample().csv.replacing(old, with: new)
        let error = #expect(throws: FileError.self) { try Settlement(csv: text) }
        let found = error.map { "\($0)" } ?? ""
        #expect(found.hasPrefix(expected), "\(found)")
    }

    @Test func aFileThatWasCutShort() throws {
        let lines = try sample().csv.split(separator: "\n")
        let error = #expect(throws: FileError.self) { try Settlement(csv: lines.dropLast().joined(separator: "\n")) }
        #expect("\(error, default: "")" == "line 4: the file ends before its sums: a part of it is missing")
        #expect(throws: FileError.self) { try Settlement(csv: "") }
    }

    private static let time = WallTime(milliseconds: 1_797_883_511_177)
    private func message() throws -> SettlementMessage {
        SettlementMessage(try sample(), agent: ParticipantID(30), time: Self.time, ClearingCalendar())
    }

    @Test func aMessageForBanks() throws {
        let message = try message()
        let text = try message.xml()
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
        #expect(try SettlementMessage(xml: text) == message)
        // Other programs write the same message in another way.
        let other = text.replacing("<Dbtr>", with: "<!-- who pays -->\n<Dbtr >").replacing("  ", with: "")
        #expect(try SettlementMessage(xml: other) == message)
    }

    @Test func currenciesHaveDifferentDecimals() throws {
        let rows = [
            row(5, debits: 700, currency: 392), row(6, credits: 700, currency: 392),
            row(7, debits: 1_234, currency: 48), row(8, credits: 1_234, currency: 48),
        ]
        let settlement = try Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster)
        let message = SettlementMessage(settlement, agent: ParticipantID(30), time: Self.time, ClearingCalendar())
        let text = try message.xml()
        #expect(text.contains("Ccy=\"JPY\">700<") && text.contains("Ccy=\"BHD\">1.234<"), "\(text)")
        #expect(text.contains("<CtrlSum>1402.468</CtrlSum>"), "\(text)")
        #expect(try SettlementMessage(xml: text) == message)
    }

    @Test func aCurrencyWithoutLetters() throws {
        let rows = [row(5, debits: 7, currency: 1), row(6, credits: 7, currency: 1)]
        let settlement = try Settlement(WindowID(7), reports: [report(1, rows)], cluster: testCluster)
        let message = SettlementMessage(settlement, agent: ParticipantID(30), time: Self.time, ClearingCalendar())
        let error = #expect(throws: SettlementError.self) { try message.xml() }
        #expect(error == .noLetters(currency: 1))
    }

    @Test(arguments: [
        ("<NbOfTxs>2<", "<NbOfTxs>3<", "line 7 (NbOfTxs): the file has 2 transfers"),
        ("<CtrlSum>106.00<", "<CtrlSum>106.01<", "line 8 (CtrlSum): the transfers add up to 106.00"),
        ("\">53.00<", "\">53.001<", "line 19 (IntrBkSttlmAmt): '53.001' is no amount of CNY"),
        ("\"CNY\"", "\"CNX\"", "line 19 (IntrBkSttlmAmt): 'CNX' is no currency"),
        ("<MsgId>7-", "<MsgId>x-", "line 5 (MsgId): 'x-"),
        ("-21T", "-32T", "line 6 (CreDtTm): '2026-12-32T"),
        ("-22<", "-32<", "line 9 (IntrBkSttlmDt): '2026-12-32' is no date"),
        ("</GrpHdr>", "", "line 4 (GrpHdr): </FICdtTrf> in line"),
        ("</Document>", "", "line 2 (Document): it has no end"),
        ("<MmbId>104<", "<MmbId>105x<", "line 28 (MmbId): '105x' is no participant"),
    ])
    func brokenXML(old: String, new: String, expected: String) throws {
        let text = try message().xml()
        #expect(text.contains(old), "\(text)")
        let error = #expect(throws: FileError.self) { try SettlementMessage(xml: text.replacing(old, with: new)) }
        let found = error.map { "\($0)" } ?? ""
        #expect(found.hasPrefix(expected), "\(found)")
    }

    @Test func whatIsNoXML() {
        for text in ["", "window,participant", "<", "<>", "<a", String(repeating: "<a>", count: 100_000)] {
            #expect(throws: FileError.self) { try SettlementMessage(xml: text) }
        }
    }
}
