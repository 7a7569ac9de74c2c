import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanText

/// A node that is killed on another machine is started by its service manager. So the run measures when that is.
extension RunRecord.Fault {
    package struct Downtime: Codable, Hashable, Sendable {
        package var node: NodeID
        /// From the kill until the node responded again, or until it was last polled.
        package var seconds = 0.0
        package var isOver = false
        package init(of node: NodeID) { self.node = node }

        package var text: String {
            "node \(node) was \(isOver ? "down for" : "still down after") \(Fixed(seconds, 1)) s"
        }
    }

    /// Takes a status that was polled after the kill. The fault ends when the last of its nodes responds.
    package mutating func measureDowntimes(_ status: ClusterStatus, at time: Double) {
        guard var all = downtimes, end == nil else { return }
        let alive = status.nodes.filter { [.running, .starting].contains($0.state) }.map(\.id)
        for position in all.indices where !all[position].isOver {
            all[position].seconds = time - begin
            all[position].isOver = alive.contains(all[position].node)
        }
        downtimes = all
        if all.allSatisfy(\.isOver) { end = time }
    }
}

extension RunRecord {
    /// What the scenario has meant a kill to test, and what its measured downtime has left untested.
    func untested(by kill: Fault) -> [String] {
        guard let shortest = kill.downtimes?.filter(\.isOver).map(\.seconds).min(),
            let step = scenario.steps.first(where: { $0.number == kill.number })
        else { return [] }
        let (back, planned) = (kill.begin + shortest, kill.begin + step.seconds)
        var texts = faults.filter { $0.failure == nil && $0.begin < planned }.compactMap { other -> String? in
            if other.begin > back { return "ended before fault \(other.number) began" }
            guard other.kind.isInsideNode, let end = other.end, planned < end, end < kill.end ?? .infinity else {
                return nil
            }
            return "outlasted fault \(other.number)"
        }
        if faults.contains(where: { $0.failure == nil && planned <= $0.begin && $0.begin < kill.end ?? .infinity }) {
            texts.append("lasted into a later fault")
        }
        if back < planned, withoutQuorum.contains(where: { $0.begin < back && $0.end > kill.begin }) {
            texts.append("gave a lost quorum back early")
        }
        return texts.map { "\($0), unlike in the scenario: a service manager decides when a killed node starts" }
    }
}
