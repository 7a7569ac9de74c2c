import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Text
import Workload

struct ClusterStatusCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "The health in words, the nodes, and the state of the shards.",
        discussion: """
            --watch shows how many payments each node accepts a second, and the free space on its disk. 'lag' is the \
            number of log entries that its slowest replica lacks.

            Exit codes: 0 every replica counts and money moves, 4 some replicas do not count, or some money cannot \
            move, 5 some shards cannot clear payments.
            """)

    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false
    @Flag(help: "A row for each shard: its leader, its log, and its version of the directory.") var shards = false
    @Flag(help: "Again every second until Ctrl-C.") var watch = false
    @Option(help: "Wait until the cluster is healthy, but not longer than this, for example 60s.")
    var wait: String?

    /// Words that tell of a problem.
    private static let colours: [String: Colour] = [
        "degraded": .yellow, "down": .red, "none": .red, "silent": .red, "stopped": .red,
    ]

    func run() throws {
        guard let timeout = wait.map(LoadPlan.seconds) ?? 0 else {
            throw FlagError("--wait '\(wait ?? "")': give a time, as in 500ms, 30s, 5m or 1h")
        }
        if watch, wait != nil { throw FlagError("give --watch or --wait, not both") }
        let directory = location.directory
        let topology = try directory.topology()
        try directory.requireNodesHere()
        if watch { try showUntilInterrupted(topology) }
        let deadline = Deadline(seconds: Int(timeout.rounded(.up)))
        var status = try directory.status(topology)
        var told = ""
        while status.health.level != .healthy, !deadline.hasPassed {
            let reason = status.health.text(in: directory)
            if reason != told { Terminal.note("waiting, but at most \(deadline.seconds) s:\n\(reason)") }
            told = reason
            Deadline.pause(milliseconds: 200)
            status = try directory.status(topology)
        }
        Terminal.out(json ? status.json : Self.coloured(status.table(in: directory, everyShard: shards)))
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
            let status = try location.directory.status(topology)
            if json {
                Terminal.out(status.json)
            } else {
                Terminal.redraw(Self.coloured(screen.text(status, at: Deadline.now(), in: location.directory)))
            }
            Deadline.pause(milliseconds: 1_000) { Interrupts.count > 0 }
        }
        throw ExitCode(ExitStatus.interrupted)
    }

    private static func coloured(_ text: String) -> String { Terminal.hasColours ? text.coloured(colours) : text }
}
