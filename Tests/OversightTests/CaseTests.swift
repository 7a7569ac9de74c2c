import Foundation
import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanWire
import Testing

/// An archive whose first window is open, and an analyst's rules about the payers in it.
private final class Desk {
    let folder: String
    let writer: ArchiveWriter
    private(set) var transfers = Transfers()

    init(_ folder: String) async throws {
        self.folder = folder
        writer = try await ArchiveWriter(folder: folder, start: .sample(0), duckDB: DuckDB())
        try FileManager.default.createDirectory(atPath: "\(folder)/rules", withIntermediateDirectories: true)
    }

    func archive() throws -> Archive { try Archive(folder: folder, scope: .all) }
    func cases() throws -> [Case] { try archive().cases() ?? [] }

    func pay(_ amount: UInt64, from payer: UInt32) async throws {
        transfers.pay(amount, from: payer, to: 9)
        var batch = OutcomeBatch(cursor: .sample(transfers.lines.count))
        batch.append(Array(transfers.lines.suffix(1)))
        try await writer.write(batch)
    }

    /// Opens a case for each of the payers 100, 101 and so on.
    func openCases(_ count: Int) async throws {
        for payer in 100..<100 + UInt32(count) { transfers.pay(5, from: payer, to: 9) }
        var batch = OutcomeBatch(cursor: .sample(count))
        batch.append(transfers.lines)
        try await writer.write(batch)
        #expect(try await check("true").count == count)
    }

    /// Exports payments of account 1 that were decided in the day's first second.
    func exportLate(_ amounts: [UInt64]) async throws {
        var lines: [PaymentNotification] = []
        for amount in amounts {
            let payment = transfers.pay(amount, from: 1, to: 9)
            lines.append(PaymentNotification(payment, second: Double(transfers.lines.count) / 10_000))
        }
        var batch = OutcomeBatch(cursor: .sample(transfers.lines.count))
        batch.append(lines)
        try await writer.write(batch)
    }

    /// The rule spreads the payments over two days. Returns the numbers of the cases that the check has opened.
    func check(_ condition: String, as name: String = "mine", scope: Archive.Scope = .all) async throws -> [Int] {
        let sql = """
            SELECT day + (sequence % 2)::INTEGER AS day, debtor AS participant, debtor_account AS account, currency,
                amount AS figure, id AS payment FROM payments WHERE \(condition)
            """
        try sql.write(toFile: "\(folder)/rules/\(name).sql", atomically: true, encoding: .utf8)
        let (rule, archive) = (Rule(name: name, sql: sql), try Archive(folder: folder, scope: scope))
        return try await archive.record([(rule, try await archive.run([rule])[0].get())], readUntil: nil).map(\.number)
    }
}

