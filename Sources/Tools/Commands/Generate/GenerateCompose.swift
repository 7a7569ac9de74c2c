import ArgumentParser
import ClearingModel
import Configuration
import Glibc
import LocalCluster
import Text

struct GenerateCompose: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compose", abstract: "Write a Docker Compose file, with a container for each node.",
        discussion: """
            The nodes' addresses must differ only in the last number.

            Examples:
              suanpan cluster create --topology cluster/compose-3.yaml --dir docker
              suanpan cluster generate compose --dir docker
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let nodes = try options.read().nodes
        let workspace = options.workspace
        guard workspace.hasCluster else {
            throw ConfigurationError(
                file: options.file, problem: "the directory of this file has no cluster",
                remedy: "name the topology.yaml in the workspace that 'suanpan cluster create' has made")
        }
        let network = try network(of: nodes)
        let text = """
            # Runs the cluster in \(workspace.root), each node in a container:
            #   docker compose --file compose.yaml up --detach --wait
            name: suanpan
            services:
            \(nodes.map { service($0, in: workspace) }.joined())\
            networks:
              nodes:
                ipam:
                  config:
                    - \(network)

            """
        try options.write([GeneratedFile(name: "compose.yaml", text: text)], folder: "compose")
    }

    /// The container has the rights of the user who types this command, because the data belongs to that user.
    private func service(_ node: TopologyNode, in workspace: Workspace) -> String {
        """
          node-\(node.id):
            image: suanpan:\(Suanpan.configuration.version)
            user: "\(geteuid()):\(getegid())"
            command: [suanpan, node, --config, /cluster/node-\(node.id)/node.yaml]
            restart: unless-stopped
            stop_grace_period: 30s
            volumes:
              - {type: bind, source: \(workspace.root.json.replacing("$", with: "$$")), target: /cluster}
            networks:
              nodes: {ipv4_address: \(node.address)}
            healthcheck:
              test: [CMD, curl, -fsS, "http://127.0.0.1:\(node.adminPort)/healthz"]
              interval: 2s
              # A new cluster is healthy when all its nodes have found each other.
              start_period: 60s

        """
    }

    /// The network with the addresses of all nodes. The machine itself has the highest free address.
    private func network(of nodes: [TopologyNode]) throws(ConfigurationError) -> String {
        let addresses = nodes.map { $0.address.split(separator: ".") }
        let block = addresses[0].dropLast().joined(separator: ".")
        guard addresses.allSatisfy({ $0.count == 4 && $0.dropLast().joined(separator: ".") == block }),
            // A host name may have four parts too.
            addresses.joined().allSatisfy({ UInt8($0) != nil }),
            addresses[0][0] != "127", Set(nodes.map(\.address)).count == nodes.count
        else {
            throw ConfigurationError(
                file: options.file, problem: "the nodes' addresses do not fit into one network of Docker",
                remedy: "give the nodes addresses that differ only in the last number, as in 10.77.0.1 and 10.77.0.2")
        }
        let taken = Set(addresses.map { $0[3] })
        let free = (1...254).last { !taken.contains("\($0)") }!
        return "{subnet: \(block).0/24, gateway: \(block).\(free)}"
    }
}
