import SuanpanClearingModel
import SuanpanSQL
import SuanpanWire

// The inbox's deferred index has an event under its sequence, and for its creditor also under its alias. The value of
// an entry is the event's position. An entry may outlive its event, so each look-up checks what it finds.
//
//     key                                  tag
//     sequence, participant                shard
//     2⁴⁸ + day × 2³² + alias, creditor    debtor × 2¹⁶ + shard

extension Inbox {
    /// The participant's events of any day and debtor that have one of these sequences.
    package func lines(of participant: ParticipantID, sequences: [UInt64]) async throws -> [PaymentNotification] {
        var lines: [PaymentNotification] = []
        for part in Set(sequences).filter({ $0 <= TransactionID.maximumSequence }).sorted().parts(of: 100) {
            lines += try await run { try $0.lines(of: participant, under: Array(part)) }
        }
        return lines
    }

    /// Some of the events about payments to the participant that it authorises, and whose record has this `alias`.
    ///
    /// - Parameter debtor: `nil` = any.
    package func lines(
        of participant: ParticipantID, alias: UInt32, days: ClosedRange<BusinessDay>, debtor: ParticipantID?, limit: Int
    ) async throws -> [PaymentNotification] {
        let words = (days.lowerBound.rawValue...days.upperBound.rawValue).map { BusinessDay($0).word(ofAlias: alias) }
        let tags = debtor.map { Int64($0.rawValue) << 16...Int64($0.rawValue) << 16 | 0xFFFF } ?? 0 ... .max
        return try await run { try $0.lines(of: participant, under: words, tags: tags, limit: limit) }
    }
}

extension InboxFile {
    /// - Returns: the lines of each word, by shard and in the order of the log.
    fileprivate func lines(
        of participant: ParticipantID, under words: [UInt64], tags: ClosedRange<Int64> = 0 ... .max, limit: Int = .max
    ) throws -> [PaymentNotification] {
        try replaceOrdinaryIndexes()
        let reader = try index.reader()
        let select = try database.statement(
            "SELECT line FROM events WHERE participant = $1 AND shard = $2 AND position = $3")
        var lines: [PaymentNotification] = []
        for word in words where lines.count < limit {
            var found: [[Int64]: PaymentNotification] = [:]
            try reader.forEach(of: .init(word, UInt64(participant.rawValue)), tags: tags) { tag, position in
                try select.bind(Int(participant.rawValue)).bind(tag & 0xFFFF).bind(position).run { row in
                    let line = try Self.line(row.bytes(0))
                    let id = line.payment.id
                    if word == id.sequence || word == line.aliasWord && tag >> 16 == id.debtor.rawValue {
                        found[[tag & 0xFFFF, position]] = line
                    }
                    return false
                }
                return lines.count + found.count < limit
            }
            lines += found.sorted { $0.key.lexicographicallyPrecedes($1.key) }.map(\.value)
        }
        return lines
    }

    /// Release 0.1.0 makes two ordinary indexes, also in a file that has the deferred one, which it does not fill.
    /// This takes time and space, so the file opens without it: each payment waits for that.
    func replaceOrdinaryIndexes() throws {
        guard hasOrdinaryIndexes else { return }
        // SQLite has no function that reads a number from bytes. `$1` has the bytes 1 to 255.
        func number(at offset: Int, size: Int) -> String {
            let bytes = (0..<size).map { "(instr($1, \(Self.field(at: offset + $0, size: 1))) << \(8 * $0))" }
            return "(\(bytes.joined(separator: " + ")))"
        }
        let query = """
            SELECT sequence, participant, shard, position FROM events
            UNION ALL SELECT (1 << 48) + (\(number(at: 8, size: 2)) << 32) + \(number(at: 84, size: 4)), participant,
                (\(number(at: 0, size: 4)) << 16) + shard, position FROM events
            WHERE \(Self.field(at: 47, size: 1)) = x'02' AND participant = \(number(at: 40, size: 4))
            """
        try transaction {
            // The new index takes the pages of the old ones.
            for name in ["sequences", "aliases"] { try database.run("DROP INDEX IF EXISTS \(name)") }
            try index.replaceAll(with: query, .bytes(Array(1...255)))
        }
        hasOrdinaryIndexes = false
    }
}

extension PaymentNotification {
    /// Only a payment that its creditor authorises can be a pacs.008.
    fileprivate var aliasWord: UInt64? {
        payment.authorisedBy == .creditor ? payment.id.day.word(ofAlias: UInt32(payment.reference >> 32)) : nil
    }

    func forEachIndexEntry(of participant: ParticipantID, in shard: ShardID, _ body: (DeferredIndex.Entry) -> Void) {
        let (party, shard, position) = (UInt64(participant.rawValue), Int64(shard.rawValue), Int64(position))
        body(.init(.init(payment.id.sequence, party), tag: shard, value: position))
        guard participant == payment.creditor, let aliasWord else { return }
        body(.init(.init(aliasWord, party), tag: Int64(payment.id.debtor.rawValue) << 16 | shard, value: position))
    }
}

extension BusinessDay {
    fileprivate func word(ofAlias alias: UInt32) -> UInt64 { 1 << 48 | UInt64(rawValue) << 32 | UInt64(alias) }
}
