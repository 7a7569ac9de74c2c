import ArgumentParser
import SuanpanCapacity
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanExperiments
import SuanpanFaults
import SuanpanRunner
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

struct PlanCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan", abstract: "Measure a cluster's capacity, and say which machines to buy.",
        discussion: """
            This makes a cluster of three nodes, or that of --topology, and measures its service against the offered \
            load: whole, and with a city lost. It fits a model to that, checks the model against further runs, \
            measures a gateway, and removes everything again. That takes about five minutes, in which the machine \
            should do nothing else.

            The result stays in a file. --from answers other questions from it, without a new measurement, and \
            'suanpan chaos report' compares two. docs/operating/capacity-planning.md explains the advice.

            Exit codes: 0 there is a checked advice; 1 even a light load missed the service level objective (SLO), no \
            cluster is enough, or the one in --dir did not carry the peak; 2 the self-check failed, or a part of the \
            question was not measured; 130 interrupted.

            Example:
              suanpan plan --for 20s --peak 5000 --growth 40%
            """)
    @OptionGroup var requirements: PlanFlags
    @Option(
        name: .customLong("for"), in: DurationOption(seconds: 10)...DurationOption(argument: "24h")!,
        help: "About how long to measure. Longer trials are less noisy. Default: 5m.")
    var budget: DurationOption?
    @Option(help: "The payments: clearing (most need authorisation) or transfers (none does). Default: clearing.")
    var mix: LoadMix?
    @Option(
        help: """
            A simulated one-way latency between all cities, such as 20ms for Beijing and Shenzhen. Default: none, or \
            with --dir that of the cluster.
            """, transform: cityLatency)
    var latency: Double?
    @OptionGroup var layout: LayoutOptions
    @Option(
        help: "A table of banks. The trials have their shares and timeouts.", completion: .file(extensions: ["csv"]))
    var banks: String?
    @Option(help: "A day's times and rates, which give --peak and --average.", completion: .file(extensions: ["csv"]))
    var day: String?
    @Option(
        help: """
            The CPU limit of each node in cores, as in 0.2. The plan then also measures how six nodes scale, which \
            takes longer. This needs root. Default: no limit.
            """)
    var cpus: Double?
    @Option(
        help: """
            Say whether the cluster in this workspace carries the peak, and leave it running. It gets millions of test \
            payments, and loses a city for a while. Default: new clusters.
            """, completion: .directory)
    var dir: String?
    @Option(
        help: """
            The file for the result; new clusters are made next to it. Default: plan-DATE-TIME.json. A name that ends \
            in .html gets the report with its charts. Repeat the option to name both.
            """, completion: .file(extensions: ["json", "html"]))
    var out: [String] = []
    @Option(help: "Forecast from this earlier result, and measure nothing.", completion: .file(extensions: ["json"]))
    var from: String?
    @OptionGroup var output: OutputOptions

    private var report: String? { out.first { $0.isHTMLName } }
    private var resultFile: String? { out.first { !$0.isHTMLName } }

    func run() async throws {
        guard out.allSatisfy([report, resultFile].contains) else {
            throw Failure.usage(
                "--out names too many files: give at most one result, and one report that ends in .html")
        }
        try OutputFile.requireWritable(report, flag: "out")
        guard from == nil || budget == nil && dir == nil && resultFile == nil && mix == nil else {
            throw Failure.usage("--from measures nothing: leave out --for, --mix and --dir, and let --out end in .html")
        }
        let earlier = try from.map { try Self.plan(at: $0) }
        for (flag, given, measured) in [("--latency", latency, earlier?.latency), ("--cpus", cpus, earlier?.cpus)] {
            guard let given else { continue }
            if dir != nil { throw Failure.usage("--dir measures that cluster as it is: leave out \(flag)") }
            if let from, given != measured {
                throw Failure.usage("\(from) was not measured with that \(flag): leave out --from to measure it")
            }
        }
        guard from == nil || banks == nil, from == nil && dir == nil || !layout.isGiven else {
            throw Failure.usage("--topology and --leaders need a new cluster, and --banks a new measurement")
        }
        var flags: PlanFlags = requirements
        if let day {
            guard flags.peak == nil, flags.average == nil else {
                throw Failure.usage("--day gives the peak and the average: leave out --peak and --average")
            }
            let curve: DayCurve = try DayCurve(InputFile(day, limit: .table))
            (flags.peak, flags.average) = (max(Int(curve.peak.rounded()), 1), max(Int(curve.mean.rounded()), 1))
            Terminal.note("\(day): \(curve.text)")
        }
        let requirements = try flags.read(earlier?.requirements, date: Clocks.wall().milliseconds)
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
        if let report { try OutputFile.write(PlanPage.html(plan, requirements), to: report, isPublic: true) }
        output.render(result, text: forecast.text)
        return forecast.verdict
    }

    private func measure(_ asked: PlanRequirements) async throws -> Verdict {
        let existing = dir.map { Workspace(path: $0) }
        Terminal.workspace = existing?.explicitPath
        let empty = try record(asked, existing)
        let requirements: PlanRequirements = empty.requirements
        let file = resultFile ?? "plan-\(Clocks.wall().stamp).json"
        try OutputFile.requireWritable(file, flag: "out")
        let disk = existing?.root ?? file.lastIndex(of: "/").map { String(file[...$0]) } ?? "."
        if existing == nil || existing?.admin.processes != nil {
            try FileSystem.of(disk)?.check(disk, flag: existing == nil ? "--out" : "--dir")
        }
        if let cpus { try CPULimits.check(cpus: cpus) }
        Build.warnIfDebug()
        let (plan, failure) = try await interruptible {
            try await PlanStage.measure(
                empty, running: existing, scratch: Workspace(path: "\(file).cluster"), budget: budget?.seconds ?? 300,
                log: Terminal.noteWithoutWaiting)
        }
        if let failure, plan.trials.isEmpty { throw failure }
        try OutputFile.write(JSON.text(RunFile(plan: plan)), to: file, isPublic: true)
        if plan.isComplete {
            Terminal.note("for other questions: suanpan plan --from \(file.shellWord)")
            Terminal.note("")
        }
        let verdict = try forecast(plan, requirements)
        if let failure { throw failure }
        return verdict
    }

    /// The `PlanRecord` of a run that has measured nothing yet.
    private func record(_ requirements: PlanRequirements, _ existing: Workspace?) throws -> PlanRecord {
        let cluster = try existing.map { ClusterShape(try $0.topology()) } ?? ClusterShape()
        let command = (["suanpan"] + CommandLine.arguments.dropFirst()).map(\.shellWord).joined(separator: " ")
        var record = PlanRecord(command: command, cluster: cluster, requirements: requirements)
        record.dirOption = existing?.dirOption
        record.largestDebtor = existing == nil ? nil : requirements.largestDebtor
        (record.latency, record.cpus) = (latency, cpus)
        if layout.isGiven {
            var usual = Scenario.Cluster()
            (usual.nodes, usual.cities, usual.shards) = (cluster.nodes, "\(cluster.cities)x1", cluster.shards)
            record.layout = try layout.cluster(from: usual)
            record.layout?.latency = latency.map { UInt32($0) }
            let topology: ClusterTopology? = try record.layout?.plan().complete(
                cluster: ClusterID(high: 0, low: 1), base: PortBlock.firstBase)
            record.cluster = topology.map(ClusterShape.init) ?? cluster
            record.latency = topology?.distances.map { Double($0.milliseconds) }.max()
        }
        record.banks = try banks.map { try BankTable(InputFile($0, limit: .table)) }
        if let largest = record.banks?.shares[0].share, existing == nil, requirements.largestDebtor == nil {
            record.requirements.largestDebtor = (largest * (1 - Population.payoutShare)).rounded(places: 3)
        }
        record.mix = mix ?? record.mix
        record.conditions["commit"] = Suanpan.commit
        return record
    }
}

/// Reads a time such as `20ms`, as whole milliseconds.
func cityLatency(_ text: String) throws -> Double {
    let range = Limits.cityDistance
    guard let milliseconds = Double(seconds: text).flatMap({ UInt32(exactly: ($0 * 1_000).rounded(places: 6)) }),
        range.contains(milliseconds)
    else { throw ValidationError("give \(range.lowerBound)ms to \(range.upperBound)ms, in whole milliseconds") }
    return Double(milliseconds)
}

extension String {
    fileprivate var isHTMLName: Bool { lowercased().hasSuffix(".html") }
}
