import ClearingModel
import Ledger
import Wire

/// The current values of one group, for metrics.
package struct GroupGauges: Sendable {
    package var shard: ShardID
    package var isLeader: Bool
    package var term: Term
    package var commit: LogIndex
    package var applied: LogIndex
    /// Number of records that are accepted and not applied yet. Only leaders have this value.
    package var queuedRecords = 0
    /// Number of entries that the slowest follower has not acknowledged yet. Only leaders have this value.
    package var lag = 0
    package var unconfirmedBatches = 0
    package var haltedStreams = 0
    /// The last window that the shard has closed.
    package var closedWindow = WindowID.zero
    /// Number of shards whose credits are missing, so that the next window cannot close.
    package var awaitedShards = 0
    /// Number of entries that the retained days need and that this node's log lacks. The backfill fetches them. Until
    /// then, this node reads their records from a peer.
    package var missingEntries = 0
    /// Number of entries in this node's log that cannot be read. The node fetches them from a peer.
    package var damagedEntries = 0
    /// True if this replica is not voting (`Engine.notVoting`).
    package var isNotVoting = false
    /// See `Engine.blockers`.
    package var blockers: [Blocker] = []
    /// By how many microseconds ledger time is ahead of the clock. Only leaders have this value.
    package var ledgerAheadMicros: UInt64?
    package var tableFills: [TableFill] = []
    package var balances: [CurrencyBalance] = []
    /// See `ShardLedger.imbalances`.
    package var imbalances: [(currency: UInt16, amount: UInt128)] = []
}

extension Engine {
    /// The current state hashes of all groups, to compare replicas. O(state).
    package func stateHashes() -> [StateHash] { groups.all.filter { !$0.lacksState }.map(\.stateHash) }

    package var unsyncedBytes: Int { log.unsyncedBytes }

    /// Number of records that this node's leaders have accepted and not applied yet.
    package var queuedRecords: Int { groups.clearing.reduce(0) { $0 + $1.queuedRecords } }

    /// For each shard, the number of entries that the retained days need and that this node's log lacks. Contains only
    /// shards that lack entries.
    package var missingEntries: [(shard: ShardID, entries: Int)] {
        groups.clearing.filter { $0.missingEntries > 0 }.map { ($0.shard, $0.missingEntries) }
    }

    /// The damaged replicas: how many entries cannot be read, and whether the state is lost.
    package var repairs: [(shard: ShardID, entries: Int, lacksState: Bool)] {
        groups.all.map { (shard: $0.shard, entries: damagedEntries($0), lacksState: $0.lacksState) }
            .filter { $0.entries > 0 || $0.lacksState }
    }

    func damagedEntries(_ group: Group) -> Int { log.holes(of: group.shard).reduce(0) { $0 + $1.count } }

    /// The current values of every group on this node. O(participants + shards²), so too slow for every loop iteration.
    package func groupGauges() -> [GroupGauges] {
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
