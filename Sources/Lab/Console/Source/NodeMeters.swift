import SuanpanClearingModel

/// What the console takes from the metrics of a node. The counters begin with the node's process.
package struct NodeMeters: Sendable {
    private(set) var cpuSeconds = 0.0
    private(set) var residentBytes = 0.0
    private(set) var writtenBytes = 0.0
    /// The final outcomes of payments.
    private(set) var decisions: [Outcome: Double] = [:]

    package init(_ page: String) {
        var samples: [Substring: Double] = [:]
        for line in page.utf8.split(separator: UInt8(ascii: "\n")) where line.first != UInt8(ascii: "#") {
            guard let space = line.lastIndex(of: UInt8(ascii: " ")) else { continue }
            samples[Substring(line[..<space])] = Double(Substring(line[space...].dropFirst()))
        }
        cpuSeconds = samples["suanpan_cpu_seconds_total"] ?? 0
        residentBytes = samples["suanpan_resident_bytes"] ?? 0
        writtenBytes = samples["suanpan_log_written_bytes_total"] ?? 0
        for outcome in Outcome.allCases where outcome.endsPayment {
            decisions[outcome] = samples["suanpan_decisions_total{outcome=\"\(outcome.name)\"}"]
        }
    }
}

extension Outcome {
    /// Whether it accepts or rejects a payment. The others are a step on the way, or concern other records.
    var endsPayment: Bool { ![.reserved, .noted, .notReserved, .notFailed].contains(self) }
}
