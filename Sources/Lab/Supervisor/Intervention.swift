import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults

/// A request that has disturbed the cluster. The supervisor remembers it, so that an experiment learns what others have
/// done meanwhile, however short it was.
package struct Intervention: Codable, Hashable, Sendable {
    static let kept = 32

    /// 1, 2, 3 … since the supervisor has started.
    package let number: Int
    /// The process that has sent the request.
    package let caller: Int32
    package let time: WallTime
    /// For people: `pause of nodes 1, 2`.
    package let text: String
    package let kind: Fault.Kind
    package let nodes: [NodeID]
}

extension Supervisor {
    func remember(
        _ text: String, _ kind: Fault.Kind, of nodes: [NodeID], by caller: Int32, at time: WallTime = Clocks.wall()
    ) {
        let earlier = now.interventions ?? []
        let new = Intervention(
            number: (earlier.last?.number ?? 0) + 1, caller: caller, time: time, text: text, kind: kind, nodes: nodes)
        now.interventions = earlier.suffix(Intervention.kept - 1) + [new]
    }
}
