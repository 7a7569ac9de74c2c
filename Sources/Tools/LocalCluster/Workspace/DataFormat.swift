import ClearingModel
import Glibc
import LogStore

/// Reads and writes the identity file of a node's data directory, and its `OriginalTopology`. Both are written once for
/// each new disk. The node checks them at every start.
package enum DataFormat {
    private static func path(_ directory: String) -> String { "\(directory)/\(FileName.identity)" }

    /// Writes the identity into a directory that has no identity yet.
    package static func write(_ directory: String, _ topology: ClusterTopology, _ replica: ReplicaID)
        throws(LaunchError)
    {
        mkdir(directory, 0o700)
        let path = path(directory)
        guard !FileStore.exists(path) else {
            let owner = (try? FileStore.bytes(path)).flatMap { NodeIdentity($0) }?.replica
            throw .configuration(
                "\(directory) belongs to "
                    + (owner.map { "node \($0.node), incarnation \($0.incarnation)" } ?? "some node")
                    + " already. If nothing in it is needed, move it away and format again")
        }
        try OriginalTopology(in: directory).keep(topology, from: "the topology")
        // The identity comes last, because it marks the directory as complete. With O_EXCL it replaces no other one.
        let identity = NodeIdentity(cluster: topology.cluster, replica: replica)
        try FileStore.write(path, identity.encoded, flags: O_EXCL, mode: 0o600)
        try FileStore.sync(directory: directory)
    }

    /// Reads the identity and checks that the directory belongs to this node. Returns the replica with the incarnation
    /// from the file.
    package static func read(_ directory: String, cluster: ClusterID, node: NodeID) throws -> ReplicaID {
        let path = path(directory)
        guard let bytes = try FileStore.bytesIfPresent(path) else {
            let isEmpty = (FileStore.names(directory) ?? []).isEmpty
            let state = isEmpty ? "is empty" : "has no file 'identity'"
            throw LaunchError.configuration(
                "the data directory \(directory) of node \(node) \(state): its disk was lost, and with it what the "
                    + "node promised to its shards. It must not start as the same replica again. "
                    + rejoin(node, directory, wipe: !isEmpty))
        }
        guard let identity = NodeIdentity(bytes) else {
            throw LaunchError.configuration(
                "\(path) is damaged: check the disk, and move \(directory) away. "
                    + rejoin(node, directory, wipe: false))
        }
        guard identity.cluster == cluster else {
            throw LaunchError.configuration(
                "\(directory) belongs to cluster \(identity.cluster), this node to \(cluster): "
                    + "point the node at its own data directory")
        }
        guard identity.replica.node == node else {
            throw LaunchError.configuration(
                "\(directory) belongs to node \(identity.replica.node), this is node \(node): give each its own")
        }
        return identity.replica
    }

    /// The command that makes the node a new replica on an empty disk.
    private static func rejoin(_ node: NodeID, _ data: String, wipe: Bool) -> String {
        let end = "/node-\(node)/data"
        let cluster = data.hasSuffix(end) ? Workspace(path: String(data.dropLast(end.count))) : nil
        if let cluster, cluster.hasCluster {
            return "'suanpan cluster rejoin \(node)\(wipe ? " --wipe" : "")\(cluster.flag)' gives the node new replicas"
        }
        return "'suanpan node --config FILE --format --incarnation NEXT' prepares an empty disk for new replicas "
            + "(docs/operating/deployment.md)"
    }
}
