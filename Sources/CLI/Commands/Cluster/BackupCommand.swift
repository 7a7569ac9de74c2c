import ArgumentParser
import SuanpanAdmin
import SuanpanBackup
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanService
import SuanpanText

struct BackupCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "backup", abstract: "Back the cluster up continuously, and verify a backup.",
        discussion: """
            Example:
              suanpan backup saved
            """,
        subcommands: [BackupRun.self, BackupVerify.self, BackupRehearse.self], defaultSubcommand: BackupRun.self)
}

struct BackupRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Copy all logs into a directory, every second, until Ctrl-C.",
        discussion: """
            It goes on where the directory ends, removes old days, and fetches missing or damaged files again. Nodes \
            never wait for it. The directory has the cluster's secret: \
            guard it like a node's disk. See docs/operating/disasters.md.

            Example:
              suanpan backup saved
            """)
    @Argument(help: "The directory of the backup.", completion: .directory) var target: String
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var metrics: MetricsOption

    func run() async throws {
        let service = BackupService(location.workspace, target: target)
        try await untilInterrupted {
            try await metrics.serving(
                { service.metrics },
                while: { try await service.run(report: Terminal.note, started: ServiceManager.notifyReady) })
        }
    }
}

struct BackupVerify: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Read a whole backup, and check that it can be restored.",
        discussion: """
            It checks all checksums, and that no entry, checkpoint or run is missing. It needs no cluster. 'suanpan \
            audit --backup' also replays the payments.

            Example:
              suanpan backup verify saved
            """)
    @Argument(help: "The directory of the backup.", completion: .directory) var target: String
    @OptionGroup var output: OutputOptions

    func run() throws {
        struct Shard: Encodable {
            let id: ShardID
            let checkpoint, lastIndex: LogIndex
            let records, bytes: Int
            let ledgerTime: WallTime
        }
        let backup = try VerifiedBackup(BackupDirectory(target))
        let shards = backup.shards.map {
            Shard(
                id: $0.end.shard, checkpoint: $0.checkpoint, lastIndex: $0.end.index, records: $0.records,
                bytes: $0.bytes,
                ledgerTime: $0.end.ledgerTime)
        }
        let table = Table(
            ["shard", "checkpoint", "last entry", "records", "last decision (UTC)"],
            rows: shards.map {
                ["\($0.id)", "\($0.checkpoint)", "\($0.lastIndex)", "\($0.records)", $0.ledgerTime.decision]
            })
        let map = backup.content.map
        output.render(
            shards, text: "\(table.text)\nvalid: a backup of cluster \(map.topology.cluster), epoch \(map.epoch)")
    }
}

extension WallTime {
    /// The time of a log's last decision.
    var decision: String { self == .zero ? "none" : "\(date) \(timeOfDay.dropLast(4))" }
}
