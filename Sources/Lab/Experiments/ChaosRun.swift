import Glibc
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanRunner
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// An experiment that keeps its results in a directory.
///
/// ```
/// RUN/run.json         what was measured (RunFile)
/// RUN/scenario.yaml    the scenario, with the nodes that were hit; beside it the files that it names
/// RUN/report.html
/// RUN/journal.jsonl    the journal of the load
/// RUN/program.jsonl    the journal of the user's program
/// RUN/cluster/         the cluster of the run, if it has one of its own
/// ```
package struct ChaosRun: Sendable {
    /// The run's directory, spelled as messages and suggested commands show it.
    package let directory: String
    /// After these verdicts, journal and cluster stay.
    package var keeps = Set(Verdict.allCases).subtracting([.valid])
    /// Gets a line for every second, and for every fault that begins or ends.
    package var log: Testbed.Log = { _ in }
    package var unlimited: RunRecord.Unlimited?
    /// See `Experiment.allowsCommands`.
    package var allowsCommands = false
    /// Gets the evaluation as soon as the report is written. To remove the run's files may take a while after that.
    package var judged: @Sendable (Evaluation) throws -> Void = { _ in }
    private let scenario: Scenario
    private let program: [String]
    private var remark: String?

    /// - Parameters:
    ///   - program: the user's program and its arguments; empty = none.
    ///   - directory: with `nil`, time and name of the run make one.
    package init(_ scenario: Scenario, program: [String] = [], in directory: String?) throws(Failure) {
        try scenario.requirePayer(hasProgram: !program.isEmpty)
        if !program.isEmpty { _ = try UserProgram(program) }
        self.program = program
        self.scenario = scenario
        self.directory = directory ?? "chaos/\(Clocks.wall().stamp)-\(scenario.name)"
        guard (FileStore.names(self.directory) ?? []).isEmpty else {
            throw .configuration("\(self.directory) has files already: name a new directory with --out")
        }
    }

    /// A run on the cluster of a workspace whose nodes run on other machines, whatever `cluster` the scenario has.
    package init(_ scenario: Scenario, program: [String], in directory: String?, elsewhere: Workspace) async throws {
        guard program.isEmpty else {
            throw Failure.configuration("a program can be tested only on a cluster of this machine: leave out --dir")
        }
        var status = try await elsewhere.survey()
        // Only a node that responds says whether it allows faults.
        try await waitUntil(every: .milliseconds(200), for: .seconds(30)) {
            if status.nodes.allSatisfy({ $0.accepted != nil }) || Task.isShuttingDownGracefully { return true }
            status = try await elsewhere.survey()
            return false
        }
        // Such a run only writes its report.
        guard !Task.isShuttingDownGracefully else {
            try self.init(scenario, in: directory)
            return
        }
        let fitted = try scenario.fitted(toElsewhere: status)
        guard scenario.banks == nil || elsewhere.certificates.canIssue else {
            throw Failure.configuration(
                "simulated banks need ca.key, which \(elsewhere.root) lacks: use the workspace that has created the "
                    + "cluster, or a scenario with 'mix: transfers'")
        }
        try self.init(fitted.scenario, in: directory)
        remark = fitted.remark
    }

    /// Whether the run takes the cluster of the user's workspace. Then the caller holds its `RunLock`.
    package var takesCluster: Bool { scenario.cluster == nil }

    private var journal: String { "\(directory)/journal.jsonl" }

    /// Returns a sentence with what so many runs need of disks and memory; `nil` = it depends on the capacity.
    ///
    /// - Throws: an error if they cannot fit.
    package func requireRoom(forRuns count: Int, on existing: Workspace) async throws -> String? {
        guard scenario.load.rate?.hasPercentages == false else { return nil }
        var budget = try await RunBudget(scenario, in: directory, existing: existing)
        budget.series = (count, keeps.contains(.valid))
        return try budget.require()
    }

    /// After a graceful shutdown at any time, there is a record, and a report.
    ///
    /// - Parameter existing: the cluster for a scenario that has none of its own.
    package func run(on existing: Workspace) async throws -> RunRecord {
        do {
            if Task.isShuttingDownGracefully { throw Failure.interrupted }
            guard scenario.cluster == nil else { return try await perform(on: existing) }
            return try await Supervisor.visit(existing) { _ in try await perform(on: existing) }
        } catch  where Task.isShuttingDownGracefully && !FileStore.exists("\(directory)/run.json") {
            try FileStore.makeDirectory(directory)
            return try write(RunRecord(interruptedBefore: scenario), on: existing).run
        }
    }

    private func perform(on existing: Workspace) async throws -> RunRecord {
        try FileStore.makeDirectory(directory)
        // This removes only an empty directory.
        defer { rmdir(directory) }
        let own = Workspace(path: "\(directory)/cluster")
        let lock = try RunLock(new: takesCluster ? [] : [own])
        defer { lock.release() }
        let log = log
        let indented: Testbed.Log = { log("    \($0)") }
        if let remark { log(remark) }
        let place = scenario.cluster == nil ? existing : own
        let scenario = try await scenario.withMeasuredRate(in: place, log: log)
        var capacity = scenario.load.capacity.map { Double($0) }
        if scenario.load.rate == nil, capacity == nil {
            log("measuring the capacity, because the size of the run depends on it")
            capacity = try await scenario.measuredCapacity(in: place)
        }
        var budget = try await RunBudget(scenario, in: directory, existing: existing)
        budget.capacity = capacity
        log(try budget.require())
        if let shape = scenario.cluster { log("making a cluster of \(shape.nodes) nodes in \(own.root)") }
        let testbed: any Testbed =
            scenario.cluster == nil
            ? try await AttachedCluster.attach(to: existing, log: indented)
            : try await OwnCluster.start(
                for: scenario, in: own, gateways: program.isEmpty ? 0 : 1, yieldsToLoad: true, log: indented)
        var experiment = Experiment(scenario, on: testbed)
        experiment.journal = journal
        if !program.isEmpty {
            let journal = "\(Workspace(path: directory).root)/program.jsonl"
            experiment.program = ProgramRun.Settings(command: program, journal: journal, log: indented)
        }
        experiment.checksBooks = true
        experiment.allowsCommands = allowsCommands
        experiment.progress = { log($0.text) }
        experiment.log = log
        experiment.interrupted = { _ = try? write($0, on: existing) }
        experiment.budget = budget
        experiment.spare = SpareSpace(in: directory)
        if !scenario.load.isIdle { log(LoadInterval.heading) }
        let result: Result<Evaluation, any Error> = await Result {
            let measured: RunRecord = try await experiment.run()
            experiment.spare?.release()
            return try write(measured, on: existing)
        }
        let isKept: Bool = (try? keepsFiles(after: result.get())) ?? !Task.isShuttingDownGracefully
        if !isKept { unlink(journal) }
        await testbed.close(keepingFiles: isKept)
        if FileStore.exists(journal) {
            log("kept: journal\(testbed.isDisposable ? " and cluster" : "") of this run in \(directory)")
        }
        return try result.get().run
    }

    /// An interruption or a full disk alone is no reason to keep the run's journal and cluster.
    private func keepsFiles(after evaluation: Evaluation) -> Bool {
        let isShort: Bool = evaluation.run.interrupted || evaluation.run.lowDisk != nil
        return keeps.contains(isShort && evaluation.verdict != .failed ? .valid : evaluation.verdict)
    }

    private func write(_ measured: RunRecord, on existing: Workspace) throws -> Evaluation {
        var record = measured
        record.unlimited = unlimited
        record.remark = remark
        let flag = scenario.cluster == nil ? existing.dirOption : ""
        let file: String = try record.scenario.write(in: directory)
        record.command = "suanpan chaos run \(file.shellWord)\(flag)\(record.commandSuffix)"
        let evaluation = Evaluation(record)
        try FileStore.replace("\(directory)/run.json", with: JSON.text(RunFile(runs: [record])))
        try FileStore.replace("\(directory)/report.html", with: ReportPage.html(record, evaluation))
        try judged(evaluation)
        return evaluation
    }
}

extension RunRecord {
    /// The record of a run whose measurement has never begun.
    fileprivate init(interruptedBefore scenario: Scenario) {
        let nodes = zip(1..., scenario.cluster?.places ?? []).map { Node(id: NodeID($0), city: $1.city) }
        self.init(scenario, nodes: nodes, shards: scenario.cluster?.shards ?? 0)
        started = Clocks.wall().milliseconds
        interrupted = true
        unchecked = [.recovery, .books, .audit]
        faults = scenario.steps.map { Fault(missing: $0, "the run was over before it began", at: 0) }
    }
}

extension Scenario {
    /// Writes the scenario with the files that it needs, and returns its path.
    package func write(in directory: String) throws -> String {
        var copy: Scenario = self
        copy.cluster?.topology?.name = "topology.yaml"
        copy.bankTable?.name = "banks.csv"
        try FileStore.makeDirectory(directory)
        for (name, text) in copy.files { try FileStore.replace("\(directory)/\(name)", with: text) }
        try FileStore.replace("\(directory)/scenario.yaml", with: copy.yaml)
        return "\(directory)/scenario.yaml"
    }
}
