import SuanpanClearingModel
import SuanpanFaults
import SuanpanText
import SuanpanWorkload

extension Evaluation {
    /// What one fault has done to the payments.
    package struct Row: Sendable {
        /// Payments that were late after the fault, and after its end, each time until the next steady second. If
        /// faults overlap, nobody knows which of them made a payment late. Then it counts for each of them.
        package let late: UInt64

        let fault: RunRecord.Fault
        /// Whether the load ended before the cluster could recover. What has not happened by then is not known.
        let isCutOff: Bool
        let figures: Outages
        let failovers: [Failover]
        /// The indices of the tenths with these late payments.
        let lateTenths: Set<Int>
        /// The longest outage of each shard and of HTTPS, among those that belong to this row.
        let shardOutages: [Outage]
        let longestStop: Stop?
        /// The median latency while the nodes caught up, divided by that of the baseline. `nil` = too short to tell.
        let slowdown: Double?
        /// `nil` if the fault was not injected.
        private let recovery: SteadyState.Recovery?
        /// `nil` if the fault was not injected, or did not end.
        private let recoveryAfterHealing: SteadyState.Recovery?

        init(_ fault: RunRecord.Fault, _ stops: [Stop], _ failovers: [Failover], _ steady: SteadyState, isCutOff: Bool)
        {
            self.fault = fault
            self.isCutOff = isCutOff
            self.failovers = failovers
            slowdown = fault.end.flatMap { end in fault.caughtUp.flatMap { steady.slowdown(from: end, to: $0) } }
            longestStop = stops.max { $0.outage.milliseconds < $1.outage.milliseconds }
            shardOutages = Dictionary(grouping: stops.map(\.outage), by: \.shard).sorted { $0.key < $1.key }
                .compactMap { $0.value.max { $0.milliseconds < $1.milliseconds } }
            figures = Outages([shardOutages.map(\.milliseconds)])
            func recover(from moment: Double?) -> SteadyState.Recovery? {
                fault.failure == nil && steady.hasLoad ? moment.map(steady.recovery) : nil
            }
            recovery = recover(from: fault.begin)
            recoveryAfterHealing = recover(from: fault.end)
            let positions = [recovery, recoveryAfterHealing].compactMap { $0 }.flatMap { Array($0.tenths) }
            lateTenths = Set(positions.filter { steady.late(in: $0) > 0 })
            late = lateTenths.reduce(0) { $0 + steady.late(in: $1) }
        }

        var failoverTimes: Outages { Outages([failovers.compactMap(\.milliseconds)]) }
        /// The failover time of the slowest shard, in milliseconds. Infinity = a shard got no new leader.
        package var longestFailover: Double? { failoverTimes.longest }
        /// Seconds from the end of the fault until its nodes had caught up. Infinity = they never did, and `nil` = the
        /// fault has not ended, or has no nodes that fall behind.
        package var catchUpTime: Double? {
            guard ![.map, .participant].contains(kind.part), let end = fault.end else { return nil }
            return max(0, (fault.caughtUp ?? .infinity) - end).rounded(places: 3)
        }
        var stoppedShards: [Outage] { shardOutages.filter { $0.shard != .https } }
        var httpsOutage: Outage? { shardOutages.first { $0.shard == .https } }
        /// Whether the fault was injected under the main load.
        var isMeasured: Bool { recovery != nil }
        /// The number of the step in the scenario.
        package var number: Int { fault.number }
        package var kind: Fault.Kind { fault.kind }
        package var text: String { fault.text }
        /// Whether there is evidence that the fault was there. It need not have done any harm.
        package var isInjected: Bool { fault.failure == nil && !fault.evidence.isEmpty }
        /// Whether the run has injected the fault, and nothing shows that it has reached its target.
        var lacksEvidence: Bool { fault.failure == nil && fault.evidence.isEmpty }
        /// The lengths of the outages, in milliseconds, the shortest first. `silentShards` are not among them.
        package var outages: [Double] { figures.values.filter(\.isFinite) }
        /// The shards that served nothing until the load ended.
        package var silentShards: [ShardID] { stoppedShards.filter { !$0.isOver }.map(\.shard) }
        /// Seconds from the fault to the next steady second. `nil` if there was none, or the fault was not injected.
        package var recoveryTime: Double? { recovery?.seconds }
        /// The recovery time, measured from the end of the fault.
        package var recoveryTimeAfterHealing: Double? { recoveryAfterHealing?.seconds }
        /// Whether payments were disturbed from the end of the fault until the load ended.
        var neverRecoversAfterHealing: Bool { recoveryAfterHealing != nil && recoveryTimeAfterHealing == nil }
    }
}

extension Outage {
    /// The length of the outage; infinity if it has not ended.
    var milliseconds: Double { isOver ? (seconds * 1_000).rounded(places: 1) : .infinity }
}
