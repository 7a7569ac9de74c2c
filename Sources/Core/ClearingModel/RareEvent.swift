import Synchronization

/// Rare events that a simulation must have produced before a run without findings means anything ("test probes").
///
/// The code calls `RareEvent.tornTailCut.happened()`, in every build, on rare paths only. Counters are per process.
public enum RareEvent: Int, CaseIterable, Sendable {
    // Raft
    /// A leader lost its leadership while some of its own entries were undecided.
    case steppedDownWithPipeline
    /// A replica removed entries from its log because another leader had replaced them.
    case conflictTruncated
    /// A leader stepped down because it had not heard from a quorum for too long.
    case steppedDownWithoutQuorum
    /// A leader could not hand over its leadership in time.
    case transferFailed
    /// A leader of a later term sent a recovery grant to a replica that may have lost its vote.
    case voteFenceLifted
    /// A leader that was too slow to hand over its whole log let its successor campaign without it.
    case transferHurried
    /// A leader's clock was too far from the clocks of its voters.
    case clockSkewed
    /// A wall clock jumped further than a correction may go, and the node ignored the jump.
    case clockLeapt
    /// A group started for the first time: every replica had said that its disk is new.
    case groupBootstrapped
    /// A replica came back under its old name with an empty disk.
    case cameBackEmpty
    /// A node closed a link to another node because nothing arrived on it.
    case silentLinkEnded
    /// A replica removed a configuration entry that was not committed.
    case membershipTruncated
    // Log
    /// The last write to the log was incomplete, and log replay removed it.
    case tornTailCut
    /// After the torn log record there was a complete one. Log replay removed both.
    case tornTailWithLaterRecord
    /// A write batch's header was lost, but log replay found the batch's log records.
    case recordsSalvaged
    /// Damage may cover a shard's hard state, so the replica does not vote.
    case voteFenced
    /// Data that was durable cannot be read any more.
    case damageFound
    /// The table of a sealed segment was lost and was rebuilt from the segment's write batches.
    case tableRebuilt
    /// A checkpoint was damaged, so the node used an older one.
    case olderCheckpointUsed
    /// A checkpoint is newer than the end of its log, as after a crash while a snapshot was installed.
    case checkpointAheadOfLog
    /// A segment was deleted because nothing needs it any more.
    case segmentExpired
    // Repair and snapshots
    /// A peer delivered the last missing entry of a log.
    case entriesRepaired
    /// A damaged replica got its entries back while its group had no leader.
    case repairedWithoutLeader
    /// All checkpoints of a replica were damaged. It got the leader's state and continued with its own log.
    case stateRestored
    case snapshotInstalled
    /// A snapshot became useless because the log received the same entries in the meantime.
    case snapshotOvertaken
    /// A learner has become a voter.
    case learnerPromoted
    /// The planner has moved a replica to another node.
    case replicaMoved
    /// A node has deleted the state of a replica that is no member any more.
    case replicaRemoved
    /// A removed replica has continued its log, because the map wants it again.
    case removedReplicaReturned
    /// A node on an empty disk has got an incarnation.
    case nodeAdmitted
    /// A decommissioned node has left the map.
    case nodeDropped
    // Ledger
    case fingerprintCollision
    /// The record of a duplicate was read from a peer, because this node does not have it.
    case recordFetchedFromPeer
    /// A credit batch arrived again after it had been applied, and was confirmed again.
    case creditBatchRepeated
    /// A credit batch arrived again after both the source and the destination shard had changed their leader.
    case creditBatchRepeatedAfterFailovers
    /// The maximum number of credit batches is unconfirmed, so further credits wait in the open batch.
    case creditWindowFull
    case dayClosed
    /// Undecided requests were refused because the node lost the leadership.
    case refusedInDoubt
    case diskFullRefused
    // Sorted runs
    case runsMerged
    /// A sorted run could not be written, for example because the disk is full.
    case runNotWritten
    case runDamaged
    /// A replica has copied a missing sorted run, or the damaged blocks of one, from a peer.
    case runFetched
    /// A sorted run was merged or expired while one of its pages was being read.
    case runRetiredDuringRead
    /// The key of a look-up is in a later page than its home page.
    case pageSpilled
    /// A request was refused because a sorted run is missing or damaged.
    case runUnavailable
    /// The horizon rose while a request waited for a page.
    case horizonPassedLookUp
    /// A record was decided by a fact about a refund row.
    case rowFromFact
    // Authorisations
    /// An authorisation timed out, so the shard ended the payment.
    case reservationExpired
    /// A response came after the deadline, and the shard had not ended the payment yet.
    case lateResponse
    /// A payment was rejected because its authoriser was offline.
    case partyOffline
    /// The instructing participant cancelled a reserved payment.
    case cancelledWhileReserved
    /// A response did not match the reserved payment, for example because it names another amount.
    case conflictingResponse
    /// The debtor or an operator cancelled a payment that waited for the creditor's side.
    case cancelledByDebtor
    /// An approval came in time, but a party was suspended or the permission blocked before.
    case approvedWhileBlocked
    /// A participant responded to a payment to which it is not a party.
    case thirdPartyResponse
    // Directory
    /// The leader turned a conditional change down, because its item had changed since it was read.
    case directoryConflict
    // Blocks
    /// A payment was rejected because an authority has blocked one of its accounts.
    case paymentBlocked
    /// A refund passed a block that would have stopped any other payment.
    case refundPassedBlock
    /// A new block took the row of a lifted one.
    case blockRowReused
    /// A shard was restored from a checkpoint that has blocks.
    case blocksRestored
    // Windows
    /// A window could not be cut off, because too many wait for their settlement.
    case settlementBacklog
    // Subscriptions
    /// A subscriber did not read fast enough, and got the rest from the log later.
    case subscriberStalled
    /// A subscriber may have missed a payment, because the payment's day is no longer kept.
    case cursorExpired
    // Losses, as the simulator sees them
    /// A disaster recovery has lost committed entries of a clearing shard, or of the directory.
    case shardEntriesLost, directoryEntriesLost
    /// The chosen log had other entries in their place, which had never been committed.
    case lostEntriesReplaced
    /// A subscriber had received payments that are lost.
    case notificationsTakenBack

    public func happened() { Self.counters[rawValue].add(1, ordering: .relaxed) }

    /// How often this process reached this event.
    public var count: UInt64 { Self.counters[rawValue].load(ordering: .relaxed) }

    public var name: String { "\(self)" }

    // Allocated once and never freed.
    nonisolated(unsafe) private static let counters: UnsafeMutablePointer<Atomic<UInt64>> = {
        let counters = UnsafeMutablePointer<Atomic<UInt64>>.allocate(capacity: allCases.count)
        for index in allCases.indices { (counters + index).initialize(to: Atomic(0)) }
        return counters
    }()
}
