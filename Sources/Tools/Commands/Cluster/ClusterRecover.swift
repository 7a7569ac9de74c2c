import Admin
import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Text

struct ClusterRecover: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Recover shards that have lost a quorum of disks (unsafe recovery).",
        discussion: """
            Without --accept-loss it changes nothing: it shows from which replica each shard would recover. With \
            --accept-loss, payments that only the lost disks had are gone, even if they were acknowledged. What they \
            have credited to participants of other shards is reversed. The lost nodes then start on empty \
            disks, and are refilled.

            With --credits it only restarts the halted credit streams that 'suanpan cluster status' shows.

            Example:
              suanpan cluster recover
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Recover, and lose what only the lost disks had.") var acceptLoss = false
    @Flag(help: "Only restart halted credit streams between shards.") var credits = false
    @Option(help: "On several machines: a node whose disk is gone. Name each unresponsive node.")
    var lost: [UInt32] = []
    @Option(help: "How long the whole command may take.") var timeout = DurationOption(seconds: 120)
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let recovery = try Recovery(
            workspace, acceptsLoss: acceptLoss, lost: lost.map { NodeID($0) }, timeout: timeout.duration,
            report: { report($0) })
        try await resumable {
            if credits { return try await recovery.restartCredits { if output.json { output.render($0, text: "") } } }
            Terminal.note("looking for shards without a leader; this takes up to \(Recovery.outageSeconds) s")
            try await recovery.recoverShards {
                if output.json || !$0.isEmpty { output.render($0, text: Self.table($0)) }
            }
        }
    }

    /// With `--json`, standard output has only the JSON.
    private func report(_ text: String) { output.json ? Terminal.note(text) : Terminal.out(text) }

    private static func table(_ sources: [Recovery.Source]) -> String {
        Table(
            ["shard", "replicas left", "recovers from", "last entry", "last decision (UTC)"],
            rows: sources.map { source in
                let time = WallTime(rawValue: source.ledgerTime)
                return [
                    source.id.isDirectory ? "directory" : "\(source.id)", "\(source.replicasLeft)",
                    "node \(source.node)", "\(source.lastIndex)", "\(time.date) \(time.timeOfDay.dropLast(4))",
                ]
            }
        ).text
    }
}
