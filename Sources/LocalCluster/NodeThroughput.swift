/// How many payments the nodes accept a second, from one look at the cluster to the next.
public struct NodeThroughput: Sendable {
    /// What each node had accepted at the last look.
    private var last: (time: UInt64, accepted: [UInt32: UInt64]) = (0, [:])

    public init() {}

    /// Payments a second since the last look, for the nodes that answered both times.
    ///
    /// - Parameter time: when the status was taken, in nanoseconds of `Deadline.now`.
    public mutating func take(_ status: ClusterStatus, at time: UInt64) -> [UInt32: UInt64] {
        let seconds = max(Double(time - last.time) / 1e9, 1e-3)
        var accepted: [UInt32: UInt64] = [:]
        var rates: [UInt32: UInt64] = [:]
        for node in status.nodes {
            accepted[node.id] = node.accepted
            guard let now = node.accepted, let before = last.accepted[node.id] else { continue }
            // A node that was started again counts from 0.
            rates[node.id] = UInt64((Double(now >= before ? now - before : now) / seconds).rounded())
        }
        last = (time, accepted)
        return rates
    }
}
