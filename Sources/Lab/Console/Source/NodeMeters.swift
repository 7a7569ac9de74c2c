import SuanpanClearingModel
import SuanpanWorkload

/// What the console takes from the metrics of a node. The counters begin with the node's process.
package struct NodeMeters: Sendable {
    private(set) var cpuSeconds = 0.0
    private(set) var residentBytes = 0.0
    private(set) var writtenBytes = 0.0
    /// The final outcomes of payments.
    private(set) var decisions: [Outcome: Double] = [:]
    /// The seconds in which each shard could decide payments, and those in which it could not.
    private(set) var shardSeconds: [ShardID: (available: Double, unavailable: Double)] = [:]
    /// The payments that have failed by the network's fault.
    private(set) var failed: [Availability.Cause: Double] = [:]

    package init(_ page: String) {
        var samples: [Substring: Double] = [:]
        for line in page.utf8.split(separator: UInt8(ascii: "\n")) where line.first != UInt8(ascii: "#") {
            guard let space = line.lastIndex(of: UInt8(ascii: " ")) else { continue }
            samples[Substring(line[..<space])] = Double(Substring(line[space...].dropFirst()))
        }
        cpuSeconds = samples["suanpan_cpu_seconds_total"] ?? 0
        residentBytes = samples["suanpan_resident_bytes"] ?? 0
        writtenBytes = samples["suanpan_log_written_bytes_total"] ?? 0
        let prefix = "suanpan_shard_available_seconds_total{shard=\""
        for (name, available) in samples where name.hasPrefix(prefix) {
            guard let shard = UInt16(name.dropFirst(prefix.count).dropLast(2)).map(ShardID.init(rawValue:)) else {
                continue
            }
            let label = "shard=\"\(shard.rawValue)\""
            shardSeconds[shard] = (available, samples["suanpan_shard_unavailable_seconds_total{\(label)}"] ?? 0)
            for cause in Availability.Cause.allCases {
                let count = samples["suanpan_shard_failed_payments_total{\(label),cause=\"\(cause.rawValue)\"}"]
                failed[cause, default: 0] += count ?? 0
            }
        }
        for outcome in Outcome.allCases where outcome.endsPayment {
            decisions[outcome] = samples["suanpan_decisions_total{outcome=\"\(outcome.name)\"}"]
        }
    }
}

extension Outcome {
    /// Whether the outcome accepts or rejects a payment. Other outcomes are intermediate, or concern other records.
    var endsPayment: Bool { ![.reserved, .noted, .notReserved, .notFailed].contains(self) }
}
