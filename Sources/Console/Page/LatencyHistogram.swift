import Wire

/// How long many steps took, such as syncs: how many of them are in each class.
struct LatencyHistogram: Sendable {
    /// Upper limits of the classes, in milliseconds. One more class follows, without a limit.
    private var limits: [Double] = []
    private var counts: [UInt64] = []

    /// Adds the steps that a node has done between two answers. A node that was started in between counts from 0.
    mutating func add(_ now: NodeStatus.Speed.Times, since earlier: NodeStatus.Speed.Times) {
        if counts.isEmpty { (limits, counts) = (now.limits, now.counts.map { _ in 0 }) }
        // Nodes of different versions may have different classes. Then the first node counts.
        guard now.limits == limits, now.counts.count == counts.count else { return }
        let isNew = earlier.counts.count != counts.count || zip(now.counts, earlier.counts).contains { $0 < $1 }
        for place in counts.indices { counts[place] += now.counts[place] - (isNew ? 0 : earlier.counts[place]) }
    }

    /// The time in which this share of the steps was done, in milliseconds. Inside a class, all times are equally
    /// frequent. `nil` = there was no step.
    func quantile(_ share: Double) -> Double? {
        let wanted = share * Double(counts.reduce(0, +))
        guard wanted > 0 else { return nil }
        var (steps, lower) = (0.0, 0.0)
        for (limit, count) in zip(limits, counts) {
            if steps + Double(count) >= wanted { return lower + (limit - lower) * (wanted - steps) / Double(count) }
            steps += Double(count)
            lower = limit
        }
        // It is in the class without a limit.
        return lower
    }
}
