import SuanpanClearingModel

/// What somebody outside the nodes remembers of the logs: a committed position of each shard.
///
/// Nodes that all start from old disk images agree with each other. Only a witness can show that they have forgotten
/// entries. A recovery overrules every witness, because it begins a later epoch.
public struct Witness: Codable, Hashable, Sendable {
    /// How far a shard's log is committed. Within an epoch, neither index nor ledger time ever goes back.
    public struct Position: Codable, Hashable, Sendable {
        public var shard: ShardID
        public var epoch: Epoch
        public var index: LogIndex
        /// That of the last entry with a time. An election raises only the index.
        public var ledgerTime: WallTime

        package init(_ end: LogEnd) {
            shard = end.shard
            epoch = end.term.epoch
            index = end.index
            ledgerTime = end.ledgerTime
        }

        fileprivate func isBefore(_ other: Position) -> Bool { (epoch, ledgerTime) < (other.epoch, other.ledgerTime) }

        /// Whether this log has fewer entries than `other`, and yet a later one.
        fileprivate func hasLeft(_ other: Position) -> Bool {
            epoch == other.epoch && ledgerTime > other.ledgerTime && index < other.index
        }
    }

    package let cluster: String
    /// Ascending by shard.
    package private(set) var positions: [Position] = []
    /// The positions from which a log has gone another way. That log will soon be longer, and must not pass then.
    private var abandoned: [Position] = []

    package init(cluster: ClusterID, _ positions: [Position] = []) {
        self.cluster = cluster.description
        note(positions)
    }

    /// The shards whose logs lack entries that this witness knows.
    ///
    /// - Parameter logs: from leaders that had a quorum after this witness was read. Others may merely be late.
    package func lacking(in logs: [Position]) -> [ShardID] {
        logs.filter { log in
            positions.contains { $0.shard == log.shard && (log.isBefore($0) || log.hasLeft($0)) }
                || abandoned.contains { $0.shard == log.shard && $0.epoch == log.epoch }
        }.map(\.shard)
    }

    /// Remembers each of these positions that is later than the known one.
    package mutating func note(_ logs: [Position]) {
        for log in logs {
            let place = positions.firstIndex { $0.shard >= log.shard } ?? positions.count
            guard place < positions.count, positions[place].shard == log.shard else {
                positions.insert(log, at: place)
                continue
            }
            let known = positions[place]
            guard known.isBefore(log) else { continue }
            abandoned.removeAll { $0.shard == log.shard && $0.epoch < log.epoch }
            if log.hasLeft(known) { abandoned.append(known) }
            positions[place] = log
        }
    }
}
