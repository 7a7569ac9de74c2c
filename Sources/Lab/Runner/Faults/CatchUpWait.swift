import SuanpanAdmin
import SuanpanClearingModel

/// Says when a run stops waiting for nodes to catch up: after `timeout` seconds in which none of them has gained. A
/// node that was away for long may need many times that. All times are in seconds of the run.
package struct CatchUpWait: Sendable {
    private let begin: Double
    private let timeout: Double
    private var gainedAt: Double
    /// For each node, the lowest value so far of each measure of what it lacks.
    private var lowest: [NodeID: [UInt64?]] = [:]

    package init(from begin: Double, timeout: Double) {
        self.begin = begin
        self.timeout = timeout
        gainedAt = begin
    }

    /// Takes the state of the nodes that are awaited. Returns whether the time is up.
    ///
    /// - Parameter resumed: when the run's last standstill has ended. The time begins again then.
    package mutating func isOver(
        _ awaited: [NodeID], in status: ClusterStatus, at time: Double, resumed: Double = 0
    ) -> Bool {
        let nodes = status.nodes.filter { awaited.contains($0.id) }
        // At first a node falls further behind, while it starts and gets its snapshots. Only a new lowest value is a
        // gain, so that the wait ends for a node that merely keeps its distance.
        for node in nodes where time >= begin + timeout / 2 && node.state == .running && !status.areBack([node.id]) {
            let lacks = [
                node.lag, node.toFetch, UInt64(node.notVoting.count), UInt64(status.shards(behindOn: node).count),
            ]
            let pairs = zip(lacks, lowest[node.id] ?? lacks)
            if pairs.contains(where: { $0 ?? .max < $1 ?? 0 }) { gainedAt = time }
            lowest[node.id] = pairs.map { [$0, $1].compactMap { $0 }.min() }
        }
        return time - max(gainedAt, resumed) > timeout
    }
}
