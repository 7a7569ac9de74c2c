import ClearingModel
import Wire

// How a stream begins again after one of its shards has lost entries
// (docs/internals/decisions/0015-credit-stream-restart.md):
//
//     source         creditRestart ──▶ batches of totals ──▶ batches of new credits
//     destination                      corrects what it has credited, and then continues as before

/// An operator's command to restart the credit stream to another shard. It is in the log of the source.
package struct CreditRestart: WireStruct, Hashable {
    package var destination: ShardID
    /// How often the stream is restarted, this time included.
    package var number: UInt32

    package static let blank = CreditRestart(destination: .directory, number: 0)

    package init(destination: ShardID, number: UInt32) {
        self.destination = destination
        self.number = number
    }

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&destination)
        try coder.check(
            (1...UInt16(Limits.maximumShards)).contains(destination.rawValue), "restart destination",
            destination.rawValue)
        try coder.zeros(2, "restart reserved")
        try coder.field(&number)
        try coder.check((1...BatchNumber.maximumRestart).contains(number), "restart number", number)
    }
}

// MARK: - Source

extension ShardLedger {
    /// Whether the stream to a destination was restarted, and the destination has not confirmed any batch since then.
    package func isRestarting(to destination: ShardID) -> Bool {
        let confirmed = confirmed(by: destination).number
        return confirmed.restart > 0 && confirmed.count == 0
    }

    func apply(_ restart: CreditRestart) {
        let destination = Int(restart.destination.rawValue)
        guard destination <= shardCount, restart.destination != shard,
            restart.number > outgoing[destination].last.number.restart
        else { return }
        // Credits that the destination has not applied must be booked in the window of their payments. Totals have no
        // window, so they contain only what is confirmed.
        let credits = outgoing[destination].unconfirmed.map(\.credits).filter { !$0.isEmpty }
        for credit in credits.joined() {
            sent[Int(accounts.rows[accounts.slot(of: credit.participant)!].cell)] -= credit
        }
        outgoing[destination].beginAgain(restart.number, with: credits)
    }

    /// The lines of the next batch of totals, and the last participant that they cover.
    func takeTotals(for destination: Int) -> (lines: [CreditLine], notifiedThrough: ParticipantID) {
        let reported = outgoing[destination].notifiedThrough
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
    /// What is too much are the newest credits: the source has lost them, or will send them again. Each is taken back
    /// in its own window, unless that is closed. Otherwise two windows would not sum to 0, and could never be settled.
    func correct(by batch: CreditBatch, _ lines: [CreditLine]) {
        let source = Int(batch.source.rawValue)
        let (reported, through) = (incoming[source].notifiedThrough, batch.notifiedThrough)
        var correction = CreditCorrection(source: batch.source)
        let newestFirst = incoming[source].ahead.keys.sorted(by: >)
        for row in 0..<accounts.funds.count {
            let participant = participant(inRow: row)
            guard participant > reported, participant <= through else { continue }
            let position = lines.partitionPoint { $0.participant < participant }
            let isPaid = position < lines.count && lines[position].participant == participant
            let (old, new) = (incoming[source].received[row], isPaid ? lines[position].sum : CreditSum())
            guard old != new else { continue }
            incoming[source].received[row] = new
            var total = old
            for window in newestFirst {
                #if SUANPAN_MUTATIONS
                    if Mutation.active == .takeBackEarly { break }
                #endif
                let before = total
                total.lower(towards: new, using: &incoming[source].ahead[window]![row])
                correct(row, from: before, to: total, in: window)
            }
            correct(row, from: total, to: new, in: closedThrough.next)
            correction.add(Int128(new.amount) - Int128(old.amount))
        }
        incoming[source].notifiedThrough = through
        if correction.participants > 0 { corrections.append(correction) }
    }

    private func correct(_ row: Int, from old: CreditSum, to new: CreditSum, in window: WindowID) {
        let change = Int128(new.amount) - Int128(old.amount)
        book(change, for: Int(accounts.funds[row].slot), in: window) { $0.correct(old, to: new) }
    }
}

// MARK: - State

extension ShardLedger {
    /// The windows after the first unclosed one, through the open one.
    private var laterWindows: [WindowID] {
        (closedThrough.next.rawValue..<windowState.open.rawValue).map { WindowID($0).next }
    }

    func encodeTotals(_ writer: inout WireWriter, with other: Int) {
        writer.id(outgoing[other].notifiedThrough)
        writer.id(incoming[other].notifiedThrough)
        func encode(_ totals: [CreditTotal]) {
            writer.u32(UInt32(totals.count))
            for total in totals { total.encode(into: &writer) }
        }
        encode(sentTotals(to: other))
        encode(totals(of: incoming[other].received))
        for window in laterWindows { encode(totals(of: incoming[other].ahead[window] ?? CreditSums())) }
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
        incoming[other].received = try restoreReceived(&reader)
        for window in laterWindows { incoming[other].ahead[window] = try restoreReceived(&reader) }
    }

    private func restoreReceived(_ reader: inout WireReader) throws(WireError) -> CreditSums {
        var (totals, received) = ([CreditTotal](), CreditSums())
        try reader.list(&totals, "received totals", atMost: Limits.maximumParticipants)
        for total in totals {
            let slot = try known(total.participant)
            let row = Int(accounts.rows[slot].fundsRow)
            guard row >= 0, received[row] == CreditSum() else {
                throw .invalid(field: "received total", value: UInt64(total.participant.rawValue))
            }
            received[row] = total.sum
        }
        return received
    }
}
