import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWorkload

/// Runs a scenario on a testbed, and records what happens. Chaos tests, the benchmark, the trials of a capacity plan
/// and the demo are all experiments.
///
/// ```
/// banks, subscribers ──▶ warm-up ──▶ baseline ──▶ faults begin and end ──▶ recovery ──▶ audit ──▶ RunRecord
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
    package let testbed: Testbed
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

    package init(_ scenario: Scenario, on testbed: Testbed) {
        self.scenario = scenario
        self.testbed = testbed
    }

    /// A graceful shutdown after the warm-up ends the run within seconds, with a record that says what it has left out.
    ///
    /// - Throws: an error if the experiment cannot run. What it finds out about the cluster is in the record.
    package func run() async throws -> RunRecord {
        precondition(scenario.load.rate?.hasPercentages != true, "percentages need `Scenario.withMeasuredRate` first")
        try await check()
        let parties = try Parties(scenario, testbed, program: program, keepsBooks: checksBooks && testbed.isOwn)
        let checks = Checks(log: log)
        var record: RunRecord
        let observed: GatewayObservations?
        do {
            try await parties.start()
            let run = try await Run(self, parties)
            record = try await run.measure()
            checks.omitted = record.unchecked ?? []
            checks.meanwhile = { try? await run.healOthers() }
            defer {
                checks.meanwhile = {}
                record.foreignFaults = run.record.foreignFaults
            }
            record.program = try await parties.program?.finish(after: record)
            observed = try await parties.gatewayObservations(after: record, checks)
            if let waits = await parties.gateways?.waits(on: run.clock) { record.add(waits) }
            record.repeats = try await parties.repeats(after: record, checks)
            record.books = try await parties.closeBooks(after: record, checks)
        } catch {
            await parties.stop()
            if !Task.isShuttingDownGracefully { await parties.keepNotifications() }
            throw error
        }
        await parties.stop()
        if stopsTestbed { try await audit(&record, observed, checks) }
        record.unchecked = checks.omitted
        record.interrupted = Task.isShuttingDownGracefully
        if checks.lackedDisk, record.lowDisk == nil { record.lowDisk = "the disk became full during the checks" }
        return record
    }

    /// Stops a cluster that belongs to the testbed, and checks what the nodes have stored.
    private func audit(_ record: inout RunRecord, _ observed: GatewayObservations?, _ checks: Checks) async throws {
        let workspace = testbed.workspace
        if testbed.isOwn {
            let killed = try await checks.perform("stopping the nodes", for: nil) { _ in try await testbed.stop() }
            for node in killed ?? [] where record.lastingOutage == nil && !record.isCutOff {
                record.failures.append("node \(node) did not shut down cleanly and had to be killed")
            }
        }
        if let observed {
            record.gateways = try await checks.perform("searching the files for personal data", for: .gateways) { _ in
                try await workspace.check(observed)
            }
        }
        guard let journal else { return }
        guard !testbed.isElsewhere else {
            // The audit cannot tell the end of a backup from a loss, so the cluster is asked as well.
            record.confirmation = try await checks.perform("querying the accepted payments", for: .queries) {
                try await Confirmation(journal: journal, in: workspace, progress: $0)
            }
            return try await checks.auditBackup(of: workspace, journal: journal, into: &record)
        }
        let notifications =
            record.books != nil && scenario.subscribers?.areReading == true ? testbed.notifications : nil
        record.audit = try await checks.perform("auditing the nodes' logs", for: .audit) {
            try await workspace.audit(journal: journal, notifications: notifications, progress: $0)
        }
    }

    /// Throws an error if the scenario needs what a cluster that runs already does not have.
    private func check() async throws {
        let workspace = testbed.workspace
        try scenario.requirePayer(hasProgram: program != nil)
        if !allowsCommands { try scenario.requireNoCommands() }
        // For a cluster elsewhere, see `Scenario.fitted(toElsewhere:)`.
        guard !testbed.isOwn, !testbed.isElsewhere else { return }
        guard scenario.banks != .instant, scenario.windows == nil, scenario.gateways == nil else {
            throw Failure.configuration(
                "'banks: instant', 'windows' and 'gateways' would permanently change the cluster in \(workspace.root): "
                    + "give the scenario a 'cluster' of its own")
        }
        if let step = scenario.steps.first(where: { $0.fault.kind.part == .map }) {
            throw Failure.configuration(
                "'\(step.fault.kind.name)' would permanently change the cluster in \(workspace.root): give the "
                    + "scenario a 'cluster' of its own")
        }
        guard try scenario.traps == nil || workspace.state().allowFaults else {
            throw Failure.configuration(
                "the cluster in \(workspace.root) allows no faults, and so no traps: 'suanpan cluster restart all "
                    + "--allow-faults' changes this")
        }
        let steps = scenario.steps.filter { $0.fault.kind.isInsideNode || $0.fault.kind.isInsideGateway }
            .map { "\($0.number)" }
        guard !steps.isEmpty, try !workspace.state().allowFaults else { return }
        throw Failure.configuration(
            "the nodes in \(workspace.root) allow no network, disk or clock faults: 'suanpan cluster restart all "
                + "--allow-faults' changes this. Or leave out the faults that need it: add --without "
                + steps.joined(separator: ","))
    }
}

extension Scenario {
    /// Throws an error if nobody would make the payments that the scenario needs.
    package func requirePayer(hasProgram: Bool) throws(Failure) {
        guard traps == nil || hasProgram else {
            throw .usage(
                "'\(name)' has traps for your program: name it, as in 'suanpan chaos run integration -- ./payer'")
        }
        guard load.isIdle else { return }
        guard hasProgram || hasLoad else {
            throw .usage(
                "'\(name)' has a rate of 0, so only your program would pay: name it, as in 'suanpan chaos run "
                    + "integration -- ./payer'")
        }
        guard load.payments == nil else { throw .usage("a load with a rate of 0 has no 'payments': leave it out") }
    }
}
