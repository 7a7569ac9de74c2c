import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace

struct AdminRecover: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Recover shards that have lost a quorum of disks, or have forked.",
        discussion: """
            Without --accept-loss it changes nothing: it shows from which replica each shard would recover. With \
            --accept-loss, payments that only the lost disks had are gone, even if they were acknowledged. The cluster \
            begins a new epoch: credits of lost payments are reversed, and subscribers are told. The lost nodes then \
            start on empty disks, and are refilled. If it is interrupted, repeat it. Of a shard whose log has forked, \
            it keeps the side of the quorum.

            Example:
              suanpan admin recover
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Recover, and lose what only the lost disks had.") var acceptLoss = false
    @Flag(help: "Recover although every shard has a leader: nodes were started from old copies of their disks.")
    var copiedBack = false
    @Option(help: "On several machines: a node whose disk is gone. Name each unresponsive node.")
    var lost: [NodeID] = []
    @Option(help: "A backup. A lost shard goes on from it if the nodes have less.", completion: .directory)
    var backup: String?
    @Flag(help: "Do without the cluster's backup, and lose what only it has.") var withoutBackup = false
    @Option(help: "How long to wait for the nodes.") var timeout = DurationOption(seconds: 120)
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if withoutBackup, backup != nil { throw Failure.usage("give --backup or --without-backup, not both") }
        let workspace = location.workspace
        var recoverer = Recoverer(workspace.admin)
        recoverer.lost = lost
        recoverer.isForced = copiedBack
        recoverer.timeout = timeout.duration
        recoverer.backup = backup
        recoverer.skipsBackup = withoutBackup
        recoverer.progress = { Terminal.note($0) }
        try await resumable { [recoverer] in
            Terminal.note("looking for shards without a leader")
            let done = try await recoverer.run { try RecoveryPreview($0).show(on: output, acceptsLoss: acceptLoss) }
            guard let done else {
                // An earlier command may have been interrupted before its last step.
                if acceptLoss { await recoverer.returnLostTransfers() }
                if output.json { output.render(RecoveryPreview(), text: "") }
                output.remark("every shard has a leader: there is nothing to recover")
                let stopped = try workspace.admin.stoppedWithData()
                guard !stopped.isEmpty else { return }
                return output.remark("stopped nodes start with 'suanpan cluster restart \(stopped.target)'")
            }
            try await done.nextSteps(in: workspace).forEach(output.remark)
        }
    }
}

extension DisasterRecovery.Plan {
    /// What the operator does after this plan was carried out, one line each.
    func nextSteps(in workspace: Workspace) async throws -> [String] {
        let others = down.isEmpty ? "" : " but \(map.downShards.named)"
        var lines = ["recovered: every shard\(others) has a leader, in epoch \(map.epoch)"]
        let running = try workspace.admin.processes?.runningNodes()
        let absent = lostDisks.map(\.node).filter { node in
            !(running ?? map.survivors.map(\.replica.node)).contains(node)
        }
        if !absent.isEmpty {
            let start = running == nil ? "" : ": 'suanpan cluster restart \(absent.target)'"
            lines.append("start \(absent.named) on empty disks, which are then refilled\(start)")
            lines.append("a recovered shard takes no new payments before it has a second copy")
        }
        if (try? await workspace.survey())?.blockers?.contains(where: { $0.reason.kind == .transfersAwaited }) == true {
            lines.append("new payments wait for the lost withdrawals: 'suanpan admin reopen'")
        }
        for node in Set(forks.filter { $0.value != nil }.map(\.key.replica.node)).sorted() {
            lines.append("stop node \(node), move its data directory to a safe place, and start it again")
        }
        if sources.contains(where: \.shard.isDirectory) {
            lines.append("repeat the last changes of the directory: it has lost those that no shard had")
        }
        lines.append("'suanpan admin lost-payments' lists what an old disk or backup has more")
        guard down.isEmpty else {
            return lines + ["no window can settle until 'suanpan admin recover --backup DIR' has brought all back"]
        }
        return lines + ["'suanpan settle' shows the difference at the central bank"]
    }
}
