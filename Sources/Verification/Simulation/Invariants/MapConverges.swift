import SuanpanClearingModel
import SuanpanRaft

/// Compares the maps of all nodes. The world checks the rest of the rule in its liveness phase (World+Rest.swift).
struct MapConverges: Invariant {
    static let rule =
        "maps with one number are equal, and no node goes back to an older one; without faults the moves end, and "
        + "the members are those of the map; no machine is given two replicas of a shard, or its quorum "
        + "(docs/internals/consensus.md#the-cluster-map)"
    private(set) var tally = Tally()
    /// The maps by number and by disaster recovery, because two operators may begin the same epoch.
    private var maps: [[UInt64]: ClusterMap] = [:]

    /// A node uses another map than before, or its process has started.
    mutating func uses(_ map: ClusterMap, _ track: NodeTrack) -> String? {
        tally.checks += 1
        if map.number < track.mapNumber, !track.wasDamaged {
            return "\(track.replica) went from map \(track.mapNumber) back to map \(map.number)"
        }
        if let conflict = map.topology.machineConflict { return "in map \(map.number), \(conflict)" }
        guard let known = maps.updateValue(map, forKey: [map.number, map.lineage.newest.random]), known != map else {
            return nil
        }
        return "\(track.replica) has another map \(map.number) than a node before it: \(map), and not \(known)"
    }

    /// A leader has proposed another membership.
    mutating func proposed(_ iteration: GroupIteration) -> String? {
        tally.checks += 1
        let map = iteration.engine.map
        let voters = iteration.membership.voters
        guard voters.count > 1, map.wanted(iteration.shard).count > 1 else { return nil }
        let machines = voters.compactMap { map.topology.node($0.node)?.machineName }
        return machines.first { name in 2 * machines.count { $0 == name } > voters.count }.map {
            "shard \(iteration.shard): machine \($0) has a quorum of \(iteration.membership)"
        }
    }
}
