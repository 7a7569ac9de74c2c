import Glibc
import SuanpanClearingModel
import SuanpanFiles

/// The clusters that the user has made or started on this machine.
///
/// For each cluster that the user makes, `~/.local/state/suanpan/clusters` has a small file with the path of the
/// cluster's directory. These files only help to choose ports and to find clusters again. So it is no error if they
/// cannot be read or written.
package enum KnownClusters {
    /// `nil` if the environment does not say where the user's files are.
    private static var folder: String? {
        func path(_ variable: String) -> String? {
            guard let value = getenv(variable).map({ String(cString: $0) }), value.hasPrefix("/") else { return nil }
            return value
        }
        let state = path("XDG_STATE_HOME") ?? path("HOME").map { "\($0)/.local/state" }
        return state.map { "\($0)/suanpan/clusters" }
    }

    /// Leaves a temporary cluster out, because its entry would outlive it.
    package static func add(_ workspace: Workspace, _ cluster: ClusterID) {
        guard (try? workspace.state())?.isTemporary != true else { return }
        guard let folder, FileStore.read("\(folder)/\(cluster)") != workspace.root else { return }
        try? FileStore.makeDirectory(folder, mode: 0o700)
        try? FileStore.replace("\(folder)/\(cluster)", with: workspace.root)
    }

    /// Sorted by path. Forgets the clusters whose directory is gone.
    package static var all: [Workspace] {
        guard let folder else { return [] }
        var roots: Set<String> = []
        for name in FileStore.names(folder) ?? [] where ClusterID(name) != nil {
            guard let path = FileStore.read("\(folder)/\(name)") else { continue }
            // The same directory may be known by several paths.
            guard Workspace(path: path).hasCluster else {
                unlink("\(folder)/\(name)")
                continue
            }
            guard let buffer = realpath(path, nil) else { continue }
            defer { free(buffer) }
            roots.insert(String(cString: buffer))
        }
        return roots.sorted().map { Workspace(path: $0) }
    }

    /// The ports of all these clusters, whether they run or not.
    static var ports: Set<UInt16> {
        let states = all.compactMap { try? $0.state() }
        return Set(states.flatMap(\.nodes).flatMap { [$0.port, $0.admin] })
            .union(states.flatMap(\.gateways).flatMap { [$0.port, $0.admin] })
    }
}
