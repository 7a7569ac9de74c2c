import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The payments by which a run measures the cluster. Their warm-up ends at the run's time 0.
package protocol MainLoad: AnyObject {
    /// The banks and quorums that faults have stopped. The load counts their payments apart.
    var excuses: Excuses { get }
    func withState<Value: Sendable>(_ body: (inout LoadState) -> Value) -> Value
    /// Starts the load, and returns when the warm-up is over.
    func warmUp() async throws -> any RunClock
    /// Ends the load, and waits for its last replies. A graceful shutdown ends that wait.
    func finish() async throws -> LoadResult
    /// Ends the load at once.
    func cancel() async
}

/// What a load and its run share: the measurements so far, and two settings.
package struct LoadState: Sendable {
    var clock: (any RunClock)?
    package var isSending: Bool = true
    var warmUp: [LoadInterval] = []
    package var tenths: [LoadInterval] = []
    var offered: UInt64 = 0
    package var accepted: UInt64 = 0
    package var acceptedByShard: [UInt64] = []
    var endedOutages: [Outage] = []
    var lastingOutages: [Outage] = []
    var gaps: [DecisionGap] = []
    /// The latency from which `LoadInterval.slow` counts a payment.
    var lateLimitMs: Double = .infinity
    /// The section for which latencies count too.
    var section: RunRecord.Section?

    package init() {}
}

extension MainLoad {
    subscript<Value: Sendable>(figure: KeyPath<LoadState, Value>) -> Value { withState { $0[keyPath: figure] } }
}

/// The main load's part of the record.
extension RunRecord {
    mutating func add(_ result: LoadResult, _ state: LoadState) {
        load = result
        // The load knows only the processes that ran when it started.
        load.cpuMicrosPerTransaction = perPayment(sum(\.cpu.total)) / 1_000
        warmUpAccepted = state.warmUp.reduce(0) { $0 + $1.accepted }
        acceptedByShard = state.acceptedByShard
        (accepted, rejected, refused, unknown) = (
            result.accepted, result.rejectedCount, result.refusedCount, result.unknown
        )
        for (outcome, figures) in result.apart {
            if outcome == Outcome.accepted.name { accepted += figures.count } else { rejected += figures.count }
        }
    }

    /// Queries the outcomes of the payments that the load has left in doubt.
    mutating func resolve(_ payments: [TransactionID], on testbed: any Testbed, _ clock: any RunClock) async throws {
        guard !payments.isEmpty else { return }
        let client = try testbed.workspace.admin.asRegulator()
        defer { client.close() }
        var open = payments
        // Some payments may still wait for their banks.
        let begin = clock.now
        try await waitUntil(every: .milliseconds(500), for: .seconds(15)) {
            // A shard that is unavailable must not hide what the others know.
            let shards = Dictionary(grouping: open) { testbed.topology.slots.route($0) }
            open = []
            for ids in shards.values {
                guard clock.now < max(begin, clock.resumed) + 15, !Task.isShuttingDownGracefully,
                    let decisions = try? await client.query(ids, within: .seconds(3))
                else {
                    open += ids
                    continue
                }
                for (id, decision) in zip(ids, decisions) where !count(decision) { open.append(id) }
            }
            return open.isEmpty || Task.isShuttingDownGracefully
        }
    }

    /// Counts a payment that was unknown. Returns whether it has ended.
    private mutating func count(_ decision: Decision) -> Bool {
        switch (decision.status, decision.outcome) {
        // The cluster does not know it, so nothing was paid.
        case (.notFound, _): refused += 1
        case (.expired, _), (_, .reserved): return false
        case (_, .accepted): accepted += 1
        default: rejected += 1
        }
        unknown -= 1
        return true
    }
}
