import Glibc
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

/// An experiment that keeps its results in a directory.
///
/// ```
/// RUN/run.json         what was measured (RunFile)
/// RUN/scenario.yaml    the scenario, with the nodes that were hit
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
            if status.nodes.allSatisfy({ $0.accepted != nil }) { return true }
            status = try await elsewhere.survey()
            return false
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

    private var journal: String { "\(directory)/journal.jsonl" }

    /// - Parameter existing: the cluster for a scenario that has none of its own.
    package func run(on existing: Workspace) async throws -> RunRecord {
        guard scenario.cluster == nil else { return try await perform(on: existing) }
        return try await Supervisor.visit(existing) { _ in try await perform(on: existing) }
    }

    private func perform(on existing: Workspace) async throws -> RunRecord {
        try FileStore.makeDirectory(directory)
        // This removes only an empty directory.
        defer { rmdir(directory) }
        let own = Workspace(path: "\(directory)/cluster")
        let log = log
        if let remark { log(remark) }
        let scenario = try await scenario.withMeasuredRate(in: scenario.cluster == nil ? existing : own, log: log)
        if let shape = scenario.cluster { log("making a cluster of \(shape.nodes) nodes in \(own.root)") }
        let testbed =
            scenario.cluster == nil
            ? try await Testbed.attach(to: existing) { log("    \($0)") }
            : try await Testbed.start(for: scenario, in: own, gateways: program.isEmpty ? 0 : 1) { log("    \($0)") }
        var experiment = Experiment(scenario, on: testbed)
        experiment.journal = journal
        if !program.isEmpty {
            let journal = "\(Workspace(path: directory).root)/program.jsonl"
            experiment.program = ProgramRun.Settings(command: program, journal: journal) { log("    \($0)") }
        }
        experiment.checksBooks = true
        experiment.allowsCommands = allowsCommands
        experiment.progress = { log($0.text) }
        do {
            if !scenario.load.isIdle { log(LoadInterval.heading) }
            var record = try await experiment.run()
            record.unlimited = unlimited
            record.remark = remark
            let verdict = try write(&record, flag: testbed.isOwn ? "" : existing.dirOption)
            // An interruption alone is no reason to keep the run's journal and cluster.
            let isKept = keeps.contains(record.interrupted && verdict != .failed ? .valid : verdict)
            await end(testbed, keeping: isKept)
            return record
        } catch {
            await end(testbed, keeping: !Task.isShuttingDownGracefully)
            throw error
        }
    }

    private func write(_ record: inout RunRecord, flag: String) throws -> Verdict {
        let file = "\(directory)/scenario.yaml"
        record.command = "suanpan chaos run \(file.shellWord)\(flag)\(record.commandSuffix)"
        let evaluation = Evaluation(record)
        try FileStore.replace("\(directory)/run.json", with: JSON.text(RunFile(runs: [record])))
        try FileStore.replace(file, with: record.scenario.yaml)
        try FileStore.replace("\(directory)/report.html", with: ReportPage.html(record, evaluation))
        return evaluation.verdict
    }

    private func end(_ testbed: Testbed, keeping: Bool) async {
        guard keeping else {
            unlink(journal)
            return await testbed.remove()
        }
        await testbed.close()
        if FileStore.exists(journal) {
            log("kept: journal\(testbed.isOwn ? " and cluster" : "") of this run in \(directory)")
        }
    }
}
