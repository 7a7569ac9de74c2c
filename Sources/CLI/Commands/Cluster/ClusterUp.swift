import ArgumentParser
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace
import Synchronization

struct ClusterUp: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Start the cluster, and create and found it first if there is none.",
        discussion: """
            The command waits until the cluster can clear payments. If it cannot, --detach ends with an error, and \
            leaves the nodes running. An existing cluster starts as it is: of the flags \
            for a new cluster, it takes only --allow-faults and --ports.

            It then supervises the nodes, the gateway, and a process that simulates the banks. They all end together with it.

            With --cpus, each node has a fixed CPU limit, so the others gain no CPU when a node dies. This needs root.

            Examples:
              suanpan cluster up --detach --console
              suanpan cluster up --nodes 3 --shards 4 --dir small
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var cluster: NewClusterOptions
    @Option(help: "The CPU limit of each node in cores, as in 0.4 (default: no limit).") var cpus: Double?
    @Flag(help: "Leave the cluster running in the background, and return.") var detach = false
    @Flag(help: "Print the status as JSON once the cluster is ready.") var json = false
    @OptionGroup var page: ConsoleOptions

    private var workspace: Workspace { location.workspace }

    /// The user has interrupted the start.
    private struct Abandoned: Error {}

    func run() async throws {
        try page.check()
        if let cpus { try CPULimits.check(cpus: cpus) }
        try await interruptible {
            if detach, !Daemon.isThisProcess { try await Daemon.start() }
            if detach { Daemon.followCommand() }
            try await cancelWhenGracefulShutdown { try await supervise() }
        }
    }

    private func supervise() async throws {
        let hadWorkspace = FileStore.names(workspace.root) != nil
        let new = workspace.hasCluster ? nil : try cluster.request()
        guard new != nil || !cluster.isForNewOnly || workspace.isRunning else {
            throw Failure.configuration(
                "there is a cluster in \(workspace.root) already: start it without these flags, or remove it with "
                    + "'suanpan cluster purge' first")
        }
        let isStarted = Atomic(false)
        do {
            try await Supervisor.run(workspace, creating: new, cpus: cpus, progress: { Terminal.note($0) }) {
                supervisor in
                let exitCode = try await start(supervisor, isNew: new != nil)
                await page.start(supervisor, report: json ? Terminal.note : Terminal.out)
                guard !Task.isCancelled else { throw Abandoned() }
                isStarted.store(true, ordering: .relaxed)
                if !detach { Terminal.note("running in the foreground; Ctrl-C stops the cluster") }
                if !json, exitCode == ExitStatus.ok { Terminal.out(try nextCommands()) }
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
        }
    }

    /// Starts the cluster, and prints its status. Returns an exit code if the cluster is to keep running.
    private func start(_ supervisor: SupervisorClient, isNew: Bool) async throws -> Int32 {
        do {
            if !isNew, let base = cluster.ports { try workspace.changePorts(base: base) }
            if !isNew, cluster.allowFaults { try workspace.allowFaults() }
            try await supervisor.up()
            // The last node may need a moment longer than the leaders.
            try? await supervisor.awaitHealth(timeout: .seconds(3))
            let status = try await supervisor.status()
            Terminal.out(json ? JSON.text(status.withHealth) : status.table(in: workspace))
            if status.health.level == .down { return ExitStatus.down }
            // Without the banks, most payments would time out.
            return status.banks?.isReady == false ? ExitStatus.degraded : ExitStatus.ok
        } catch {
            if Task.isCancelled { throw Abandoned() }
            guard !isNew, let running = try workspace.supervision()?.runningNodes, !running.isEmpty else { throw error }
            // An existing cluster may only need more time, or `cluster recover` after it has lost disks.
            Terminal.note("running: \(running.named). 'suanpan cluster status' shows the cluster")
            return Program.report(error)
        }
    }

    /// Ends with the command that submits a payment. Each line works as printed, also if the program is not in PATH.
    private func nextCommands() throws -> String {
        let dir = workspace.explicitPath == nil ? "" : workspace.dirOption
        func line(_ command: String) -> String { "  \(CommandLine.arguments[0].shellWord) \(command)\(dir)" }
        var useful = (page.console ? [] : ["console"]) + ["cluster status", "cluster kill leader:1 --for 5s"]
        if try workspace.state().foreign != nil {
            useful.append("exchange pay --merchant \(ForeignParticipants.merchant) --amount 88.00")
        }
        let place = detach ? "" : ", in another terminal"
        let curl = try SamplePayment(in: workspace).map { ["Send a payment over HTTPS\(place):", $0.curl] } ?? []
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
