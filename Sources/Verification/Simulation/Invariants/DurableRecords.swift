import SuanpanClearingModel

/// Damage before a synced address is corruption, and never a torn tail (docs/reference/log.md, "Scanning a segment").
struct DurableRecords: Invariant {
    static let rule =
        "synced data is never overwritten, and every batch is written completely and with correct checksums"
    private(set) var tally = Tally()

    /// Takes what the audit's decoder found wrong with a write, or with the files of a disk that was never damaged.
    mutating func decoded(_ replica: ReplicaID, fault: String?) -> String? {
        tally.checks += 1
        return fault.map { "\(replica): \($0)" }
    }
}
