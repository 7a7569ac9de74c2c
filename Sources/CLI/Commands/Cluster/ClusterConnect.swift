import ArgumentParser
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct ClusterConnect: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "connect", abstract: "Make a workspace for a cluster that runs elsewhere.",
        discussion: """
            The workspace learns the nodes from the cluster. 'cluster status', 'cluster logs' and the console need \
            only an operator's certificate, and export, rules and traces a regulator's. 'load', 'plan --dir' and \
            'chaos' need those of participants too: see docs/operating/remote.md.

            Example:
              suanpan cluster connect --address 10.0.1.1:7401 --certificates keys --dir far
            """)

    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The address of a node, as HOST:PORT. Repeat it for more.") var address: [Seed] = []
    @Option(
        help: "The folder with ca.pem, and your certificate and key. The workspace links to it.",
        completion: .directory)
    var certificates: String
    @OptionGroup var output: OutputOptions

    func run() async throws {
        guard !address.isEmpty else { throw Failure.usage("missing: --address HOST:PORT, where a node listens") }
        let workspace = location.workspace
        let lock = try await WorkspaceLock(workspace, makesFolder: true)
        defer { lock.release() }
        let topology = try await workspace.connect(to: address, certificates: certificates)
        let isOperator = FileStore.exists(workspace.certificates.key("operator"))
        output.render(
            ["cluster": "\(topology.cluster)", "workspace": workspace.root],
            text: "connected to cluster \(topology.cluster), which has \(topology.nodes.count.counted("node"))"
                + (isOperator ? ": 'suanpan cluster status' shows it" : ""))
    }
}

extension Seed: ExpressibleByArgument {
    package init?(argument: String) { self.init(argument) }
}
