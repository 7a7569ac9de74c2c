import SuanpanClearingModel

/// The groups that have a replica on this node.
struct GroupTable {
    private var byShard: [Group?]
    /// In shard order.
    private(set) var all: [Group] = []
    /// The groups that clear payments, in shard order.
    private(set) var clearing: [ClearingShard] = []

    /// - Parameter shards: number of shards in the whole cluster, including the directory.
    init(shards: Int) { byShard = Array(repeating: nil, count: shards) }

    /// Number of shards in the whole cluster, including the directory.
    var shardCount: Int { byShard.count }

    /// Whether the cluster has this shard, and it clears payments.
    func isClearing(_ shard: ShardID) -> Bool { !shard.isDirectory && Int(shard.rawValue) < byShard.count }

    /// `nil` if this node has no replica of the shard.
    subscript(shard: ShardID) -> Group? { Int(shard.rawValue) < byShard.count ? byShard[Int(shard.rawValue)] : nil }

    /// False after the replica was removed, even if the shard has a new replica on this node.
    func contains(_ group: Group) -> Bool { self[group.shard] === group }

    mutating func add(_ group: Group) { set(group, for: group.shard) }

    mutating func remove(_ group: Group) { set(nil, for: group.shard) }

    private mutating func set(_ group: Group?, for shard: ShardID) {
        byShard[Int(shard.rawValue)] = group
        all = byShard.compactMap { $0 }
        clearing = all.compactMap(\.clearing)
    }
}
