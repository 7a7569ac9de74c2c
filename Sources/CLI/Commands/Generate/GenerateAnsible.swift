import ArgumentParser
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanEmbedded
import SuanpanSupervisor

struct GenerateAnsible: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ansible", abstract: "Write a playbook and an inventory that deploy the cluster.",
        discussion: """
            The playbook reads settings and keys from the workspace at each run, so the files contain no secret. \
            They include the systemd unit of the settlement agent. See docs/operating/deployment.md.

            Examples:
              suanpan cluster create --topology cluster/compose-3.yaml --dir remote
              suanpan cluster generate ansible --dir remote
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let workspace = try options.originalWorkspace()
        guard !topology.isOneMachine else {
            throw ConfigurationError(
                file: options.file, problem: "the nodes have loopback addresses",
                remedy: "create the cluster with --topology, from a file with the addresses of your machines")
        }
        // The playbook reads `cluster.json` itself, and no supervisor ever migrates the workspace of a deployment.
        try workspace.migrateState()
        let machines = Dictionary(grouping: topology.nodes, by: \.machineName).values.sorted { $0[0].id < $1[0].id }
            .map { nodes in
                [
                    "name": nodes[0].machineName, "address": nodes[0].address,
                    "ids": nodes.map { "\($0.id)" }.joined(separator: ", "),
                ]
            }
        let inventory = GeneratedFile(
            template: "ansible/inventory.yml",
            ["workspace": workspace.root, "program": Supervisor.Program.own.path, "machines": machines])
        let playbook = Embedded.folder("ansible").filter { $0.name != inventory.name }
            .map { GeneratedFile(name: $0.name, text: $0.text) }
        try options.write([inventory] + playbook + [workspace.settlementUnit(of: topology.cluster)], folder: "ansible")
    }
}
