import ClearingModel
import Configuration
import Wire

/// The topology with which a data directory was formatted. The log in the directory is right only under this topology.
///
/// The directory keeps the whole file and not only its digest, so that an operator can put back what somebody changed.
package struct OriginalTopology {
    private let path: String

    package init(in dataDirectory: String) { path = "\(dataDirectory)/original-topology.yaml" }

    /// Writes the file. If there is one already, checks it instead: a log may have been written under it.
    ///
    /// - Parameter file: where `topology` comes from, for the error.
    package func keep(_ topology: ClusterTopology, from file: String) throws(LaunchError) {
        if FileStore.exists(path) { return try check(topology, from: file) }
        let note = "# The topology when this directory was formatted. Do not change this copy.\n"
        try FileStore.replace(path, with: note + TopologyFile.text(topology))
    }

    /// Throws an error if the file cannot be read, or if `topology` has changed a key that must never change.
    package func check(_ topology: ClusterTopology, from file: String) throws(LaunchError) {
        guard let original = try? TopologyFile.topology(path: path) else {
            throw .configuration("\(path) is missing or damaged: copy it from the data directory of another node")
        }
        let keys =
            topology.cluster == original.cluster
            ? TopologyDigest(topology).difference(from: TopologyDigest(original)) : "'cluster'"
        guard let keys else { return }
        throw .configuration(
            "\(file) has changed \(keys), which must never change: put back what \(path) says. If that copy is the "
                + "wrong one, the node needs an empty data directory")
    }

    /// Like `check`, for those who also read damaged or foreign directories, and report them in their own way.
    package func checkIfReadable(_ topology: ClusterTopology, from file: String) throws(LaunchError) {
        if (try? TopologyFile.topology(path: path))?.cluster == topology.cluster { try check(topology, from: file) }
    }
}
