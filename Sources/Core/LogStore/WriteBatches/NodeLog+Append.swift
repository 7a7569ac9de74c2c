import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanRaft

extension NodeLog {
    /// Stages entries of a shard, which must follow the shard's last entry without a gap.
    ///
    /// The entries do not reach the disk before `flush`. The log shares their payloads and does not copy them. It also
    /// uses the checksums that the payloads already have.
    /// - Returns: the number of the last log record. The entries are durable when `.durable(through:)` reaches this
    ///   number.
    /// - Precondition: the event `.recovered` has come, and the terms do not fall.
    @discardableResult
    package mutating func append(_ entries: [RaftEntry], shard: ShardID) -> LogSequence {
        let shardPosition = shardPosition(shard)
        for entry in entries { stage(logs[shardPosition].append(entry)) }
        return staged.through
    }

    /// Stages entries that a peer sent, because this log cannot read them or never had them. They belong to a hole, or
    /// to the entries below the log's start that a snapshot skipped. A repair never truncates the log. Below the start,
    /// a repair only makes the entry readable.
    ///
    /// - Precondition: no entry is above the shard's last one, and the peer has the right entries. An entry is right if
    ///   it is committed, or if this log names the same term for it.
    @discardableResult
    package mutating func appendRepair(_ entries: [RaftEntry], shard: ShardID) -> LogSequence {
        let shardPosition = shardPosition(shard)
        for entry in entries { stage(logs[shardPosition].repair(entry)) }
        return staged.through
    }

    /// Stages a truncation: the shard's entries from `from` on are removed.
    /// - Parameter term: the term of the leader that requested the truncation. It only helps people who examine the
    ///   log.
    @discardableResult
    package mutating func appendTruncate(shard: ShardID, from: LogIndex, term: Term) -> LogSequence {
        stage(logs[shardPosition(shard)].truncate(from: from, term: term))
        return staged.through
    }

    /// Stages the hard state of the shard. It replaces the whole last one, also an `isRecovering` that replay has set.
    @discardableResult
    package mutating func appendHardState(_ state: HardState, shard: ShardID) -> LogSequence {
        stage(logs[shardPosition(shard)].set(state))
        return staged.through
    }

    /// Stages a new start of the shard's log, which then begins after this entry. A new shard starts at (0, 0). After a
    /// snapshot the log starts behind the snapshot, as soon as the snapshot's checkpoint is durable.
    ///
    /// If the log has an entry with this index and term, the entries above it stay (Raft §7). Otherwise they are
    /// dropped.
    @discardableResult
    package mutating func appendLogStart(
        shard: ShardID, index: LogIndex, term: Term, membership: Membership
    ) -> LogSequence {
        stage(logs[shardPosition(shard)].move(to: LogStart(index: index, term: term, membership: membership)))
        return staged.through
    }

    private mutating func stage(_ record: StagedRecord) {
        precondition(isRunning, "appended before recovery or after a failure")
        precondition(
            record.bytes <= min(FileFormat.maximumBatchBytes, options.segmentBytes) / 2,
            "a record larger than half a batch"
        )
        staged.append(record)
    }
}
