import SuanpanClearingModel

/// The running hash contains every decision and batch. The hash of the whole state is compared less often.
struct EqualStates: Invariant {
    static let rule = "replicas that applied the same entries have the same state, byte for byte"
    private(set) var tally = Tally()
    /// For each shard, an index and the hash of the whole state there.
    private var targets: [(index: LogIndex, hash: UInt64, replica: ReplicaID)?]

    init(shards: Int) { targets = Array(repeating: nil, count: shards) }

    /// A clearing replica ended a loop iteration after it had applied entries.
    mutating func applied(_ iteration: GroupIteration, reference: inout ReferenceLog) -> String? {
        let index = iteration.now.applied
        let hash = iteration.now.runningHash
        guard let known = reference[index].replicaHash else {
            reference[index].replicaHash = hash
            return nil
        }
        tally.checks += 1
        if known == hash { return nil }
        return
            "shard \(iteration.shard), entry \(index): \(iteration.replica) has the running hash \(hash), a "
            + "replica before it \(known)"
    }

    mutating func forget(_ shard: ShardID) { targets[shard.position] = nil }

    /// Whether to compare the whole state at this index of a shard.
    func wantsWhole(_ shard: ShardID, at index: LogIndex) -> Bool { targets[shard.position]?.index == index }

    mutating func whole(_ replica: ReplicaID, _ shard: ShardID, at index: LogIndex, hash: UInt64) -> String? {
        guard let target = targets[shard.position], target.index == index else {
            targets[shard.position] = (index, hash, replica)
            return nil
        }
        guard target.replica != replica else { return nil }
        tally.checks += 1
        if target.hash == hash { return nil }
        return "shard \(shard), entry \(index): the state of \(replica) hashes to \(hash), that of \(target.replica) "
            + "to \(target.hash)"
    }
}
