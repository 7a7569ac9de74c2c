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

    /// - Parameter group: `nil` removes the shard's replica.
    func with(_ group: Group?, for shard: ShardID) -> GroupTable {
        var table: GroupTable = self
        table.byShard[Int(shard.rawValue)] = group
        table.all = table.byShard.compactMap { $0 }
        table.clearing = table.all.compactMap(\.clearing)
        return table
    }
}
