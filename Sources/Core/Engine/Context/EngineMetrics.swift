import SuanpanClearingModel
import SuanpanMeters

/// Counters since the start of the engine. They only grow. Values that can also fall are read from the engine itself.
package struct EngineMetrics: Sendable {
    package internal(set) var connectionsOpened: UInt64 = 0
    package internal(set) var connectionsClosed: UInt64 = 0
    package internal(set) var bytesReceived: UInt64 = 0
    package internal(set) var bytesSent: UInt64 = 0
    package internal(set) var bytesSentToPeers: UInt64 = 0
    package internal(set) var malformedFrames: UInt64 = 0
    package internal(set) var truncatedFrames: UInt64 = 0
    package internal(set) var submittedRecords: UInt64 = 0
    package internal(set) var appliedRecords: UInt64 = 0
    package internal(set) var duplicateChecks: UInt64 = 0
    package internal(set) var elections: UInt64 = 0
    package internal(set) var checkpoints: UInt64 = 0
    package internal(set) var recordsFetched: UInt64 = 0
    package internal(set) var snapshotsSent: UInt64 = 0
    package internal(set) var snapshotsInstalled: UInt64 = 0
    package internal(set) var damagedRecords: UInt64 = 0
    package internal(set) var statesLost: UInt64 = 0
    package internal(set) var repairRequests: UInt64 = 0
    package internal(set) var repairedEntries: UInt64 = 0
    package internal(set) var backfillRequests: UInt64 = 0
    package internal(set) var backfilledEntries: UInt64 = 0
    package internal(set) var pageReads: UInt64 = 0
    package internal(set) var facts: UInt64 = 0
    package internal(set) var damagedRuns: UInt64 = 0
    package internal(set) var fetchedRunBytes: UInt64 = 0
    package internal(set) var idsDecidedTwice: UInt64 = 0
    package internal(set) var stateHashMismatches: UInt64 = 0
    package internal(set) var creditBatchesSent: UInt64 = 0
    package internal(set) var notifications: UInt64 = 0
    package internal(set) var expiredFrames: UInt64 = 0
}

/// The histograms of an engine, and its counters by code.
package struct EngineDistributions: Sendable {
    package internal(set) var commitTime = DurationHistogram()
    package internal(set) var failoverTime = DurationHistogram()
    /// New decisions by outcome code. A retry only learns of an earlier decision, so it does not count.
    package var outcomes = [UInt64](repeating: 0, count: 256)
    /// Replies to submitted records by status code, those to retries too.
    package var statuses = [UInt64](repeating: 0, count: 256)
    /// Refused requests, by `RefusalCode`.
    package var refused = [UInt64](repeating: 0, count: 256)

    mutating func count(_ decisions: ArraySlice<Decision>) {
        for decision in decisions {
            if decision.statusCode == SubmitStatus.decided.rawValue { outcomes[Int(decision.outcomeCode)] += 1 }
            statuses[Int(decision.statusCode)] += 1
        }
    }
}
