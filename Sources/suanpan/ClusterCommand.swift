import ArgumentParser
import ClearingModel
import CommandSupport
import Faults
import LocalCluster

/// `suanpan cluster …`: starts, watches, breaks and stops a local cluster.
struct ClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Start, watch, break and end a local cluster of real processes.",
        subcommands: [
            ClusterUp.self, ClusterCreate.self, ClusterList.self, ClusterStatusCommand.self, ClusterLogs.self,
            ClusterRestart.self, ClusterRejoin.self, ClusterRecover.self, ClusterCertificates.self, GenerateCommand.self,
            ClusterDown.self, ClusterPurge.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Fault",
                subcommands: [
                    ClusterKill.self, ClusterPause.self, ClusterUnpause.self, ClusterPowerOff.self, ClusterPartition.self,
                    ClusterSlow.self, ClusterDisk.self, ClusterClock.self, ClusterFaults.self, ClusterHeal.self,
                ])
        ])
}

extension Launcher {
    /// A launcher that writes its progress to standard error.
    static func local(_ directory: Workspace) -> Launcher {
        Launcher(directory: directory, format: DataFormat.write) { Terminal.note($0) }
    }

    /// The same, but Ctrl-C only ends its waits. So the command can say what it leaves behind.
    static func interruptible(_ directory: Workspace) -> Launcher {
        Interrupts.install()
        var launcher = local(directory)
        launcher.shouldStop = { Interrupts.count > 0 }
        return launcher
    }
}

extension Target {
    static func read(_ text: String) throws(FlagError) -> Target {
        guard let target = Target(text) else { throw FlagError("'\(text)' is no target: give \(forms)") }
        return target
    }
}

/// The arguments that `kill`, `restart` and their like share.
struct TargetOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(
        help: """
            Node numbers (3 or 3,4), 'all', 'site:NAME' (city, data centre or its number), 'leader:SHARD', or \
            'leader:busiest'.
            """,
        completion: .targets)
    var target: String

    func nodes() throws -> [NodeID] { try nodes(of: target) }

    func nodes(of target: String) throws -> [NodeID] {
        let directory = location.directory
        let wanted = try Target.read(target)
        try directory.requireNodesHere(node: UInt32(target))
        return try wanted.nodes(state: try directory.state(), topology: try directory.topology())
    }

    /// Whether the process of the simulated banks is meant. Only `kill` and `restart` take it.
    var isBanks: Bool { target == "banks" }

    /// Tells which shards stop if the target's nodes fall silent.
    func warnOfLostMajorities() throws {
        let directory = location.directory
        let warning = try directory.status(directory.topology()).warning(without: try nodes())
        if let warning { Terminal.note(warning) }
    }

    /// Sends a signal to the target's nodes. Throws an error if none of them runs. From then on, faults that last leave
    /// these nodes alone.
    func signal(_ verb: String, _ action: (Launcher, [NodeID]) throws -> [NodeID]) throws {
        let launcher = Launcher.local(location.directory)
        let hit = try action(launcher, try nodes())
        guard !hit.isEmpty else {
            throw LaunchError.failed(
                "nothing \(verb): no node of '\(target)' runs (see 'suanpan cluster status\(location.directory.flag)')")
        }
        try launcher.takeFromFaults(hit)
        Terminal.out("\(verb): \(hit.named)")
    }
}

struct ClusterKill: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kill", abstract: "Kill nodes at once (SIGKILL); 'restart' brings them back.",
        discussion: "'suanpan cluster kill banks' kills the simulated banks. Then payments wait for them in vain.")
    @OptionGroup var options: TargetOptions

    func run() throws {
        if options.isBanks {
            let isHit = try Launcher.local(options.location.directory).killBanks()
            guard isHit else { throw LaunchError.failed("nothing killed: no simulated banks run") }
            return Terminal.out("killed: the simulated banks")
        }
        try options.warnOfLostMajorities()
        try options.signal("killed") { try $0.kill($1) }
    }
}

struct ClusterPause: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Freeze nodes (SIGSTOP): their connections stay open and silent.")
    @OptionGroup var options: TargetOptions

    func run() throws {
        try options.warnOfLostMajorities()
        try options.signal("paused") { try $0.pause($1) }
    }
}

struct ClusterUnpause: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "unpause", abstract: "Wake paused nodes (SIGCONT).")
    @OptionGroup var options: TargetOptions

    func run() throws { try options.signal("resumed") { try $0.resume($1) } }
}

struct ClusterRestart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Stop nodes in order where they run, one after the other, and start them.",
        discussion: """
            'suanpan cluster restart banks' starts the simulated banks again. Payments that wait for a bank at that \
            moment get no answer, and end with a time-out.
            """)
    @OptionGroup var options: TargetOptions
    @Flag(help: "From now on, the nodes take faults of links, disks and clocks.") var allowFaults = false
    /// Set if the restart is a fault itself. Then it leaves the nodes alone that another fault stops.
    @Flag(help: .hidden) var asFault = false

    func run() throws {
        let launcher = try Launcher.interruptible(options.location.directory).untilStopped()
        if options.isBanks {
            try launcher.restartBanks()
            return Terminal.out("restarted: the simulated banks")
        }
        let nodes = try options.nodes()
        if allowFaults { try launcher.allowFaults() }
        if !asFault { try launcher.takeFromFaults(nodes) }
        try launcher.restart(nodes)
        try launcher.awaitBanks()
        Terminal.out("restarted: \(nodes.named)")
    }
}

struct ClusterDown: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "down", abstract: "Stop every node in order: leadership handed over, log synced.",
        discussion: "The simulated banks end with the last node, and so does everything that is broken on purpose.")
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let directory = location.directory
        let ran = try Launcher.interruptible(directory).down()
        if !ran { try directory.requireNodesHere() }
        Terminal.out(
            ran ? "all nodes stopped; 'suanpan cluster up\(directory.flag)' starts them again" : "no node was running")
    }
}

struct ClusterPurge: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "purge", abstract: "Remove a stopped cluster with all its data.")
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let directory = location.directory
        try Launcher.local(directory).purge()
        Terminal.out("removed the cluster in \(directory.root)")
    }
}
