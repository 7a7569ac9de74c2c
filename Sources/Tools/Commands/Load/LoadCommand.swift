import ArgumentParser
import ClearingModel
import CommandSupport
import Glibc
import LocalCluster
import Workload

struct LoadCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load", abstract: "Generate load, and measure throughput and latency.",
        discussion: """
            The load is an open loop: latency counts from the moment when a payment was due until its final outcome. \
            It includes the bank's time to authorise the payment.

            The load sends payments for all institutions whose certificates are in the workspace. Each has a \
            connection to each node. With --connections N, the load uses one certificate for all of them, like a \
            service bureau, and N connections.

            Exit codes: 0 done, 1 nothing was accepted, 3 inconclusive (the load generator was the bottleneck), \
            130 interrupted.

            Example:
              suanpan load --rate 1000 --duration 2s
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Payments per second (TPS), or steps as in 20000:30s,80000:30s (default 10000).") var rate: String?
    @Flag(help: "Measure the maximum throughput, in a closed loop.") var max = false
    @Option(help: "The batch size: the most payments in one request.") var batch = 1
    @Option(help: "Connections in all, as a service bureau (default: one for each institution and node).")
    var connections: Int?
    @Option(help: "With --max: the payments in flight; 1 shows the latency of a single one (default 32768).")
    var inFlight: Int?
    @Option(help: "The most requests in flight for each shard. Further payments queue, which counts as latency.")
    var perShard: Int?
    @Option(help: "The same for each connection.") var perConnection: Int?
    @Option(help: "A warm-up that is not measured, as in 5s.") var warmUp: String?
    @Option(
        help: "Who is credited: mix, inside (on the debtor's shard) or across (on another one), over all participants.",
        completion: .list(LoadCredits.allCases.map(\.rawValue)))
    var credits = "mix"
    @Option(help: "How long, as in 30s or 5m.") var duration = "30s"
    @Option(
        help: """
            transfers (no authorisation) or clearing (realistic: most payments need authorisation). Default: \
            clearing if the cluster has simulated banks.
            """,
        completion: .list(LoadMix.allCases.map(\.rawValue)))
    var mix: String?
    @Option(
        help: """
            Which payments the debtor's bank authorises: mix (those that --mix says), always or never. If the cluster \
            has no simulated banks, first start 'suanpan simulate bank'.
            """,
        completion: .list(LoadAuthorisations.allCases.map(\.rawValue)))
    var authorise = "mix"
    @OptionGroup var resuming: PayerOptions
    @OptionGroup var newPayers: LoadSigningOptions
    @Option(help: "The same seed gives the same payments.") var seed: UInt64 = 1
    @Option(help: "Write a journal to this file: a line of JSON for each payment.", completion: .file()) var journal:
        String?
    @Option(help: "Write a time series to this file: a line of CSV for each second.", completion: .file()) var series:
        String?
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let workspace = location.workspace
        guard let seconds = LoadPlan.seconds(duration) else {
            throw FlagError("--duration '\(duration)': give a time, as in 500ms, 30s, 5m or 1h")
        }
        guard !(max && rate != nil) else { throw FlagError("give --rate or --max, not both") }
        guard let plan = max ? .maximum(seconds: seconds) : LoadPlan(rate ?? "10000", seconds: seconds) else {
            throw FlagError("--rate '\(rate ?? "")': give payments per second, or steps as in 20000:30s,80000:30s")
        }
        let chosenMix = mix.flatMap { LoadMix(rawValue: $0) }
        if let mix, chosenMix == nil { throw FlagError("--mix '\(mix)': give transfers or clearing") }
        guard let authorisations = LoadAuthorisations(rawValue: authorise) else {
            throw FlagError("--authorise '\(authorise)': give mix, always or never")
        }
        guard let credits = LoadCredits(rawValue: credits) else {
            throw FlagError("--credits '\(credits)': give mix, inside or across")
        }
        let payers = try resuming.behaviour()
        let signing = try newPayers.checked()
        if signing != nil, mix != nil || authorise != "mix" || !resuming.resume.isEmpty {
            throw FlagError("--signing determines what the payers do: leave out --mix, --authorise and --resume")
        }
        try LoadSetup.requireWritable(journal, flag: "journal")
        try LoadSetup.requireWritable(series, flag: "series")
        let warmUpSeconds = try warmUpSeconds(of: plan)
        try checkNumbers()
        var configuration = try LoadSetup.configuration(workspace, plan: plan, asBureau: connections != nil)
        let nodes = configuration.topology.nodes.count
        if let connections, connections < nodes {
            throw FlagError("--connections \(connections): give \(nodes) or more, any of the \(nodes) nodes may lead")
        }
        configuration.signing = signing
        if signing == nil { configuration.mix = try chosenMix ?? LoadSetup.usualMix(workspace) }
        configuration.credits = credits
        configuration.authorisations = authorisations
        // New payers who went on after a failure would hide how many succeed at once.
        configuration.payers = signing == nil ? payers : nil
        configuration.seed = seed
        configuration.batch = batch
        configuration.connections = connections
        configuration.requestsPerShard = perShard
        configuration.requestsPerConnection = perConnection
        configuration.window = inFlight
        configuration.warmUpSeconds = warmUpSeconds
        configuration.journalPath = journal
        configuration.seriesPath = series
        configuration.live = { Terminal.note($0) }
        Interrupts.install()
        configuration.stops = { Interrupts.count }
        Terminal.note(LoadInterval.heading)
        let result = try LoadRunner.run(configuration)
        for error in result.errors.suffix(5) { Terminal.note("connection: \(error)") }
        Terminal.out(json ? result.json : result.table)
        if let undecided = result.undecided {
            let reason = result.refusal ?? "'suanpan cluster status\(workspace.flag)' shows what is wrong now"
            Terminal.note("\(undecided); \(reason)")
        }
        if result.interrupted { throw ExitCode(ExitStatus.interrupted) }
        if result.generatorLimited {
            Terminal.note(
                "inconclusive: the load generator was the bottleneck, so the cluster's capacity may be higher")
            throw ExitCode(ExitStatus.inconclusive)
        }
        if result.accepted == 0 { throw ExitCode(ExitStatus.failed) }
    }

    private func warmUpSeconds(of plan: LoadPlan) throws -> Double {
        guard let warmUp else { return 0 }
        guard let seconds = LoadPlan.seconds(warmUp), seconds < plan.totalSeconds else {
            throw FlagError("--warm-up '\(warmUp)': give a time shorter than the load, as in 5s")
        }
        return seconds
    }

    private func checkNumbers() throws {
        guard (1...Limits.maximumRecords).contains(batch) else {
            throw FlagError("--batch \(batch): give 1 to \(Limits.maximumRecords)")
        }
        if inFlight != nil, !max { throw FlagError("--in-flight goes with --max: at a rate, payments leave when due") }
        for (flag, value) in [("in-flight", inFlight), ("per-shard", perShard), ("per-connection", perConnection)] {
            guard let value, !(1...1_000_000).contains(value) else { continue }
            throw FlagError("--\(flag) \(value): give 1 to 1000000")
        }
    }
}

enum LoadSetup {
    static func configuration(
        _ workspace: Workspace, plan: LoadPlan, asBureau: Bool = false
    ) throws -> LoadConfiguration {
        let state = try workspace.state()
        try workspace.requireRunning()
        signal(SIGPIPE, SIG_IGN)
        let population = try population(workspace, state)
        let institutions = population.instructing.map(\.participant)
        var configuration = LoadConfiguration(
            topology: try workspace.topology(),
            identities: try asBureau ? Access.bureau(workspace) : Access.identities(institutions, workspace),
            population: population, plan: plan)
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        configuration.firstDay = try client.payableDay(of: ShardID(1))
        // The system may have given the number of a process that has ended to another one.
        let processes = (state.nodes.map(\.process) + [state.banks?.process]).compactMap { $0 }
        configuration.processes = processes.filter(\.isAlive).map(\.pid)
        return configuration
    }

    /// The mix that suits a cluster. Says which one it is, and why.
    static func usualMix(_ workspace: Workspace) throws -> LoadMix {
        let state = try workspace.state()
        // If the nodes are on other machines, nobody has started banks.
        guard let banks = state.banks, !state.running.isEmpty else {
            Terminal.note("mix: transfers, without authorisation, because this cluster has no simulated banks")
            return .transfers
        }
        Terminal.note("mix: clearing, because this cluster has simulated banks. They decline some payments")
        if !banks.isRunning {
            Terminal.note(
                "these banks are stopped. Unless you run 'suanpan simulate bank', start them: "
                    + "suanpan cluster restart banks\(workspace.flag)")
        }
        return .clearing
    }

    /// The generated participants, or the participants in the directory if they came from a file. In the second case
    /// all banks send equally many payments, and so do all institutions with a certificate.
    private static func population(_ workspace: Workspace, _ state: ClusterState) throws -> Population {
        if state.participants > 0 { return Population.generate(count: state.participants) }
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        var population = Population.generate(count: Population.minimumCount)
        let contents = try DirectoryContents(client)
        population.participants = contents.participants.filter { $0.status == .active }
        population.permissions = contents.permissions.filter { $0.status == .active }
        let certified = workspace.certificates.participants
        let institutions = population.participants.map(\.id).filter { id in
            certified.contains(id)
                && population.permissions.contains { $0.instructing == id && $0.debtors == .every(.bank) }
        }
        let banks = population.participants.filter { $0.kind == .bank }.map(\.id)
        guard !institutions.isEmpty, !banks.isEmpty else {
            throw LaunchError.failed(
                "no participants for a load: it needs active banks, and an institution with a certificate and a "
                    + "permission over 'every bank'")
        }
        population.instructing = institutions.map { .init(participant: $0, share: 1 / Double(institutions.count)) }
        population.banks = banks.map { .init(participant: $0, share: 1 / Double(banks.count)) }
        return population
    }

    /// Throws an error if a result cannot be written to `path`, so that this is found before the work. Changes nothing.
    static func requireWritable(_ path: String?, flag: String) throws(FlagError) {
        guard let path else { return }
        let folder = path.lastIndex(of: "/").map { String(path[...$0]) } ?? "."
        var code: Int32 = 0
        if access("\(path)/", F_OK) == 0 {
            code = EISDIR
        } else if access(access(path, F_OK) == 0 ? path : folder, W_OK) != 0 {
            code = errno
        }
        if code != 0 { throw FlagError("--\(flag) \(path) cannot be written: \(String(cString: strerror(code)))") }
    }

    static func write(_ text: String, to path: String) throws {
        guard let file = fopen(path, "w") else { throw LaunchError.file(path: path, action: "create", code: errno) }
        let written = fputs(text, file)
        guard written >= 0, fclose(file) == 0 else { throw LaunchError.file(path: path, action: "write", code: errno) }
    }
}
