import SuanpanClearingModel
import SuanpanLedger

/// What a leader remembers in memory about the credits to one other shard: which batches it has sent, where and when.
///
/// The ledger contains the batches themselves. If a leader loses this memory, batches are sent again, but no money is
/// lost or credited twice: the destination ignores the batches that it has applied already.
///
/// Example: batches 7 and 8 are unconfirmed, and only 7 was sent. A flush closes batch 9. The leader sends 8 and 9, and
/// `sent` becomes 9. Then the destination's leader dies. When its successor is known, `sent` returns to zero, and 7, 8
/// and 9 are sent again. The destination had applied 7 and 8 already. It confirms both and applies only 9.
struct OutgoingProgress {
    /// The highest batch number that was sent to the destination's current leader. Zero means that nothing was sent.
    var sent = BatchNumber.zero
    /// When the oldest batch without a confirmation was sent, or the last confirmation came. Later batches do not move
    /// this time, because the destination ignores them while an earlier one is missing (as in RFC 6298, section 5).
    var waitsSince = MonotonicTime(0)
    /// The destination's leader when the batches were sent. If another node leads it, all unconfirmed batches are sent
    /// again.
    var target: NodeID?
    /// Chooses the relay, if one is needed. Each repetition tries the next, because some may not reach the leader.
    var way: UInt64 = 0
    /// The highest batch number whose confirmation this leader has put into an entry, applied or not.
    var stagedConfirmation = BatchNumber.zero
    /// The newest confirmation that waits for the next entry. It includes all earlier confirmations.
    var waitingConfirmation: CreditConfirmation?

    /// The highest batch number whose confirmation has arrived at this leader. It may still wait for this shard's log.
    var arrivedConfirmation: BatchNumber { waitingConfirmation?.cursor.number ?? stagedConfirmation }

    /// All unconfirmed batches have to be sent again.
    mutating func beginAgain(at target: NodeID?, now: MonotonicTime) {
        self.target = target
        waitsSince = now
        sent = arrivedConfirmation
        way &+= 1
    }
}

/// What a leader remembers in memory about the credits from one other shard.
struct IncomingProgress {
    /// The position of the stream after the last batch that this leader has accepted, applied or not.
    var staged = CreditCursor.start
    /// The last batch that was applied before this replica became the leader.
    var inherited = BatchNumber.zero
    /// Accepted batches, in order. They wait for room in an entry, or until this shard has the directory version and
    /// the window that they need.
    var waiting: [CreditBatch] = []
    /// The highest applied batch number that this leader has noticed.
    var confirmedSeen = BatchNumber.zero
    /// True if a batch of this stream was applied, or arrived again after it was applied. The source then needs a
    /// confirmation.
    var owesConfirmation = false
    /// Set while batches arrive, but never the next one: since when, and when the last one came.
    var gap: (since: MonotonicTime, heard: MonotonicTime)?

    /// The source sends every batch that is not confirmed again and again, beginning with the first. If the next one
    /// is not among them for this time, the source no longer has it.
    private static let timeout = MonotonicTime.Span.seconds(5)

    var hasLostBatches: Bool { gap.map { $0.heard - $0.since >= Self.timeout } ?? false }
}
