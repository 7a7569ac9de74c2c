import SuanpanClearingModel
import SuanpanLogStore
import SuanpanRaft

/// Something that has happened to the replicas, and that an owner above them must act on. `Engine` hands it over.
enum ReplicaEvent {
    /// The peers should get a node heartbeat now, before its interval ends.
    case nodeHeartbeatDue
    /// Committed entries were read from the disk, and can be applied.
    case loaded(Group, [RaftEntry])

    // For `Payments`.
    case lostLeadership(Group)
    /// A quorum has confirmed the leader for the query with this token. The query must wait for the index.
    case readConfirmed(Group, token: UInt64, LogIndex)
    case readRefused(Group, token: UInt64)
    /// The replica has got its ledger from a checkpoint or a snapshot, without applying the entries.
    case ledgerReplaced(Group)

    // For `StateTransfer`.
    case needsSnapshot(Group, follower: ReplicaID)
    case snapshotWritten(ShardID, LogIndex, bytes: UInt64)
    case snapshotFailed(ShardID, LogIndex, DiskError)
    case checkpointDurable(Group, LogIndex)
    case checkpointFailed(Group, LogIndex)
    /// The repair of a sorted run may want its next blocks.
    case runRepairAdvanced

    // For `Placement`.
    case diskFull
    case scrubBegan
    /// A group that this node leads has committed a change of its members.
    case membershipCommitted
    /// From the same entries, a quorum has reached another state than the replica. `by` is a peer in that quorum.
    case stateOutvoted(Group, at: LogIndex, by: NodeID)
}
