import ArgumentParser
import SuanpanCommandSupport
import SuanpanText
import SuanpanWorkspace

struct ClusterList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the clusters on this machine.",
        discussion: """
            These are the clusters that you have created or started. 'nodes' is running/all.

            Example:
              suanpan cluster list
            """)

    @OptionGroup var output: OutputOptions

    func run() async throws {
        let known = KnownClusters.all
        var rows: [Row] = []
        for cluster in known {
            do { rows.append(try Row(cluster)) } catch { Terminal.note("not listed: \(error)") }
        }
        let table = Table(["nodes", "ports", "admin ports", "workspace"], rows: rows.map(Self.cells))
        output.render(rows, text: known.isEmpty ? "there is no cluster: 'suanpan cluster up' makes one" : table.text)
    }

    private struct Row: Encodable {
        let workspace: String
        /// `nil` = its supervisor does not respond.
        let running: Int?
        let isElsewhere: Bool
        let ports: [UInt16]
        let adminPorts: [UInt16]

        init(_ cluster: Workspace) throws {
            let nodes = try cluster.state().nodes
            workspace = cluster.root
            ports = nodes.map(\.port)
            adminPorts = nodes.map(\.admin)
            running = try? cluster.supervision()?.runningNodes.count ?? 0
            isElsewhere = cluster.admin.processes == nil
        }
    }

    private static func cells(_ row: Row) -> [String] {
        let nodes = row.isElsewhere ? "elsewhere" : "\(row.running.map(String.init) ?? "?")/\(row.ports.count)"
        return [nodes, range(row.ports), range(row.adminPorts), row.workspace]
    }

    private static func range(_ ports: [UInt16]) -> String {
        guard let first = ports.min(), let last = ports.max() else { return "-" }
        return first == last ? "\(first)" : "\(first)-\(last)"
    }
}
