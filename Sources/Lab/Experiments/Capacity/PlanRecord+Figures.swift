import SuanpanReports

/// What two plans are compared by.
extension PlanRecord {
    var figures: [RunFigure] {
        let rates = Trial.Loss.allCases.flatMap { loss in
            [
                RunFigure("capacity, \(loss.name)", exactRate(loss), .high) { $0.rate },
                RunFigure("outage, \(loss.name)", outage(loss)?.seconds, .low, Readable.seconds),
            ]
        }
        let others = [
            RunFigure("capacity after an overload", overload == nil ? nil : safeRate, .high) { $0.rate },
            RunFigure("capacity of one shard", shardRate, .high) { $0.rate },
            RunFigure("log per payment", logBytesPerPayment) { "\($0.short) bytes" },
            RunFigure("CPU time per payment", cost.map { $0.slope * 1e6 }) { "\($0.short) µs" },
        ]
        return (rates + others).compactMap { $0 }
    }

    var allConditions: [String: String] {
        let own = [
            "cores of a node": share?.plain ?? "shared", "nodes": "\(cluster.nodes)", "mix": mix.rawValue,
            "shards": "\(cluster.shards), with \(cluster.text)", "SLO": "\(slo.name), \(slo.errors.percent) errors",
        ]
        return conditions.merging(own) { $1 }
    }
}
