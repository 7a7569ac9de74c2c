/// Each node's throughput in accepted payments per second (TPS), from one poll of the cluster to the next.
package struct NodeThroughput: Sendable {
    /// What each node had accepted at the last poll.
    private var last: (time: UInt64, accepted: [UInt32: UInt64]) = (0, [:])

    package init() {}

    /// TPS since the last poll, for the nodes that responded both times.
    ///
    /// - Parameter time: when the status was taken, in nanoseconds of the monotonic clock.
    package mutating func take(_ status: ClusterStatus, at time: UInt64) -> [UInt32: UInt64] {
        let seconds = max(Double(time - last.time) / 1e9, 1e-3)
        var accepted: [UInt32: UInt64] = [:]
        var rates: [UInt32: UInt64] = [:]
        for node in status.nodes {
            accepted[node.id] = node.accepted
            guard let now = node.accepted, let before = last.accepted[node.id] else { continue }
            // A node that was restarted counts from 0.
            rates[node.id] = UInt64((Double(now >= before ? now - before : now) / seconds).rounded())
        }
        last = (time, accepted)
        return rates
    }
}
