import ArgumentParser
import CommandSupport
import LocalCluster
import Text

struct ClusterList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the clusters on this machine.",
        discussion: """
            These are the clusters that you have created, and those that run. 'nodes' is running/all.

            Example:
              suanpan cluster list
            """)

    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let clusters = KnownClusters.all
        if json { return Terminal.out(clusters.map(Self.object).json) }
        guard !clusters.isEmpty else { return Terminal.out("there is no cluster: 'suanpan cluster up' makes one") }
        Terminal.out(Table(["nodes", "ports", "admin ports", "workspace"], rows: clusters.map(Self.row)).text)
    }

    private static func object(_ workspace: Workspace) -> JSONObject {
        let state = try? workspace.state()
        let running: Int? = state?.running.count
        let ports: [UInt16]? = state?.nodes.map(\.port)
        let adminPorts: [UInt16]? = state?.nodes.map(\.admin)
        return ["workspace": workspace.root, "running": running, "ports": ports, "adminPorts": adminPorts]
    }

    private static func row(_ workspace: Workspace) -> [String] {
        // The file of another user's cluster cannot be read.
        guard let state = try? workspace.state() else { return ["?", "?", "?", workspace.root] }
        let isElsewhere = (try? workspace.isElsewhere()) ?? false
        return [
            isElsewhere ? "elsewhere" : "\(state.running.count)/\(state.nodes.count)", range(state.nodes.map(\.port)),
            range(state.nodes.map(\.admin)), workspace.root,
        ]
    }

    private static func range(_ ports: [UInt16]) -> String {
        guard let first = ports.min(), let last = ports.max() else { return "-" }
        return first == last ? "\(first)" : "\(first)-\(last)"
    }
}
