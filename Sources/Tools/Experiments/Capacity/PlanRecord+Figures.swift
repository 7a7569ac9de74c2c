import Reports
import Text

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
            RunFigure("capacity of one shard", debtor?.shardRate, .high) { $0.rate },
            RunFigure("memory per payment", memoryBytesPerPayment) { "\($0.short) bytes" },
            RunFigure("disk per payment", diskBytesPerPayment) { "\($0.short) bytes" },
            RunFigure("CPU time per payment", CostCurve(self)?.microsPerPayment) { "\($0.short) µs" },
        ]
        return (rates + others).compactMap { $0 }
    }

    var conditions: [String: String] {
        let share = machine.coresPerNode.map { "\($0.rounded(places: 2).plain) for each node" }
        return [
            "commit": commit, "CPU": machine.name, "cores": "\(machine.cores), \(share ?? "shared by all nodes")",
            "memory": Double(machine.memoryBytes).bytes, "nodes": "\(cluster.nodes)",
            "shards": "\(cluster.shards), with \(cluster.text)", "load": load,
            "SLO": "\(slo.name), \(slo.errors.percent) errors",
        ]
    }
}
