import SuanpanClearingModel

/// Why a credit stream is halted. This is part of the ledger's state. A halted stream continues only in a new epoch.
package enum StreamHalt: UInt8, Sendable, CaseIterable {
    case running = 0
    /// At the destination: the hash, source index or source term of a batch does not fit the batches before.
    case mismatch = 1
    /// At the source: the destination confirms a batch that the source never closed.
    case cursorAhead = 2
    /// At the source: the destination confirms a number, but it applied another batch under this number.
    case confirmationMismatch = 3
    /// At the destination: a line credits a participant that is unknown or belongs to another shard.
    case unknownCreditor = 4
    /// At the destination: the source had said that its credits of a window are complete, and now sends more, or takes
    /// back what it said.
    case closedWindow = 5
}

/// A halted stream, for the status and for alerts.
package struct HaltedStream: Hashable, Sendable {
    package var source: ShardID
    package var destination: ShardID
    package var reason: StreamHalt

    package init(source: ShardID, destination: ShardID, reason: StreamHalt) {
        self.source = source
        self.destination = destination
        self.reason = reason
    }
}

/// The state of the two credit streams between this shard and another shard. Used for checks from outside the ledger.
package struct StreamInspection: Hashable, Sendable {
    /// The last batch from the other shard that was applied here.
    package var applied = CreditCursor.start
    /// The last batch for the other shard that was closed, and the last batch that the other shard confirmed.
    package var closed = BatchNumber.zero
    package var confirmed = BatchNumber.zero

    package init() {}
}

package enum BatchAdmission: Hashable, Sendable {
    case apply
    /// The batch is already applied. Send the confirmation again.
    case alreadyApplied
    /// Earlier batches are missing. Keep this batch, or wait until the source sends it again.
    case notYet(next: BatchNumber)
    /// The batch is of another epoch than this ledger.
    case otherEpoch
    /// This shard must first have this version of the directory.
    case waitsForDirectory(DirectoryVersion)
    /// This shard must first know that this window is open. Otherwise a participant could pay with money of a
    /// window that is settled later than its payments.
    case waitsForWindow(WindowID)
    /// This shard must first have an entry of this version.
    case waitsForVersion(ClusterVersion)
    /// The batch does not continue the stream. Log the batch, so that every replica halts the stream.
    case mismatch
    case halted(StreamHalt)
    /// The batch is for another shard, or its source is not a shard of this cluster.
    case wrongDestination
}

package struct OutgoingCreditStream {
    package internal(set) var last = CreditCursor.start
    package internal(set) var confirmed = CreditCursor.start
    /// Closed batches that are not confirmed yet, oldest first. There are at most `Limits.maximumUnconfirmedBatches`.
    package internal(set) var unconfirmed: [CreditBatch] = []
    /// Credits of earlier windows that are in no batch yet, oldest window first. In a new epoch, the credits of each
    /// batch that is sent again come before them.
    var waiting: [[OpenCredit]] = []
    /// Up to which window the credits are complete, as the last batch said.
    var completeThrough = WindowID.zero
    /// In a new epoch: the totals of all participants up to this one are in batches.
    var notifiedThrough = ParticipantID.highest
    var halt = StreamHalt.running

    /// - Parameter credits: the credits of each unconfirmed batch. They are sent again after the totals.
    mutating func begin(_ epoch: Epoch, with credits: [[OpenCredit]]) {
        waiting = credits + waiting
        last = .start(of: epoch)
        confirmed = last
        unconfirmed = []
        completeThrough = .zero
        notifiedThrough = .none
        halt = .running
    }
}

package struct IncomingCreditStream {
    package internal(set) var cursor = CreditCursor.start
    /// No credits of this window, or of earlier windows, follow.
    var completeThrough = WindowID.zero
    /// In a new epoch: the source has reported its totals of all participants up to this one.
    var notifiedThrough = ParticipantID.highest
    var halt = StreamHalt.running
    /// What this shard has credited to its participants, by `AccountRow.fundsRow`.
    var received = CreditSums()

    mutating func begin(_ epoch: Epoch) {
        cursor = .start(of: epoch)
        notifiedThrough = .none
        halt = .running
        completeThrough = .zero
    }

    /// Whether `batch` fits the batches that were applied up to `cursor`. `nil` if batches between them are missing.
    static func continues(_ batch: CreditBatch, from cursor: CreditCursor) -> Bool? {
        if batch.number == cursor.number { return batch.hash == cursor.hash }
        if batch.number < cursor.number {
            // An old batch may arrive again. But batches are closed in the order of their numbers. If a batch with a
            // smaller number was closed later than the cursor's batch, the source has another history.
            return batch.sourceIndex <= cursor.sourceIndex && batch.sourceTerm <= cursor.sourceTerm
        }
        if batch.number > cursor.number.next { return nil }
        return batch.previousHash == cursor.hash && batch.sourceIndex >= cursor.sourceIndex
            && batch.sourceTerm >= cursor.sourceTerm
    }
}
