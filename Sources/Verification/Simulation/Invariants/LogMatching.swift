import SuanpanAudit
import SuanpanClearingModel

/// Raft figure 3. Every entry contains the term of the entry before it, so comparing single entries is enough.
struct LogMatching: Invariant {
    static let rule = "two entries with the same index and term are equal, and so are the logs before them (Raft §5.3)"
    private(set) var tally = Tally()

    /// - Parameter known: the known entry with this index and term.
    mutating func wrote(_ record: WrittenRecord, by replica: ReplicaID, known: KnownEntry?) -> String? {
        guard let known else { return nil }
        tally.checks += 1
        var place: String { "shard \(record.shard), entry \(record.index) of term \(record.term)" }
        if known.checksum != record.checksum || known.payload.count != record.length || known.kind != record.detail {
            return "\(place): \(replica) writes kind \(record.detail), \(record.length) bytes, checksum "
                + "\(record.checksum); written before was kind \(known.kind), \(known.payload.count) bytes, checksum "
                + "\(known.checksum)"
        }
        if record.kind == .entry, let before = known.previousTerm, before != record.previousTerm {
            return "\(place): \(replica) has term \(record.previousTerm) before it, another log term \(before)"
        }
        return nil
    }

    /// A scan found an entry in a node's files. `wasHarmed` means that they were once damaged by an injected fault.
    mutating func found(
        _ entry: EntryRef, _ shard: ShardID, _ index: LogIndex, on replica: ReplicaID, known: KnownEntry?,
        wasHarmed: Bool
    ) -> String? {
        var place: String { "shard \(shard), entry \(index) of term \(entry.term)" }
        if entry.isDamaged {
            tally.unknown += 1
            return wasHarmed ? nil : "\(place) is damaged in the files of \(replica), to which nobody did any harm"
        }
        tally.checks += 1
        guard let known else { return "\(place) stands in the files of \(replica), and nobody was seen to write it" }
        guard known.checksum == entry.checksum, known.payload.count == entry.length else {
            return "\(place): the files of \(replica) have \(entry.length) bytes, checksum \(entry.checksum); written "
                + "were \(known.payload.count), checksum \(known.checksum)"
        }
        return nil
    }
}
