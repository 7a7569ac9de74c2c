import ArgumentParser
import CommandSupport
import LocalCluster

struct ClusterInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init", abstract: "Found a new cluster on nodes with empty disks, once.",
        discussion: """
            Start all nodes of 'cluster create' first. Repeat the command to continue an interrupted attempt. It is \
            refused if the cluster exists, and also after it has lost all its disks. On other machines, it also \
            imports the generated participants. 'cluster up' includes it.

            Examples:
              suanpan cluster create --nodes 1 --shards 1 --replicas 1 --dir first
              suanpan node --config first/node-1/node.yaml &
              suanpan cluster init --dir first
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "How long to wait for each node.") var timeout = DurationOption(seconds: 30)

    func run() async throws {
        let workspace = location.workspace
        let isNew = try await resumable {
            let isFounded = try await workspace.found(timeout: timeout.duration)
            // A local cluster gets its participants from 'cluster up'.
            guard try workspace.isElsewhere(),
                let version = try await workspace.importGenerated(progress: Terminal.note)
            else { return isFounded }
            if let behind = try await workspace.shards(behind: version) { Terminal.note("not yet known in \(behind)") }
            return true
        }
        guard isNew else {
            throw LaunchError.failed(
                "the cluster exists, and is never founded again. Nothing was changed. A node on an empty disk joins "
                    + "by itself. If all disks are lost, 'suanpan cluster create' makes a new cluster with another id")
        }
        Terminal.out(
            "founded cluster \(try workspace.state().cluster): 'suanpan cluster status\(workspace.flag)' shows it")
    }
}
