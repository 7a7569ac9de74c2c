import SuanpanClearingModel
import SuanpanWire

// With its first entry of an epoch, every shard begins all its streams again, both ways
// (docs/internals/recovery.md#epochs):
//
//     source         batches of totals ──▶ batches of new credits
//     destination    corrects what it has credited, and only then closes windows again

/// Where a shard stood when it began an epoch. Whatever an older epoch had beyond that is lost.
package struct EpochStart: WireStruct, Hashable {
    package var epoch = Epoch.zero
    package var nextOrdinal = Ordinal.zero
    /// The ledger time of the last entry before the epoch.
    package var ledgerTime = WallTime.zero
    /// The open window of the epoch's first entry.
    package var window = WindowID.zero
    /// The bits of each `ReopenReason` that was logged in the epoch.
    var reopened: UInt8 = 0

    package static let blank = EpochStart()

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&epoch)
        try coder.field(&nextOrdinal)
        try coder.field(&ledgerTime)
        try coder.field(&window)
        try coder.field(&reopened)
    }
}

extension ShardLedger {
    /// The epoch of the last applied entry's term.
    package var epoch: Epoch { appliedTerm.epoch }

    /// The last point that this shard shares with the history in which a cursor of an older epoch was made.
    ///
    /// A restore can bring a history back that lacks the cursor's epoch. It has then parted from this one somewhere in
    /// the epoch before.
    package func lastShared(with old: Epoch) -> EpochStart {
        let earlier = epochStarts.last { $0.epoch <= old } ?? .blank
        let next = epochStarts.first { $0.epoch > old }
        guard earlier.epoch == old, let next else { return earlier }
        return next
    }

    /// The last epoch in which the shard was reopened for this reason; 0 = it never was.
    package func lastReopened(_ reason: ReopenReason) -> Epoch {
        epochStarts.last { $0.reopened & reason.rawValue != 0 }?.epoch ?? .zero
    }

    /// Called before anything of the entry is applied.
    func begin(_ epoch: Epoch, in window: WindowID) {
        epochStarts.append(
            EpochStart(epoch: epoch, nextOrdinal: nextOrdinal, ledgerTime: lastLedgerTime, window: window))
        for other in 1...shardCount where other != Int(shard.rawValue) {
            // Credits that the destination has not applied must be booked in the window of their payments. Totals have
            // no window, so they contain only what is confirmed.
            let credits = outgoing[other].unconfirmed.map(\.credits).filter { !$0.isEmpty }
            for credit in credits.joined() {
                sent[Int(accounts.rows[accounts.slot(of: credit.participant)!].cell)] -= credit
            }
            outgoing[other].begin(epoch, with: credits)
            incoming[other].begin(epoch)
        }
    }
}

// MARK: - Source

extension ShardLedger {
    /// The lines of the next batch of totals, and the last participant that they cover.
    func takeTotals(
        for destination: Int, after reported: ParticipantID
    ) -> (lines: [CreditLine], notifiedThrough: ParticipantID) {
        let totals = sentTotals(to: destination).drop { $0.participant <= reported }
        let lines = totals.prefix(CreditBatch.maximumLines).map { CreditLine($0) }
        return (lines, lines.count < totals.count ? lines[lines.count - 1].participant : .highest)
    }

    /// What this shard has paid to the participants of another shard, ascending by participant. O(participants).
    private func sentTotals(to destination: Int) -> [CreditTotal] {
        guard !sent.isEmpty else { return [] }
        var totals: [CreditTotal] = []
        openCredits.forEachCreditor(of: destination, accounts) { participant, cell in
            totals.append(CreditTotal(participant: participant, sum: sent[cell]))
        }
        return Self.withoutZeros(totals)
    }

    private static func withoutZeros(_ totals: [CreditTotal]) -> [CreditTotal] {
        totals.filter { $0.sum != CreditSum() }.sorted { $0.participant < $1.participant }
    }
}

// MARK: - Destination

extension ShardLedger {
    /// The participant of this shard that has a row in `AccountTable.funds`.
    private func participant(inRow row: Int) -> ParticipantID {
        ParticipantID(accounts.rows[Int(accounts.funds[row].slot)].id)
    }

    /// What this shard has credited, ascending by participant. O(participants of this shard).
    private func totals(of received: CreditSums) -> [CreditTotal] {
        guard !received.isEmpty else { return [] }
        return Self.withoutZeros(
            (0..<accounts.funds.count).map { CreditTotal(participant: participant(inRow: $0), sum: received[$0]) })
    }

    /// Applies a batch of totals: afterwards, this shard has credited to the covered participants what the source has
    /// paid to them. The source is right, because only the source knows the ids of the payments.
    ///
    /// The first unclosed window gets the correction. It may belong to another one: the settlement after a loss takes
    /// all these windows together.
    func correct(by batch: CreditBatch, _ lines: [CreditLine]) {
        let source = Int(batch.source.rawValue)
        let reported = incoming[source].notifiedThrough
        let through = batch.notifiedThrough
        var correction = CreditCorrection(source: batch.source)
        for row in 0..<accounts.funds.count {
            let participant = participant(inRow: row)
            guard participant > reported, participant <= through else { continue }
            let position = lines.partitionPoint { $0.participant < participant }
            let isPaid = position < lines.count && lines[position].participant == participant
            let old = incoming[source].received[row]
            let new = isPaid ? lines[position].sum : CreditSum()
            guard old != new else { continue }
            incoming[source].received[row] = new
            let change = Int128(new.amount) - Int128(old.amount)
            book(change, for: Int(accounts.funds[row].slot), in: closedThrough.next) { $0.correct(old, to: new) }
            correction.add(change)
        }
        incoming[source].notifiedThrough = through
        if correction.participants > 0 { corrections = corrections + [correction] }
    }
}

// MARK: - State

extension ShardLedger {
    func encodeTotals(_ writer: inout WireWriter, with other: Int) {
        writer.id(outgoing[other].notifiedThrough)
        writer.id(incoming[other].notifiedThrough)
        func encode(_ totals: [CreditTotal]) {
            writer.u32(UInt32(totals.count))
            for total in totals { total.encode(into: &writer) }
        }
        encode(sentTotals(to: other))
        encode(totals(of: incoming[other].received))
    }

    func restoreTotals(_ reader: inout WireReader, with other: Int) throws(WireError) {
        outgoing[other].notifiedThrough = try reader.id()
        incoming[other].notifiedThrough = try reader.id()
        var totals: [CreditTotal] = []
        try reader.list(&totals, "sent totals", atMost: Limits.maximumParticipants)
        for total in totals {
            let slot = try known(total.participant)
            let account = accounts.rows[slot]
            guard Int(account.home) == other, sent[Int(account.cell)] == CreditSum() else {
                throw .invalid(field: "sent total", value: UInt64(total.participant.rawValue))
            }
            sent[Int(account.cell)] = total.sum
        }
        try reader.list(&totals, "received totals", atMost: Limits.maximumParticipants)
        for total in totals {
            let slot = try known(total.participant)
            let row = Int(accounts.rows[slot].fundsRow)
            guard row >= 0, incoming[other].received[row] == CreditSum() else {
                throw .invalid(field: "received total", value: UInt64(total.participant.rawValue))
            }
            incoming[other].received[row] = total.sum
        }
    }
}
