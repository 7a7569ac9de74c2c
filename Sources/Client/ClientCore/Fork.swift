import SuanpanClearingModel

/// Where a shard's log has parted from that of an older epoch. Whatever that epoch had beyond it is lost.
///
/// A feed tells only a subscriber whose cursor is beyond it. Whoever knows outcomes from elsewhere too, or keeps the
/// cursors of others, asks for the fork.
package struct Fork: Hashable, Sendable {
    package var shard: ShardID
    /// The shard's present epoch.
    package var epoch: EpochID
    /// The ledger time of the last entry that both logs have, and the ordinal after it.
    package var time: WallTime
    package var next: Ordinal

    package init(of shard: ShardID, in epoch: EpochID, time: WallTime, next: Ordinal) {
        self.shard = shard
        self.epoch = epoch
        self.time = time
        self.next = next
    }
}

extension FeedCursor {
    /// Moves a cursor of the older epoch into the present one.
    package mutating func enter(_ fork: Fork) { set(fork.shard, to: min(self[fork.shard], fork.next), in: fork.epoch) }
}
