#if SUANPAN_MUTATIONS
    /// Known bugs that a test build can inject (mutation testing). The simulation has to find each of them.
    ///
    /// Only builds with `SUANPAN_MUTATIONS` contain this code. Package.swift takes it from the environment.
    public enum Mutation: String, CaseIterable, Sendable {
        /// A follower accepts entries without comparing the term of the entry before them.
        case skipLogMatching
        /// A follower acknowledges entries that its disk has not synced.
        case acknowledgeBeforeSync
        /// A ledger that was restored from a checkpoint has forgotten which credit batches it applied.
        case dropCreditCursor
        /// A confirmation removes credit batches when it arrives, and not when its log entry is applied.
        case trimUncommitted
        case forgetVote
        /// Repairing one entry deletes all entries after it.
        case repairTruncates
        /// Recovery treats every torn write batch as the end of the log.
        case cutBelowSynced
        /// A follower treats everything that its leader has sent as committed.
        case applyUncommitted
        /// A leader changes the membership before it has committed an entry of its term.
        case changeMembershipEarly
        /// A replica on an empty disk votes and acknowledges at once, although it may have lost earlier promises.
        case trustNewDisk
        /// Ledger time follows a wall clock that jumped.
        case followClockLeaps
        /// A subscriber that catches up is notified of duplicates.
        case notifyDuplicates
        /// A bank's approval is accepted after the deadline.
        case acceptLate
        /// A window closes although the credits of one shard are still missing.
        case closeWithoutStream
        /// A shard applies credits of a window before it has opened this window.
        case creditEarly
        /// A withdrawal may take all of the participant's available liquidity.
        case withdrawAvailable
        /// A sponsor's due leaves out those that it sponsors.
        case forgetSponsored
        /// A ledger that was restored from a checkpoint has forgotten what was refunded of each payment.
        case forgetRefundSums
        /// Another payment can replace one that is still reserved. The model of the audit has the same
        /// bug, as if the rule itself was wrong. So comparing the two finds nothing.
        case resumeReserved
        /// A wallet passes over a claim whose payment has not come yet, without waiting for its deadline.
        case overtakeClaim
        /// An approval is accepted although a party was suspended or the permission blocked. The audit's model agrees.
        case acceptBlocked
        /// The reply to an authorisation response has the outcome of the stored record, whoever has sent the response.
        case leakOutcomes
        /// A fetch shows the creditor the record of a payment that never reached it.
        case leakRecords
        /// A permission does not bound what its holder keeps reserved.
        case reserveWithoutCap
        /// A change that replaces a participant ends its default.
        case importEndsDefault
        /// Timeouts go by ledger time alone, so they stand still after the clocks went back.
        case stopTimeouts
        /// A node that starts believes a clock that is days ahead of its log.
        case trustClockAtStart
        /// A BIC or a member id that a profile has dropped is free for another participant.
        case reuseIdentifiers
        /// The settlement agent takes the central bank's silence for a booking.
        case settleWithoutBooking
        /// The central bank collects what is due again when a window is submitted again.
        case collectTwice
        /// A ledger that was restored from a checkpoint has forgotten which accounts are blocked.
        case forgetBlocks
        /// An account that may not be paid is paid. The audit's model agrees.
        case payBlockedAccount
        /// A leader proposes entries however many records are in flight.
        case overfillPipeline
        /// A request that has waited for a page keeps the facts for the horizon at which it arrived.
        case skipSecondLookUp
        /// The horizon rises, and memtables leave memory, before their runs are durable.
        case horizonBeforeDurable
        /// A reserved slot below the horizon counts as absent, like a final one.
        case dropReservedSlot
        /// The row of a reserved refund is lost when the horizon passes it.
        case dropReservedRefundRow
        /// The fact about a row counts although an earlier record has changed the row since.
        case factBeatsMemory
        /// A merge keeps the oldest version of a row.
        case olderRowWins
        /// A page with a wrong checksum has no items.
        case damagedPageIsEmpty
        /// A leader that lacks a run says that nothing is in it.
        case leadWithoutRuns
        case ceilingForgottenAtRestore
        /// A merge removes its inputs before its output is durable.
        case removeInputsEarly
        /// Recovery takes a replica's own checkpoint for a snapshot, and so believes that no vote was lost.
        case ownCheckpointIsSnapshot
        /// A leader writes no fact for what it finds in memory below the horizon.
        case noFactFromMemory
        /// The ids of a closed day are searched only in the runs.
        case closedDayDropsUnsealedSlots
        /// A learner replaces a live voter before it has the old entries.
        case promoteBeforeBackfill
        /// A removed replica forgets the term and the vote that its log had.
        case removalForgetsLog
        /// A rebalance also makes moves that gain nothing.
        case balanceWithoutGain
        /// A subscriber's cursor of an older epoch is taken as it is.
        case reuseCursor
        /// A disk that a recovery has given up enters the new epoch.
        case allowLostDisk
        /// In a new epoch, a shard closes windows before the totals of the others have arrived.
        case closeBeforeTotals
        /// The central bank books windows again that it has booked before a loss.
        case bookAgain
        /// A withdrawal that was paid out needs cover like a new one.
        case checkPaidWithdrawal
        /// A leader that has removed itself does not campaign, although only its log has that change.
        case leaverNeverCampaigns
        /// A closed day is forgotten while an earlier one is still open.
        case forgetsLaterDay

        /// The bug that this process contains. Set it once, before anything else runs.
        nonisolated(unsafe) public static var active: Mutation?
    }
#endif
