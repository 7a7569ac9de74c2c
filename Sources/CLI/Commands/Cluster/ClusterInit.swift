import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace

struct ClusterInit: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "init", abstract: "Bootstrap a new cluster on nodes with empty disks.",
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
    @OptionGroup var output: OutputOptions

    private var workspace: Workspace { location.workspace }

    func run() async throws {
        let isNew = try await resumable {
            let isBootstrapped = try await workspace.admin.bootstrap(timeout: timeout.duration)
            // A local cluster gets its participants from 'cluster up'.
            guard workspace.admin.processes == nil,
                let version = try await workspace.admin.importGenerated(progress: Terminal.note)
            else { return isBootstrapped }
            if let behind = try await workspace.admin.shards(behind: version) {
                Terminal.note("not yet known in \(behind)")
            }
            return true
        }
        guard isNew else {
            throw Failure(
                .alreadyBootstrapped,
                "the cluster exists, and is bootstrapped only once. Nothing was changed. A node on an empty disk joins "
                    + "by itself. If all disks are lost, 'admin restore' goes on from a backup, and "
                    + "'suanpan cluster create' makes a new cluster with another id")
        }
        let cluster = try workspace.state().cluster
        output.render(
            ["cluster": "\(cluster)"], text: "bootstrapped cluster \(cluster): 'suanpan cluster status' shows it")
    }
}

struct AdminRestore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Restore a backup on nodes with empty disks.",
        discussion: """
            The cluster goes on from the backup, in a new epoch. What was decided after the backup's end is lost. \
            Without --accept-loss it only shows where that is. See docs/operating/disasters.md.

            Example:
              suanpan admin restore saved || echo "nothing was changed"
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The directory of a backup of this cluster, which has lost all disks.", completion: .directory)
    var backup: String
    @Option(help: "How long to wait for each node.") var timeout = DurationOption(seconds: 30)
    @Flag(help: "Restore, and lose what was decided after the backup's end.") var acceptLoss = false
    @Option(help: "On several machines: a node that does not come back.") var lost: [NodeID] = []
    @Option(help: "On this machine: a new base port, as for 'cluster up'.") var ports: UInt16?
    @OptionGroup var output: OutputOptions

    private var workspace: Workspace { location.workspace }

    func run() async throws { try await resumable { try await restoreOnStartedNodes() } }

    /// On this machine it starts the nodes itself, because 'cluster up' refuses a cluster that has lost all disks.
    private func restoreOnStartedNodes() async throws {
        _ = try workspace.topology()
        let processes = workspace.admin.processes
        guard ports == nil || processes?.isRunning == false else {
            throw Failure.usage("--ports needs a local cluster that is stopped: run 'suanpan cluster down', or omit it")
        }
        guard let processes else { return try await restoreNow() }
        if processes.isRunning {
            try await SupervisorClient.noting(workspace).startAll(forRestore: true)
            return try await restoreNow()
        }
        try await Supervisor.run(workspace, progress: { Terminal.note($0) }) { supervisor in
            if let ports { try workspace.changePorts(base: ports) }
            try await supervisor.startAll(forRestore: true)
            try await restoreNow()
            try? await supervisor.awaitHealth(timeout: timeout.duration)
            try await supervisor.stopAll()
        }
        output.remark("the nodes are stopped again: 'suanpan cluster up' starts the cluster")
    }

    private func restoreNow() async throws {
        try await workspace.awaitRecoveryReplies(for: timeout.duration, except: lost)
        var recoverer = Recoverer(workspace.admin)
        recoverer.backup = backup
        recoverer.needsEmptyDisks = true
        recoverer.lost = lost
        recoverer.progress = { Terminal.note($0) }
        let done = try await recoverer.run { try RecoveryPreview($0).show(on: output, acceptsLoss: acceptLoss) }
        try workspace.noteRestored()
        try await done?.nextSteps(in: workspace).forEach(output.remark)
    }
}

extension Workspace {
    /// Waits for nodes that were just started. A timeout is no error: the recovery names the nodes that stay silent.
    func awaitRecoveryReplies(for timeout: Duration, except lost: [NodeID] = []) async throws {
        let probe = try NodeProbe(self)
        try await waitUntil(for: timeout) {
            for node in try topology().nodes where !lost.contains(node.id) {
                if case .failure(let error) = await probe.call(RecoveryRequest(to: node.id), to: node),
                    error.code == .nodeUnreachable
                {
                    return false
                }
            }
            return true
        }
    }
}
