import ArgumentParser
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFaults
import SuanpanLocalCluster

struct ChaosRunCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a load, inject the faults of a scenario, and verify every payment.",
        discussion: """
            'suanpan chaos list' shows the built-in scenarios. Without a scenario, a seed chooses the faults. Unless \
            the scenario says otherwise, banks authorise the payments, subscribers are notified, and windows settle.

            A scenario with 'cluster:' gets a new cluster, which is removed if the run is valid. Any other scenario \
            runs on the cluster in --dir. Whatever happens, all faults are healed. If its nodes run on other \
            machines, queries take the place of the audit, and nodes cannot be paused, powered off, restarted or wiped.

            Exit codes: 0 valid, 1 failed (a payment or notification lost or duplicated, books that differ, a shard \
            that does not recover, a limit exceeded), 2 unknown (the audit was incomplete), 3 inconclusive (a fault \
            of a written scenario affected no payments, or the machine was too busy to measure latency), \
            130 interrupted.

            Example:
              suanpan chaos run --seed 19 --duration 10s --rate 2000 --out run-19
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The name of a built-in scenario, or a YAML file.", completion: .file(extensions: ["yaml"]))
    var file: String?
    @OptionGroup var draw: DrawOptions
    @Option(help: "Inject only the faults with these numbers, as in 1,4.") var only: String?
    @Option(help: "Leave out the faults with these numbers, as in 3.") var without: String?
    @Flag(help: "Ignore 'expect' in the file: no outage is too long.") var unlimited = false
    @Option(in: 1...10_000, help: "The number of runs, each with the next seed.")
    var count: Int?
    @Option(help: "A new directory for the results. Default: chaos/DATE-TIME-NAME", completion: .directory)
    var out: String?
    @Flag(help: "Keep the cluster and the journal of all payments, even if the run is valid.") var keep = false
    @OptionGroup var output: EvaluationOutput

    func run() async throws {
        if let count, output.junit != nil || (out != nil && count > 1) {
            throw FlagError("--out and --junit are for one run: leave out --count")
        }
        try output.check()
        let seed = draw.firstSeed
        let scenario = try scenario(seed: seed)
        if let count { return try await interruptible { try await runSeries(of: count, from: seed) } }
        let run = try chaosRun(scenario) { Terminal.note($0) }
        let record = try await interruptible { try await run.run(on: location.workspace) }
        try output.write(record, in: run.directory, flag: scenario.cluster == nil ? location.workspace.flag : "")
        if record.interrupted { throw ExitCode(ExitStatus.interrupted) }
        try Evaluation(record).verdict.exit()
    }

    private func runSeries(of count: Int, from first: UInt64) async throws {
        var summary = ChaosSummary()
        var hasErrors = false
        for number in 0..<UInt64(count) where !Task.isShuttingDownGracefully {
            let seed = first &+ number
            let name = file == nil ? "seed \(seed)" : "run \(number + 1)"
            do {
                let run = try chaosRun(try scenario(seed: seed)) { _ in }
                let record = try await run.run(on: location.workspace)
                if record.interrupted { break }
                let evaluation = Evaluation(record)
                summary.add(evaluation, in: run.directory)
                let longest = evaluation.rows.flatMap(\.outages).max().map { ", longest outage \(Int($0)) ms" }
                Terminal.note("\(name): \(summary.runs.last?.verdict.rawValue ?? "")\(longest ?? "")")
            } catch  where !Task.isShuttingDownGracefully {
                // The other runs can still show something.
                hasErrors = true
                Terminal.note("\(name): \(error)")
            } catch {
                break
            }
        }
        output.format.render(summary.runs, text: summary.text)
        if Task.isShuttingDownGracefully { throw ExitCode(ExitStatus.interrupted) }
        try (hasErrors ? .failed : summary.verdict).exit()
    }

    private func chaosRun(_ scenario: Scenario, log: @escaping Testbed.Log) throws -> ChaosRun {
        var run = try ChaosRun(scenario, in: out)
        run.log = log
        // The data of many clusters would fill the disk. Only a failure is worth that.
        if count != nil { run.keeps = [.failed] }
        if keep { run.keeps = Set(Verdict.allCases) }
        return run
    }

    /// The scenario that the argument names, or the one that is drawn from the seed.
    private func scenario(seed: UInt64) throws -> Scenario {
        guard let file else { return try selected(draw.scenario(seed: seed)) }
        if draw.isForDrawing {
            throw FlagError("\(file) defines the faults: leave out --seed, --profile and --duration")
        }
        var scenario: Scenario
        if let builtIn = Scenario.builtIn.first(where: { $0.name == file }) {
            scenario = builtIn
        } else if let text = FileStore.read(file) {
            scenario = try ScenarioFile.read(text, file: file)
        } else {
            throw FlagError("\(file) cannot be read: 'suanpan chaos list' shows the built-in scenarios")
        }
        if let rate = draw.rate { scenario.load.rate = rate }
        if unlimited { scenario.limits = [:] }
        return try selected(scenario)
    }

    /// The scenario with the steps that `--only` and `--without` leave.
    private func selected(_ scenario: Scenario) throws(FlagError) -> Scenario {
        let known = scenario.steps.map(\.number)
        func numbers(_ text: String?, _ flag: String) throws(FlagError) -> Set<Int>? {
            guard let text else { return nil }
            let numbers = text.split(separator: ",", omittingEmptySubsequences: false).map { Int($0) ?? 0 }
            guard numbers.allSatisfy({ known.contains($0) }) else {
                let list = known.map { "\($0)" }.joined(separator: ", ")
                throw FlagError("--\(flag) '\(text)': this scenario has the faults \(list)")
            }
            return Set(numbers)
        }
        let without = try numbers(without, "without") ?? []
        return scenario.selecting(only: try numbers(only, "only"), without: without)
    }
}
