import ServiceLifecycle
import SuanpanAdmin
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload

/// Runs a scenario on a testbed, and records what happens. Chaos tests, the benchmark, the trials of a capacity plan
/// and the demo are all experiments.
///
/// ```
/// workloads start ──▶ warm-up ──▶ baseline ──▶ faults begin and end ──▶ recovery ──▶ audit ──▶ RunRecord
/// ```
package struct Experiment: Sendable {
    package enum Progress: Sendable {
        /// The figures of a second that is over, and the newest status.
        case second(LoadInterval, ClusterStatus)
        case began(RunRecord.Fault)
        /// The run is ending, and waits for the user's command that undoes this fault.
        case undoing(RunRecord.Fault)
        case ended(RunRecord.Fault)
        /// What the fault has broken works again.
        case over(RunRecord.Fault)
        case missed(RunRecord.Fault)

        /// A line of progress, to print below `LoadInterval.heading`.
        package var text: String {
            func line(_ fault: RunRecord.Fault, at time: Double?, _ text: String) -> String {
                "    \(Int(time ?? fault.begin)) s: fault \(fault.number) \(text)"
            }
            return switch self {
            case .second(let second, _): second.text
            case .began(let fault): line(fault, at: fault.begin, "begins: \(fault.text)")
            case .undoing(let fault): "    waiting until fault \(fault.number) is undone"
            case .ended(let fault) where !fault.commandFailures.isEmpty:
                fault.commandFailures.map { "    fault \(fault.number) \($0)" }.joined(separator: "\n")
            case .ended(let fault):
                line(fault, at: fault.end, (["ends"] + (fault.downtimes ?? []).map(\.text)).joined(separator: "; "))
            case .over(let fault) where fault.kind.part == .map:
                line(fault, at: fault.end, "is over: \(fault.evidence.joined(separator: ", "))")
            case .over(let fault): line(fault, at: fault.caughtUp, "is over: everything has caught up")
            case .missed(let fault): line(fault, at: fault.begin, "cannot be injected: \(fault.failure ?? "")")
            }
        }
    }

    package var scenario: Scenario
    package let testbed: any Testbed
    /// The file for the journal of the load. Without one, there is no audit.
    package var journal: String?
    /// Whether a cluster that belongs to the testbed stops after the load. Otherwise the caller audits, if it wants to.
    package var stopsTestbed = true
    /// Whether all faults end. Otherwise those that outlast the load stay in the testbed, and only `isOver` or the
    /// load's own end ends the run.
    package var heals = true
    /// Whether the record has `books`, and the audit covers the notifications. It needs a cluster of its own, and costs
    /// the subscribers some time.
    package var checksBooks = false
    /// Whether the user has allowed the scenario to execute its commands and programs.
    package var allowsCommands = false
    /// Changes the load's configuration after all other settings are applied.
    package var configure: @Sendable (inout LoadConfiguration) -> Void = { _ in }
    /// Called ten times a second with the `RunRecord` so far, which has its tenths and faults. `true` ends the load.
    package var isOver: (@Sendable (RunRecord) -> Bool)?
    /// The run waits for this, so it should be quick. An error ends the run.
    package var progress: @Sendable (Progress) async throws -> Void = { _ in }
    /// The user's program, which runs beside the load.
    package var program: ProgramRun.Settings?
    /// Gets the progress of the checks after the load.
    package var log: Testbed.Log = { _ in }
    /// With a budget, the load ends before a disk is full.
    package var budget: RunBudget?
    package var spare: SpareSpace?
    /// Gets what is known at an interruption, if faults must still end. That may take longer than the caller lives.
    package var interrupted: @Sendable (RunRecord) -> Void = { _ in }

    package init(_ scenario: Scenario, on testbed: any Testbed) {
        self.scenario = scenario
        self.testbed = testbed
    }

    /// A graceful shutdown after the warm-up ends the run within seconds, with a record that says what it has left out.
    ///
    /// - Throws: an error if the experiment cannot run. What it finds out about the cluster is in the record.
    package func run() async throws -> RunRecord {
        precondition(scenario.load.rate?.hasPercentages != true, "percentages need `Scenario.withMeasuredRate` first")
        try scenario.requirePayer(hasProgram: program != nil)
        if !allowsCommands { try scenario.requireNoCommands() }
        try testbed.require(scenario)
        return try await run(GeneratedLoad(for: self), beside: Workloads(of: self))
    }

    package func run(_ load: any MainLoad, beside workloads: Workloads) async throws -> RunRecord {
        let checks = Checks(log: log)
        var record: RunRecord
        do {
            for workload in workloads.all { try await workload.start() }
            let run = try await Run(RunContext(self, load, workloads))
            record = try await run.measure()
            checks.omitted = record.unchecked ?? []
            checks.meanwhile = { try? await run.faults.healForeignFaults() }
            defer { checks.meanwhile = {} }
            for workload in workloads.all { try await workload.check(&record, checks) }
            record.foreignFaults = run.context.record.foreignFaults
        } catch {
            await workloads.stop()
            if !Task.isShuttingDownGracefully { await workloads.bookkeeper?.abandon { _, _ in } }
            throw error
        }
        await workloads.stop()
        if stopsTestbed {
            try await testbed.stopNodes(&record, checks)
            for workload in workloads.all { try await workload.audit(&record, checks) }
            if let journal { try await testbed.audit(journal: journal, &record, checks) }
        }
        record.unchecked = checks.omitted
        record.interrupted = Task.isShuttingDownGracefully
        if checks.lackedDisk, record.lowDisk == nil { record.lowDisk = "the disk became full during the checks" }
        return record
    }
}
