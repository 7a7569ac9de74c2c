import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanExperiments
import SuanpanFaults
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

struct PlanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Measure a cluster's capacity, and say which machines to buy.",
        discussion: """
            This makes clusters of its own, searches for the highest throughput within the service level objective \
            (SLO) while banks authorise, powers off a node and a city, and removes everything again. By default it \
            takes half an hour, and the machine should do nothing else. Ctrl-C forecasts from what is known so far.

            The advice ends with the commands that carry it out: 'cluster add-node' for the cluster in --dir, or else \
            'cluster create'.

            The result stays in a file. --from evaluates it for other requirements, without a new measurement, \
            and 'suanpan chaos report' compares two. docs/operating/capacity-planning.md explains the forecast.

            There is a forecast with each of these exit codes: 0 it rests on an exact rate, 1 no size of --machine \
            fits or the cluster misses the SLO, 2 it rests on a range or an assumption, 3 on a lower bound, \
            130 interrupted.

            Example:
              suanpan plan --budget 20s --slo p99=200ms --peak 5000 --growth 40%
            """)
    @OptionGroup var requirements: PlanFlags
    @Option(
        in: DurationOption(seconds: 10)...DurationOption(argument: "24h")!,
        help: "How long to measure. Under 10m, only the whole cluster is measured. Default: 30m.")
    var budget: DurationOption?
    @Option(help: "The payments: clearing (most need authorisation) or transfers (none does). Default: clearing.")
    var mix: LoadMix?
    @Option(
        help: """
            Measure the cluster in this workspace, and leave it running. Meanwhile, its simulated banks respond at \
            once. Default: new clusters of six nodes.
            """, completion: .directory)
    var dir: String?
    @Option(
        help: "The file for the result; new clusters are made next to it. Default: plan-DATE-TIME.json",
        completion: .file(extensions: ["json"]))
    var out: String?
    @Option(help: "Forecast from this earlier result, and measure nothing.", completion: .file(extensions: ["json"]))
    var from: String?
    @Option(help: "Also write the report, a page of HTML, to this file.", completion: .file(extensions: ["html"]))
    var report: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try OutputFile.requireWritable(report, flag: "report")
        guard from == nil || budget == nil && dir == nil && out == nil && mix == nil else {
            throw Failure.usage("--from measures nothing: leave out --budget, --mix, --dir and --out")
        }
        let earlier = try from.map { try Self.plan(at: $0) }
        let requirements = try requirements.read(earlier?.requirements, date: Clocks.wall().milliseconds)
        let verdict = if let earlier { try forecast(earlier, requirements) } else { try await measure(requirements) }
        try verdict.exit()
    }

    private static func plan(at path: String) throws(Failure) -> PlanRecord {
        if let plan = try RunFile(path: path).plan { return plan }
        throw .configuration("\(path) has no plan: name a file that 'suanpan plan' has made")
    }

    private func forecast(_ plan: PlanRecord, _ requirements: PlanRequirements) throws -> Verdict {
        let forecast = Forecast(plan, requirements)
        var result = RunFile(plan: plan)
        result.forecast = forecast.summary
        if let report { try OutputFile.write(PlanPage.html(plan, requirements), to: report) }
        output.render(result, text: forecast.text)
        return forecast.verdict
    }

    private func measure(_ requirements: PlanRequirements) async throws -> Verdict {
        let existing = dir.map { Workspace(path: $0) }
        Terminal.workspace = existing?.explicitPath
        let empty = try await record(requirements, existing)
        let file = out ?? "plan-\(Clocks.wall().stamp).json"
        try OutputFile.requireWritable(file, flag: "out")
        let disk = existing?.root ?? file.lastIndex(of: "/").map { String(file[...$0]) } ?? "."
        if existing == nil || existing?.admin.processes != nil {
            try FileSystem.of(disk)?.check(disk, flag: existing == nil ? "--out" : "--dir")
        }
        let (plan, failure) = try await interruptible {
            try await PlanRun.measure(
                empty, in: existing ?? Workspace(path: "\(file).cluster"), isOwn: existing == nil,
                seconds: budget?.seconds ?? 1_800, log: Terminal.note)
        }
        if let failure, plan.references.isEmpty { throw failure }
        try OutputFile.write(JSON.text(RunFile(plan: plan)), to: file)
        let verdict = try forecast(plan, requirements)
        Terminal.note("to change the requirements without measuring: suanpan plan --from \(file.shellWord)")
        if let failure { throw failure }
        return verdict
    }

    /// The `PlanRecord` of a run that has measured nothing yet.
    private func record(_ requirements: PlanRequirements, _ existing: Workspace?) async throws -> PlanRecord {
        let cluster = try existing.map { PlanRecord.Cluster(try $0.topology()) } ?? PlanRecord.Cluster(PlanRun.shape)
        let command = (["suanpan"] + CommandLine.arguments.dropFirst()).map(\.shellWord).joined(separator: " ")
        var record = PlanRecord(command: command, cluster: cluster, requirements: requirements)
        record.running = try existing.map { .init(flag: $0.dirOption, cities: try $0.topology().nodes.map(\.city)) }
        record.mix = mix ?? record.mix
        record.conditions["commit"] = await BenchCommand.commit()
        return record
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
