import ArgumentParser
import Logging
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct ClusterCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create",
        abstract: "Create a cluster's topology, certificates and node files.",
        discussion: """
            It starts nothing. For nodes on several machines, see docs/operating/deployment.md.

            Examples:
              suanpan cluster create --topology cluster/local-3.yaml --dry-run
              suanpan cluster create --nodes 3 --shards 4 --dir staging
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var cluster: NewClusterOptions
    @Flag(help: "Only check and print the topology.") var dryRun = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let request = try cluster.request()
        guard !dryRun else { return try request.topology().preview(to: output) }
        let workspace = location.workspace
        try await workspace.create(request) { Terminal.note($0) }
        let next =
            workspace.admin.processes == nil
            ? "'suanpan cluster generate ansible' is the next step: see docs/operating/deployment.md"
            : "'suanpan cluster up' starts it"
        output.render(
            ["cluster": "\(try workspace.state().cluster)", "workspace": workspace.root],
            text: "the cluster's files are in \(workspace.root). \(next)")
    }
}

extension ClusterTopology {
    /// Prints the result of `--dry-run`: the nodes with their places, and a warning if the replicas are badly spread.
    func preview(to output: OutputOptions) {
        struct Node: Encodable {
            let id: NodeID
            let city, dataCentre, machine, address: String
        }
        struct Result: Encodable {
            let nodes: [Node]
            let shards, replicas: Int
        }
        let nodes = nodes.map {
            Node(id: $0.id, city: $0.city, dataCentre: $0.dataCentre, machine: $0.machineName, address: $0.address)
        }
        output.render(Result(nodes: nodes, shards: shardCount, replicas: placements[0].nodes.count), text: summary)
        if let warning { Terminal.note("warning: \(warning)") }
    }
}

extension Logger.Level: @retroactive ExpressibleByArgument {}

/// The flags that describe a new cluster. `cluster up`, `run` and `create` share them.
struct NewClusterOptions: ParsableArguments {
    @Option(help: "Node processes (default 3).") var nodes: Int?
    @Option(in: 1...Limits.maximumNodes, help: "How many of the nodes share each machine (default 1).")
    var nodesPerMachine: Int?
    @Option(help: "Clearing shards (default 12, but 2 for 'cluster run').") var shards: Int?
    @Option(help: "Replicas of each shard, an odd number (default 3; 1 on fewer nodes).") var replicas: Int?
    @Option(help: "Cities, as in 3, or 3x2 with two data centres in each (default: by the number of nodes).")
    var cities: String?
    @Option(help: "Generated participants (default 3000, but 30 for 'cluster run'; 0 for an empty directory).")
    var participants: Int?
    @Option(in: 0...8, help: "HTTPS gateways (default 1). They bring six more participants, usually 3001 to 3006.")
    var gateways: Int?
    @Option(help: "Closed business days whose payments are kept, 1 to 30 (default 2).") var retainedDays: Int?
    @Option(help: "A topology file instead of these numbers.", completion: .file(extensions: ["yaml"]))
    var topology: String?
    @Option(
        help: "A simulated one-way latency between all cities, as in 20ms. It replaces that of --topology.",
        transform: cityLatency)
    var latency: Double?
    @Option(help: "The city of all leaders (default: they are spread over the nodes).") var leaders: String?
    @Option(help: "The base port: with 7400, node 3 has 7403 and 7413 (default: a free block).")
    var ports: UInt16?
    @Flag(help: "No simulated banks, and no payment needs authorisation.") var noAuthorisation = false
    @Flag(
        inversion: .prefixedNo,
        help: "Whether network, disk and clock faults can be injected (default: yes, but not after 'create').")
    var allowFaults: Bool?
    @Flag(help: "Also run a card link and a simulated issuer, for 'pay --card'.") var cardLink = false
    @Option(help: "The level of the nodes' logs (default info).") var logLevel: Logger.Level?
    @Option(help: "The format of the nodes' logs (default text).") var logFormat: LogFormat?

    /// The given flags that an existing cluster cannot change, with their values. That of a file is its text.
    private var fixedFlags: [String: String] {
        let values: [String: (any CustomStringConvertible)?] = [
            "--nodes": nodes, "--shards": shards, "--replicas": replicas,
            "--cities": cities.flatMap { SiteGrid($0) }?.description ?? cities,
            "--participants": participants, "--gateways": gateways, "--retained-days": retainedDays,
            "--topology": topology.map { (try? TopologyOption.text($0)) ?? "" }, "--log-level": logLevel?.rawValue,
            "--log-format": logFormat?.rawValue, "--no-authorisation": noAuthorisation ? true : nil,
            "--nodes-per-machine": nodesPerMachine, "--latency": latency, "--leaders": leaders?.lowercased(),
        ]
        return values.compactMapValues { $0?.description }
    }

    /// Throws an error if a flag describes the existing cluster neither as it was created nor as it is now.
    func requireMatch(with workspace: Workspace) throws(Failure) {
        let state = try workspace.state()
        let topology = try? workspace.topology()
        let numbers = [
            "--nodes": state.nodes.count, "--shards": topology?.shardCount,
            "--replicas": topology?.placements.last?.nodes.count, "--participants": state.participants,
            "--gateways": state.gateways.count, "--retained-days": topology?.retainedDays,
        ].compactMapValues { $0?.description }
        var others = fixedFlags.filter { ![state.flags[$0.key], numbers[$0.key]].contains($0.value) }.keys.sorted()
        if allowFaults == false, state.allowFaults { others.append("--no-allow-faults") }
        guard !others.isEmpty else { return }
        let differences = others.map { flag in numbers[flag].map { "\(flag) (it has \($0))" } ?? flag }
        throw .configuration(
            "the cluster in \(workspace.root) does not fit \(differences.joined(separator: ", ")): leave that out, "
                + "name another --dir, or remove the cluster with 'suanpan cluster down' and 'suanpan cluster purge'")
    }

    /// The new cluster. The arguments apply where the user has given no flag.
    func request(
        allowingFaults: Bool = false, shards usualShards: Int = 12, participants usualParticipants: Int = 3_000
    ) throws -> NewCluster {
        var plan: TopologyPlan
        if let topology {
            guard nodes == nil, shards == nil, replicas == nil, cities == nil, retainedDays == nil,
                nodesPerMachine == nil
            else {
                throw Failure.usage(
                    "--topology says nodes, shards, replicas, cities and retained days itself: leave those flags out")
            }
            plan = try TopologyFile.plan(text: TopologyOption.text(topology), file: topology)
        } else {
            let perMachine = nodesPerMachine ?? 1
            let nodes = nodes ?? 3 * perMachine
            plan = try TopologyPlan(
                nodes: nodes, shards: shards ?? usualShards, replicas: replicas ?? (nodes < 3 ? 1 : 3), cities: cities,
                retainedDays: retainedDays ?? Limits.usualRetainedDays, nodesPerMachine: perMachine)
        }
        if let latency { plan.setLatency(milliseconds: UInt32(latency)) }
        if let leaders, let (problem, remedy) = plan.setLeaders(in: leaders) {
            throw Failure.usage("--leaders: \(problem): \(remedy)")
        }
        if let ports { try plan.setPorts(base: ports) }
        var new = try NewCluster(
            plan: plan, allowFaults: allowFaults ?? allowingFaults, logLevel: (logLevel ?? .info).rawValue,
            logFormat: logFormat ?? .text, participants: participants ?? usualParticipants,
            banksAuthorise: !noAuthorisation,
            gateways: gateways ?? 1)
        new.base = ports
        new.hasCardLink = cardLink
        new.flags = fixedFlags
        return new
    }
}
