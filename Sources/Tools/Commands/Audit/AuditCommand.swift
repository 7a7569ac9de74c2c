import ArgumentParser
import Audit
import CommandSupport
import Experiments
import Glibc
import LocalCluster

struct AuditCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "Verify every payment by replaying the shards' logs.",
        discussion: """
            The audit has its own decoder and its own model of the ledger. It changes nothing, and works on a running \
            or stopped cluster.

            Exit codes: 0 valid, 1 invalid, 2 unknown.

            Example:
              suanpan audit
            """)
    @OptionGroup var location: WorkspaceOptions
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
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if lost != nil, journal == nil { throw FlagError("--lost goes with --journal: it says what was acknowledged") }
        try OutputFile.requireWritable(lost, flag: "lost")
        let report = try await location.workspace.audit(journal: journal, notifications: notifications) {
            Terminal.note($0)
        }
        output.render(report)
        if let lost { try OutputFile.write(report.lost.map { "\($0)\n" }.joined(), to: lost) }
        if report.verdict != .valid { throw ExitCode(report.verdict.exitCode) }
    }
}

extension AuditReport: Output {}

private func readable(_ path: String) throws -> String {
    guard access(path, R_OK) != 0 else { return path }
    throw ValidationError("it cannot be read: \(String(cString: strerror(errno)))")
}
