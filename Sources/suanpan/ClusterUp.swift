import ArgumentParser
import ClearingModel
import CommandSupport
import Glibc
import LocalCluster

struct ClusterUp: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "up",
        abstract: "Start the cluster in the directory, or make a new one. Wait until it can clear payments.",
        discussion: """
            If the directory has a cluster already, the cluster starts as it is. Of the flags for a new cluster, it \
            takes only --allow-faults and --ports, which gives it new ports.

            Beside the nodes, a process simulates the banks. It says yes or no to payments that ask a bank.

            With --cpus, each node has a fixed share of the processors until the cluster stops. So the others do not \
            profit when a node is dead. This needs root.
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var cluster: NewClusterOptions
    @Option(help: "How many processors each node may use, for example 0.4 (default: no limit).") var cpus: Double?
    @Flag(help: "Leave the cluster running and return.") var detach = false
    @Flag(help: "Print the status as JSON once the cluster is ready.") var json = false
    @OptionGroup var page: ConsoleOptions

    func run() throws {
        try page.check()
        if detach, page.console {
            throw FlagError(
                "--console ends together with this command, so it goes without --detach: start 'suanpan console' later")
        }
        if let cpus { try CPULimits.check(cpus: cpus) }
        let directory = location.directory
        let launcher = Launcher.interruptible(directory)
        // Ctrl-C also ends the reader of 'cluster up | tee FILE'. The nodes must stop in order all the same.
        if !detach { signal(SIGPIPE, SIG_IGN) }
        let hadDirectory = FileStore.names(directory.root) != nil
        let isNew = !directory.hasCluster
        let request = isNew ? try cluster.request() : nil
        // A cluster that keeps its ports waits for nobody.
        let ports = isNew || cluster.ports != nil ? try PortLock(launcher) : nil
        if let request { try launcher.create(request) } else { try applyFlags(toExisting: launcher) }
        let started = Deadline.now()
        do {
            defer { ports?.release() }
            try bringUp(launcher)
        } catch {
            let state = try directory.state()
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
                    if isNew { try launcher.purge(onlyOwn: true, keepsDirectory: hadDirectory) }
                    Terminal.note(isNew ? "nothing is left of the new cluster" : "the nodes are stopped again")
                }
                throw error
            }
            // An existing cluster may only need more time, or `cluster rejoin` for a node that lost its disk. So the
            // running nodes continue.
            Terminal.note("running: \(running.named). 'suanpan cluster status\(directory.flag)' shows the cluster")
            if detach { throw error }
            Terminal.note("\(error)")
        }
        if detach { return }
        page.start(beside: launcher)
        try launcher.supervise(since: started)
    }

    /// Changes a stopped cluster as the flags say, and claims it. Throws an error if it runs, or if a flag is only for
    /// new clusters.
    private func applyFlags(toExisting launcher: Launcher) throws {
        let directory = launcher.directory
        let dir = directory.flag
        try launcher.requireNoNodes(in: directory.state())
        guard !cluster.isForNewOnly else {
            throw LaunchError.configuration(
                "there is a cluster in \(directory.root) already: start it without these flags, or remove it with "
                    + "'suanpan cluster purge\(dir)' first")
        }
        if let base = cluster.ports { try launcher.changePorts(base: base) }
        if cluster.allowFaults { try launcher.allowFaults() }
        // Do this last. A wrong flag must not take the cluster from a launcher that waits for its nodes.
        try launcher.claim()
    }

    private func bringUp(_ launcher: Launcher) throws {
        let directory = launcher.directory
        if let cpus { try launcher.limitCPU(cpus: cpus, onlyOwn: true) }
        try launcher.start(foreground: !detach)
        try launcher.awaitLeaders()
        try DirectoryImport.generated(in: directory, launcher: launcher, caps: .realistic)
        // Before that, payments would wait for their banks in vain.
        try launcher.awaitBanks()
        let topology = try directory.topology()
        // The last node may need a moment longer than the leaders.
        let healthy = try Deadline(seconds: 3).await { () -> ClusterStatus? in
            let status = try directory.status(topology)
            return status.isOperational ? status : nil
        }
        let status = try healthy ?? directory.status(topology)
        Terminal.out(json ? status.json : "\(status.table(in: directory))\(nextCommands)")
    }

    private var nextCommands: String {
        let dir = location.directory.flag
        return """
            Next\(detach ? "" : ", in another terminal"):
              suanpan console\(dir)
              suanpan load --rate 1000 --duration 10s\(dir)
              suanpan cluster kill leader:1\(dir)
              suanpan cluster status\(dir)
              suanpan cluster restart all\(dir)
              suanpan audit\(dir)
              suanpan cluster down\(dir)
            """
    }
}
