import SuanpanClearingModel
import SuanpanWire

/// The processes that have lately introduced themselves as one peer. They show whether the cluster is split.
struct PeerProcesses {
    private struct Process {
        let number: UInt64
        var lineage: Lineage
        let firstHeard: MonotonicTime
        var lastHeard: MonotonicTime
    }

    /// A process that is refused dials again well within this time.
    private static let memory = MonotonicTime.Span.seconds(5)
    /// The last bytes of a process may arrive a moment after the hello of its successor.
    private static let overlap = MonotonicTime.Span.seconds(2)
    private static let capacity = 4

    /// In the order in which they were first heard.
    private var processes: [Process] = []

    mutating func heard(_ number: UInt64, in lineage: Lineage, now: MonotonicTime) {
        guard let known = processes.firstIndex(where: { $0.number == number }) else {
            if processes.count == Self.capacity { processes.removeFirst() }
            return processes.append(Process(number: number, lineage: lineage, firstHeard: now, lastHeard: now))
        }
        processes[known].lineage = lineage
        processes[known].lastHeard = now
    }

    /// - Parameter own: the epoch of the node that has heard them.
    func split(of node: NodeID, from own: Lineage, now: MonotonicTime) -> NodeStatus.Split? {
        let recent = processes.filter { now - $0.lastHeard < Self.memory }
        if let sibling = recent.last(where: { $0.lineage.isSibling(of: own) }) {
            return NodeStatus.Split(.otherHistory, node: node, epoch: sibling.lineage.newest)
        }
        guard let newest = recent.last,
            recent.count(where: { $0.lastHeard >= newest.firstHeard + Self.overlap }) > 1
        else { return nil }
        return NodeStatus.Split(.twoMachines, node: node, epoch: newest.lineage.newest)
    }
}
