import SuanpanReports
import SuanpanText

/// The service against the offered load, for a cluster that is whole or has lost something.
package struct Curve: Sendable {
    /// What has ended a curve.
    package enum Bottleneck: String, Codable, Sendable {
        case loop, quota, disk, host, generator, latency

        var text: String {
            switch self {
            case .loop: "a node's thread"
            case .quota: "a node's CPU limit"
            case .disk: "the disk"
            case .host: "this machine's cores, which load and banks share"
            case .generator: "the load generator's thread"
            case .latency: "the SLO alone: no thread, disk or machine was full"
            }
        }
    }

    /// A thread or a machine that is busy for this share of the time makes payments wait.
    static let saturated = 0.8
    /// A load is light up to this share of the highest rate that the cluster has kept up with.
    private static let light = 0.25

    let loss: Trial.Loss
    private(set) var slo: ServiceLevelObjective
    /// The lowest rate first.
    let trials: [Trial]
    /// The cores that each node could use. `nil` = no limit.
    let cpus: Double?

    /// The same trials, judged by another limit for the latency.
    func within(milliseconds: Double) -> Curve {
        var other: Curve = self
        other.slo.milliseconds = milliseconds
        return other
    }

    /// The fastest trial that the cluster has kept up with, whatever the latency was.
    var top: Trial? { trials.last(where: \.isSustained) }

    /// The trials under a light load, or else those at the lowest rate.
    var lightTrials: [Trial] {
        let limit = max(Self.light * (top?.rate ?? 0), trials.first?.rate ?? 0)
        return trials.filter { $0.rate <= limit }
    }

    /// The trials that have met the SLO, without those that were only lucky. The lowest rate comes first.
    ///
    /// A few seconds give a noisy latency, so the trials vote. The curve ends at the rate up to which the passes
    /// outnumber the misses most. In a tie the higher rate wins, because a stall is more likely than luck. All light
    /// trials always vote: a cluster that mostly misses the SLO under a light load has carried nothing.
    var carried: [Trial] {
        let light = lightTrials.count
        var (lead, highestLead, voters) = (0, 0, 0)
        for (index, trial) in trials.enumerated() {
            lead += slo.isMet(in: trial) ? 1 : -1
            let isLastAtRate = index + 1 == trials.count || trials[index + 1].rate > trial.rate
            if isLastAtRate, index + 1 >= light, lead >= highestLead { (highestLead, voters) = (lead, index + 1) }
        }
        return trials.prefix(voters).filter(slo.isMet)
    }

    /// The fastest of the `carried` trials.
    package var best: Trial? { carried.last }

    /// The next trial after `best`. `nil` = the fastest trial has passed.
    var end: Trial? {
        let rate = best?.rate ?? 0
        return trials.first { $0.rate > rate }
    }

    /// The predicted highest rate within the SLO, in TPS: between the last trial that passed, and the next one.
    package var capacity: Double? { best.map { ($0.rate * (end ?? $0).rate).squareRoot() } }

    package var bottleneck: Bottleneck? {
        guard let end else { return nil }
        func isBusy(_ share: (Trial.Node) -> Double) -> Bool { end.nodes.contains { share($0) >= Self.saturated } }
        // A node uses spare time for smaller rounds, so its thread and its disk can be busy at any rate. They are full
        // only where the cluster can hardly keep up any more.
        let isAtTop = SelfCheck.probeFactor * end.rate >= top?.rate ?? 0
        if isAtTop, isBusy(\.use.loop) { return .loop }
        if end.hostBusy >= Self.saturated { return .host }
        if end.generatorBusy >= Self.saturated { return .generator }
        if isAtTop, let cpus, isBusy({ $0.use.cores / cpus }) { return .quota }
        // The log thread also seems busy while it waits for a core, so the disk is blamed last.
        return isAtTop && isBusy(\.diskBusy) ? .disk : .latency
    }

    /// The latency of a lightly loaded cluster in milliseconds, without the worst trial, which may have met a stall.
    var lightLatency: Double {
        let latencies = trials.prefix(max(2, lightTrials.count)).map { $0.latency(slo.quantile) }.sorted()
        return latencies.dropLast().last ?? latencies.last ?? .infinity
    }

    /// Whether a looser limit for the latency would give a higher capacity.
    var isEndedByLatency: Bool { within(milliseconds: .infinity).best?.rate != best?.rate }

    /// Whether nodes on machines of their own would carry more than `best`.
    package var isLowerBound: Bool { [nil, .host, .generator].contains(bottleneck) }

    /// One sentence on the capacity, and on what has ended the curve.
    var text: String {
        var reason = bottleneck.map { "The limit was \($0.text)." } ?? "No trial reached a limit."
        if bottleneck == .latency, !isEndedByLatency {
            reason = "Beyond that, the cluster did not keep up, although no thread, disk or machine was full."
        }
        guard let best else { return "With \(loss.name), even a light load missed the SLO of \(slo.name)." }
        let bound = isLowerBound ? " (a lower bound)" : ""
        return "With \(loss.name): \(best.rate.rate) TPS within \(slo.name)\(bound). \(reason)"
    }
}

/// A trial as a row of a table.
extension Trial {
    static let columns = ["trial      ", "offered", " served", "    p50", "    p99", "available", "           SLO"]

    var name: String {
        switch purpose {
        case .uneven: "uneven load"
        case .hotShard: "hot shard"
        case .moreNodes, .scaling: loss == .nothing ? nodes.count.counted("node") : "\(nodes.count) survivors"
        case .curve, .otherRate, .belowCapacity, .aboveCapacity, .peak: loss.name
        }
    }

    func cells(_ slo: ServiceLevelObjective) -> [String] {
        [
            name, rate.rate, served.rate, Readable.milliseconds(latency(.p50)), Readable.milliseconds(latency(.p99)),
            availability.percent, slo.miss(in: self) ?? "met",
        ]
    }
}
