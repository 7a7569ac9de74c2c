import ArgumentParser
import Glibc
import SuanpanClearingModel
import SuanpanConfiguration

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
        let workspace = try options.originalWorkspace()
        let file = GeneratedFile(
            template: "compose/compose.yaml",
            [
                "nodes": nodes, "network": try network(of: nodes), "version": Suanpan.version,
                "user": geteuid(), "group": getegid(), "workspace": workspace.root,
                "seeds": nodes.map { "--address \($0.address):\($0.port)" }.joined(separator: " "),
                // Compose takes a single $ for the start of a variable.
                "source": workspace.root.replacing("$", with: "$$"),
            ])
        try options.write([file], folder: "compose")
    }

    /// The network with the addresses of all nodes. The machine itself has the highest free address, and backup,
    /// exporter and settlement agent the next ones.
    private func network(of nodes: [TopologyNode]) throws(ConfigurationError) -> [String: String] {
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
        let free = (1...254).reversed().filter { !taken.contains("\($0)") }
        return [
            "subnet": "\(block).0/24", "gateway": "\(block).\(free[0])", "backup": "\(block).\(free[1])",
            "export": "\(block).\(free[2])", "settle": "\(block).\(free[3])",
        ]
    }
}
