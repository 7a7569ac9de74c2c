import ArgumentParser
import ClearingModel
import CommandSupport
import Faults
import LocalCluster

/// `suanpan cluster …`: operates a local cluster, and injects faults.
struct ClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Operate a cluster, and inject faults.",
        discussion: """
            Example:
              suanpan cluster status
            """,
        subcommands: [
            ClusterUp.self, ClusterCreate.self, ClusterList.self, ClusterStatusCommand.self, ClusterLogs.self,
            ClusterRestart.self, ClusterRejoin.self, ClusterRecover.self, ClusterCertificates.self,
            GenerateCommand.self,
            ClusterDown.self, ClusterPurge.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Fault",
                subcommands: [
                    ClusterKill.self, ClusterPause.self, ClusterUnpause.self, ClusterPowerOff.self,
                    ClusterPartition.self,
                    ClusterSlow.self, ClusterDisk.self, ClusterClock.self, ClusterFaults.self, ClusterHeal.self,
                ])
        ])
}

extension Launcher {
    /// A launcher that writes its progress to standard error.
    static func local(_ workspace: Workspace) -> Launcher {
        Launcher(workspace: workspace, format: DataFormat.write) { Terminal.note($0) }
    }

    /// The same, but Ctrl-C only ends its waits. So the command can say what it leaves behind.
    static func interruptible(_ workspace: Workspace) -> Launcher {
        Interrupts.install()
        var launcher = local(workspace)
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
            Node ids (3 or 3,4), 'all', 'site:NAME' (city, data centre or its number), 'leader:SHARD', or \
            'leader:busiest'.
            """,
        completion: .targets)
    var target: String

    func nodes() throws -> [NodeID] { try nodes(of: target) }

    func nodes(of target: String) throws -> [NodeID] {
        let workspace = location.workspace
        let wanted = try Target.read(target)
        try workspace.requireNodesHere(node: UInt32(target))
        return try wanted.nodes(state: try workspace.state(), topology: try workspace.topology())
    }

    /// Whether the process of the simulated banks is meant. Only `kill` and `restart` take it.
    var isBanks: Bool { target == "banks" }

    /// Warns of the shards that lose their quorum without the target's nodes.
    func warnOfLostQuorums() throws {
        let workspace = location.workspace
        let warning = try workspace.status(workspace.topology()).warning(without: try nodes())
        if let warning { Terminal.note(warning) }
    }

    /// Sends a signal to the target's nodes. Throws an error if none of them runs. From then on, active faults leave
    /// these nodes alone.
    func signal(_ verb: String, _ action: (Launcher, [NodeID]) throws -> [NodeID]) throws {
        let launcher = Launcher.local(location.workspace)
        let affected = try action(launcher, try nodes())
        guard !affected.isEmpty else {
            throw LaunchError.failed(
                "nothing \(verb): no node of '\(target)' runs (see 'suanpan cluster status\(location.workspace.flag)')")
        }
        try launcher.takeFromFaults(affected)
        Terminal.out("\(verb): \(affected.named)")
    }
}

struct ClusterKill: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kill", abstract: "Crash nodes (SIGKILL).",
        discussion: """
            The target 'banks' kills the simulated banks. Then authorisation requests time out.

            Example:
              suanpan cluster kill leader:1 --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @Option(
        name: .customLong("for"),
        help: "Restart them after this duration, as in 10s, or at Ctrl-C (default: wait for 'cluster restart').")
    var duration: DurationOption?

    func run() throws {
        if options.isBanks { return try killBanks() }
        if let duration {
            return try Fault.kill(.list(try options.nodes())).inject(for: duration, in: options.location.workspace)
        }
        try options.warnOfLostQuorums()
        try options.signal("killed") { try $0.kill($1) }
    }

    private func killBanks() throws {
        let launcher = try Launcher.local(options.location.workspace).untilStopped()
        Interrupts.install()
        guard try launcher.killBanks() else { throw LaunchError.failed("nothing killed: no simulated banks run") }
        Terminal.out("killed: the simulated banks")
        guard let duration else { return }
        duration.wait()
        try launcher.restartBanks()
        Terminal.out("restarted: the simulated banks")
        if Interrupts.count > 0 { throw ExitCode(ExitStatus.interrupted) }
    }
}

struct ClusterPause: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Pause nodes (SIGSTOP), with their connections open.",
        discussion: """
            Example:
              suanpan cluster pause 3 --for 2s
            """)
    @OptionGroup var options: TargetOptions
    @Option(
        name: .customLong("for"),
        help: "Unpause them after this duration, as in 10s, or at Ctrl-C (default: wait for 'cluster unpause').")
    var duration: DurationOption?

    func run() throws {
        if let duration {
            return try Fault.pause(.list(try options.nodes())).inject(for: duration, in: options.location.workspace)
        }
        try options.warnOfLostQuorums()
        try options.signal("paused") { try $0.pause($1) }
    }
}

struct ClusterUnpause: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "unpause", abstract: "Unpause nodes (SIGCONT).",
        discussion: """
            Examples:
              suanpan cluster pause 3
              suanpan cluster unpause 3
            """)
    @OptionGroup var options: TargetOptions

    func run() throws { try options.signal("unpaused") { try $0.unpause($1) } }
}

struct ClusterRestart: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Start stopped nodes, and restart running ones one at a time.",
        discussion: """
            The target 'banks' restarts the simulated banks. Open authorisation requests then time out.

            Example:
              suanpan cluster restart 3
            """)
    @OptionGroup var options: TargetOptions
    @Flag(help: "Enable the injection of network, disk and clock faults.") var allowFaults = false
    /// Set if the restart is a fault itself. Then it leaves the nodes alone that another fault stops.
    @Flag(help: .hidden) var asFault = false

    func run() throws {
        let launcher = try Launcher.interruptible(options.location.workspace).untilStopped()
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
        commandName: "down", abstract: "Stop the cluster gracefully, and keep its data.",
        discussion: """
            The simulated banks, the console of 'cluster up' and all injected faults end too.

            Example:
              suanpan cluster down
            """)
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let workspace = location.workspace
        let ran = try Launcher.interruptible(workspace).down()
        if !ran { try workspace.requireNodesHere() }
        Terminal.out(
            ran ? "all nodes stopped; 'suanpan cluster up\(workspace.flag)' starts them again" : "no node was running")
    }
}

struct ClusterPurge: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "purge", abstract: "Remove a stopped cluster with all its data.",
        discussion: """
            Examples:
              suanpan cluster down
              suanpan cluster purge
            """)
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let workspace = location.workspace
        try Launcher.local(workspace).purge()
        Terminal.out("removed the cluster in \(workspace.root)")
    }
}
