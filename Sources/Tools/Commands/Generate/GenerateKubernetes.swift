import ArgumentParser
import ClearingModel
import Configuration
import LocalCluster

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

    func run() throws {
        if image == "" { throw FlagError("--image is empty: give the image's name, or leave the option out") }
        let topology = try options.read()
        let files = KubernetesFiles(topology: topology, image: image ?? "suanpan:\(Suanpan.configuration.version)")
        try check(files)
        try options.write(
            [
                GeneratedFile(name: "configuration.yaml", text: files.configuration),
                GeneratedFile(name: "nodes.yaml", text: files.nodes),
            ], folder: "kubernetes")
    }

    private func check(_ files: KubernetesFiles) throws(ConfigurationError) {
        let zones = files.zones.map { $0[0].node.dataCentre }
        guard Set(zones).count == zones.count else {
            throw ConfigurationError(
                file: options.file, problem: "two cities have data centres with the same name",
                remedy: "'dataCentre' must be the name of a zone of Kubernetes, and each zone has a name of its own")
        }
        let wanted = files.nodesOfPods
        guard wanted != files.topology.nodes else { return }
        throw ConfigurationError(
            file: options.file, problem: "the addresses or ports of the nodes are not those of their pods",
            remedy: "replace 'nodes' with these lines:\n\(TopologyFile.text(wanted))")
    }
}
