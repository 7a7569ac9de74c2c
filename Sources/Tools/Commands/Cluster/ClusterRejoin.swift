import Admin
import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster

struct ClusterRejoin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rejoin",
        abstract: "Replace the replicas of a node whose disk is lost.",
        discussion: """
            The node gets an empty disk and a new incarnation. Nothing changes before every shard has a quorum \
            without it. Repeat the command to continue an interrupted attempt.

            Examples:
              suanpan cluster kill 3
              suanpan cluster rejoin 3 --wipe
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The node's id.") var node: UInt32
    @Flag(help: "Delete the node's old data, but only when every shard has the new replica.") var wipe = false
    @Option(help: "The node runs already, on a disk formatted as this incarnation: only add it to its shards.")
    var incarnation: UInt32?
    @Option(help: "How long the whole command may take.") var timeout = DurationOption(seconds: 120)

    func run() async throws { try await resumable { try await rejoin(in: location.workspace) } }

    private func rejoin(in workspace: Workspace) async throws {
        let topology = try workspace.topology()
        let end = ContinuousClock.now + timeout.duration
        let shards = topology.shards(on: NodeID(node))
        let replica: ReplicaID
        if let incarnation {
            replica = try named(incarnation, in: topology)
        } else if try workspace.isElsewhere() {
            throw LaunchError.usage(
                "node \(node) runs on another machine: prepare its new disk there, start it, and give this command its "
                    + "--incarnation (docs/operating/deployment.md)")
        } else {
            replica = try await SupervisorClient.noting(workspace).rejoin(NodeID(node), wipe: wipe, timeout: end - .now)
        }
        let client = try Access.asOperator(workspace, timeout: .seconds(5))
        defer { client.close() }
        // With `--incarnation` the node must already run. If the other nodes do not know it, the number is probably
        // wrong.
        try await client.replace(replica, in: shards, isStarting: incarnation == nil, timeout: end - .now)
        // With `--incarnation` the node may run on another machine. There, the replies of the shards' leaders have to
        // be enough.
        if incarnation == nil { try await workspace.awaitReplica(replica, timeout: end - .now) }
        try workspace.endRejoin(replica.node)
        Terminal.out("node \(node) is back as replica \(replica) of \(shards.named)")
    }

    private func named(_ incarnation: UInt32, in topology: ClusterTopology) throws -> ReplicaID {
        guard topology.node(NodeID(node)) != nil else {
            throw FlagError("there is no node \(node): nodes are 1 to \(topology.nodes.count)")
        }
        if wipe { throw FlagError("--wipe is for a node whose disk is formatted here: leave it or --incarnation out") }
        return ReplicaID(node: NodeID(node), incarnation: Incarnation(incarnation))
    }
}
