import SuanpanText
import SuanpanVerdicts

/// What a `StorageCase` has measured, as far as it has come.
package struct StorageRecord: Codable, Sendable {
    /// The end of a stretch of payments. CPU time and rate are those of the stretch.
    package struct Point: Codable, Sendable {
        var payments: Int
        var residentBytes: UInt64
        var peakBytes: UInt64
        var cpuMicros: Double
        var perSecond: Double
        var diskBytes: UInt64
        /// The time from `kill -9` until a payment is accepted.
        var restartSeconds: Double

        fileprivate static let columns = [
            "     payments", "memory MB", "peak MB", "CPU µs", "      TPS", "disk MB", "restart s",
        ]
        static var heading: String { Table.row(columns) }

        var text: String {
            let megabytes = [residentBytes, peakBytes, diskBytes].map { ($0 / 1_000_000).grouped }
            let cells = [payments.grouped] + megabytes[..<2] + [cpuMicros.short, Int(perSecond).grouped]
            return Table.row(Self.columns, cells + [megabytes[2], restartSeconds.short])
        }
    }

    package struct Figure: Codable, Sendable {
        var name: String
        var value: Double

        var cell: String {
            value >= 1_000 ? Int(value).grouped : value == value.rounded() ? "\(Int(value))" : value.short
        }
    }

    package var name: String
    var conditions: [String: String]
    var points: [Point] = []
    var figures: [Figure] = []
    /// The conditions that were missed, and the error that has ended the case.
    var failures: [String] = []
    package internal(set) var verdict = Verdict.unknown

    package var text: String {
        let table = ([Point.heading] + points.map(\.text)).map { $0 + "\n" }.joined()
        let remarks = (failures + [verdict.rawValue]).map { "\(name): \($0)\n" }.joined()
        return [table, Table(rows: figures.map { [$0.name, $0.cell] }, right: [1]).text, remarks.wrapped(columns: 80)]
            .filter { !$0.isEmpty }.joined(separator: "\n")
    }
}
