import ArgumentParser
import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanEmbedded
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace

struct GenerateSystemd: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "systemd", abstract: "Write the systemd units, and each node's configuration.",
        discussion: """
            If the topology names machines, each gets a folder with its nodes, and a target that starts them.

            Example:
              suanpan cluster generate systemd
            """)
    @OptionGroup var options: GenerateOptions

    func run() throws {
        let topology = try options.read()
        let workspace = try options.originalWorkspace()
        var nodes = try topology.nodes.map { node in
            let folder = topology.namesMachines ? "machine-\(node.machineName)/" : ""
            return GeneratedFile(
                name: "\(folder)node-\(node.id)/node.yaml", text: try workspace.installedFile(of: node))
        }
        if topology.namesMachines {
            nodes += Dictionary(grouping: topology.nodes, by: \.machineName).sorted { $0.key < $1.key }
                .map { target(of: $0.key, nodes: $0.value) }
        }
        // These units are the same for every machine of every cluster.
        let units = Embedded.folder("systemd").filter { $0.name.hasSuffix(".service") }
            .map { GeneratedFile(name: $0.name, text: $0.text) }
        try options.write(units + [workspace.settlementUnit(of: topology.cluster)] + nodes, folder: "systemd")
    }

    private func target(of machine: String, nodes: [TopologyNode]) -> GeneratedFile {
        let text = """
            # 'systemctl enable --now suanpan-nodes.target' runs all nodes of this machine.
            [Unit]
            Description=Suanpan clearing nodes of machine \(machine)
            \(nodes.map { "Wants=suanpan-node@\($0.id).service" }.joined(separator: "\n"))

            [Install]
            WantedBy=multi-user.target

            """
        return GeneratedFile(name: "machine-\(machine)/suanpan-nodes.target", text: text)
    }
}

extension Workspace {
    /// A node's own `node.yaml`, for a machine that keeps the cluster's files in `/etc/suanpan`. The playbook replaces
    /// a relative data directory in the same way.
    fileprivate func installedFile(of node: TopologyNode) throws -> String {
        let path = nodeFile(node.id)
        // A mistake in the file shows here, and not only on the machine.
        _ = try NodeFile(path: path)
        let text = String(decoding: try FileStore.bytes(path), as: UTF8.self)
        return text.replacing(#/(?m)^data:(?! *["']?/).*/#, with: "data: /var/lib/suanpan/node-\(node.id)")
    }

    /// The unit that settles in this workspace, as its owner. The name has the cluster's id, because one machine may
    /// have the workspaces of production and of a test.
    func settlementUnit(of cluster: ClusterID) throws(Failure) -> GeneratedFile {
        var status = stat()
        guard stat(stateFile, &status) == 0, let resolved = realpath(root, nil) else {
            throw .file(path: stateFile, action: "read", code: errno)
        }
        defer { free(resolved) }
        // systemd refuses a path with "..", and takes a single % for the start of a specifier.
        let paths = [String(cString: resolved), Supervisor.Program.own.path].map { $0.replacing("%", with: "%%") }
        let values: [String: Any] = [
            "cluster": cluster, "workspace": paths[0], "program": paths[1], "user": status.st_uid,
            "group": status.st_gid,
        ]
        return GeneratedFile(
            name: "suanpan-settle-\(cluster.description.prefix(8)).service",
            text: Embedded.render("systemd/suanpan-settle.service.in", values))
    }
}
