import ArgumentParser
import ServiceLifecycle
import SuanpanBenchmarks
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFiles
import SuanpanRunner
import SuanpanScenarios
import SuanpanText

struct BenchCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bench", abstract: "Benchmark throughput, latency and failover time.",
        discussion: """
            Every case starts a cluster of real processes in --dir, warms up, measures, stops the cluster, audits its \
            logs against the journal of the load, and removes it. Nodes and load share this machine's cores. A case \
            is a scenario file. These are built in, most with three nodes:

            \(Benchmark.summaries.map(summary).joined(separator: "\n"))

            These cases have one node, no audit, and run only with --case:

            \(StorageCase.all.map { "\($0.name): \($0.about)" }.joined(separator: "\n"))

            Exit codes: 0 every case is valid, 1 its safety or its service failed, 2 something was not checked, \
            3 a case is inconclusive (this machine did not carry its load, the run stood still, or somebody else \
            injected a fault), 130 interrupted.

            Example:
              suanpan bench --case lone --for 2s
            """)
    @Option(help: "Where the clusters are made; on a disk.", completion: .directory)
    var dir = ".build/bench"
    @Option(
        name: .customLong("case"),
        help: "A built-in case, or a scenario file. Repeat the option for more (default: the standard cases).",
        completion: .list(names))
    var cases: [String] = []
    @Option(
        name: .customLong("for"), in: DurationOption(seconds: 1)...DurationOption(argument: "50m")!,
        help: "How long each case is measured (usually 20s). Under 20s, the report warns.")
    var duration: DurationOption?
    @Option(in: 1...100, help: .advanced("Leader kills of the case failover (usually 10).")) var kills: Int?
    @Option(help: "Clearing shards (usually 6). Repeat the option to run each case with each number.")
    var shards: [Int] = []
    @OptionGroup var layout: LayoutOptions
    @Option(help: "The seed of the random payments, as in 'suanpan load' (usually 1).") var seed: UInt64?
    @Option(
        in: 10_000...10_000_000_000, help: .advanced("Stored payments of the cases growth, billion and old-payments."))
    var payments: Int?
    @Option(
        help: .advanced("Another version of suanpan, as the node of billion and old-payments."), completion: .file())
    var program: String?
    @OptionGroup var output: OutputOptions
    @Option(help: "An earlier result, as JSON: print the ratio of every figure to it.", completion: .file())
    var compare: String?
    @Option(help: .advanced("The version under test (default: the commit of this program).")) var commit: String?
    @Flag(help: .advanced("Print a line for each second of the load.")) var verbose = false

    private static let names = Benchmark.summaries.map(\.name) + StorageCase.all.map(\.name)

    private static func summary(_ one: (name: String, about: String)) -> String {
        "\(one.name): \(one.about)\(Benchmark.standard.contains(one.name) ? "" : " (only with --case)")"
    }

    func run() async throws {
        // The user learns of a wrong name at once, and not after ten minutes.
        let storage = cases.compactMap(storageCase)
        let scenarios = try (cases.isEmpty ? Benchmark.standard : cases).filter { storageCase($0) == nil }
            .flatMap { try scenario($0).withShards(shards) }
        if let count = shards.first(where: { !(1...Limits.maximumShards).contains($0) }) {
            throw Failure.usage("--shards \(count): give 1 to \(Limits.maximumShards)")
        }
        if storage.isEmpty, program != nil {
            throw Failure.usage("--program goes with --case billion or --case old-payments")
        }
        if storage.isEmpty, payments != nil, scenarios.allSatisfy({ $0.load.stored == nil }) {
            throw Failure.usage("--payments goes with --case growth, --case billion or --case old-payments")
        }
        let old = try compare.map { try RunFile(path: $0) }
        let version = commit ?? Suanpan.commit
        var benchmark = try Benchmark(in: dir, commit: version, log: Terminal.noteWithoutWaiting)
        let lock = try benchmark.lock(scenarios.map(\.name) + storage.map(\.name))
        defer { lock.release() }
        benchmark.isVerbose = verbose
        Build.warnIfDebug()
        Terminal.note("\(version), \(Host.machine)")
        Terminal.note("TLS 1.3, fdatasync before every acknowledgement; nodes and load share the cores")
        let (file, problem) = try await interruptible { [benchmark] in await Self.run(scenarios, storage, benchmark) }
        let tables = file.runs.isEmpty && file.storage != nil ? [] : [BenchText.report(file.runs)]
        output.render(file, text: (tables + (file.storage ?? []).map(\.text)).joined(separator: "\n"))
        if let old {
            (output.json ? Terminal.note : Terminal.out(_:))(RunComparison(old: old, new: file).text(all: true))
        }
        let code = problem ?? file.verdict.exitCode
        if code != ExitStatus.ok { throw ExitCode(code) }
    }

    /// Runs the cases. Also returns an exit code, if a case did not run to its end.
    private static func run(_ scenarios: [Scenario], _ storage: [StorageCase], _ benchmark: Benchmark) async -> (
        RunFile, Int32?
    ) {
        var file = RunFile(runs: [])
        var code = Int32?.none
        for scenario in scenarios {
            Terminal.noteWithoutWaiting("\(scenario.name): \(scenario.about)")
            do {
                let run = try await benchmark.run(scenario)
                Terminal.noteWithoutWaiting("  \(BenchText.line(run))")
                file.runs.append(run)
            } catch  where Task.isShuttingDownGracefully {
                Terminal.note("interrupted in \(scenario.name), which does not count; its cluster is gone")
                return (file, ExitStatus.interrupted)
            } catch {
                // The other cases can still give results.
                Terminal.note("  \(scenario.name) failed: \(error)")
                code = ExitStatus.failed
            }
        }
        for one in storage where !Task.isShuttingDownGracefully {
            Terminal.note("\(one.name): \(one.payments.grouped) payments on one node")
            do {
                file.storage = (file.storage ?? []) + [try await benchmark.run(one)]
            } catch {
                Terminal.note("  \(one.name) failed: \(error)")
                code = ExitStatus.failed
            }
        }
        return (file, Task.isShuttingDownGracefully ? ExitStatus.interrupted : code)
    }

    private func storageCase(_ name: String) -> StorageCase? {
        guard var storage = StorageCase.all.first(where: { $0.name == name }) else { return nil }
        storage.payments = payments ?? storage.payments
        storage.program = program
        return storage
    }

    private func scenario(_ name: String) throws -> Scenario {
        let builtIn = Benchmark.cases.first { $0.name == name }
        let read = { try ScenarioFile.read(at: name, defaults: Scenario(name: "")) }
        guard var scenario = try builtIn ?? (FileStore.exists(name) ? read() : nil) else {
            let names = Self.names.joined(separator: ", ")
            throw Failure.usage("--case '\(name)': choose one of \(names), or name a scenario file")
        }
        try layout.apply(to: &scenario)
        guard scenario.cluster != nil else {
            throw Failure.usage("--case '\(name)' has no cluster: add for example 'cluster: {nodes: 3, shards: 6}'")
        }
        try scenario.requireNoCommands()
        if let duration { scenario.resize(toSeconds: duration.seconds) }
        if let kills { scenario.resize(toKills: kills) }
        if let payments, scenario.load.stored != nil { scenario.load.stored = payments }
        if let seed { scenario.load.seed = seed }
        return scenario
    }
}
