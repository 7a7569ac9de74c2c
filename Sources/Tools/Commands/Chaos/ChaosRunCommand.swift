import ArgumentParser
import CommandSupport
import Experiments
import Faults
import Glibc
import LocalCluster
import Text

struct ChaosRunCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a load, inject the faults of a scenario, and verify every payment.",
        discussion: """
            cluster/scenarios has scenarios. Without a file, a seed chooses the faults.

            A scenario with 'cluster:' gets a new cluster, which is removed if the run is valid. Any other scenario \
            runs on the cluster in --dir. Whatever happens, all faults are healed.

            Exit codes: 0 valid, 1 failed (a payment lost or duplicated, a shard that does not recover, a limit \
            exceeded), 2 unknown (a fault affected no payments, or the audit was incomplete), 3 inconclusive (the \
            machine was too busy to measure latency), 130 interrupted.

            Example:
              suanpan chaos run --seed 19 --duration 10s --rate 2000 --out run-19
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The scenario, a YAML file.", completion: .file(extensions: ["yaml"])) var file: String?
    @OptionGroup var draw: DrawOptions
    @Option(help: "Inject only the faults with these numbers, as in 1,4.") var only: String?
    @Option(help: "Leave out the faults with these numbers, as in 3.") var without: String?
    @Flag(help: "Ignore 'expect' in the file: no outage is too long.") var unlimited = false
    @Option(help: "The number of runs, each with the next seed. Ineffective faults are only listed.")
    var count: Int?
    @Option(help: "A new directory for the results. Default: chaos/DATE-TIME-NAME", completion: .directory)
    var out: String?
    @Flag(help: "Keep the cluster and the journal of all payments, even if the run is valid.") var keep = false
    @OptionGroup var output: EvaluationOutput

    func run() throws {
        if let count {
            guard (1...10_000).contains(count) else { throw FlagError("--count \(count): give 1 to 10000") }
            guard !output.hasFiles, out == nil || count == 1 else {
                throw FlagError("--out, --report and --junit are for one run: leave out --count")
            }
        }
        try output.check()
        let seed = draw.firstSeed
        let scenario = try scenario(seed: seed)
        Interrupts.install()
        if let count { return try runSeries(of: count, from: seed) }
        let end = try run(scenario, seed: seed) { Terminal.note($0) }
        let flag = scenario.cluster == nil ? location.workspace.flag : ""
        try output.write(end.record, end.evaluation, end.folder, flag: flag)
        if end.record.interrupted { throw ExitCode(ExitStatus.interrupted) }
        if end.evaluation.verdict.exitCode != ExitStatus.ok { throw ExitCode(end.evaluation.verdict.exitCode) }
    }

    private func runSeries(of count: Int, from first: UInt64) throws {
        var summary = ChaosSummary()
        var hasErrors = false
        for number in 0..<UInt64(count) where Interrupts.count == 0 {
            let seed = first &+ number
            let name = file == nil ? "seed \(seed)" : "run \(number + 1)"
            do {
                let end = try run(try scenario(seed: seed), seed: seed) { _ in }
                if end.record.interrupted { break }
                summary.add(end.evaluation, in: end.folder.path)
                let longest = end.evaluation.rows.flatMap(\.outages).max().map { ", longest outage \(Int($0)) ms" }
                Terminal.note("\(name): \(summary.runs.last?.verdict.rawValue ?? "")\(longest ?? "")")
            } catch LaunchError.interrupted {
                break
            } catch {
                // The other runs can still show something.
                hasErrors = true
                Terminal.note("\(name): \(error)")
            }
        }
        let objects = summary.runs.map { run -> JSONObject in
            [
                "seed": run.seed, "verdict": run.verdict.rawValue, "reasons": run.reasons, "directory": run.directory,
            ]
        }
        Terminal.out(output.json ? objects.json : summary.text)
        if Interrupts.count > 0 { throw ExitCode(ExitStatus.interrupted) }
        let code = hasErrors ? ExitStatus.failed : summary.verdict.exitCode
        if code != ExitStatus.ok { throw ExitCode(code) }
    }

    // MARK: - One run

    struct End {
        let record: RunRecord
        let evaluation: Evaluation
        let folder: RunFolder
    }

    private func run(_ scenario: Scenario, seed: UInt64, log: @escaping (String) -> Void) throws -> End {
        let folder = try RunFolder(new: out, name: scenario.name)
        do {
            let cluster = try RunCluster(scenario, folder, existing: location.workspace)
            defer { cluster.endWatch() }
            do {
                let run = try ChaosRun(scenario, cluster, journal: folder.journal, log: log)
                // The scenario in the folder names the nodes that were hit.
                let flag = cluster.isOwn ? "" : location.workspace.flag
                let record = try run.run(
                    journal: folder.journal, command: "suanpan chaos run \(folder.scenario.shellWord)\(flag)",
                    seed: file == nil ? seed : nil)
                let evaluation = Evaluation(record)
                try folder.write(record)
                try LoadSetup.write(run.scenario.yaml, to: folder.scenario)
                try LoadSetup.write(ReportPage.html(record, evaluation), to: folder.report)
                // The data of many clusters would fill the disk. Only a failure is worth that.
                let isFailure = evaluation.verdict == .failed
                let isWrong = count != nil || record.interrupted ? isFailure : evaluation.verdict != .valid
                if keep || isWrong {
                    Terminal.note("kept: journal and cluster of this run in \(folder.path)")
                } else {
                    try cluster.remove()
                    folder.removeTraces()
                }
                return End(record: record, evaluation: evaluation, folder: folder)
            } catch {
                try? cluster.stop()
                if Interrupts.count > 0 { try? cluster.remove() }
                throw error
            }
        } catch {
            // Nothing of an interrupted start is worth keeping.
            if Interrupts.count > 0 { folder.removeTraces() }
            // This removes only an empty directory.
            rmdir(folder.path)
            throw error
        }
    }

    /// The scenario in the file, or the one that is drawn from the seed.
    private func scenario(seed: UInt64) throws -> Scenario {
        var scenario: Scenario
        if let file {
            if draw.isForDrawing {
                throw FlagError("\(file) defines the faults: leave out --seed, --profile and --duration")
            }
            try draw.checkRate()
            guard let text = FileStore.read(file) else {
                throw FlagError("\(file) cannot be read: \(String(cString: strerror(errno)))")
            }
            scenario = try ScenarioFile.read(text, file: file)
            if let rate = draw.rate { scenario.load.rate = rate }
        } else {
            scenario = try draw.scenario(seed: seed)
        }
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
