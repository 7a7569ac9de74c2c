import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Text

struct ClusterStatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the health of the cluster, its nodes and its shards.",
        discussion: """
            --watch shows each node's throughput (TPS) and free disk space. 'lag' is the replication lag of its \
            slowest replica, in log entries.

            Exit codes: 0 healthy (all replicas in sync, no blocker), 4 degraded (a replica is not voting, or some \
            money cannot move), 5 down (some shards cannot clear payments).

            Example:
              suanpan cluster status --shards
            """)

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false
    @Flag(help: "List each shard's leader, term, indexes and directory version.") var shards = false
    @Flag(help: "Refresh every second until Ctrl-C.") var watch = false
    @Option(help: "How long to wait until the cluster is healthy, as in 60s.")
    var wait: DurationOption?

    /// Words that indicate a problem.
    private static let colours: [String: Colour] = [
        "degraded": .yellow, "down": .red, "none": .red, "unresponsive": .red, "stopped": .red,
    ]

    func run() throws {
        if watch, wait != nil { throw FlagError("give --watch or --wait, not both") }
        let workspace = location.workspace
        let topology = try workspace.topology()
        try workspace.requireNodesHere()
        if watch { try showUntilInterrupted(topology) }
        let deadline = Deadline(seconds: wait?.wholeSeconds ?? 0)
        var status = try workspace.status(topology)
        var reported = ""
        while status.health.level != .healthy, !deadline.hasPassed {
            let reason = status.health.text(in: workspace)
            if reason != reported { Terminal.note("waiting up to \(deadline.seconds) s:\n\(reason)") }
            reported = reason
            Deadline.pause(milliseconds: 200)
            status = try workspace.status(topology)
        }
        Terminal.out(json ? status.json : Self.coloured(status.table(in: workspace, everyShard: shards)))
        switch status.health.level {
        case .healthy: break
        case .degraded: throw ExitCode(ExitStatus.degraded)
        case .down: throw ExitCode(ExitStatus.down)
        }
    }

    private func showUntilInterrupted(_ topology: ClusterTopology) throws -> Never {
        Interrupts.install()
        var screen = ClusterScreen()
        while Interrupts.count == 0 {
            let status = try location.workspace.status(topology)
            if json {
                Terminal.out(status.json)
            } else {
                Terminal.redraw(Self.coloured(screen.text(status, at: Deadline.now(), in: location.workspace)))
            }
            Deadline.pause(milliseconds: 1_000) { Interrupts.count > 0 }
        }
        throw ExitCode(ExitStatus.interrupted)
    }

    private static func coloured(_ text: String) -> String { Terminal.hasColours ? text.coloured(colours) : text }
}
