import ArgumentParser
import ClearingModel
import Configuration
import LocalCluster

/// A pod of a StatefulSet keeps its name and its disk, also on another machine. Only its IP address changes. So the
/// nodes find each other by the names of their pods, and a pod learns from its own name which node it is.
struct GenerateKubernetes: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "kubernetes", abstract: "Write Kubernetes manifests, with a StatefulSet for each data centre.",
        discussion: """
            The nodes' addresses must be the names of their pods. If they are not, the command shows the right lines.

            Examples:
              suanpan cluster create --topology cluster/kubernetes-3.yaml --dir k8s
              suanpan cluster generate kubernetes --dir k8s
            """)
    @OptionGroup var options: GenerateOptions
    @Option(help: "The container image, with its registry. Default: suanpan:VERSION") var image: String?

    /// A node and its pod.
    private struct Pod {
        let node: TopologyNode
        let name: String

        /// Where others find the pod. The service follows its name, and perhaps the namespace.
        var address: String {
            let short = "\(name).suanpan"
            return node.address.hasPrefix("\(short).") ? node.address : short
        }
    }

    func run() throws {
        if image == "" { throw FlagError("--image is empty: give the image's name, or leave the option out") }
        let topology = try options.read()
        let zones = zones(of: topology)
        try check(zones, topology)
        let texts = topology.nodes.map { ("node-\($0.id).yaml", NodeFile.installed($0, of: topology)) }
        let files = texts.map { name, text -> [String: Any] in ["name": name, "lines": text.split(separator: "\n")] }
        let sets = zones.enumerated().map { index, pods -> [String: Any] in
            ["number": index + 1, "dataCentre": pods[0].node.dataCentre, "replicas": pods.count, "pods": pods]
        }
        let values: [String: Any] = [
            "files": files, "zones": sets, "image": image ?? "suanpan:\(Suanpan.configuration.version)",
            "port": topology.nodes[0].port, "adminPort": topology.nodes[0].adminPort,
        ]
        try options.write(
            ["configuration", "nodes"].map { GeneratedFile(template: "kubernetes/\($0).yaml", values) },
            folder: "kubernetes")
    }

    /// The pods of each data centre.
    private func zones(of topology: ClusterTopology) -> [[Pod]] {
        topology.nodes.reduce(into: []) { zones, node in
            let known = zones.firstIndex { $0[0].node.city == node.city && $0[0].node.dataCentre == node.dataCentre }
            if known == nil { zones.append([]) }
            let zone = known ?? zones.count - 1
            zones[zone].append(Pod(node: node, name: "suanpan-zone-\(zone + 1)-\(zones[zone].count)"))
        }
    }

    private func check(_ zones: [[Pod]], _ topology: ClusterTopology) throws(ConfigurationError) {
        guard Set(zones.map { $0[0].node.dataCentre }).count == zones.count else {
            throw ConfigurationError(
                file: options.file, problem: "two cities have data centres with the same name",
                remedy: "'dataCentre' must be the name of a zone of Kubernetes, and each zone has a name of its own")
        }
        // All pods of a StatefulSet have the same ports.
        let wanted = zones.joined().sorted { $0.node.id < $1.node.id }.map { pod in
            var node = pod.node
            node.address = pod.address
            node.port = topology.nodes[0].port
            node.adminPort = topology.nodes[0].adminPort
            return node
        }
        guard wanted != topology.nodes else { return }
        throw ConfigurationError(
            file: options.file, problem: "the addresses or ports of the nodes are not those of their pods",
            remedy: "replace 'nodes' with these lines:\n\(TopologyFile.text(wanted))")
    }
}
