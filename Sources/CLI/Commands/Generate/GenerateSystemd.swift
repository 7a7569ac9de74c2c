import ArgumentParser
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanEmbedded

struct GenerateSystemd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "systemd", abstract: "Write the systemd units, and each node's configuration.",
        discussion: """
            Example:
              suanpan cluster generate systemd
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let nodes = topology.nodes.map { node in
            GeneratedFile(name: "node-\(node.id)/node.yaml", text: NodeFile.installed(node, of: topology))
        }
        // The units are the same for every machine of every cluster.
        let unit = Embedded.folder("systemd").map { GeneratedFile(name: $0.name, text: $0.text) }
        try options.write(unit + nodes, folder: "systemd")
    }
}

extension NodeFile {
    /// The text of `node.yaml` for a machine that keeps the cluster's files in `/etc/suanpan`.
    static func installed(_ node: TopologyNode, of topology: ClusterTopology) -> String {
        text(node, data: "/var/lib/suanpan/node-\(node.id)", metrics: topology.metricsAddress(of: node))
    }
}