@Suite(.needsDuckDB)
struct CaseTests {
    @Test func aCaseHasAllDaysAndOpensAgainOnlyForANewPayment() async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            for amount: UInt64 in [5, 7] { try await desk.pay(amount, from: 1) }
            #expect(try await desk.check("true") == [1])
            #expect(try await desk.check("true") == [])
            let closed = try desk.archive().closeCase(1, reason: "wages", at: .zero)
            #expect(closed.days.count == 2 && closed.amount == 12 && closed.figure == 7)
            #expect(closed.origins == desk.transfers.lines.map(\.payment.id))
            #expect(try await desk.check("amount > 0") == [])
            try await desk.pay(1, from: 1)
            #expect(try await desk.check("amount > 0") == [1])
            #expect(try desk.cases().map { $0.closures.map(\.reason) } == [["wages"]])
            #expect(try desk.cases()[0].origins == [desk.transfers.lines[2].payment.id], "the wages are not traced")
        }
    }

    @Test(arguments: [1, Alert.mostPayments + 1])
    func aClosedCaseOpensAgainForAnEarlierPaymentThatIsExportedLate(wages: Int) async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            try await desk.exportLate([UInt64](repeating: 5, count: wages))
            try await desk.pay(7, from: 1)
            #expect(try await desk.check("true") == [1])
            _ = try desk.archive().closeCase(1, reason: "wages", at: .zero)
            #expect(try await desk.check("true") == [], "also if the case has left payments out")
            try await desk.exportLate([6])
            #expect(try await desk.check("true") == [1])
            #expect(try desk.cases()[0].origins == [desk.transfers.lines[wages + 1].payment.id])
            _ = try desk.archive().closeCase(1, reason: "a bonus", at: .zero)
            #expect(try await desk.check("true") == [])
        }
    }

    @Test func casesAreRankedAndAChangedRuleSupersedesThem() async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            func ranking() throws -> [String] { try desk.cases().ranked.map { "\($0.rule) \($0.amount) \($0.status)" } }
            try await desk.pay(5, from: 1)
            try await desk.pay(2, from: 1)
            try await desk.pay(90, from: 2)
            _ = try await desk.check("true")
            #expect(try ranking() == ["mine 90 open", "mine 7 open"])
            _ = try await desk.check("amount = 2", as: "other")
            _ = try await desk.check("amount = 5", scope: .written(since: .zero))
            #expect(try ranking() == ["mine 5 open", "other 2 open", "mine 90 open"])
            try FileManager.default.removeItem(atPath: "\(folder)/rules/other.sql")
            _ = try await desk.check("amount = 5")
            #expect(try ranking() == ["mine 5 open", "mine 90 superseded", "other 2 superseded"])
        }
    }

    @Test(arguments: [1, 2, 50], ["ours", "indented", "reversed", "a case a line"])
    func eachCaseIsFoundAndClosedAlone(count: Int, layout: String) async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            try await desk.openCases(count)
            let (archive, file) = (try desk.archive(), URL(filePath: "\(folder)/cases.json"))
            let reason = #"},{"account":"0x1","isProvisional":true}]"#
            _ = try archive.closeCase((count + 1) / 2, reason: reason, at: .zero)
            let all = try JSONDecoder().decode([Case].self, from: Data(contentsOf: file))
            let encoder = JSONEncoder()
            encoder.outputFormatting = layout == "indented" ? .prettyPrinted : .sortedKeys
            let texts = try all.map { String(decoding: try encoder.encode($0), as: UTF8.self) }
            let list = (layout == "reversed" ? texts.reversed() : texts).joined(
                separator: layout == "reversed" ? "," : ",\n")
            if layout != "ours" { try Data("[\(list)]\n".utf8).write(to: file) }
            #expect(try (1...count).map(archive.findCase) == all)
            #expect(all.flatMap(\.closures).map(\.reason) == [reason])
            for number in [.min, 0, count + 1, .max] { #expect(throws: Failure.self) { try archive.findCase(number) } }

            try await desk.pay(7, from: 1)
            #expect(try await desk.check("amount = 7", as: "new", scope: .written(since: .zero)) == [count + 1])
            let after = try JSONDecoder().decode([Case].self, from: Data(contentsOf: file))
            #expect(try after.dropLast() == all && after == desk.cases())
        }
    }

    @Test func oneCaseIsReadWithoutTheOthers() async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            try await desk.openCases(50)
            let path = "\(folder)/cases.json"
            let text = try String(contentsOfFile: path, encoding: .utf8)
            try text.replacing(#""number":50,"#, with: "?").write(toFile: path, atomically: true, encoding: .utf8)
            #expect(try desk.archive().findCase(1).number == 1)
            #expect(throws: Failure.self) { try desk.cases() }
            try text.dropLast(9).write(toFile: path, atomically: true, encoding: .utf8)
            #expect(throws: Failure.self) { try desk.archive().closeCase(1, reason: "wages", at: .zero) }
        }
    }

    @Test func mergedPartsAreNotOpenedAgain() async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            for amount: UInt64 in 1...20 { try await desk.pay(amount, from: 1) }
            try await desk.exportLate((1...50_000).map { $0 * $0 * $0 % 999_999_937 + 1 })
            let sql = "FROM outcomes ORDER BY ALL"
            let (expected, merged) = try await (desk.archive().csv(sql), desk.archive().mergingSmallParts())
            let parts = merged.files(of: "outcomes").dropFirst().map { "\(folder)/\($0)" }
            let small = try parts.filter { try Data(contentsOf: URL(filePath: $0)).count < 20_000 }
            for part in small { try FileManager.default.removeItem(atPath: part) }
            #expect(small.count == 20 && parts.count == 21)
            #expect(try await merged.csv(sql) == expected)
            await #expect(throws: Failure.self) { try await merged.csv("FROM read_csv('/proc/self/status')") }
        }
    }

    @Test func theOpenWindowIsProvisionalAndInNoFigureOfTheReport() async throws {
        try await withArchiveFolder { folder in
            let desk = try await Desk(folder)
            func report() async throws -> Report { try await Report(of: Archive(folder: folder)) }
            try await desk.pay(5, from: 1)
            let theft = desk.transfers.lines[0].payment
            _ = try await desk.check("true")
            let early = try await report()
            #expect(early.sections[0]["evidence"] == ["provisional"] && early["success"].rows.isEmpty)
            #expect(try await desk.archive().trace(theft).isProvisional)
            let later = WallTime(milliseconds: UInt64(Date.now.timeIntervalSince1970 + 60) * 1_000)
            #expect(try await Archive(folder: folder, scope: .written(since: later)).extent().outcomes == 0)

            try await desk.writer.check([closedReport(of: desk.transfers.lines, window: 1)], state: NetworkState())
            #expect(try await desk.check("true") == [])
            #expect(try await report().sections[0]["evidence"] == ["complete"])
            #expect(try await !desk.archive().trace(theft).isProvisional)
        }
    }
}
