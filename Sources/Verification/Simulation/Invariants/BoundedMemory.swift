import SuanpanClearingModel
import SuanpanEngine

/// Every queue has a limit in `Limits`. Some limits are enforced only at certain points. For these the check allows for
/// what may arrive in between.
struct BoundedMemory: Invariant {
    static let rule = "memory and queues stay within Limits"
    private(set) var tally = Tally()

    mutating func holds(_ replica: ReplicaID, _ found: ResourceInspection) -> String? {
        tally.checks += 1
        // A leader checks the limit before it proposes; a follower accepts what the leader sends.
        let perGroup =
            Limits.maximumInflightBytes + 3 * Limits.maximumEntryBytes
            + Limits.maximumUncommittedEntries * Limits.maximumSectionBytes
        let bounds: [(name: String, found: Int, bound: Int)] = [
            ("unsynced bytes", found.unsyncedBytes, Limits.maximumUnsyncedBytes + found.groups * perGroup),
            (
                "bytes of cached entries", found.cachedBytes,
                Limits.entryCacheBytes + Limits.maximumUnsyncedBytes + perGroup
            ),
            ("queued records of a shard", found.queuedRecords, Limits.shardQueueRecords),
            ("records in flight before a leader's newest entry", found.pipelinedRecords, found.pipelineRecords - 1),
            // Each leader that could not commit leaves the first entry of its term in the log.
            ("uncommitted entries of a leader", found.uncommittedEntries, Limits.maximumUncommittedEntries + 240),
            ("waiting credit batches of a stream", found.waitingBatches, Limits.maximumUnconfirmedBatches),
            ("unconfirmed credit batches of a stream", found.unconfirmedBatches, Limits.maximumUnconfirmedBatches),
            ("open days", found.openDays, Limits.maximumOpenDays),
            ("undecided requests of a connection", found.connectionRequests, Limits.connectionWindowRequests),
            ("undecided bytes of a connection", found.connectionBytes, Limits.connectionWindowBytes),
            // The engine checks this limit once a second.
            ("output bytes of a connection", found.outputBytes, Limits.connectionWindowBytes * 8),
            ("record inquiries", found.recordInquiries, Limits.connectionWindowRequests),
            ("reads of originals", found.originalReads, Limits.originalReads),
            // The last key may need a page of every sorted run.
            ("reads of pages", found.pageReads, Limits.pageReads + 1_000),
            ("ids that queries look up", found.reads, Limits.maximumReads + Limits.maximumRecords),
        ]
        for row in bounds where row.found > row.bound {
            return "\(replica): \(row.found) \(row.name), the bound is \(row.bound)"
        }
        return nil
    }
}
