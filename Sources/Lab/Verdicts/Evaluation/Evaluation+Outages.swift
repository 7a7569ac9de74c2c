extension Evaluation {
    /// The outages or the failover times of many shards, and what may be said about them.
    ///
    /// The shards of one fault fail together. So the number of faults decides how much is known, not that of shards.
    package struct Outages: Sendable {
        /// In milliseconds, the shortest first. Infinity = the shard served nothing until the load ended.
        let values: [Double]
        private let faults: Int

        /// - Parameter faults: the outages of each fault.
        package init(_ faults: [[Double]]) {
            values = faults.flatMap { $0 }.sorted()
            self.faults = faults.count { !$0.isEmpty }
        }

        var longest: Double? { values.last }

        package var median: Double? {
            guard !values.isEmpty else { return nil }
            return (values[(values.count - 1) / 2] + values[values.count / 2]) / 2
        }

        /// The true median lies between these two outages, at 95%. `nil` for fewer than six faults.
        ///
        /// Of n values in order, these are the k-th from below and the k-th from above, with k = n/2 - 0.98 √n.
        var medianInterval: ClosedRange<Double>? {
            let count = Double(faults)
            let rank = Int(((count - 1.96 * count.squareRoot()) / 2).rounded())
            guard rank > 0 else { return nil }
            // Every fault has at least one outage, so the rank among the outages is never smaller.
            let position = rank * (values.count + 1) / (faults + 1)
            return values[position - 1]...values[values.count - position]
        }

        /// `nil` for fewer than 300 faults, because one or two of them would decide it.
        var p99: Double? { faults < 300 ? nil : values[(values.count * 99 + 99) / 100 - 1] }
    }
}
