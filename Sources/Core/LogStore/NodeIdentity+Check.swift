import SuanpanClearingModel
import SuanpanFileFormats

extension NodeIdentity {
    /// The replica that an identity file names; `nil` if both copies in the file are damaged.
    ///
    /// - Throws: if the file is of another cluster or node, or of an unknown version.
    package static func replica(
        in bytes: UnsafeRawBufferPointer, cluster: ClusterID, node: NodeID
    ) throws(RecoveryError) -> ReplicaID? {
        guard let header = FileHeader(identityFile: bytes) else { return nil }
        let replica = ReplicaID(node: node, incarnation: header.owner.replica.incarnation)
        try NodeIdentity(cluster: cluster, replica: replica).check(header, of: .identity)
        return replica
    }

    /// Refuses a file of another cluster, node or incarnation, or of an unknown version.
    func check(_ header: FileHeader, of file: FileName) throws(RecoveryError) {
        let found = header.owner
        try RecoveryError.check(header.version, of: file)
        if found.cluster != cluster { throw .foreignCluster(found: found.cluster, configured: cluster, file: file) }
        if found.replica.node != replica.node {
            throw .otherNode(found: found.replica.node, configured: replica.node, file: file)
        }
        if found.replica.incarnation != replica.incarnation {
            throw .otherIncarnation(found: found.replica.incarnation, configured: replica.incarnation, file: file)
        }
    }
}
