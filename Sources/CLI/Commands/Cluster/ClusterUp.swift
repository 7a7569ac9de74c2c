import ArgumentParser
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace
import Synchronization

struct ClusterUp: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Start the cluster, and create and bootstrap it first if there is none.",
        discussion: """
            The command waits until the cluster can clear payments. If it cannot, --detach ends with an error, and \
            leaves the nodes running.

            You can repeat the command. It starts a stopped cluster with its data. If the cluster runs, it \
            starts what has crashed, restarts nodes that lag behind this machine's clock, prints the status, and \
            returns. Only --allow-faults, --card-link and --ports change an existing cluster: the other flags must \
            fit it.

            The command trusts this machine's clock, and a business day that has closed never opens again. If the \
            clock is wrong, set it first. A cluster that was down for over 30 days needs --day. If the nodes' data is \
            older than this workspace, the central bank or the backup remembers, nothing is decided.

            The command that starts the cluster supervises its nodes, gateway and simulated banks. They end with it.

            With --upgrade, a cluster of an older release stops, starts with this program, and takes its cluster \
            version. That is final. See docs/operating/upgrades.md for an upgrade without a stop.

            With --cpus, each node has a fixed CPU limit, so the others gain no CPU when a node dies. This needs root.

            With --gateway-host, other containers reach the gateway until the cluster stops. It listens on that IP \
            address too, or on all if you give a name. See docs/test-from-a-container.md.

            Examples:
              suanpan cluster up --detach --console
              suanpan cluster up --nodes 1 --dir small
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var cluster: NewClusterOptions
    @Option(help: "The CPU limit of each node in cores, as in 0.4 (default: no limit).") var cpus: Double?
    @Option(help: "The name or IP address by which other containers call the gateway (default: only loopback).")
    var gatewayHost: String?
    @Option(help: "Today in the calendar's zone, as YYYYMMDD, after a stop of over 30 days.") var day: BusinessDay?
    @Flag(help: "Leave the cluster running in the background, and return.") var detach = false
    @Flag(help: "Run everything with this program, and activate its cluster version.") var upgrade = false
    @Flag(help: "Only check and print the topology.") var dryRun = false
    @OptionGroup var output: OutputOptions
    @OptionGroup var page: ConsoleOptions

    private var workspace: Workspace { location.workspace }

    /// The user has interrupted the start.
    private struct Abandoned: Error {}

    func run() async throws {
        try page.check()
        if let cpus { try CPULimits.check(cpus: cpus) }
        if dryRun {
            guard workspace.hasCluster else { return try cluster.request().topology().preview(to: output) }
            try cluster.requireMatch(with: workspace)
            return try workspace.topology().preview(to: output)
        }
        try await interruptible {
            if detach, !Daemon.isThisProcess {
                try cluster.topology.map(TopologyOption.handOver)
                try await Daemon.start()
            }
            if detach { Daemon.followCommand() }
            try await cancelWhenGracefulShutdown { try await supervise() }
        }
    }

    private func supervise() async throws {
        let hadWorkspace = FileStore.names(workspace.root) != nil
        let new = workspace.hasCluster ? nil : try cluster.request(allowingFaults: true)
        if new == nil { try cluster.requireMatch(with: workspace) }
        let host = try gatewayHost.map { try GatewayHost($0) }
        if host != nil, try new == nil ? workspace.state().gateways.isEmpty : cluster.gateways == 0 {
            throw Failure.noGateways
        }
        try requireTypedDay(in: new?.topology() ?? workspace.topology())
        let replaced = upgrade && new == nil ? try await stopOtherPrograms() : nil
        let isStarted = Atomic(false)
        do {
            try await Supervisor.run(
                workspace, creating: new, cpus: cpus ?? replaced?.cpus, gatewayHost: host ?? replaced?.gatewayHost,
                progress: { Terminal.note($0) }
            ) { supervisor in
                let exitCode = try await start(supervisor, isNew: new != nil)
                guard !Task.isCancelled else { throw Abandoned() }
                isStarted.store(true, ordering: .relaxed)
                if !detach { Terminal.note("running in the foreground; Ctrl-C stops the cluster") }
                if !output.json, exitCode == ExitStatus.ok { Terminal.out(try await nextCommands()) }
                if detach {
                    Daemon.detach(exitCode: Terminal.exitCode(exitCode), log: workspace.logFile(of: "supervisor"))
                }
                try await supervisor.runUntilInterrupted()
            }
        } catch is Abandoned {
            // Nobody has used a new cluster yet. Without it, the user can repeat the same command.
            if new != nil { try await workspace.purge(keepsDirectory: hadWorkspace) }
            Terminal.note(new != nil ? "nothing is left of the new cluster" : "the nodes are stopped again")
            throw CancellationError()
        } catch let failure as Failure where failure.code == .takenOver && isStarted.load(ordering: .relaxed) {
            Terminal.note("another command has stopped the cluster")
        } catch let failure as Failure where failure.code == .alreadyRunning {
            guard let running = try workspace.supervision() else { throw failure }
            try await join(running, host: host)
        }
    }

    /// Stops the cluster unless this program runs all of it. Returns the supervision that has ended.
    private func stopOtherPrograms() async throws -> Supervision? {
        try workspace.requireNodesHere()
        var running = try workspace.supervision()
        if try running?.isOutdated == false && !workspace.hasInstalledPrograms() { running = nil }
        if running != nil {
            Terminal.note("stopping the cluster, to start it with this program")
            try await SupervisorClient.noting(workspace).down()
        }
        try workspace.uninstallPrograms()
        return running
    }

    private func activateVersion() async throws {
        let editor = try MapEditor(workspace.admin, progress: Terminal.note)
        let plan = try await editor.plan(.upgrade)
        try await editor.carryOut(plan)
        _ = try await editor.watch(plan) { _ in }
        Terminal.note(GrowthReport(plan).result(of: plan, in: workspace, supervised: []))
    }

    /// No node may start before this check, because the supervisor confirms the date of the clock by itself.
    private func requireTypedDay(in topology: @autoclosure () throws -> ClusterTopology) throws {
        guard let day, case let today = try topology().calendar.day(at: Clocks.wall()), today != day else { return }
        throw Failure(
            .refused,
            "this machine's clock shows \(today.compactText), not \(day.compactText): set the clock, or correct --day")
    }

    /// Waits until the cluster of another supervisor is ready, and prints its status.
    private func join(_ running: Supervision, host: GatewayHost?) async throws {
        try workspace.requireNodesHere()
        try cluster.requireMatch(with: workspace)
        let state = try workspace.state()
        let changes = [
            ("--ports", cluster.ports.map { base in !state.nodes.contains { Int($0.port) == Int(base) + 1 } }),
            ("--allow-faults", cluster.allowFaults.map { $0 != state.allowFaults }),
            ("--cpus", cpus.map { $0 != running.cpus }),
            ("--gateway-host", host.map { $0 != running.gatewayHost }),
        ]
        if let (flag, _) = changes.first(where: { $0.1 == true }) {
            throw Failure(.alreadyRunning, "\(flag) cannot change a running cluster: 'suanpan cluster down' stops it")
        }
        Terminal.note("the cluster runs already (process \(running.pid))")
        // The other command may still be bootstrapping the cluster, and only one may do that.
        let isBootstrapped = try await waitUntil(for: .startTimeout) {
            let state = try workspace.state()
            guard state.bootstrap == .done else { return false }
            if state.isImported || state.participants == 0 { return true }
            // The other command has given up before its import, if it could not confirm the date.
            return try await !workspace.survey().awaitingDate.isEmpty
        }
        guard isBootstrapped else {
            throw Failure.timeout(waitingFor: "the first start", .startTimeout, state: "see 'suanpan cluster status'")
        }
        let exitCode = try await bringUp(.noting(workspace))
        throw ExitCode(exitCode)
    }

    /// Starts what does not run, prints the status, and returns the exit code.
    private func bringUp(_ supervisor: SupervisorClient) async throws -> Int32 {
        if cluster.cardLink { try workspace.addCardLink() }
        try await supervisor.up(day: day)
        if let host = try workspace.supervision()?.gatewayHost, let first = try workspace.state().gateways.first {
            Terminal.note("for other containers, the gateway is \(host.url(port: first.port)), on \(host.address)")
        }
        // The last node may need a moment longer than the leaders.
        try? await supervisor.awaitHealth(timeout: .seconds(3))
        if upgrade {
            try await activateVersion()
            try? await supervisor.awaitHealth(timeout: .seconds(3))
        }
        let status = try await supervisor.status()
        if output.json { await page.start(supervisor, report: Terminal.note) }
        let document = StatusDocument(status: status, workspace: workspace)
        Terminal.out(output.json ? JSON.text(document) : status.table(in: workspace))
        if !output.json {
            if status.health.level == .healthy { Terminal.out("\n\(try workspace.topology().survival)\n\n") }
            await page.start(supervisor, report: Terminal.out)
        }
        if status.health.level == .down { return ExitStatus.down }
        // Without the banks, most payments would time out.
        return status.banks?.isReady == false ? ExitStatus.degraded : ExitStatus.ok
    }

    /// Starts the cluster, and prints its status. Returns an exit code if the cluster is to keep running.
    private func start(_ supervisor: SupervisorClient, isNew: Bool) async throws -> Int32 {
        do {
            if !isNew, let base = cluster.ports { try workspace.changePorts(base: base) }
            if !isNew, cluster.allowFaults == true { try workspace.allowFaults() }
            return try await bringUp(supervisor)
        } catch {
            if Task.isCancelled { throw Abandoned() }
            guard !isNew, let running = try workspace.supervision()?.runningNodes, !running.isEmpty else { throw error }
            // An existing cluster may only need more time, or `admin recover` after it has lost disks.
            Terminal.note("running: \(running.named). 'suanpan cluster status' shows the cluster")
            await page.start(supervisor, report: output.json ? Terminal.note : Terminal.out)
            return Program.report(error)
        }
    }

    /// Ends with the command that submits a payment. Each line works as printed, also if the program is not in PATH.
    private func nextCommands() async throws -> String {
        let dir = workspace.explicitPath == nil ? "" : workspace.dirOption
        func line(_ command: String) -> String { "  \(CommandLine.arguments[0].shellWord) \(command)\(dir)" }
        var useful = (page.console ? [] : ["console"]) + ["cluster status", "fault kill leader:1 --for 5s"]
        if try workspace.state().foreign != nil {
            useful.append("exchange pay --merchant \(ForeignParticipants.merchant) --amount 88.00")
        }
        let place = detach ? "" : ", in another terminal"
        let curl = try await SamplePayment(in: workspace).map { ["Send a payment over HTTPS\(place):", $0.curl] } ?? []
        let last =
            try workspace.state().participants == 0
            ? ["List the participants\(place) ('participants import' adds some):", line("participants list")]
            : ["Send a payment\(place):", line("pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY")]
        return (["Useful commands:"] + (useful + ["cluster down"]).map(line) + curl + last).joined(separator: "\n")
    }
}

extension SupervisorClient {
    /// A client that writes the supervisor's progress to standard error.
    static func noting(_ workspace: Workspace) -> SupervisorClient { SupervisorClient(workspace) { Terminal.note($0) } }

    /// For the command that is the supervisor. Waits until its task is cancelled, and then stops the cluster. Throws an
    /// error at once if all nodes have ended by themselves, or if somebody has removed the workspace.
    func runUntilInterrupted() async throws -> Never {
        let began = ContinuousClock.now
        let pid = try workspace.supervision()?.pid
        while (try? await Task.sleep(for: .milliseconds(250))) != nil {
            // A new workspace may have taken the path of a removed one.
            guard let now = try workspace.supervision(), now.pid == pid else {
                throw Failure.noCluster(workspace: workspace.root)
            }
            // A fault that has killed all nodes starts them again when it ends.
            if now.isIdle, now.faults.allSatisfy(\.nodes.isEmpty) {
                throw Failure(.processFailed, "no node runs any more: 'suanpan cluster logs' shows why")
            }
        }
        guard try workspace.supervision()?.isStopping == false else { throw CancellationError() }
        Terminal.note("stopping; Ctrl-C again kills")
        let killed = try await stopAll()
        let ending = killed.isEmpty ? "every node stopped gracefully" : "killed: \(killed.named)"
        Terminal.note("ran \((ContinuousClock.now - began).components.seconds) s; \(ending)")
        throw ExitCode(ExitStatus.interrupted)
    }
}
