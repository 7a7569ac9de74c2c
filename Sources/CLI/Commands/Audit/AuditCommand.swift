import ArgumentParser
import Glibc
import SuanpanAudit
import SuanpanClearingModel
import SuanpanCommandSupport

struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "Verify every payment by replaying the shards' logs.",
        discussion: """
            The audit has its own decoder and its own model of the ledger. It changes nothing, and works on a running \
            or stopped cluster.

            A cluster on other machines is audited through its backup. The replay is then compared with the nodes that \
            run.

            Exit codes: 0 valid, 1 invalid, 2 unknown.

            Example:
              suanpan audit
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(
        help: "Replay this directory of 'suanpan backup', not the nodes' disks.", completion: .directory,
        transform: readable)
    var backup: String?
    @Option(
        help: "A journal of 'suanpan load': every decision in it must be in the log.", completion: .file(),
        transform: readable)
    var journal: String?
    @Option(
        help: "With --journal: a file for the ids of all decisions that are missing, one a line.", completion: .file())
    var lost: String?
    @Option(
        help: "The output of 'suanpan payment subscribe all --from start --json': each payment must be in it once.",
        completion: .file(), transform: readable)
    var notifications: String?
    @Option(help: "Only this business day, as YYYYMMDD: from the last checkpoint before it until it has closed.")
    var day: BusinessDay?
    @Option(help: "Only this clearing shard.") var shard: ShardID?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if lost != nil, journal == nil {
            throw Failure.usage("--lost goes with --journal: it says what was acknowledged")
        }
        try OutputFile.requireWritable(lost, flag: "lost")
        if day != nil || shard != nil, journal != nil || notifications != nil {
            throw Failure.usage("--journal and --notifications need the whole audit: leave out --day and --shard")
        }
        if let shard, backup == nil, let count = try? location.workspace.topology().shardCount,
            !(1...count).contains(Int(shard.rawValue))
        {
            throw Failure.usage("--shard \(shard.rawValue): the clearing shards are 1 to \(count)")
        }
        let scope = AuditScope(day: day, shard: shard)
        let progress: @Sendable (String, Double) -> Void = { Terminal.progress($0, done: $1) }
        let workspace = location.workspace
        if backup == nil { try workspace.requireReadableDisks(of: workspace.nodesWithFolder) }
        var report =
            if let backup {
                try await workspace.audit(
                    backup: backup, states: workspace.reportedStates(), journal: journal, notifications: notifications,
                    scope: scope, progress: progress)
            } else {
                try await workspace.audit(
                    journal: journal, notifications: notifications, scope: scope, progress: progress)
            }
        Terminal.progress(nil)
        if let journal { report.doubtEmptyJournal(journal) }
        output.render(report)
        if let lost { try OutputFile.write(report.lost.map { "\($0)\n" }.joined(), to: lost) }
        if report.verdict != .valid { throw ExitCode(report.verdict.exitCode) }
    }
}

extension AuditReport: Output {
    /// Whoever names a journal wants its payments checked. An empty one is what a load leaves that has died early.
    fileprivate mutating func doubtEmptyJournal(_ path: String) {
        let lines = acknowledged + refused + unknownAccepted + unknownRejected + unknownNeverDecided
        guard lines == 0, verdict == .valid else { return }
        verdict = .unknown
        unchecked.append("\(path) has no payment, so nothing shows that no acknowledged decision was lost")
        uncheckedCount += 1
    }
}

private func readable(_ path: String) throws -> String {
    guard access(path, R_OK) != 0 else { return path }
    throw ValidationError("it cannot be read: \(String(cString: strerror(errno)))")
}
