import SuanpanClearingModel
import SuanpanFaults
import SuanpanReports
import SuanpanText
import SuanpanWorkload

/// A number by which runs are compared.
package struct RunFigure: Sendable {
    package let name: String
    package let value: Double
    package let aim: Change.Aim
    /// How people read a value.
    package let text: @Sendable (Double) -> String

    /// `nil` if the run has not measured it.
    package init?(
        _ name: String, _ value: Double?, _ aim: Change.Aim = .low, _ text: @escaping @Sendable (Double) -> String
    ) {
        guard let value else { return nil }
        self.name = name
        self.value = value
        self.aim = aim
        self.text = text
    }
}

extension RunRecord {
    package var figures: [RunFigure] { (loadFigures + costFigures + faultFigures + caseFigures).compactMap { $0 } }

    private var unserved: UInt64 { loads.flatMap(\.whole.availability.unserved.values).reduce(0, +) }

    private var loadFigures: [RunFigure?] {
        [
            RunFigure("availability", availability.share.map { 100 * $0 }, .high) { ($0 / 100).percentRoundedDown },
            RunFigure("throughput, TPS", load.acceptedPerSecond, .high, Readable.whole),
            RunFigure("payments not served", Double(unserved), .zero, Readable.whole),
            RunFigure("latency, p50", load.p50Ms, .low, Readable.milliseconds),
            RunFigure("latency, p99", max(load.p99Ms, p99Ms), .low, Readable.milliseconds),
            RunFigure("latency, p99.9", load.p999Ms, .low, Readable.milliseconds),
            RunFigure("latency, longest", load.maxMs, .low, Readable.milliseconds),
            hasFaultFigures ? nil : longestOutage,
            RunFigure("CPU time per payment", load.cpuMicrosPerTransaction) { "\(Fixed($0, 2)) µs" },
            RunFigure("lost payments", lost.map { Double($0) }, .zero, Readable.whole),
            RunFigure("duplicated payments", audit.map { Double($0.duplicated) }, .zero, Readable.whole),
            RunFigure("payments with unknown outcome", Double(unknown), .zero, Readable.whole),
        ]
    }

    /// The steps that have added, decommissioned or rebalanced nodes.
    package var mapChanges: [Fault] { faults.filter { $0.kind.part == .map && $0.failure == nil } }

    var moveFigures: [RunFigure?] {
        guard !mapChanges.isEmpty else { return [] }
        let times = mapChanges.map { ($0.end ?? .infinity) - $0.begin }
        let before = load.sectionP99Ms?[Section.baseline.rawValue]
        let during = load.sectionP99Ms?[Section.moves.rawValue]
        return zip(mapChanges, times).map {
            RunFigure("step \($0.number), \($0.kind.name)", $1, .low, Readable.seconds)
        }
            + [
                RunFigure("all moves", times.count > 1 ? times.reduce(0, +) : nil, .low, Readable.seconds),
                RunFigure("p99 before the moves", before, .low, Readable.milliseconds),
                RunFigure("p99 during the moves", during, .low, Readable.milliseconds),
            ]
    }

    /// With a fault or without one.
    private var longestOutage: RunFigure? {
        let longest: Double = outages.filter { $0.shard != .https }.map(\.milliseconds).max() ?? 0
        return RunFigure("longest outage of a shard", longest, .low, Readable.milliseconds)
    }

    /// A bank that fails stops no shard.
    private var hasFaultFigures: Bool { faults.contains { $0.kind != .bank } }

    package var faultFigures: [RunFigure?] {
        guard hasFaultFigures else { return [] }
        let rows = Evaluation(self).rows.filter(\.isInjected)
        let failovers = Evaluation.Outages(rows.map(\.failoverTimes.values))
        let resolution = rows.flatMap(\.failovers).compactMap(\.resolutionMs).max()
        let ofHTTPS = https.map { _ in rows.compactMap(\.httpsOutage?.milliseconds).max() ?? 0 }
        let recovery = rows.map { $0.recoveryTime ?? .infinity }.max()
        return [
            RunFigure("late payments", Double(tenths.map(\.overdue).reduce(0, +)), .low, Readable.whole),
            RunFigure("median failover time", failovers.median, .low, Readable.milliseconds),
            RunFigure("longest failover time", failovers.longest, .low, Readable.milliseconds),
            RunFigure("resolution of a failover time", resolution, .low, Readable.milliseconds),
            longestOutage,
            RunFigure("longest outage of HTTPS", ofHTTPS, .low, Readable.milliseconds),
            RunFigure("longest catch-up", rows.compactMap(\.catchUpTime).max(), .low, Readable.seconds),
            RunFigure("longest recovery time", recovery, .low, Readable.seconds),
        ] + moveFigures
    }
}
