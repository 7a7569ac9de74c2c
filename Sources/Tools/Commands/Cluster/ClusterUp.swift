import ArgumentParser
import ClearingModel
import CommandSupport
import Glibc
import LocalCluster
import Text

struct ClusterUp: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Start the cluster, and create it first if there is none.",
        discussion: """
            The command waits until the cluster can clear payments. An existing cluster starts as it is: of the flags \
            for a new cluster, it takes only --allow-faults and --ports.

            Beside the nodes, a process simulates the banks, which approve or decline authorisation requests.

            With --cpus, each node has a fixed CPU limit, so the others gain no CPU when a node dies. This needs root.

            Examples:
              suanpan cluster up --detach --console
              suanpan cluster up --nodes 3 --shards 4 --dir small
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var cluster: NewClusterOptions
    @Option(help: "The CPU limit of each node in cores, as in 0.4 (default: no limit).") var cpus: Double?
    @Flag(help: "Leave the cluster running and return.") var detach = false
    @Flag(help: "Print the status as JSON once the cluster is ready.") var json = false
    @OptionGroup var page: ConsoleOptions

    func run() throws {
        try page.check()
        if let cpus { try CPULimits.check(cpus: cpus) }
        let workspace = location.workspace
        let launcher = Launcher.interruptible(workspace)
        // Ctrl-C also ends the reader of 'cluster up | tee FILE'. The nodes must stop gracefully all the same.
        if !detach { signal(SIGPIPE, SIG_IGN) }
        let hadWorkspace = FileStore.names(workspace.root) != nil
        let isNew = !workspace.hasCluster
        let request = isNew ? try cluster.request() : nil
        // A cluster that keeps its ports needs no port lock.
        let ports = isNew || cluster.ports != nil ? try PortLock(launcher) : nil
        if let request { try launcher.create(request) } else { try applyFlags(toExisting: launcher) }
        let started = Deadline.now()
        do {
            defer { ports?.release() }
            try bringUp(launcher)
        } catch {
            let state = try workspace.state()
            try launcher.requireOwnership(in: state)
            let running = state.running.map(\.nodeID)
            guard !isNew, !running.isEmpty, Interrupts.count == 0 else {
                // Stop all processes if the cluster is new, or if the user has pressed Ctrl-C.
                do throws(LaunchError) {
                    _ = try launcher.drain { true }
                } catch {
                    if case .takenOver = error { throw error }
                }
                if case LaunchError.interrupted = error {
                    // Nobody has used a new cluster yet. Without it, the user can repeat the same command.
                    if isNew { try launcher.purge(onlyOwn: true, keepsDirectory: hadWorkspace) }
                    Terminal.note(isNew ? "nothing is left of the new cluster" : "the nodes are stopped again")
                }
                throw error
            }
            // An existing cluster may only need more time, or `cluster rejoin` for a node that lost its disk. So the
            // running nodes continue.
            Terminal.note("running: \(running.named). 'suanpan cluster status\(workspace.flag)' shows the cluster")
            if detach { throw error }
            Terminal.note("suanpan: \(error)")
        }
        page.start(beside: launcher, detached: detach, report: json ? Terminal.note : Terminal.out)
        let next = json ? nil : try nextCommands()
        guard detach else { return try launcher.supervise(since: started, next: next) }
        if let next { Terminal.out(next) }
    }

    /// Changes a stopped cluster as the flags say, and claims it. Throws an error if it runs, or if a flag is only for
    /// new clusters.
    private func applyFlags(toExisting launcher: Launcher) throws {
        let workspace = launcher.workspace
        let dir = workspace.flag
        try launcher.requireNoNodes(in: workspace.state())
        guard !cluster.isForNewOnly else {
            throw LaunchError.configuration(
                "there is a cluster in \(workspace.root) already: start it without these flags, or remove it with "
                    + "'suanpan cluster purge\(dir)' first")
        }
        if let base = cluster.ports { try launcher.changePorts(base: base) }
        if cluster.allowFaults { try launcher.allowFaults() }
        // Do this last. A wrong flag must not take the cluster from a launcher that waits for its nodes.
        try launcher.claim()
    }

    private func bringUp(_ launcher: Launcher) throws {
        let workspace = launcher.workspace
        if let cpus { try launcher.limitCPU(cpus: cpus, onlyOwn: true) }
        try launcher.start(foreground: !detach)
        try launcher.awaitLeaders()
        try DirectoryImport.generated(in: workspace, launcher: launcher, caps: .realistic)
        // Before that, authorisation requests would time out.
        try launcher.awaitBanks()
        let topology = try workspace.topology()
        // The last node may need a moment longer than the leaders.
        let healthy = try Deadline(seconds: 3).await { () -> ClusterStatus? in
            let status = try workspace.status(topology)
            return status.isOperational ? status : nil
        }
        let status = try healthy ?? workspace.status(topology)
        Terminal.out(json ? status.json : status.table(in: workspace))
    }

    /// Ends with the command that submits a payment. Each line works as printed, also if the program is not in PATH.
    private func nextCommands() throws -> String {
        let (program, dir) = (CommandLine.arguments[0].shellWord, location.workspace.flag)
        func line(_ command: String) -> String { "  \(program) \(command)\(dir)" }
        let useful = (page.console ? [] : ["console"]) + ["cluster status", "cluster kill leader:1 --for 5s"]
        let place = detach ? "" : ", in another terminal"
        let last =
            try location.workspace.state().participants == 0
            ? ["List the participants\(place) ('participants import' adds some):", line("participants list")]
            : [
                "Send a payment\(place):",
                line("pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY"),
            ]
        return (["Useful commands:"] + (useful + ["cluster down"]).map(line) + last).joined(separator: "\n")
    }
}
