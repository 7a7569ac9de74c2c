import ArgumentParser
import ClearingModel
import CommandSupport
import Faults
import LocalCluster

struct ClusterLogs: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show the nodes' logs, merged by time.",
        discussion: """
            Each line begins with its node's id, unless it is JSON or you choose one node.

            Example:
              suanpan cluster logs leader:1 --lines 5
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(
        help: "The nodes, as in 'suanpan cluster kill': for example 3, site:Beijing or leader:1.", completion: .targets)
    var target = "all"
    @Flag(help: "Print new lines until Ctrl-C, across restarts.") var follow = false
    @Option(help: "How many of the last lines of each node.") var lines = 20

    func run() throws {
        guard lines >= 0 else { throw FlagError("--lines \(lines): give 0 or more") }
        let workspace = location.workspace
        let nodes = try Target.read(target).nodes(state: try workspace.state(), topology: try workspace.topology())
        var logs = NodeLogs(nodes, in: workspace, lines: lines)
        if follow { Interrupts.install() }
        let text = logs.next()
        if !text.isEmpty {
            Terminal.out(text)
        } else if lines > 0 {
            Terminal.note(
                "the nodes have written nothing to \(workspace.root)/node-N/node.log. If they run on other machines, "
                    + "type there: journalctl -u suanpan-node@N")
        }
        guard follow else { return }
        while Interrupts.count == 0 {
            Deadline.pause(milliseconds: 100)
            let text = logs.next()
            if !text.isEmpty { Terminal.out(text) }
        }
        throw ExitCode(ExitStatus.interrupted)
    }
}
