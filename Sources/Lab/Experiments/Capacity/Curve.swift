import SuanpanReports
import SuanpanText

/// The service against the offered load, for a cluster that is whole or has lost something.
package struct Curve: Sendable {
    /// What has ended a curve.
    package enum Bottleneck: String, Codable, Sendable {
        case loop, disk, host, generator, latency

        var text: String {
            switch self {
            case .loop: "a node's thread"
            case .disk: "the disk"
            case .host: "this machine's cores, which load and banks share"
            case .generator: "the load generator's thread"
            case .latency: "the SLO alone: no thread, disk or machine was full"
            }
        }
    }

    /// A thread or a machine that is busy for this share of the time makes payments wait.
    static let saturated = 0.8

    let loss: Trial.Loss
    let slo: ServiceLevelObjective
    /// The lowest rate first.
    let trials: [Trial]

    package init(_ trials: [Trial], loss: Trial.Loss, _ slo: ServiceLevelObjective) {
        self.trials = trials.filter { $0.purpose.isUsual && $0.loss == loss }.sorted { $0.rate < $1.rate }
        self.loss = loss
        self.slo = slo
    }

    /// The fastest trial that has met the SLO.
    var best: Trial? { trials.last(where: slo.isMet) }
    /// The next trial after `best`. `nil` = the fastest trial has passed.
    var end: Trial? { trials.first { $0.rate > best?.rate ?? 0 } }

    /// The predicted highest rate within the SLO, in TPS: between the last trial that passed, and the next one.
    package var capacity: Double? { best.map { ($0.rate * (end ?? $0).rate).squareRoot() } }

    package var bottleneck: Bottleneck? {
        guard let end else { return nil }
        let loop = end.nodes.map(\.use.loop).max() ?? 0
        let disk = end.nodes.map(\.diskBusy).max() ?? 0
        if loop >= Self.saturated { return .loop }
        if end.hostBusy >= Self.saturated { return .host }
        if end.generatorBusy >= Self.saturated { return .generator }
        // The log thread also seems busy while it waits for a core, so the disk is blamed last.
        return disk >= Self.saturated ? .disk : .latency
    }

    /// Whether nodes on machines of their own would carry more than `best`.
    package var isLowerBound: Bool { [nil, .host, .generator].contains(bottleneck) }

    /// One sentence on the capacity, and on what has ended the curve.
    var text: String {
        let reason = bottleneck.map { "The limit was \($0.text)." } ?? "No trial reached a limit."
        guard let best else { return "With \(loss.name), no trial met \(slo.name). \(reason)" }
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
        case .moreNodes: nodes.count.counted("node")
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
