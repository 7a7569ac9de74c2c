import ClearingModel
import Ledger
import Wire

/// The current values of one group, for metrics.
public struct GroupGauges: Sendable {
    public var shard: ShardID
    public var isLeader: Bool
    public var term: Term
    public var commit: LogIndex
    public var applied: LogIndex
    /// Number of records that are accepted and not applied yet. Only leaders have this value.
    public var queuedRecords = 0
    /// Number of entries that the slowest follower has not acknowledged yet. Only leaders have this value.
    public var lag = 0
    public var unconfirmedBatches = 0
    public var haltedStreams = 0
    /// The last window that the shard has closed.
    public var closedWindow = WindowID.zero
    /// Number of shards whose credits are missing, so that the next window cannot close.
    public var awaitedShards = 0
    /// Number of entries that the retained days need and that this node's log lacks. The backfill fetches them. Until
    /// then, this node reads their records from a peer.
    public var missingEntries = 0
    /// Number of entries in this node's log that cannot be read. The node fetches them from a peer.
    public var damagedEntries = 0
    /// True if this replica is not voting (`Engine.notVoting`).
    public var isNotVoting = false
    /// See `Engine.blockers`.
    public var blockers: [Blocker] = []
    /// By how many microseconds ledger time is ahead of the clock. Only leaders have this value.
    public var ledgerAheadMicros: UInt64?
    public var tableFills: [TableFill] = []
    public var balances: [CurrencyBalance] = []
    /// See `ShardLedger.imbalances`.
    public var imbalances: [(currency: UInt16, amount: UInt128)] = []
}

extension Engine {
    /// The current state hashes of all groups, to compare replicas. O(state).
    public func stateHashes() -> [StateHash] { groups.all.filter { !$0.lacksState }.map(\.stateHash) }

    public var unsyncedBytes: Int { log.unsyncedBytes }

    /// Number of records that this node's leaders have accepted and not applied yet.
    public var queuedRecords: Int { groups.clearing.reduce(0) { $0 + $1.queuedRecords } }

    /// For each shard, the number of entries that the retained days need and that this node's log lacks. Contains only
    /// shards that lack entries.
    public var missingEntries: [(shard: ShardID, entries: Int)] {
        groups.clearing.filter { $0.missingEntries > 0 }.map { ($0.shard, $0.missingEntries) }
    }

    /// The damaged replicas: how many entries cannot be read, and whether the state is lost.
    public var repairs: [(shard: ShardID, entries: Int, lacksState: Bool)] {
        groups.all.map { (shard: $0.shard, entries: damagedEntries($0), lacksState: $0.lacksState) }
            .filter { $0.entries > 0 || $0.lacksState }
    }

    func damagedEntries(_ group: Group) -> Int { log.holes(of: group.shard).reduce(0) { $0 + $1.count } }

    /// The current values of every group on this node. O(participants + shards²), so too slow for every loop iteration.
    public func groupGauges() -> [GroupGauges] {
        groups.all.map { group in
            var gauges = GroupGauges(
                shard: group.shard, isLeader: group.isLeader, term: group.raft.term, commit: group.commit,
                applied: group.applied, lag: group.raft.followerStatus.map(\.lag).max() ?? 0,
                damagedEntries: damagedEntries(group), isNotVoting: notVoting(group.shard) != nil)
            gauges.blockers = blockers(of: group.shard)
            gauges.ledgerAheadMicros = ledgerAheadMicros(of: group)
            gauges.tableFills = group.ledger.tableFills
            guard let clearing = group.clearing else { return gauges }
            gauges.queuedRecords = clearing.queuedRecords
            gauges.missingEntries = clearing.missingEntries
            gauges.unconfirmedBatches = (1..<clearing.outgoing.count).reduce(0) {
                $0 + clearing.ledger.unconfirmedBatches(to: ShardID(UInt16($1))).count
            }
            gauges.haltedStreams = clearing.stoppedCredits.count
            gauges.closedWindow = clearing.ledger.closedThrough
            gauges.awaitedShards = clearing.ledger.awaitedShards.count
            gauges.balances = clearing.ledger.balances()
            gauges.imbalances = clearing.ledger.imbalances()
            return gauges
        }
    }
}
