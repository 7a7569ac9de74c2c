import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanGrowth
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct ClusterRecover: AsyncParsableCommand {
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
              suanpan cluster recover
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Recover, and lose what only the lost disks had.") var acceptLoss = false
    @Flag(help: "Recover although every shard has a leader: nodes were started from old copies of their disks.")
    var copiedBack = false
    @Option(help: "On several machines: a node whose disk is gone. Name each unresponsive node.")
    var lost: [NodeID] = []
    @Option(help: "A backup. A lost shard goes on from it if the nodes have less.", completion: .directory)
    var backup: String?
    @Option(help: "How long to wait for the nodes.") var timeout = DurationOption(seconds: 120)
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        var recoverer = Recoverer(workspace.admin)
        recoverer.lost = lost
        recoverer.isForced = copiedBack
        recoverer.timeout = timeout.duration
        recoverer.backup = backup
        recoverer.progress = { Terminal.note($0) }
        try await resumable { [recoverer] in
            Terminal.note("looking for shards without a leader")
            let done = try await recoverer.run { plan in
                let preview = RecoveryPreview(plan)
                output.render(preview, text: preview.text)
                guard acceptLoss else {
                    throw Failure(
                        .notConfirmed,
                        "nothing was changed. Later payments would be gone, even if they were acknowledged. If no "
                            + "disk with them can be brought back, repeat the command with --accept-loss")
                }
            }
            guard let done else {
                if output.json { output.render(RecoveryPreview(), text: "") }
                output.remark("every shard has a leader: there is nothing to recover")
                let stopped = try workspace.admin.stoppedWithData()
                guard !stopped.isEmpty else { return }
                return output.remark("stopped nodes start with 'suanpan cluster restart \(stopped.target)'")
            }
            try done.nextSteps(in: workspace).forEach(output.remark)
        }
    }
}

struct PayWithoutDirectory: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pay-without-directory",
        abstract: "Let recovered shards pay by their old rules, while the directory is down.",
        discussion: """
            Example:
              suanpan cluster pay-without-directory
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        var released: [ShardID] = []
        for shard in try await workspace.survey().shards.filter({ $0.leader != nil }).map(\.id) {
            let reply = try await querying {
                try await client.send(OperateRequest(.payWithoutDirectory(shard: shard)))
            }
            if reply.result == .started { released.append(shard) }
        }
        output.render(
            ["shards": released],
            text: released.isEmpty
                ? "no shard with a leader waits for the directory"
                : "payments go on in \(released.named), and may miss the last suspensions and blocks")
    }
}

/// What a disaster recovery or a restore keeps.
struct RecoveryPreview: Encodable {
    struct Shard: Encodable {
        let id: ShardID
        let replicasLeft: Int
        let node: NodeID
        let fromBackup: Bool
        let lastIndex: LogIndex
        let ledgerTime: WallTime
    }

    /// The side of a fork that is given up. Its last entry and time are `nil` if its disk is gone.
    struct Fork: Encodable {
        let shard: ShardID
        let node: NodeID
        let firstIndex: LogIndex
        let lastIndex: LogIndex?
        let ledgerTime: WallTime?
    }

    /// The new epoch; `nil` = nothing is lost.
    var epoch: Epoch?
    /// The shards that have lost their quorum.
    var shards: [Shard] = []
    var forks: [Fork] = []

    init() {}

    init(_ plan: DisasterRecovery.Plan) {
        epoch = plan.map.epoch
        forks = plan.forks.map { fork, end in
            Fork(
                shard: fork.shard, node: fork.replica.node, firstIndex: fork.index, lastIndex: end?.index,
                ledgerTime: end?.ledgerTime)
        }.sorted { ($0.shard, $0.node) < ($1.shard, $1.node) }
        shards = plan.sources.map {
            Shard(
                id: $0.shard, replicasLeft: $0.replicasLeft, node: $0.node, fromBackup: $0.needsBackup,
                lastIndex: $0.end.index, ledgerTime: $0.end.ledgerTime)
        }
    }

    var text: String {
        guard !shards.isEmpty else { return "every shard has a leader, and goes on with what it has" }
        return Table(
            ["shard", "replicas left", "recovers from", "last entry", "last decision (UTC)"],
            rows: shards.map { shard in
                [
                    "\(shard.id)", "\(shard.replicasLeft)", shard.fromBackup ? "the backup" : "node \(shard.node)",
                    "\(shard.lastIndex)", shard.ledgerTime.decision,
                ]
            }
        ).text + forksText
    }

    private var forksText: String {
        guard !forks.isEmpty else { return "" }
        let rows = forks.map { fork -> [String] in
            [
                "\(fork.shard)", "node \(fork.node)", "\(fork.firstIndex)", fork.lastIndex?.description ?? "?",
                fork.ledgerTime?.decision ?? "?",
            ]
        }
        return "\nThe other side of each fork is given up. 'suanpan audit' lists its payments.\n"
            + Table(["shard", "given up on", "from entry", "last entry", "last decision (UTC)"], rows: rows).text
    }
}

extension DisasterRecovery.Plan {
    /// What the operator does after this plan was carried out, one line each.
    func nextSteps(in workspace: Workspace) throws -> [String] {
        var lines = ["recovered: every shard has a leader, in epoch \(map.epoch)"]
        let running = try workspace.admin.processes?.runningNodes()
        let absent = lostDisks.map(\.node).filter { node in
            !(running ?? map.survivors.map(\.replica.node)).contains(node)
        }
        if !absent.isEmpty {
            let start = running == nil ? "" : ": 'suanpan cluster restart \(absent.target)'"
            lines.append("start \(absent.named) on empty disks, which are then refilled\(start)")
        }
        for node in Set(forks.filter { $0.value != nil }.map(\.key.replica.node)).sorted() {
            lines.append("stop node \(node), move its data directory to a safe place, and start it again")
        }
        if sources.contains(where: \.shard.isDirectory) {
            lines.append("repeat the last changes of the directory: it has lost those that no shard had")
        }
        return lines + ["'suanpan settle' shows the difference at the central bank"]
    }
}
