import SuanpanWire

package typealias LatencyHistogram = NodeStatus.Speed.Times

extension LatencyHistogram {
    /// Adds the samples of a node between two polls. A node that was started in between counts from 0.
    package mutating func add(_ now: Self, since earlier: Self) {
        if counts.isEmpty {
            limits = now.limits
            counts = now.counts.map { _ in 0 }
        }
        // Nodes of different versions may have different buckets. Then the first node counts.
        guard now.limits == limits, now.counts.count == counts.count else { return }
        let isNew = earlier.counts.count != counts.count || zip(now.counts, earlier.counts).contains { $0 < $1 }
        for index in counts.indices { counts[index] += now.counts[index] - (isNew ? 0 : earlier.counts[index]) }
    }

    /// In milliseconds, interpolated within its bucket. `nil` = there is no sample.
    package func quantile(_ share: Double) -> Double? {
        let wanted = share * Double(counts.reduce(0, +))
        guard wanted > 0 else { return nil }
        var samples = 0.0
        var lower = 0.0
        for (limit, count) in zip(limits, counts) {
            if samples + Double(count) >= wanted { return lower + (limit - lower) * (wanted - samples) / Double(count) }
            samples += Double(count)
            lower = limit
        }
        // The quantile lies in the last bucket, which has no upper bound, so its lower bound is the best estimate.
        return lower
    }
}
