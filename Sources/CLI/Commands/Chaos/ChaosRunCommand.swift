import ArgumentParser
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFiles
import SuanpanRunner
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts

struct ChaosRunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a load, inject the faults of a scenario, and verify every payment.",
        discussion: """
            'suanpan chaos list' shows the built-in scenarios. Without a scenario, a seed chooses the faults. Unless \
            the scenario says otherwise, banks authorise the payments, subscribers are notified, and windows settle.

            A scenario with 'cluster:' gets a new cluster, which is removed if the run is valid. Any other scenario \
            runs on the cluster in --dir, and so do the faults of a seed if you give --dir. \
            Whatever happens, all faults are healed. A run that cannot fit into the disk or the memory is refused. \
            After Ctrl-C or SIGTERM, the report says what was not checked.

            If --dir names a cluster on other machines, it takes the place of 'cluster:'. All its nodes must allow \
            faults. The audit reads a backup, and a killed node is down until its service manager starts it. A \
            scenario that does not fit is refused: nodes cannot be paused, powered off, restarted or wiped there.

            A 'command' step injects a fault with your own tools, such as ssh or kubectl. It needs --allow-commands.

            There are two verdicts. Safety fails if a payment or notification is lost or duplicated, if books differ, \
            or if a shard does not recover. Service fails if 'expect' is missed. While a shard has its quorum, it also \
            fails with an outage over 5 s, a p99 over 5 s, or an availability under 99%.

            After '--', name your own payer or bank. It runs through the faults as a new participant, and a third \
            verdict compares its journal with the ledger: see docs/reference/journal.md. The scenario 'integration' \
            sets a trap for each rule, and also runs on the cluster in --dir.

            Exit codes: 0 all valid, 1 any failed, 2 unknown (the audit was incomplete, or a command failed), 3 \
            inconclusive (the machine did not carry the baseline, the run stood still, somebody else injected a fault, \
            a fault left no evidence or fell into a pause, or your program missed a trap or wrote no journal), 130 \
            interrupted.

            Examples:
              suanpan chaos run --seed 7 --for 30s --dry-run > my-scenario.yaml
              suanpan chaos run --seed 19 --for 10s --rate 2000 --out run-19
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(
        help: "The name of a built-in scenario, a YAML file, or the directory of an earlier run.",
        completion: .file(extensions: ["yaml"]))
    var file: String?
    @OptionGroup var draw: DrawOptions
    @Option(help: "Inject only the faults with these numbers, as in 1,4.") var only: String?
    @Option(help: "Leave out the faults with these numbers, as in 3.") var without: String?
    @Option(
        help: ArgumentHelp(
            """
            A limit as in the scenario's 'expect', such as p99=1s or availability=99.9%. Repeat the option for more \
            of \(ScenarioFile.runLimits.joined(separator: ", ")).
            """, valueName: "figure=limit"))
    var expect: [String] = []
    @Option(
        in: DurationOption(seconds: 10)...DurationOption(argument: "24h")!,
        help: """
            Repeat a failed run with fewer faults for at most this time, and leave the smallest scenario that still \
            fails in the same way in --out. The exit code is 3 if the failure does not return.
            """)
    var shrink: DurationOption?
    @OptionGroup var layout: LayoutOptions
    @OptionGroup var traffic: TrafficOptions
    @Flag(help: "Drop the limits on outages, p99 and recovery times, except for those in your own file.")
    var unlimited = false
    @Option(in: 1...10_000, help: "The number of runs, each with the next seed, and with a folder of its own in --out.")
    var count: Int?
    @Option(help: "A new directory for the results. Default: chaos/DATE-TIME-NAME", completion: .directory)
    var out: String?
    @Flag(help: "Keep the cluster and the journal of all payments, even if the run is valid.") var keep = false
    @Flag(help: "Add the traps that kill your program, and start it again.") var crash = false
    @Flag(help: "Let the scenario execute its shell commands and programs. Read them first.") var allowCommands = false
    @Flag(help: "Only check the scenario, and print it as a file that you can edit.") var dryRun = false
    @OptionGroup var output: EvaluationOutput
    @Argument(parsing: .postTerminator, help: "Your program, and its arguments.") var program: [String] = []

    func run() async throws {
        if let out, !(FileStore.names(out) ?? []).isEmpty {
            throw Failure.configuration("\(out) has files already: name a new directory with --out")
        }
        try output.check()
        let seed = draw.firstSeed
        let scenario = try await scenario(seed: seed)
        guard shrink == nil || count == nil && output.junit == nil else {
            throw Failure.usage("--shrink makes its own series of runs: leave out --count and --junit")
        }
        try scenario.requireMeasuredLimits()
        if scenario.cluster != nil {
            try scenario.load.requirePossibleDebtor()
            _ = try scenario.bankTable?.newParticipants()
        }
        if dryRun {
            guard count == nil, !output.format.json, output.junit == nil else {
                throw Failure.usage("--dry-run prints one scenario as YAML: leave out --count, --json and --junit")
            }
            for name in scenario.files.keys.sorted() {
                Terminal.note("the scenario reads '\(name)' from its own folder: save it beside the file that you mean")
            }
            return Terminal.out(scenario.yaml)
        }
        try output.replaceEarlierResults()
        try await interruptible { try await run(scenario, seed: seed) }
    }

    private func run(_ scenario: Scenario, seed: UInt64) async throws {
        // This also refuses a series that cannot run.
        var run = try await chaosRun(scenario, in: out, log: Terminal.noteWithoutWaiting)
        let lock = try RunLock(existing: run.takesCluster ? location.workspace : nil)
        defer { lock.release() }
        Build.warnIfDebug()
        if let shrink { return try await self.shrink(scenario, in: run.directory, for: shrink.duration) }
        if let count {
            if let needs = try await run.requireRoom(forRuns: count, on: location.workspace) { Terminal.note(needs) }
            return try await runSeries(of: count, scenario.name, from: seed)
        }
        run.judged = { try output.write(JUnit(), adding: $0, named: scenario.name) }
        let record = try await run.run(on: location.workspace)
        let flag = record.scenario.cluster == nil ? location.workspace.dirOption : ""
        let evaluation = Evaluation(record)
        output.show(evaluation, in: run.directory, flag: flag)
        if record.interrupted { throw ExitCode(ExitStatus.interrupted) }
        try evaluation.verdict.exit()
    }

    private func runSeries(of count: Int, _ scenarioName: String, from first: UInt64) async throws {
        var summary = ChaosSummary()
        var junit = JUnit()
        var hasErrors = false
        for number in 0..<UInt64(count) {
            guard number == 0 || !Task.isShuttingDownGracefully else {
                let rest = "\(UInt64(count) - number) of \(count) runs never began, because of an interruption"
                junit.add(Failure(.interrupted, rest), named: "remaining runs")
                Terminal.note(rest)
                break
            }
            let seed = first &+ number
            let name = file == nil ? "seed \(seed)" : "run \(number + 1)"
            // A seed that nobody has chosen would give the tests other names each time.
            let suite = draw.seed != nil ? name : "\(file == nil ? "random" : scenarioName), run \(number + 1)"
            let folder = out.map { "\($0)/\(name.replacing(" ", with: "-"))" }
            do {
                var run = try await chaosRun(scenario(seed: seed), in: folder) { _ in }
                run.judged = { [junit] in try output.write(junit, adding: $0, named: suite) }
                let record = try await run.run(on: location.workspace)
                let evaluation = Evaluation(record)
                summary.add(evaluation, in: run.directory)
                junit.add(evaluation, named: suite)
                Terminal.note("\(name): \(evaluation.verdicts), availability \(record.availability.percent)")
                if record.hasFailedUndo {
                    Terminal.note("the series ends here, because a fault was not undone")
                    break
                }
            } catch {
                // The other runs can still show something.
                hasErrors = true
                junit.add(error, named: suite)
                Terminal.note("\(name): \(error)")
            }
        }
        try output.write(junit)
        output.format.render(summary.runs, text: summary.text)
        if Task.isShuttingDownGracefully { throw ExitCode(ExitStatus.interrupted) }
        try (hasErrors ? .failed : summary.verdict).exit()
    }

    private var isElsewhere: Bool { location.workspace.admin.processes == nil }

    /// The argument, or the scenario in it if it is the directory of a run.
    var scenarioPath: String? { file.map { FileStore.exists("\($0)/run.json") ? "\($0)/scenario.yaml" : $0 } }

    func chaosRun(
        _ scenario: Scenario, in directory: String?, log: @escaping Testbed.Log
    ) async throws -> ChaosRun {
        if !allowCommands { try scenario.requireNoCommands() }
        var run =
            (location.dir != nil || scenario.cluster == nil) && isElsewhere
            ? try await ChaosRun(scenario, program: program, in: directory, elsewhere: location.workspace)
            : try ChaosRun(scenario, program: program, in: directory)
        run.log = log
        if unlimited { run.unlimited = Scenario.builtIn.contains { $0.name == file } ? .builtIn : .defaults }
        run.allowsCommands = allowCommands
        // The data of many clusters would fill the disk. Only a failure is worth that.
        if count != nil { run.keeps = [.failed] }
        if keep { run.keeps = Set(Verdict.allCases) }
        return run
    }

    /// The scenario that the argument names, or the one that is drawn from the seed.
    private func scenario(seed: UInt64) async throws -> Scenario {
        guard let file else {
            if location.dir == nil {
                return try selected(draw.scenario(seed: seed, cluster: layout.cluster(from: Scenario.Cluster())))
            }
            guard !layout.isGiven else {
                throw Failure.usage("--dir has a layout already: leave out --topology and --leaders")
            }
            return try await selected(draw.scenario(seed: seed, for: location.workspace))
        }
        guard draw.seed == nil, draw.profile == nil, draw.duration == nil else {
            throw Failure.usage("\(file) defines the faults: leave out --seed, --profile and --for")
        }
        var scenario: Scenario
        if let builtIn = Scenario.builtIn.first(where: { $0.name == file }) {
            scenario = builtIn
            if unlimited { (scenario.limits, scenario.longestP99, scenario.longestCreditDelay) = ([:], nil, nil) }
            // Such a scenario tests a program, so any cluster will do.
            if builtIn.load.isIdle, location.dir != nil, !isElsewhere {
                scenario.cluster = nil
                scenario.subscribers = nil
                scenario.windows = nil
            }
        } else if let path = scenarioPath, FileStore.exists(path) {
            scenario = try ScenarioFile.read(at: path)
        } else {
            throw Failure.usage(
                "\(file) is no built-in scenario, and cannot be read as a file: see 'suanpan chaos list --all'")
        }
        if let rate = draw.rate { scenario.load.rate = rate }
        if let dir = location.dir, scenario.cluster != nil, !isElsewhere {
            guard location.workspace.hasCluster else { throw Failure.noCluster(workspace: location.workspace.root) }
            throw Failure.usage(
                "\(file) makes a cluster of its own, and would not test \(dir): leave out --dir, or use a scenario "
                    + "without 'cluster'")
        }
        return try selected(scenario)
    }

    /// The scenario as the other options change it.
    private func selected(_ scenario: Scenario) throws -> Scenario {
        var scenario = scenario
        // Random faults were drawn for their cluster.
        if file != nil { try layout.apply(to: &scenario) }
        try traffic.apply(to: &scenario, hasRate: draw.rate != nil)
        if crash {
            guard scenario.traps != nil else {
                throw Failure.usage("--crash needs a scenario with 'traps', such as 'integration'")
            }
            scenario.traps?.crashes = true
        }
        let known = scenario.steps.map(\.number)
        func numbers(_ text: String?, _ flag: String) throws(Failure) -> Set<Int>? {
            guard let text else { return nil }
            let numbers = text.split(separator: ",", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
            guard numbers.allSatisfy({ known.contains($0) }) else {
                let list = known.map { "\($0)" }.joined(separator: ", ")
                throw Failure.usage("--\(flag) '\(text)': this scenario has the faults \(list)")
            }
            return Set(numbers)
        }
        let without = try numbers(without, "without") ?? []
        scenario = scenario.selecting(only: try numbers(only, "only"), without: without)
        for limit in expect {
            let parts: [String] = limit.split(separator: "=", maxSplits: 1).map(String.init)
            guard parts.count == 2, ScenarioFile.runLimits.contains(parts[0]) else {
                let keys: String = ScenarioFile.runLimits.joined(separator: ", ")
                throw Failure.usage("--expect '\(limit)': give FIGURE=LIMIT, as in p99=1s. The figures are \(keys)")
            }
            try ScenarioFile.expect([parts[0]: parts[1]], in: &scenario)
        }
        return scenario
    }
}
