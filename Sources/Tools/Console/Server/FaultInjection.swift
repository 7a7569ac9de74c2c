import ClearingModel
import LocalCluster
import Reports

/// Finds the effects of a fault: which shards failed over, and which have no leader.
struct FaultInjection {
    let fault: ActiveFault
    /// Who led the shards before the fault.
    private let leaders: [UInt16: UInt32]
    private let end: UInt64

    /// - Parameters:
    ///   - before: the last poll before the fault.
    ///   - end: the time at which all shards have new leaders that can get any. In nanoseconds of the monotonic clock.
    init(of fault: ActiveFault, before: ClusterStatus, end: UInt64) {
        self.fault = fault
        self.end = end
        leaders = Dictionary(
            uniqueKeysWithValues: before.groups.compactMap { group in group.leader.map { (group.id, $0) } })
    }

    /// For people. `nil` = it is too early to know.
    func text(at snapshot: ClusterSnapshot) -> String? {
        guard snapshot.time >= end else { return nil }
        let affected = snapshot.status.groups.filter { leaders[$0.id] != nil && leaders[$0.id] != $0.leader }
        let moved = affected.filter { $0.leader != nil }
        let halted = affected.filter { $0.leader == nil }
        var effects: [String] = []
        if !moved.isEmpty {
            let time = moved.compactMap(\.failoverMs).max().map { " within \(Readable.milliseconds($0))" }
            effects.append("\(names(moved)) failed over\(time ?? "")")
        }
        if !halted.isEmpty { effects.append("\(names(halted)) lost quorum") }
        return "\(fault.text): \(effects.isEmpty ? "no shard lost its leader" : effects.joined(separator: ", "))"
    }

    private func names(_ groups: [ClusterStatus.Group]) -> String { groups.map { ShardID($0.id) }.named }
}
