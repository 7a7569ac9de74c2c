import SuanpanClearingModel

/// The leader of each shard, as far as this node knows.
struct LeaderTable {
    private var leaders: [(node: NodeID, term: Term)?]

    init(shards: Int) { leaders = Array(repeating: nil, count: shards) }

    subscript(shard: ShardID) -> (node: NodeID, term: Term)? {
        Int(shard.rawValue) < leaders.count ? leaders[Int(shard.rawValue)] : nil
    }

    /// Remembers that a node leads a shard, unless a leader of a later term is known.
    mutating func learn(_ node: NodeID, leads shard: ShardID, in term: Term) {
        guard Int(shard.rawValue) < leaders.count else { return }
        if let known = self[shard], known.term > term || (known.term == term && known.node == node) { return }
        leaders[Int(shard.rawValue)] = (node, term)
    }

    func shards(ledBy node: NodeID) -> [ShardID] {
        leaders.indices.filter { leaders[$0]?.node == node }.map { ShardID(UInt16($0)) }
    }
}
