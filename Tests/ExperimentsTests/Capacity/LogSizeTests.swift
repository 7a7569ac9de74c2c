import Foundation
import SuanpanRunner
import Testing

/// The guides and the plan have one formula for the size of a node's log.
struct LogSizeTests {
    private let log = StorageCost.Log()

    private func guide(_ name: String) throws -> String {
        let file = URL(filePath: "../../../docs/\(name).md", relativeTo: URL(filePath: #filePath))
        return try String(contentsOf: file, encoding: .utf8).replacing(/(\d),(\d)/) { "\($0.1)\($0.2)" }
    }

    /// The numbers in the row of a table that has this name.
    private func row(_ name: String, in page: String) throws -> [Double] {
        let line = try #require(page.split(separator: "\n").first { $0.hasPrefix("| \(name) |") })
        return line.split(separator: "|").compactMap { Double($0.filter { $0 != " " }) }
    }

    private func gigabytesADay(at rate: Double) -> Double { log.bytes(at: rate) * 86_400 / 1e9 }

    @Test(arguments: ["operating/deployment", "reference/plan"])
    func theGuidesHaveTheFiguresOfTheFormula(name: String) throws {
        let page = try guide(name)
        let expected = try row("TPS of a node's shards", in: page).map { gigabytesADay(at: $0).rounded() }
        #expect(try expected.count > 3 && row("GB of log a day", in: page) == expected)
    }

    @Test func theFormulaIsQuotedAndFitsRealNodes() throws {
        let page = try guide("reference/plan")
        let half = Int(log.mostWrites / StorageCost.Log.writesPerPayment)
        #expect(page.contains("\(Int(log.mostWrites)) × TPS / (TPS + \(half))"))
        #expect(page.contains("\(Int(log.perPayment)) × TPS + \(Int(StorageCost.Log.perWrite)) × writes"))
        for (rate, real) in try zip(row("TPS of a node's shards", in: page), row("measured, 12 shards", in: page)) {
            #expect(abs(gigabytesADay(at: rate) - real) <= 0.15 * real, "\(rate) TPS")
        }
    }

    @Test func thePlanUsesTheFormula() async throws {
        let forecast = try await CalculatedCluster.record().forecast { ($0.peak, $0.average) = (500, 500) }
        let disk = try #require(forecast.summary.advice?.today.used[.disk])
        #expect((1...1.02).contains(disk / 1e9 / (4 * gigabytesADay(at: 500))))
    }
}
