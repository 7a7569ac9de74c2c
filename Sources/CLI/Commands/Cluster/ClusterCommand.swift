import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

/// `suanpan cluster …`: starts, watches and stops a cluster.
struct ClusterCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cluster", abstract: "Start, watch, stop and deploy a cluster.",
        discussion: """
            'suanpan fault' breaks a cluster. 'suanpan admin' adds nodes, recovers from disasters, and upgrades.

            Example:
              suanpan cluster status
            """,
        subcommands: [
            ClusterUp.self, ClusterStatusCommand.self, ClusterLogs.self, ClusterRestart.self, ClusterDown.self,
            ClusterPurge.self, ClusterList.self, ClusterRun.self, ClusterEnv.self, ClusterKnownVersion.self,
        ],
        groupedSubcommands: [
            CommandGroup(
                name: "Deployment",
                subcommands: [ClusterCreate.self, GenerateCommand.self, ClusterInit.self, ClusterConnect.self])
        ])
}

/// Like `untilInterrupted`, for a command that continues where it has stopped if the user repeats it.
func resumable<Result: Sendable>(_ work: @escaping @Sendable () async throws -> Result) async throws -> Result {
    do {
        return try await untilInterrupted(work)
    } catch is CancellationError {
        let words = CommandLine.arguments.dropFirst().map(\.shellWord)
        Terminal.note("to continue: suanpan \(words.joined(separator: " "))")
        throw CancellationError()
    }
}

extension Target {
    static func read(_ text: String) throws(Failure) -> Target {
        guard let target = Target(text) else { throw Failure.usage("'\(text)' is no target: give \(forms)") }
        return target
    }
}

/// The arguments that `kill`, `restart` and their like share.
struct TargetOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(
        help: """
            Node ids (3 or 3,4), 'all', 'city:NAME', 'data-centre:NAME' (or its number), 'machine:NAME', \
            'leader:SHARD', 'leader:busiest', 'follower:SHARD', or 'random'.
            """,
        completion: .targets)
    var target: String

    var workspace: Workspace { location.workspace }

    func read() throws -> Target { try Target.read(target) }

    /// The nodes whose processes a command wants to start or signal.
    func nodes() async throws -> [NodeID] {
        let wanted = try read()
        try workspace.requireNodesHere(node: NodeID(argument: target))
        return try await wanted.nodes(in: workspace.survey())
    }
}

