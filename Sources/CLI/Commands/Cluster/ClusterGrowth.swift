import ArgumentParser
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanLocalCluster
import SuanpanText

struct ClusterAddNode: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add-node", abstract: "Add nodes, and move replicas to them.",
        discussion: """
            In a local cluster, the command starts the nodes too. For another machine, give --address: first with \
            --prepare, which writes the node's files, and without it when the node runs. Ctrl-C ends only the command: \
            the moves go on.

            Example:
              suanpan cluster add-node --city Beijing --no-rebalance
            """)
    @OptionGroup var options: GrowthOptions
    @Option(help: "The city; repeat it for several. The default is the one with the fewest nodes.")
    var city: [String] = []
    @Option(help: "The data centre. The default is the city's one with the fewest nodes.") var dataCentre: String?
    @Option(in: 1...Limits.maximumNodes, help: "How many nodes to add, in each --city.") var count = 1
    @Option(in: 1...UInt32.max, help: "The node's id. The default is the next one that was never used.") var id: UInt32?
    @Option(help: ArgumentHelp("Where a node on another machine listens.", valueName: "host[:port]"))
    var address: String?
    @Flag(help: "Only write the certificate and node.yaml for --address.") var prepare = false
    @Flag(help: "Move no replicas: the nodes are spares.") var noRebalance = false

    func run() async throws {
        let change = try MapChange.add(wanted(), rebalance: !noRebalance)
        guard prepare, !options.dryRun else { return try await options.run(change) }
        let workspace = options.workspace
        let editor = try MapEditor(workspace)
        let plan = try await editor.plan(change)
        try await editor.prepare(plan)
        options.output.render(PreparedNode(plan.added[0], in: workspace, flags: noRebalance ? " --no-rebalance" : ""))
    }

    private func wanted() throws -> [NewNode] {
        let cities = (city.isEmpty ? [nil] : city.map(Optional.init)).flatMap { repeatElement($0, count: count) }
        guard cities.count == 1 || id == nil && address == nil else {
            throw FlagError("--id and --address are for one node: type one command for each")
        }
        guard address != nil || !prepare else {
            throw FlagError("missing: --address, for which --prepare writes files")
        }
        var (host, port) = (address, UInt16?.none)
        // A bare IPv6 address has several colons, and no port.
        if let parts = address?.wholeMatch(of: /(?:\[(.+)\]|([^:]+))(?::(.*))?/) {
            host = String(parts.1 ?? parts.2 ?? "")
            port = parts.3.flatMap { UInt16($0) }
            guard parts.3 == nil || port ?? 0 > 0 else {
                throw FlagError("--address '\(parts.0)': give HOST or HOST:PORT, as in 10.0.1.4:7401")
            }
        }
        return cities.map {
            NewNode(city: $0, dataCentre: dataCentre, id: id.map { NodeID($0) }, address: host, port: port)
        }
    }
}

struct ClusterDecommission: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "decommission", abstract: "Move all replicas off nodes, and drop the nodes.",
        discussion: """
            The nodes may be dead. The command is refused if the other nodes are too few, too full, or in too few \
            cities. It leaves the data directories. Ctrl-C ends only the command: repeat it to watch again.

            Examples:
              suanpan cluster add-node --id 20 --no-rebalance
              suanpan cluster decommission 20
            """)
    @OptionGroup var options: GrowthOptions
    @Argument(help: ArgumentHelp("Node ids, as in '3', '3 4' or '3,4'.", valueName: "node")) var nodes: [String]
    @Flag(help: "Keep the nodes. Replicas that have moved stay where they are.") var cancel = false

    func run() async throws {
        let ids = try nodes.flatMap { $0.split(separator: ",", omittingEmptySubsequences: false) }.map { word in
            guard let id = UInt32(word), id > 0 else {
                throw FlagError("'\(word)' is no node id: give a number, as in 3")
            }
            return NodeID(id)
        }
        let distinct = Set(ids).sorted()
        try await options.run(cancel ? .keep(distinct) : .decommission(distinct))
    }
}

struct ClusterRebalance: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance", abstract: "Spread replicas and leaders evenly over the nodes.",
        discussion: """
            Ctrl-C ends only the command: repeat it to watch again.

            Examples:
              suanpan cluster rebalance --dry-run
              suanpan cluster rebalance --dead-after 30m
            """)
    @OptionGroup var options: GrowthOptions
    @Flag(help: "Begin no more moves. Those under way are finished.") var cancel = false
    @Option(help: "Only set how long a node may be silent before it is replaced, as in 10m.")
    var deadAfter: DurationOption?

    func run() async throws {
        guard let deadAfter else { return try await options.run(.rebalance(!cancel)) }
        guard !cancel else { throw FlagError("give --cancel or --dead-after, not both") }
        guard let seconds = UInt32(exactly: deadAfter.seconds), ClusterMap.deadAfterRange.contains(seconds) else {
            throw FlagError("--dead-after \(deadAfter): give whole seconds, from 1s to 720h")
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
        let editor = try MapEditor(workspace, progress: Terminal.note)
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
        default: return "the map is changed: see 'suanpan cluster status\(workspace.flag)'"
        }
        return """
            the cluster goes on by itself
            to watch:  suanpan cluster \(command)\(workspace.flag)
            to cancel: suanpan cluster \(command) --cancel\(workspace.flag)
            """
    }
}
