import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText
import SuanpanWire

/// The workspace as a `Witness`: it notes how far the shards were committed whenever a command has looked.
extension Workspace {
    private struct Stored: VersionedJSON {
        static let knownVersion = 1

        var version = knownVersion
        var witness: Witness
    }

    package var witnessFile: String { "\(root)/witness.json" }

    /// `nil` = nothing is noted of this cluster.
    package func witness(ignoresDamage: Bool = false) throws(Failure) -> Witness? {
        guard let bytes = try FileStore.bytesIfPresent(witnessFile) else { return nil }
        try Stored.requireKnownVersion(of: bytes, at: witnessFile)
        guard let witness = try? JSON.decode(Stored.self, from: bytes).witness else {
            if ignoresDamage { return nil }
            throw .configuration(
                "\(witnessFile) is damaged: restore it. If you are sure that the nodes run on their newest disks, "
                    + "you may remove it instead")
        }
        return try witness.cluster == state().cluster ? witness : nil
    }

    /// Does nothing if the workspace has another cluster by now.
    ///
    /// - Parameter areConfirmed: whether all shards go on from these positions. They then replace damaged notes.
    package func note(_ positions: [Witness.Position], of cluster: ClusterID, areConfirmed: Bool) throws(Failure) {
        guard try state().cluster == cluster.description else { return }
        let lock = try lock(lockFile)
        defer { close(lock) }
        let before = try witness(ignoresDamage: areConfirmed) ?? Witness(cluster: cluster)
        var witness = before
        witness.note(positions)
        if witness != before { try FileStore.replace(witnessFile, with: JSON.text(Stored(witness: witness)) + "\n") }
    }
}
