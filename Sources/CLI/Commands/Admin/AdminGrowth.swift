import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWorkspace

struct AdminAddNode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add-node", abstract: "Add nodes, and move replicas to them.",
        discussion: """
            In a local cluster, the command starts the nodes too. For another machine, --prepare writes the \
            node's files. When the node runs, repeat the command without --prepare. Ctrl-C ends only the command: \
            the moves go on.

            Examples:
              suanpan admin add-node --city Beijing --no-rebalance
              suanpan admin add-node --prepare --id 30 --address 127.0.0.1:7599
            """)
    @OptionGroup var options: GrowthOptions
    @Option(help: "The city; repeat it for several. The default is the one with the fewest nodes.")
    var city: [String] = []
    @Option(help: "The data centre. The default is the city's one with the fewest nodes.") var dataCentre: String?
    @Option(help: "The machine, new or in use. The default is that of nodes with the same address, or its own.")
    var machine: String?
    @Option(in: 1...Limits.maximumNodes, help: "How many nodes to add, in each --city.") var count = 1
    @Option(in: NodeID(1)...NodeID(.max), help: "The node's id. The default is the next one that was never used.")
    var id: NodeID?
    @Option(help: ArgumentHelp("Where a node on another machine listens.", valueName: "host[:port]"))
    var address: String?
    @Flag(help: "Move no replicas: the nodes are spares.") var noRebalance = false
    @Flag(help: "Only write the certificate and node.yaml of a node on another machine.") var prepare = false

    func run() async throws {
        guard prepare else { return try await options.run(change()) }
        guard !options.dryRun else { throw Failure.usage("give --prepare or --dry-run, not both") }
        guard address != nil else { throw Failure.usage("missing: --address, where the node will listen") }
        let change = try change()
        let editor = try MapEditor(options.workspace.admin)
        let plan = try await editor.plan(change)
        try await editor.prepare(plan)
        let flags = noRebalance ? " --no-rebalance" : ""
        options.output.render(PreparedNode(plan.added[0], in: options.workspace, flags: flags))
    }

    private func change() throws -> MapChange {
        let cities = (city.isEmpty ? [nil] : city.map(Optional.init)).flatMap { repeatElement($0, count: count) }
        guard cities.count == 1 || id == nil && address == nil else {
            throw Failure.usage("--id and --address are for one node: type one command for each")
        }
        let place = try address.map { try hostAndPort($0, of: "--address") }
        let nodes = cities.map {
            NewNode(city: $0, dataCentre: dataCentre, machine: machine, id: id, address: place?.host, port: place?.port)
        }
        return .add(nodes, rebalance: !noRebalance)
    }
}

/// Reads `HOST` or `HOST:PORT`.
private func hostAndPort(_ text: String, of argument: String) throws(Failure) -> (host: String, port: UInt16?) {
    // A bare IPv6 address has several colons, and no port.
    guard let parts = text.wholeMatch(of: /(?:\[(.+)\]|([^:]+))(?::([^:]*))?/) else { return (text, nil) }
    let port = parts.3.flatMap { UInt16($0) }
    guard parts.3 == nil || port ?? 0 > 0 else {
        throw .usage("\(argument) '\(text)': give HOST or HOST:PORT, as in 10.0.1.4:7401")
    }
    return (String(parts.1 ?? parts.2 ?? ""), port)
}

