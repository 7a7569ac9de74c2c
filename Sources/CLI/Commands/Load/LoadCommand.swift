import ArgumentParser
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanRunner
import SuanpanScenarios
import SuanpanSimulatedBanks
import SuanpanSupervisor
import SuanpanWorkload
import SuanpanWorkspace
import Synchronization

struct LoadCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "load", abstract: "Generate load, and measure throughput and latency.",
        discussion: """
            The load is an open loop: latency counts from the moment when a payment was due until its final outcome. \
            It includes the bank's time to authorise the payment.

            The load sends payments for all institutions whose certificates are in the workspace. Each has a \
            connection to each node. --help-hidden shows the options that tune connections, batches and payments.

            A test cluster on other machines runs no simulated banks. Unless you give --mix, the load plays them.

            Exit codes: 0 done, 1 nothing was accepted, 3 inconclusive (the load generator was the bottleneck, or \
            stood still), 130 interrupted.

            Example:
              suanpan load --rate 1000 --for 2s
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(
        help: """
            Payments per second (TPS), steps as in 20000:30s,0:5s,80000:30s, or max for the most in a closed loop. \
            0 is a pause, and the last rate lasts until the load ends. Default: 10000.
            """)
    var rate: String?
    @OptionGroup var traffic: TrafficOptions
    @Option(in: 1...Limits.maximumRecords, help: .advanced("The batch size: the most payments in one request."))
    var batch = 1
    @Option(help: .advanced("Connections in all, with one certificate for all institutions, like a service bureau."))
    var connections: Int?
    @Option(
        in: 1...1_000_000,
        help: .advanced("With --rate max: the payments in flight; 1 shows the latency of a single one (default 32768).")
    )
    var inFlight: Int?
    @Option(
        in: 1...1_000_000,
        help: .advanced("The most requests in flight for each shard. Further payments queue, which counts as latency."))
    var perShard: Int?
    @Option(in: 1...1_000_000, help: .advanced("The same for each connection.")) var perConnection: Int?
    @Option(help: "A warm-up at the first rate, as in 5s. It comes before the steps and --for, and is not measured.")
    var warmUp: DurationOption?
    @Option(
        help: "The share of all payments that the largest bank pays, as in 60%. No cap changes. Default: about 23%.",
        transform: { try share($0, in: 1...100) })
    var largestDebtor: Double?
    @Option(
        help: .advanced(
            "Who is credited: mix, inside (on the debtor's shard) or across (on another one), over all participants."))
    var credits = LoadCredits.mix
    @Option(
        name: .customLong("for"), in: DurationOption(argument: "1ms")!...DurationOption(argument: "2400h")!,
        help: "How long, as in 5m. Default: until the steps end. A last rate without a time lasts 30s.")
    var duration: DurationOption?
    @Option(
        help: """
            transfers (no authorisation) or clearing (realistic: most payments need authorisation). Default: \
            clearing if the cluster has simulated banks.
            """)
    var mix: LoadMix?
    @Option(
        help: .advanced(
            """
            Which payments the debtor's bank authorises: mix (those that --mix says), always or never. If the cluster \
            has no simulated banks, first start 'suanpan simulate bank'.
            """))
    var authorise = LoadAuthorisations.mix
    @OptionGroup var resuming: PayerOptions
    @Option(
        help: """
            The seed of the random payments. With --mix transfers, the same seed gives the same senders and amounts. \
            With clearing it does not, because refunds and resumed payments depend on when outcomes arrive.
            """)
    var seed: UInt64 = 1
    @Option(help: "Write a journal to this file: a line of JSON for each payment.", completion: .file()) var journal:
        String?
    @Option(help: "Write a time series to this file: a line of CSV for each second.", completion: .file()) var series:
        String?
    @Option(
        help: .advanced(
            "Plant patterns of fraud and laundering, and write their key for 'oversight score' to this CSV file."),
        completion: .file()) var plant: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let load = try await load()
        Build.warnIfDebug()
        let banks = try await startBanks(for: load)
        defer { banks?.task.cancel() }
        let supervisor: SupervisorClient = SupervisorClient(location.workspace)
        let earlier: Child? = try await replaceBanks(for: load, supervisor)
        let ended: Result<LoadResult, any Error> = await Result { try await run(load) }
        if let earlier { try? await supervisor.restoreBanks(earlier) }
        let result: LoadResult = try ended.get()
        if let error = banks?.state.error { Terminal.note("the simulated banks ended early: \(error)") }
        for error in result.errors.suffix(5) { Terminal.note("connection: \(error)") }
        output.render(result)
        if let unserved = result.unserved {
            // The client library sheds an overload, so the nodes and their status know nothing of it.
            let isOverload: Bool = Array(result.refused.keys) == [RefusalCode.overloaded.name]
            let advice: String =
                isOverload
                ? "the cluster did not carry this rate: try a lower --rate"
                : "'suanpan cluster status' shows what is wrong now"
            let reason: String = result.refusal ?? advice
            Terminal.note("\(unserved); \(reason)")
        }
        if case let count = result.failedAtBanks, count > 0 {
            Terminal.note("\(count.counted("payment")) failed at banks that were stopped or slow, and count as served")
        }
        if let lack = result.lackOfLiquidity { Terminal.note(lack) }
        if let standstill = result.standstill { Terminal.note("inconclusive: \(standstill)") }
        if result.interrupted { throw ExitCode(ExitStatus.interrupted) }
        if result.standstill != nil { throw ExitCode(ExitStatus.inconclusive) }
        if result.generatorLimited {
            Terminal.note(
                "inconclusive: the load generator was the bottleneck, so the cluster's capacity may be higher")
            throw ExitCode(ExitStatus.inconclusive)
        }
        if result.accepted == 0 { throw ExitCode(ExitStatus.failed) }
    }

    /// The first Ctrl-C ends the plan, and the second one the wait for outcomes. The journal is complete in both cases.
    private func run(_ load: LoadConfiguration) async throws -> LoadResult {
        let stops = Atomic(0)
        let stop: @Sendable () -> Void = { stops.add(1, ordering: .relaxed) }
        var load = load
        load.stops = { stops.load(ordering: .relaxed) }
        load.live = Terminal.noteWithoutWaiting
        let watch = Task { [excuses = load.excuses, workspace = location.workspace] in
            repeat {
                excuses.update(stoppedBanks: (try? workspace.supervision())?.faults.stoppedBanks ?? [])
            } while (try? await Task.sleep(for: .milliseconds(500))) != nil
        }
        defer { watch.cancel() }
        let result = try await interruptible(
            { [load] in
                Terminal.noteWithoutWaiting(LoadInterval.heading)
                return try await withGracefulShutdownHandler(
                    operation: { try await LoadRunner.run(load) }, onGracefulShutdown: stop)
            }, again: stop)
        if let plant, let key = result.key {
            try OutputFile.write(key.csv, to: plant)
            let rest = key.complete < key.attempts ? "; of the others, a payment was not accepted" : ""
            Terminal.note("planted: \(plant) has \(key.complete) of \(key.attempts) attempts\(rest)")
        }
        return result
    }

    private func load() async throws -> LoadConfiguration {
        var scenario: Scenario = Scenario(name: "")
        scenario.load.rate = rate == "max" ? nil : try curve(rate ?? "10000")
        try traffic.apply(to: &scenario, hasRate: rate != nil)
        var wanted: Scenario.Load = scenario.load
        wanted.warmUp = warmUp?.seconds ?? 0
        let plan = try plan(wanted)
        let payers = try resuming.behaviour()
        try OutputFile.requireWritable(journal, flag: "journal")
        try OutputFile.requireWritable(series, flag: "series")
        try OutputFile.requireWritable(plant, flag: "plant")
        var load = try await location.workspace.loadConfiguration(
            plan: plan, asBureau: connections != nil, banks: scenario.bankTable)
        if try load.banks == nil && location.workspace.state().participants == 0 {
            Terminal.noteWithoutWaiting("all banks pay equal shares: --banks gives each its own")
        }
        let nodes = load.topology.nodes.count
        if let connections, connections < nodes {
            throw Failure.usage(
                "--connections \(connections): give \(nodes) or more, any of the \(nodes) nodes may lead")
        }
        wanted.mix = try mix ?? usualMix(location.workspace)
        load.payers = payers
        load.plants = plant != nil
        load.journalPath = journal
        load.seriesPath = series
        (wanted.credits, wanted.authorise, wanted.largestDebtor) = (credits, authorise, largestDebtor)
        (wanted.seed, wanted.batch, wanted.connections) = (seed, batch, connections)
        (wanted.perShard, wanted.perConnection, wanted.inFlight) = (perShard, perConnection, inFlight)
        try wanted.configure(&load)
        if load.mix == .clearing { try location.workspace.addVisitors(to: &load) }
        return load
    }

    private func plan(_ load: Scenario.Load) throws(Failure) -> LoadPlan {
        if inFlight != nil, load.rate != nil {
            throw Failure.usage("--in-flight goes with --rate max: at a rate, payments leave when due")
        }
        let written = (load.rate?.lastBegin ?? 0) + (load.rate?.steps.last?.seconds ?? 30)
        let plan = load.plan(seconds: duration?.seconds ?? written)
        if let all = load.rate?.steps.count, plan.steps.count < all {
            Terminal.noteWithoutWaiting("--for ends the load in step \(plan.steps.count) of \(all)")
        }
        return plan
    }

    private func curve(_ rate: String) throws(Failure) -> RateCurve {
        func refusal(_ text: String) -> Failure { .usage("--rate '\(rate.shortened(to: 40))': \(text)") }
        let curve: RateCurve
        do { curve = try RateCurve(reading: rate) } catch { throw refusal("\(error); or write max") }
        if curve.hasPercentages {
            throw refusal("a load does not measure the capacity: give payments per second, or use 'suanpan chaos run'")
        }
        guard curve != 0 else { throw refusal("nothing would be sent: give a rate above 0") }
        return curve
    }

    /// Lets a local cluster's simulated banks follow the load's table and city. Returns those that ran before.
    private func replaceBanks(for load: LoadConfiguration, _ supervisor: SupervisorClient) async throws -> Child? {
        guard load.banks != nil || load.city != nil, load.mix == .clearing,
            try location.workspace.supervision()?[Child.banks().name]?.isRunning == true
        else { return nil }
        return try await supervisor.replaceBanks(location.workspace.bankOptions(table: load.banks, city: load.city))
    }

    /// Plays the banks of a cluster on other machines. Whoever chooses the mix may have other banks, which these would
    /// contradict.
    private func startBanks(for load: LoadConfiguration) async throws -> RunningBanks? {
        let workspace = location.workspace
        guard load.mix == .clearing, workspace.admin.processes == nil else { return nil }
        guard mix == nil else {
            Terminal.noteWithoutWaiting("with --mix, the load plays no banks: 'suanpan simulate bank' does")
            return nil
        }
        var behaviour: BankBehaviour = .usual
        behaviour.declinesOnlyLoad = true
        let banks = try BankConfiguration(
            load.population.participants.banks, behaviour, table: load.banks, city: load.city, in: workspace)
        return try await RunningBanks.begin(banks)
    }

    /// The mix that suits a cluster. Says which one it is, and why.
    private func usualMix(_ workspace: Workspace) throws -> LoadMix {
        let state = try workspace.state()
        // Only the generated banks of a cluster that allows faults are played. Other banks may be real.
        let isTest = state.allowFaults && state.participants > 0
        if workspace.admin.processes == nil, state.hasBanks, isTest, workspace.certificates.canIssue {
            Terminal.noteWithoutWaiting(
                "mix: clearing, with banks that this load simulates. They decline some payments")
            return .clearing
        }
        guard state.hasBanks, let now = try workspace.supervision(), workspace.admin.processes != nil else {
            Terminal.noteWithoutWaiting(
                "mix: transfers, without authorisation, because this cluster has no simulated banks")
            return .transfers
        }
        Terminal.noteWithoutWaiting(
            "mix: clearing, because this cluster has simulated banks. They decline some payments")
        if now["banks"]?.isRunning != true {
            Terminal.noteWithoutWaiting(
                "these banks are stopped. Unless you run 'suanpan simulate bank', start them: "
                    + "suanpan cluster restart banks")
        }
        return .clearing
    }
}

extension LoadResult: Output {}
extension LoadMix: ExpressibleByArgument {}
extension LoadCredits: ExpressibleByArgument {}
extension LoadAuthorisations: ExpressibleByArgument {}
