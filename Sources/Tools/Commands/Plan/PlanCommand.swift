import ArgumentParser
import ClearingModel
import CommandSupport
import Experiments
import Faults
import LocalCluster
import SuanpanClient
import Text
import Workload

struct PlanCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Measure a cluster's capacity, and forecast how many machines you need.",
        discussion: """
            This makes clusters of its own, searches for the highest throughput within the service level objective \
            (SLO), powers off a node and a city, and removes everything again. By default it takes half an hour, and \
            the machine should do nothing else. Ctrl-C prints what is known so far.

            The result stays in a file. --from evaluates it for other requirements, without a new measurement. \
            docs/operating/capacity-planning.md explains the options and the forecast.

            Exit codes: 0 enough for --peak, 1 not enough, 2 the results are too noisy or the run ended early, \
            3 inconclusive (the capacity is a lower bound), 130 interrupted.

            Example:
              suanpan plan --budget 20s --slo p99=200ms --peak 5000 --growth 40%
            """)
    @OptionGroup var requirements: PlanFlags
    @Option(help: "How long to measure. Under 10m, only the whole cluster is measured. Default: 30m.")
    var budget: String?
    @Option(
        help: "Measure the cluster in this workspace, and leave it running. Default: new clusters of six nodes.",
        completion: .directory)
    var dir: String?
    @Option(
        help: "The file for the result; new clusters are made next to it. Default: plan-DATE-TIME.json",
        completion: .file(extensions: ["json"]))
    var out: String?
    @Option(help: "Forecast from this earlier result, and measure nothing.", completion: .file(extensions: ["json"]))
    var from: String?
    @Option(
        parsing: .upToNextOption, help: "Compare two earlier results: first the old one, then the new one.",
        completion: .file(extensions: ["json"]))
    var compare: [String] = []
    @Option(help: "Also write the report, a page of HTML, to this file.", completion: .file(extensions: ["html"]))
    var report: String?
    @Flag(help: "Print the result as JSON, as in the file.") var json = false

    func run() throws {
        try LoadSetup.requireWritable(report, flag: "report")
        let isMeasuring = compare.isEmpty && from == nil
        guard isMeasuring || budget == nil && dir == nil && out == nil else {
            throw FlagError("--from and --compare measure nothing: leave out --budget, --dir and --out")
        }
        if !compare.isEmpty { return try compareRuns() }
        let code: Int32
        if let from {
            let run = try PlanFile(path: from).read()
            code = try forecast(run, try requirements.read(run.requirements, date: Clocks.wall().milliseconds))
        } else {
            code = try measure()
        }
        if code != ExitStatus.ok { throw ExitCode(code) }
    }

    private func compareRuns() throws {
        guard compare.count == 2, from == nil, !json else {
            throw FlagError("--compare takes two files, first the old one, and goes without --from and --json")
        }
        let runs = try compare.map { try PlanFile(path: $0).read() }
        if let report { try LoadSetup.write(PlanPage.html(old: runs[0], new: runs[1]), to: report) }
        Terminal.out(PlanComparison(old: runs[0], new: runs[1]).text)
    }

    /// Returns the exit code.
    private func forecast(_ run: PlanRecord, _ requirements: PlanRequirements) throws -> Int32 {
        let forecast = Forecast(run, requirements)
        if let report { try LoadSetup.write(PlanPage.html(run, requirements), to: report) }
        Terminal.out(try json ? ResultFile.json(run) : forecast.text)
        return forecast.exitCode
    }

    private func measure() throws -> Int32 {
        let text = budget ?? "30m"
        guard let seconds = LoadPlan.seconds(text), (10...86_400).contains(seconds) else {
            throw FlagError("--budget '\(text)': give 10s to 24h, as in 30m")
        }
        let requirements = try self.requirements.read(date: Clocks.wall().milliseconds)
        let existing = dir.map { Workspace(path: $0) }
        var record = try record(requirements, existing)
        // Before the first trial, only one thing can be certain: no such cluster survives what it should.
        if Forecast(record, requirements).exitCode == ExitStatus.failed { return try forecast(record, requirements) }

        let file = try PlanFile(new: out)
        let disk = existing?.root ?? file.folder
        try FileSystem.of(disk)?.check(disk, flag: existing == nil ? "--out" : "--dir")
        Interrupts.install()
        let stage = try PlanStage(existing, own: file.cluster)
        defer { stage.end() }
        record.load = PlanStage.loadName
        let run = PlanRun(record, stage, seconds: seconds)
        var failure: (any Error)?
        do { try run.measure() } catch { failure = error }
        // Nobody should wait for the forecast while the nodes still run.
        stage.end()
        if let failure, run.record.trials.isEmpty { throw failure }
        try file.write(run.record)
        let code = try forecast(run.record, requirements)
        Terminal.note("to change the requirements without measuring: suanpan plan --from \(file.path.shellWord)")
        if Interrupts.count > 0 { return ExitStatus.interrupted }
        if let failure { throw failure }
        return code
    }

    /// The record of a run that has measured nothing yet.
    private func record(_ requirements: PlanRequirements, _ existing: Workspace?) throws -> PlanRecord {
        let machine = PlanRecord.Machine(
            name: Host.processorName, cores: Host.processors, memoryBytes: UInt64(Host.memoryBytes), coresPerNode: nil)
        let words = ["suanpan"] + CommandLine.arguments.dropFirst()
        return PlanRecord(
            command: words.map(\.shellWord).joined(separator: " "), commit: BenchCommand.commit,
            started: requirements.date, load: "", machine: machine,
            cluster: try existing.map { PlanRecord.Cluster(try $0.topology()) } ?? PlanRecord.Cluster(PlanStage.shape),
            requirements: requirements)
    }
}

extension PlanRecord.Cluster {
    fileprivate init(_ topology: ClusterTopology) {
        self.init(
            nodes: topology.nodes.count, cities: Set(topology.nodes.map(\.city)).count, shards: topology.shardCount,
            replicas: topology.placements[0].nodes.count)
    }

    fileprivate init(_ shape: Scenario.Cluster) {
        let cities = Set(shape.places.map { $0.city })
        self.init(nodes: shape.nodes, cities: cities.count, shards: shape.shards, replicas: shape.replicas)
    }
}
