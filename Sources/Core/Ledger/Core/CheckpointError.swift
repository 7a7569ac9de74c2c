import SuanpanClearingModel
import SuanpanWire

/// Why a checkpoint cannot be used. The replica then needs an earlier checkpoint, or a snapshot from another replica.
package enum CheckpointError: Error, Hashable, Sendable, CustomStringConvertible {
    case malformed(WireError)
    case otherVersion(VersionError)
    /// The checkpoint is from another cluster or shard, or from a cluster with another number of shards.
    case foreign
    /// The ledger that wrote the checkpoint keeps another number of closed days than this one.
    case otherRetention(kept: Int, configured: Int)
    /// Memtables are missing, or do not belong to this state.
    case indexIncomplete

    package var description: String {
        switch self {
        case .malformed(let error): "checkpoint: \(error)"
        case .otherVersion(let error): "\(error)"
        case .foreign: "the checkpoint belongs to another cluster or shard"
        case .otherRetention(let kept, let configured):
            "the checkpoint keeps \(kept) closed days, and the file 'map' says \(configured). This number never "
                + "changes: delete that file, and a peer sends the right one"
        case .indexIncomplete: "the memtables of the checkpoint do not fit its state: use an older one or a snapshot"
        }
    }
}

extension CheckpointError {
    /// Reads and checks the fields at the start of every state: version, shard, number of shards, cluster.
    static func checkHead(
        _ reader: inout WireReader, shard: ShardID, shardCount: Int, cluster: ClusterID
    ) throws(CheckpointError) -> ClusterVersion {
        var version = ClusterVersion.zero
        var isForeign = false
        do throws(WireError) {
            version = ClusterVersion(field: try reader.u16())
            let found = (try reader.u16(), try reader.u32(), try reader.u64(), try reader.u64())
            isForeign = found != (shard.rawValue, UInt32(shardCount), cluster.high, cluster.low)
        } catch { throw .malformed(error) }
        if let error = version.error(in: "the state") { throw .otherVersion(error) }
        if isForeign { throw .foreign }
        return version
    }
}
