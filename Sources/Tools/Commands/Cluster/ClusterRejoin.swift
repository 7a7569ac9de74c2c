import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import SuanpanClient

struct ClusterRejoin: ParsableCommand {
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
    /// Set if a fault has ended that had emptied the disk. Then the command leaves the node alone if another one stops
    /// it.
    @Flag(help: .hidden) var asFault = false

    func run() throws {
        let launcher = try Launcher.interruptible(location.workspace).untilStopped()
        do {
            try rejoin(launcher)
        } catch LaunchError.interrupted {
            let flags = (wipe ? " --wipe" : "") + (incarnation.map { " --incarnation \($0)" } ?? "")
            launcher.explainInterruption(next: "rejoin \(node)\(flags)")
            throw LaunchError.interrupted
        }
    }

    private func rejoin(_ launcher: Launcher) throws {
        let workspace = launcher.workspace
        let topology = try workspace.topology()
        let deadline = Deadline(seconds: timeout.wholeSeconds)
        let shards = topology.placements.filter { $0.nodes.contains(NodeID(node)) }.map(\.shard)
        let replica =
            try incarnation.map { try named($0, in: topology) } ?? startAnew(launcher, shards: shards, deadline)
        let client = try Access.asOperator(workspace, timeoutSeconds: 5)
        defer { client.close() }
        // With `--incarnation` the node must already run. If the other nodes do not know it, the number is probably
        // wrong.
        try client.replace(replica, in: shards, isStarting: incarnation == nil, deadline)
        // With `--incarnation` the node may run on another machine. There, the replies of the shards' leaders have to
        // be enough.
        if incarnation == nil { try launcher.awaitReplica(replica, in: shards, deadline) }
        try launcher.endRejoin(replica.node)
        Terminal.out("node \(node) is back as replica \(replica) of \(shards.named)")
    }

    private func named(_ incarnation: UInt32, in topology: ClusterTopology) throws -> ReplicaID {
        guard topology.node(NodeID(node)) != nil else {
            throw FlagError("there is no node \(node): nodes are 1 to \(topology.nodes.count)")
        }
        if wipe { throw FlagError("--wipe is for a node whose disk is formatted here: leave it or --incarnation out") }
        return ReplicaID(node: NodeID(node), incarnation: Incarnation(incarnation))
    }

    /// Gives the node an empty disk and starts the node.
    private func startAnew(_ launcher: Launcher, shards: [ShardID], _ deadline: Deadline) throws -> ReplicaID {
        let id = NodeID(node)
        if try launcher.workspace.isElsewhere() {
            throw LaunchError.usage(
                "node \(node) runs on another machine: prepare its new disk there, start it, and give this command its "
                    + "--incarnation (docs/operating/deployment.md)")
        }
        let isResumed = try launcher.checkRejoin(id, wipe: wipe)
        if !asFault { try launcher.takeFromFaults([id]) }
        let others = try launcher.workspace.state().running.filter { $0.id != node }
        guard !others.isEmpty else { throw LaunchError.notRunning(workspace: launcher.workspace.root) }
        if !isResumed { try launcher.awaitQuorum(without: id, in: shards, deadline) }
        let replica = try launcher.beginRejoin(id)
        Terminal.note("node \(node) has an empty disk, incarnation \(replica.incarnation)")
        if try launcher.workspace.state().node(id)?.isRunning != true, try !launcher.startOne(id) {
            throw LaunchError.failed("node \(node) has to wait until that fault ends: then the same command continues")
        }
        return replica
    }
}

extension SuanpanClient {
    /// Requests every Raft group to replace the node's old replica by the new one. Repeats this until each leader
    /// replies that the new replica votes. The repetition is necessary: if a group gets a new leader in between, the
    /// new leader does not know of the request.
    ///
    /// - Parameter isStarting: whether the node has just started. Then the other nodes may not be connected to it yet,
    ///   so the reply `notNow` is not an error.
    func replace(_ replica: ReplicaID, in shards: [ShardID], isStarting: Bool, _ deadline: Deadline) throws {
        var left = shards
        var reason = ""
        while true {
            try left.removeAll { shard in
                if Interrupts.count > 0 { return false }
                do {
                    let reply = try operate(.replaceReplica(shard: shard, with: replica), at: .leader(shard))
                    reason = "shard \(shard): \(reply.result) \(reply.message)"
                    switch reply.result {
                    case .done: return true
                    case .started, .busy: return false
                    case .notNow where isStarting: return false
                    default: throw LaunchError.failed(reply.message)
                    }
                } catch let error as ClientError {
                    reason = "shard \(shard): \(error)"
                    return false
                }
            }
            if left.isEmpty { return }
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            guard !deadline.hasPassed else {
                throw LaunchError.timeout(
                    waitingFor: "the replacement of node \(replica.node)'s replicas", seconds: deadline.seconds,
                    state: "\(reason); to continue, type the same command again")
            }
            Deadline.pause(milliseconds: 500)
        }
    }
}
