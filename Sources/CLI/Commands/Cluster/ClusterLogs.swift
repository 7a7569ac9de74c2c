import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanSupervisor
import SuanpanWorkspace

struct ClusterLogs: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "logs", abstract: "Show the logs of nodes and gateways, merged by time.",
        discussion: """
            Each line begins with its node's id, or g1 for gateway 1, unless it is JSON or you choose one log. \
            A node on another machine has only its last lines, about 1,500, and none from before its start.

            The gateways of a local cluster also log their requests, with status and reason.

            Example:
              suanpan cluster logs leader:1 --lines 5
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(
        help: "The nodes, as in 'suanpan fault kill': 3, city:Beijing or leader:1. Or gateway:1, or gateways.",
        completion: .targets)
    var target = "all"
    @Flag(help: "Print new lines until Ctrl-C, across restarts.") var follow = false
    @Option(in: 0...1_000_000, help: "How many of the last lines of each node.") var lines = 20
    @Flag(help: "Print a line of JSON for each line: its source, time and text.") var json = false

    func run() async throws {
        let workspace = location.workspace
        let nodes =
            target.wholeMatch(of: /gateways?|gateway:[0-9]+/) != nil
            ? [] : try await Target.read(target).nodes(in: workspace.survey())
        try await untilInterrupted { try await show(nodes, in: workspace) }
    }

    private func show(_ nodes: [NodeID], in workspace: Workspace) async throws {
        let all = try workspace.supervisedGateways()
        let gateways = all.filter { ["all", "gateway", "gateways", "gateway:\($0)"].contains(target) }
        if nodes.isEmpty, gateways.isEmpty {
            throw all.isEmpty ? .noGateways : Failure(.noSuchTarget, "there is no \(target): 'gateways' shows all")
        }
        var logs = NodeLogs(nodes, gateways: gateways, of: workspace.admin, lines: lines)
        let text = await logs.next(asJSON: json)
        if !text.isEmpty { Terminal.out(lines: Array(text.utf8)) }
        for (node, error) in logs.silent {
            Terminal.note("node \(node) sent no log: \(error). On its machine: journalctl -u suanpan-node@\(node)")
        }
        if text.isEmpty, lines > 0, logs.silent.isEmpty { Terminal.note("the nodes have logged nothing") }
        if !follow, !nodes.isEmpty, logs.silent.count == nodes.count { throw ExitCode.failure }
        while follow, !Terminal.isReaderGone {
            guard (try? await Task.sleep(for: .milliseconds(100))) != nil else {
                throw ExitCode(ExitStatus.interrupted)
            }
            let text = await logs.next(asJSON: json)
            if !text.isEmpty { Terminal.out(lines: Array(text.utf8)) }
        }
    }
}
