import Reports
import Text

/// Compares the measured figures of two runs.
package struct PlanComparison {
    struct Row {
        var name: String
        var old: Double?
        var new: Double?
        var aim: Change.Aim
        /// How people read a value.
        var text: (Double) -> String
    }

    let rows: [Row]
    /// What must be the same, so that the figures can be compared.
    let conditions: [(name: String, old: String, new: String)]

    package init(old: PlanRecord, new: PlanRecord) {
        func row(
            _ name: String, _ aim: Change.Aim, _ text: @escaping (Double) -> String,
            _ figure: (PlanRecord) -> Double?
        ) -> Row {
            Row(name: name, old: figure(old), new: figure(new), aim: aim, text: text)
        }
        var rows: [Row] = []
        for loss in Trial.Loss.allCases {
            let state = loss == .nothing ? "" : ", \(loss.name)"
            rows += [
                row("capacity, TPS\(state)", .high, \.rate) { $0.exactRate(loss) },
                row("outage\(state)", .low, Readable.seconds) { $0.outage(loss)?.seconds },
            ]
        }
        rows += [
            row("capacity after an overload, TPS", .high, \.rate) { $0.overload == nil ? nil : $0.safeRate },
            row("capacity of one shard, TPS", .high, \.rate) { $0.debtor?.shardRate },
            row("memory per payment", .low, Self.bytes) { $0.memoryBytesPerPayment },
            row("disk per payment", .low, Self.bytes) { $0.diskBytesPerPayment },
            row("CPU time per payment", .low, Self.micros) { CostCurve($0)?.microsPerPayment },
        ]
        self.rows = rows.filter { $0.old != nil || $0.new != nil }
        conditions = zip(Self.conditions(of: old), Self.conditions(of: new)).map { before, now in
            (name: before.name, old: before.text, new: now.text)
        }
    }

    private static func bytes(_ value: Double) -> String { "\(value.rounded(places: 1).plain) bytes" }
    private static func micros(_ value: Double) -> String { "\(value.rounded(places: 2).plain) µs" }

    static func conditions(of record: PlanRecord) -> [(name: String, text: String)] {
        let (machine, cluster) = (record.machine, record.cluster)
        let share = machine.coresPerNode.map { "\($0.rounded(places: 2).plain) cores for each node" }
        return [
            (name: "CPU", text: machine.name),
            (name: "cores", text: "\(machine.cores), \(share ?? "shared by all nodes")"),
            (name: "memory", text: Double(machine.memoryBytes).bytes), (name: "nodes", text: "\(cluster.nodes)"),
            (name: "shards", text: "\(cluster.shards), with \(cluster.text)"), (name: "load", text: record.load),
            (name: "SLO", text: "\(record.slo.name), \(record.slo.errors.percent) errors"),
        ]
    }

    /// For people. A line has fewer than 80 columns.
    package var text: String {
        let cells = rows.map { row -> [String] in
            var change = ["-", "-"]
            if let old = row.old, let new = row.new, old > 0 {
                change = ["\(Fixed(new / old, 2))", "\(Change(from: old, to: new, aim: row.aim).effect)"]
            }
            return [row.name, row.old.map(row.text) ?? "-", row.new.map(row.text) ?? "-"] + change
        }
        let warnings = conditions.filter { $0.old != $0.new }.map { one in
            "not the same \(one.name): first \(one.old), then \(one.new)\n"
        }
        let table = Table(["", "old", "new", "new/old", ""], rows: cells, right: [1, 2, 3]).text
        return (warnings.joined() + table).wrapped(columns: 80)
    }
}
