import Audit
import Workload

/// The result of one case.
package struct CaseResult: Sendable {
    package var name: String
    package var load: LoadResult
    /// What the load, the banks and the nodes have used in the measured time.
    package var processes: [ProcessFigures]
    package var machine: HostTime
    package var audit: AuditFigures?
    package var step: StepFigures?
    package var failover: FailoverFigures?
    package var long: LongFigures?
    package var feeds: FeedFigures?
    package var deadBank: DeadBankFigures?
    /// Remarks that help to interpret the figures.
    package var notes: [String] = []
    /// Reasons why the case has failed, apart from the audit.
    package var failures: [String] = []

    package init(name: String, load: LoadResult, processes: [ProcessFigures], machine: HostTime) {
        self.name = name
        self.load = load
        self.processes = processes
        self.machine = machine
        // Calculate this figure from all processes, including killed and restarted ones. The load only knows the
        // processes that ran when it started.
        let total = processes.reduce(0) { $0 + $1.use.cpu.total }
        self.load.cpuMicrosPerTransaction = perPayment(total, in: 1_000)
    }

    /// The result of the audit, which compares the nodes' logs with the journal of the load.
    package struct AuditFigures: Sendable {
        package var verdict: AuditVerdict
        package var payments: UInt64 = 0
        package var acknowledged: UInt64 = 0
        package var missing: UInt64 = 0
        package var duplicated: UInt64 = 0
        package var problems: [String] = []

        package init(verdict: AuditVerdict) { self.verdict = verdict }

        package init(_ report: AuditReport) {
            verdict = report.verdict
            payments = report.payments
            acknowledged = report.acknowledged
            missing = report.missing
            duplicated = report.duplicated
            problems = report.problems + report.unchecked
        }
    }

    /// Divides a sum by the number of payments that were decided in the measured time.
    package func perPayment(_ sum: UInt64, in unit: Double = 1) -> Double {
        load.decidedInTime == 0 ? 0 : Double(sum) / unit / Double(load.decidedInTime)
    }

    /// Adds up a figure of all nodes.
    func ofNodes(_ figure: (ProcessUse) -> UInt64) -> UInt64 {
        processes.filter(\.isNode).reduce(0) { $0 + figure($1.use) }
    }

    /// CPU time that the processes of this case did not use. The kernel or other programs used it.
    package var otherCPU: UInt64 {
        let own = processes.reduce(0) { $0 + $1.use.cpu.total }
        return machine.busy > own ? machine.busy - own : 0
    }

    /// A time as a share of the time of all cores.
    package func share(_ time: UInt64) -> Double { machine.total == 0 ? 0 : Double(time) / Double(machine.total) }

    package enum Verdict: String, Sendable {
        case valid
        /// The load generator was the bottleneck, so the figures say nothing about the cluster.
        case inconclusive
        /// The audit could not check everything.
        case unknown
        /// The audit found an error, or the case did not run as planned.
        case failed
    }

    /// Explains why the case is inconclusive; empty if the load generator was not the bottleneck.
    var inconclusiveReason: [String] {
        guard load.generatorLimited else { return [] }
        let late = load.sent == 0 ? 0 : Double(load.late) / Double(load.sent) * 100
        return [
            "inconclusive: \(Figure.text(late))% of the payments left 10 ms or more after they were due, and the "
                + "generator was busy up to \(Int(load.generatorBusy * 100))% of a second"
        ]
    }

    package var verdict: Verdict {
        if audit?.verdict == .invalid || !failures.isEmpty || load.acceptedInTime == 0 { return .failed }
        if audit?.verdict != .valid { return .unknown }
        return load.generatorLimited ? .inconclusive : .valid
    }

    /// The exit code for all cases together. The worst verdict determines the code.
    package static func exitCode(_ results: [CaseResult]) -> Int32 {
        let codes: [(Verdict, Int32)] = [(.failed, 1), (.unknown, 2), (.inconclusive, 3)]
        for (verdict, code) in codes where results.contains(where: { $0.verdict == verdict }) { return code }
        return 0
    }
}

/// How the cluster reacted to the sudden change of the rate.
package struct StepFigures: Hashable, Sendable {
    /// Seconds from the change of the rate until the p99 is below `goodMs` and stays there for a second. `nil` if this
    /// never happens.
    package var recoverySeconds: Double?
    /// The highest p99 of any tenth of a second after the change of the rate.
    package var worstP99Ms = 0.0
    /// The highest number of unrecovered payments after the change of the rate.
    package var backlog = 0

    package static let goodMs = 20.0

    /// - Parameters:
    ///   - intervals: all intervals of the load, in order.
    ///   - at: seconds from the start of the load to the change.
    package init(_ intervals: [LoadInterval], at step: Double) {
        let after = intervals.filter { $0.end > step }
        worstP99Ms = after.map(\.p99Ms).max() ?? 0
        backlog = after.map(\.inFlight).max() ?? 0
        // The beginning of the current series of good intervals.
        var begin: Double?
        for interval in after {
            if interval.p99Ms >= Self.goodMs || interval.accepted == 0 {
                begin = nil
            } else {
                let start = begin ?? max(interval.end - interval.seconds, step)
                begin = start
                if interval.end - start >= 0.999 {
                    recoverySeconds = start - step
                    return
                }
            }
        }
    }
}

/// The failover times of shards when their leaders were killed.
package struct FailoverFigures: Hashable, Sendable {
    /// The failover of one shard that the killed node led.
    package struct ShardFailover: Hashable, Sendable {
        package var kill: Int
        package var node: UInt32
        package var shard: UInt16
        /// From the kill until the client received the first acceptance from the new leader. `nil` if there was none.
        package var milliseconds: Double?
        package init(kill: Int, node: UInt32, shard: UInt16, milliseconds: Double?) {
            self.kill = kill
            self.node = node
            self.shard = shard
            self.milliseconds = milliseconds
        }
    }

    package var kills: Int
    package var failovers: [ShardFailover]
    package init(kills: Int, failovers: [ShardFailover]) {
        self.kills = kills
        self.failovers = failovers
    }

    private var sorted: [Double] { failovers.compactMap(\.milliseconds).sorted() }
    package var medianMs: Double? {
        let values = sorted
        guard !values.isEmpty else { return nil }
        let middle = values.count / 2
        return values.count % 2 == 1 ? values[middle] : (values[middle - 1] + values[middle]) / 2
    }
    package var maximumMs: Double? { sorted.last }
    /// The number of failovers after which the shard did not recover.
    package var unrecovered: Int { failovers.filter { $0.milliseconds == nil }.count }
}
