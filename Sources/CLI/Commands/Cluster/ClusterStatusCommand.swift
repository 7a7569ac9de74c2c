import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct ClusterStatusCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the health of the cluster, its nodes and its shards.",
        discussion: """
            Exit codes: 0 healthy (all replicas in sync, no blocker), 4 degraded (a replica is absent, behind or \
            not voting, some money cannot move, or the workspace's banks, a gateway or the card link do not run), \
            5 down (some shards cannot clear payments). A replica that moves \
            is no problem.

            Example:
              suanpan cluster status --shards
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions
    @Flag(help: "List each shard's leader, term, indexes and directory version.") var shards = false
    @Flag(help: "Refresh every second until Ctrl-C.") var watch = false
    @Option(help: "How long to wait until the cluster is healthy, as in 60s.")
    var wait: DurationOption?

    /// Words that indicate a problem.
    private static let colours: [String: Colour] = [
        "degraded": .yellow, "down": .red, "none": .red, "unresponsive": .red, "stopped": .red,
    ]

    func run() async throws {
        if watch, wait != nil { throw Failure.usage("give --watch or --wait, not both") }
        let workspace = location.workspace
        let topology = try workspace.topology()
        if watch { return try await untilInterrupted { try await showEverySecond(topology) } }
        var status = try await workspace.status(topology)
        if let wait, status.health.level != .healthy {
            var reported = ""
            try await waitUntil(every: .milliseconds(200), for: wait.duration) {
                status = try await workspace.status(topology)
                if status.health.level == .healthy { return true }
                let reason = status.health.text(in: workspace)
                if reason != reported { Terminal.note("waiting up to \(wait.wholeSeconds) s:\n\(reason)") }
                reported = reason
                return false
            }
        }
        output.render(StatusDocument(status: status, workspace: workspace), text: table(status))
        switch status.health.level {
        case .healthy: break
        case .degraded: throw ExitCode(ExitStatus.degraded)
        case .down: throw ExitCode(ExitStatus.down)
        }
    }

    private func showEverySecond(_ topology: ClusterTopology) async throws {
        do {
            while !Terminal.isReaderGone {
                let status = try await location.workspace.status(topology)
                let document = StatusDocument(status: status, workspace: location.workspace)
                if output.json { Terminal.out(JSON.text(document)) } else { Terminal.redraw(table(status)) }
                try await Task.sleep(for: .seconds(1))
            }
        } catch is CancellationError {
            throw ExitCode(ExitStatus.interrupted)
        }
    }

    private func table(_ status: ClusterStatus) -> String {
        let text = status.table(in: location.workspace, everyShard: shards)
        return Terminal.hasColours ? text.coloured(Self.colours) : text
    }
}