struct AdminReaddress: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "readdress", abstract: "Tell the cluster the new addresses of some nodes, or of all.",
        discussion: """
            First start the nodes with their new addresses in node.yaml. They keep their data. The command also works \
            if no node finds another one, and is harmless to repeat. See docs/operating/deployment.md.

            Example:
              suanpan admin readdress 1=10.0.2.1 2=10.0.2.2 || echo "not for local ones"
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: ArgumentHelp("As in 3=10.0.2.3, 3=10.0.2.3:7401 or machine:m1=10.0.2.1.", valueName: "node=host"))
    var addresses: [String]
    @Flag(help: "Also take addresses at which the node does not reply now.") var force = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let wanted = try addresses.map { text -> NewAddress in
            guard let parts = text.wholeMatch(of: /([^=]+)=(.+)/) else {
                throw Failure.usage("'\(text)': give a node and its address, as in 3=10.0.2.3")
            }
            let (host, port) = try hostAndPort(String(parts.2), of: "the address")
            return NewAddress(of: try NodeName(parts.1), host: host, port: port)
        }
        let moved = try await resumable {
            try await workspace.admin.readdress(wanted, isForced: force, progress: Terminal.note)
        }
        output.render(
            ["nodes": moved],
            text: "readdressed: \(moved.named)\nclients, gateways and backups need the new \(workspace.topologyFile)")
    }
}

struct AdminDecommission: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "decommission", abstract: "Move all replicas off nodes, and drop the nodes.",
        discussion: """
            The nodes may be dead. The command is refused if the other nodes are too few, too full, or in too few \
            cities. It leaves the data directories. Ctrl-C ends only the command: repeat it to watch again.

            Examples:
              suanpan admin add-node --id 20 --no-rebalance
              suanpan admin decommission 20
            """)
    @OptionGroup var options: GrowthOptions
    @Argument(help: ArgumentHelp("Node ids, as in '3', '3 4' or '3,4', or 'machine:NAME'.", valueName: "node"))
    var nodes: [String]
    @Flag(help: "Keep these leaving nodes after all. Replicas that have moved stay where they are.") var cancel = false

    func run() async throws {
        let names = try nodes.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }.map(NodeName.init)
        // The workspace may not know all nodes of a machine yet.
        let topology = try await MapEditor(options.workspace.admin).census().map.topology
        let ids = Set(try names.flatMap { try $0.ids(in: topology) }).sorted()
        try await options.run(cancel ? .keep(ids) : .decommission(ids))
    }
}

struct AdminRebalance: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance", abstract: "Spread replicas and leaders evenly over the nodes.",
        discussion: """
            Ctrl-C ends only the command: repeat it to watch again.

            Example:
              suanpan admin rebalance --dry-run
            """)

    @OptionGroup var options: GrowthOptions
    @Flag(help: "Begin no more moves. Those under way are finished.") var cancel = false

    func run() async throws { try await options.run(.rebalance(!cancel)) }
}

struct AdminDeadAfter: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dead-after", abstract: "Set how long a node may be silent before it is replaced.",
        discussion: """
            Example:
              suanpan admin dead-after 30m
            """)

    @OptionGroup var options: GrowthOptions
    @Argument(help: "The time, as in 10m.") var time: DurationOption

    func run() async throws {
        guard let seconds = UInt32(exactly: time.seconds), ClusterMap.deadAfterRange.contains(seconds) else {
            throw Failure.usage("'\(time)': give whole seconds, from 1s to 720h")
        }
        try await options.run(.deadAfter(seconds: seconds))
    }
}

/// What the commands share that edit the cluster map.
struct GrowthOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions
    @Flag(help: "Only show what would happen.") var dryRun = false

    var workspace: Workspace { location.workspace }

    /// Shows the preview, makes the change, and watches it to its end.
    func run(_ change: MapChange) async throws {
        let editor = try MapEditor(workspace.admin, progress: Terminal.note)
        let plan = try await editor.plan(change)
        var report = GrowthReport(plan)
        guard !dryRun else { return output.render(report, text: report.preview + "dry run: nothing was changed") }
        if !report.preview.isEmpty { (output.json ? Terminal.note : Terminal.out)(report.preview) }
        let supervised = try workspace.supervision()?.children.compactMap(\.node) ?? []
        let began = ContinuousClock.now
        do {
            let end = try await untilInterrupted {
                try await editor.carryOut(plan)
                return try await watch(plan, with: editor)
            }
            report.finish(with: end, after: .now - began)
        } catch let error where error is CancellationError || error as? ClientError == .outcomeUnknown(.cancelled) {
            try editor.stopWatching(plan)
            Terminal.note(advice(after: plan))
            throw CancellationError()
        }
        output.render(report, text: report.result(of: plan, in: workspace, supervised: supervised))
    }

    private func watch(_ plan: GrowthPlan, with editor: MapEditor) async throws -> ClusterMap {
        // A file or a pipe gets a line for each step, and one every ten seconds.
        var last: (moves: Int, blockers: [String], at: ContinuousClock.Instant)?
        defer { Terminal.progress(nil) }
        return try await editor.watch(plan) { now in
            if let last, !Terminal.canRedraw, last.moves == now.movesLeft, last.blockers == now.blockers,
                .now - last.at < .seconds(10)
            {
                return
            }
            last = (now.movesLeft, now.blockers, .now)
            Terminal.progress(now.text, done: now.share)
        }.map
    }

    private func advice(after plan: GrowthPlan) -> String {
        let command: String
        switch plan.change {
        case .decommission(let nodes): command = "decommission \(nodes.target)"
        case .add(_, true), .rebalance(true): command = "rebalance"
        default: return "the map is changed: see 'suanpan cluster status'"
        }
        return """
            the cluster goes on by itself
            to watch:  suanpan admin \(command)
            to cancel: suanpan admin \(command) --cancel
            """
    }
}