struct ClusterRestart: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Start stopped nodes, and restart running ones one at a time.",
        discussion: """
            The target 'banks' restarts the simulated banks. Open authorisation requests then time out. \
            'gateways' restarts the gateways, and 'cards' the card link and its issuer.

            A node on an empty disk just starts, and its shards refill it. --wipe empties the disk first, but only if \
            every shard has a quorum without the node.

            With --program, nodes or gateways run another build of suanpan from now on. 'all' then includes the \
            gateways. If no node runs any more, the whole cluster starts, as with 'cluster up --detach'.

            Examples:
              suanpan cluster restart 3
              suanpan cluster restart 3 --wipe
            """)
    @OptionGroup var options: TargetOptions
    @Flag(help: "Enable the injection of network, disk and clock faults.") var allowFaults = false
    @Flag(help: "Delete the data of one node before it starts.") var wipe = false
    @Option(help: ArgumentHelp("Another build of suanpan to run.", valueName: "path"), completion: .file())
    var program: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = options.workspace
        let supervisor = SupervisorClient.noting(options.workspace)
        guard !wipe || UInt32(options.target) != nil else {
            throw Failure.usage("--wipe is for one node at a time: give its id, as in 3")
        }
        guard self.program == nil || !wipe && !["banks", "cards"].contains(options.target) else {
            throw Failure.usage("--program is for nodes and gateways, and does not go with --wipe")
        }
        let program = try await workspace.checked(program: self.program)
        func restartGateway(_ number: Int) async throws {
            try workspace.install(program, for: [.gateway(number)])
            try await supervisor.start(.gateway(number))
        }
        guard options.target != "banks" else {
            guard try workspace.state().hasBanks, workspace.admin.processes != nil else {
                throw Failure.usage("this cluster has no banks of its own: 'suanpan simulate bank' simulates some")
            }
            try await supervisor.start(.banks())
            return output.render(["processes": ["banks"]], text: "restarted: the simulated banks")
        }
        guard options.target != "cards" else {
            guard try workspace.supervisedCards() != nil, workspace.admin.processes != nil else {
                throw Failure.usage(
                    "this cluster has no card link of its own: 'suanpan cluster up --card-link' adds it")
            }
            for child in [Child.issuer, .cardLink] { try await supervisor.start(child) }
            return output.render(
                ["processes": [Child.issuer.name, Child.cardLink.name]],
                text: "restarted: the card link and the simulated issuer")
        }
        guard options.target != "gateways" else {
            let numbers = try workspace.admin.processes == nil ? [] : workspace.supervisedGateways()
            guard !numbers.isEmpty else { throw Failure.noGateways }
            for number in numbers { try await restartGateway(number) }
            return output.render(["gateways": numbers], text: "restarted: \(numbers.count.counted("gateway"))")
        }
        let nodes = try await options.nodes()
        if allowFaults { try workspace.allowFaults() }
        if wipe {
            try await untilInterrupted { try await supervisor.wipe(nodes[0]) }
            return output.render(
                ["nodes": nodes], text: "restarted on an empty disk: \(nodes.named). Its shards refill it")
        }
        // A supervisor ends with its last node. `cluster up` would only start the program that has died.
        if program != nil, try workspace.supervision()?.isStopping != false {
            let gateways = options.target == "all" ? try workspace.supervisedGateways() : []
            try workspace.install(program, for: nodes.map(Child.node) + gateways.map(Child.gateway))
            let flags = (options.location.dir.map { ["--dir=\($0)"] } ?? []) + (output.json ? ["--json"] : [])
            return try await ClusterUp.parse(["--detach"] + flags).run()
        }
        let started = try await untilInterrupted { try await supervisor.restart(nodes, program: program) }
        if program != nil, options.target == "all" {
            for number in try workspace.supervisedGateways() { try await restartGateway(number) }
        }
        output.render(["nodes": started], text: "restarted: \(started.isEmpty ? "no node" : started.named)")
    }
}

struct ClusterDown: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "down", abstract: "Stop the cluster gracefully, and keep its data.",
        discussion: """
            Its supervisor, the gateways, the simulated banks, the console of 'cluster up' and all injected faults end too.

            Example:
              suanpan cluster down
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        guard try workspace.admin.processes?.nodes() != nil else {
            try workspace.requireNodesHere()
            return output.render(["wasRunning": false], text: "no node was running")
        }
        do {
            let killed = try await resumable { try await SupervisorClient(workspace).down() }
            if !killed.isEmpty { Terminal.note("killed, because they did not stop in time: \(killed.named)") }
        } catch let failure as Failure where failure.code == .notRunning {
            // Another command has been faster.
        }
        output.render(["wasRunning": true], text: "all nodes stopped; 'suanpan cluster up' starts them again")
    }
}

struct ClusterPurge: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "purge", abstract: "Remove a stopped cluster with all its data.",
        discussion: """
            Examples:
              suanpan cluster down
              suanpan cluster purge
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        try await workspace.purge()
        output.render(["workspace": workspace.root], text: "removed the cluster in \(workspace.root)")
    }
}

/// Supervisors of other releases read what it prints, so its name and its output never change.
struct ClusterKnownVersion: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "known-version", abstract: "Print the highest cluster version that this program knows.",
        discussion: """
            Example:
              suanpan cluster known-version
            """,
        shouldDisplay: false)

    @OptionGroup var output: OutputOptions

    func run() async throws { output.render(["highest": ClusterVersion.highest], text: "\(ClusterVersion.highest)") }
}
