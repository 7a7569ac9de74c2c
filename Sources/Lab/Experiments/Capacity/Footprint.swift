import Glibc
import SuanpanClearingModel
import SuanpanFiles

/// What payments take in the logs of the nodes.
struct Footprint {
    /// All nodes together.
    private struct Sample {
        /// Payments, once for each node that has stored them.
        var copies = 0.0
        var logBytes = 0.0
    }

    /// The fewest stored copies of payments for a measurement. With fewer, preallocated files distort the result.
    private static let leastCopies = 5e7

    /// The payments that each node has stored: since it started, and in the whole run.
    private var recent: [NodeID: Double] = [:]
    private var all: [NodeID: Double] = [:]
    /// The nodes after their first load, and as they were last. One pair for each start.
    private var samples: [(first: Sample, last: Sample)] = []

    /// Call this when the nodes start anew.
    mutating func nodesStart() { recent = [:] }

    /// Adds the payments of a run that has just ended.
    mutating func add(_ run: RunRecord, on testbed: Testbed) {
        let isFirst = recent.isEmpty
        let counts = run.acceptedByShard.map { Double($0) }
        // The shards had the same parts of the warm-up, and of the rejected payments, which are stored too.
        let rejected = Double(run.rejected) / Double(max(run.accepted, 1))
        let scale = (1 + Double(run.warmUpAccepted) / max(counts.reduce(0, +), 1)) * (1 + rejected)
        for (placement, count) in zip(testbed.topology.placements, counts).dropFirst() {
            for node in placement.nodes {
                recent[node, default: 0] += count * scale
                all[node, default: 0] += count * scale
            }
        }
        let sample = Sample(
            copies: recent.values.reduce(0, +),
            logBytes: testbed.topology.nodes.reduce(0) { $0 + Self.bytes(in: testbed.workspace.dataDirectory($1.id)) })
        if isFirst { samples.append((first: sample, last: sample)) } else { samples[samples.count - 1].last = sample }
    }

    private static func bytes(in path: String) -> Double {
        (FileStore.names(path) ?? []).filter { $0.hasPrefix("segment-") }.reduce(0) { sum, name in
            var status = stat()
            return stat("\(path)/\(name)", &status) == 0 ? sum + Double(status.st_size) : sum
        }
    }

    // MARK: - Results

    /// The bytes of log per payment, on each node that keeps it. `nil` = there were too few payments.
    var logBytesPerPayment: Double? {
        let copies = samples.reduce(0) { $0 + $1.last.copies - $1.first.copies }
        guard copies >= Self.leastCopies else { return nil }
        let grown = samples.reduce(0) { $0 + $1.last.logBytes - $1.first.logBytes }
        return grown > 0 ? grown / copies : nil
    }

    /// The payments of the fullest node, divided by the mean of all nodes.
    var imbalance: Double {
        let sum = all.values.reduce(0, +)
        return sum > 0 ? (all.values.max() ?? 0) * Double(all.count) / sum : 1
    }
}
