import SuanpanClearingModel
import SuanpanEngine
import SuanpanRaft

/// One replica of a group after a loop iteration of its node.
struct GroupIteration {
    let track: NodeTrack
    let engine: any EngineView
    let now: GroupInspection
    /// After the previous iteration of this process; `nil` in the first iteration.
    let before: GroupInspection?

    var replica: ReplicaID { track.replica }
    var shard: ShardID { now.shard }
    var raft: RaftInspection { now.raft }
    var membership: Membership { engine.membership(of: shard) }

    /// The term of an entry in the replica's log; `nil` for entries that only its snapshot covers.
    func term(at index: LogIndex) -> Term? { engine.term(of: shard, at: index) }
}
