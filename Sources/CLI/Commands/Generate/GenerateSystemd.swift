import ArgumentParser
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanEmbedded

struct GenerateSystemd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "systemd", abstract: "Write the systemd units, and each node's configuration.",
        discussion: """
            If the topology names machines, each gets a folder with its nodes, and a target that starts them.

            Example:
              suanpan cluster generate systemd
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        var nodes = topology.nodes.map { node in
            let folder = topology.namesMachines ? "machine-\(node.machineName)/" : ""
            return GeneratedFile(
                name: "\(folder)node-\(node.id)/node.yaml", text: NodeFile.installed(node, of: topology))
        }
        if topology.namesMachines {
            nodes += Dictionary(grouping: topology.nodes, by: \.machineName).sorted { $0.key < $1.key }
                .map { target(of: $0.key, nodes: $0.value) }
        }
        // The units are the same for every machine of every cluster.
        let unit = Embedded.folder("systemd").map { GeneratedFile(name: $0.name, text: $0.text) }
        try options.write(unit + nodes, folder: "systemd")
    }

    private func target(of machine: String, nodes: [TopologyNode]) -> GeneratedFile {
        let text = """
            # 'systemctl enable --now suanpan-nodes.target' runs all nodes of this machine.
            [Unit]
            Description=Suanpan clearing nodes of machine \(machine)
            \(nodes.map { "Wants=suanpan-node@\($0.id).service" }.joined(separator: "\n"))

            [Install]
            WantedBy=multi-user.target

            """
        return GeneratedFile(name: "machine-\(machine)/suanpan-nodes.target", text: text)
    }
}

extension NodeFile {
    /// The text of `node.yaml` for a machine that keeps the cluster's files in `/etc/suanpan`.
    static func installed(_ node: TopologyNode, of topology: ClusterTopology) -> String {
        text(node, data: "/var/lib/suanpan/node-\(node.id)", metrics: topology.metricsAddress(of: node))
    }
}
