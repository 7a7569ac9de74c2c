import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanRaft
import SuanpanWire

/// A position in the node's log. The high 32 bits are the number of the segment, and the low 32 bits are the offset in
/// this segment.
package struct LogAddress: Identifier {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    package init(segment: UInt64, offset: Int) { self.init(rawValue: segment << 32 | UInt64(offset)) }
    package var segment: UInt64 { rawValue >> 32 }
    package var offset: Int { Int(rawValue & 0xFFFF_FFFF) }
    package var description: String { "\(segment)+\(offset)" }
}

/// The number of a log record in the node's log, counted over all shards. The records become durable in this order.
package struct LogSequence: Identifier {
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// A range of entries, both ends included.
package struct IndexRange: Hashable, Sendable, CustomStringConvertible {
    package var from: LogIndex
    package var through: LogIndex

    package init(from: LogIndex, through: LogIndex) {
        self.from = from
        self.through = through
    }

    package var count: Int { through - from + 1 }
    package func contains(_ index: LogIndex) -> Bool { from <= index && index <= through }
    package var description: String { "\(from)...\(through)" }
}

/// What the header of a checkpoint file says about the checkpoint.
package struct CheckpointInfo: Hashable, Sendable {
    package var shard: ShardID
    /// The checkpoint contains the state after this entry.
    package var index: LogIndex
    package var term: Term
    package var membership: Membership
    /// Whether a peer has sent it. A replica writes its own checkpoints only after its log has their entries.
    package var isSnapshot: Bool
    /// See `SnapshotHead.chain`.
    package var chain: UInt64

    package var head: SnapshotHead { SnapshotHead(index: index, term: term, membership: membership, chain: chain) }
    var file: FileName { .checkpoint(shard, index) }
}

/// A checkpoint with everything that is needed to restore it.
package struct LoadedCheckpoint: Sendable {
    package var info: CheckpointInfo
    /// Section 0, the state.
    package var state: Slab
    /// Section 1, the memtables. Empty for the directory.
    package var index: Slab
}

/// What log replay found about one shard.
package struct RecoveredShard: Sendable {
    package var shard: ShardID
    package var raft: RecoveredState
    /// The checkpoints with a valid header, newest first. `loadCheckpoint` reads the newest checkpoint that is
    /// undamaged.
    package var checkpoints: [CheckpointInfo]
    /// The entries that cannot be read, in ascending order. Fetch them from a peer, and pass them to `appendRepair`.
    package var holes: [IndexRange]
}

/// A payment as it is in the log. The duplicate check compares a resubmitted payment with it.
package struct StoredRecord: Hashable, Sendable {
    package var index: LogIndex
    /// The position of the payment in its entry, from 0.
    package var slot: Int
    package var ledgerTime: WallTime
    package var window: WindowID
    package var instruction: Instruction
}

extension StoredRecord: WireValue {
    package func encode(into writer: inout WireWriter) {
        writer.id(index)
        writer.u32(UInt32(slot))
        writer.id(ledgerTime)
        writer.id(window)
        withUnsafeBytes(of: instruction) { writer.raw($0) }
    }

    /// Reads a payment's record from a peer's reply. The peer has already compared the checksum.
    package init(decoding reader: inout WireReader) throws(WireError) {
        index = try reader.id()
        slot = Int(try reader.u32())
        guard slot < Limits.maximumRecords else { throw .invalid(field: "record slot", value: UInt64(slot)) }
        ledgerTime = try reader.id()
        window = try reader.id()
        instruction = try reader.raw(Instruction.size).loadUnaligned(as: Instruction.self)
    }
}

/// Why a read brings no data.
package enum ReadFailure: Hashable, Sendable {
    /// The log does not have the entry. Either the entry was removed together with its segment, or this node never had
    /// it.
    case notFound
    /// The log has the entry, but cannot read it back. Fetch the entry from a peer, and pass it to `appendRepair`.
    case damaged
    /// The disk refused the read.
    case disk(DiskError)
}

/// What the log reports to its owner.
package enum LogEvent: Sendable {
    /// Log replay is finished, and everything that it found is durable. From now on the log takes appends. The array
    /// has one element for each shard, in the order of `init`.
    case recovered([RecoveredShard])
    /// The log cannot use the directory. No other event follows.
    case recoveryFailed(RecoveryError)
    /// Every log record up to this number is durable.
    case durable(through: LogSequence)
    /// The entries that the owner requested, in ascending order. There is at least one entry.
    case entries(token: UInt64, [RaftEntry])
    /// The payments that the owner requested, as many of the first ones as are in the same entry. At least one.
    case records(token: UInt64, [StoredRecord])
    case readFailed(token: UInt64, ReadFailure)
    case checkpointDurable(ShardID, LogIndex)
    /// The checkpoint could not be written. The earlier checkpoints are still valid.
    case checkpointFailed(ShardID, LogIndex, DiskError)
    /// The newest undamaged checkpoint, or `nil` if there is none.
    case checkpointLoaded(ShardID, LoadedCheckpoint?)
    /// The newest checkpoint with an undamaged header; `nil` if there is none. Its file stays until `closeCheckpoint`.
    case checkpointOpened(ShardID, OpenCheckpoint?)
    /// A piece of the open checkpoint, or `nil` if the piece cannot be read.
    case checkpointPiece(token: UInt64, Slab?)
    /// The first `bytes` bytes of the incoming snapshot are written, but not synced yet.
    case snapshotWritten(ShardID, LogIndex, bytes: UInt64)
    /// The incoming snapshot cannot be written. Its file is removed.
    case snapshotFailed(ShardID, LogIndex, DiskError)
    /// A checkpoint cannot be read. The log uses an earlier checkpoint, if there is one.
    case checkpointDamaged(ShardID, LogIndex)
    /// Entries of a shard cannot be read back. If `from` is above `through`, entries may be lost, but the log does not
    /// know which.
    case damaged(ShardID, from: LogIndex, through: LogIndex, file: FileName, offset: Int)
    /// These bytes behind the end of the log were left by an interrupted write, and are zeros now.
    case tailCut(FileName, Range<Int>)
    /// The shard has no holes any more, and this is durable. Repairs have filled the holes, or the missing entries are
    /// truncated.
    case holesFilled(ShardID)
    /// From now on the shard's log starts after this entry. Older entries are removed together with their segments.
    case logStartMoved(ShardID, index: LogIndex, term: Term)
    /// The file of this segment was removed.
    case expired(segment: UInt64)
    case freeSpace(bytes: UInt64)
    /// The disk has too little space for new work. The log still writes the log records that are already staged. The
    /// event comes once each time the space runs out.
    case diskFull(freeBytes: UInt64)
    /// The disk has enough space again.
    case diskRecovered(freeBytes: UInt64)
    /// The file of the active segment has lost its name or its end. The log reports nothing as durable any more.
    case activeSegmentLost(FileName)
    /// A write or a sync failed. The process must end, because nobody knows whether the page cache still matches the
    /// disk.
    case failed(DiskError)
}

/// Why the log cannot use a directory.
package enum RecoveryError: Error, Hashable, Sendable, CustomStringConvertible {
    case foreignCluster(found: ClusterID, configured: ClusterID, file: FileName)
    case otherNode(found: NodeID, configured: NodeID, file: FileName)
    case otherIncarnation(found: Incarnation, configured: Incarnation, file: FileName)
    case otherVersion(VersionError)
    case segmentsMissing(Incarnation)
    case disk(DiskError, doing: String)

    /// Whether another start may succeed although nobody has repaired anything. For example, the device may respond
    /// again, or the disk may have space again.
    package var mayPass: Bool {
        guard case .disk(let error, _) = self else { return false }
        return error.code == DiskError.noSpaceCode || error.code == DiskError.unreadableCode
    }

    /// Refuses an intact file whose version this program does not know.
    package static func check(_ version: ClusterVersion?, of file: FileName) throws(RecoveryError) {
        if let error = version?.error(in: "the file '\(file)'") { throw .otherVersion(error) }
    }

    private static let anew =
        "move the data directory away and start the node again; it then joins with a new incarnation"

    package var description: String {
        switch self {
        case .foreignCluster(let found, let configured, let file):
            "\(file) belongs to cluster \(found), this node to \(configured): point the node at its own data "
                + "directory, or move the files away if that cluster is gone"
        case .otherNode(let found, let configured, let file):
            "\(file) belongs to node \(found), this is node \(configured): two nodes share or swapped a data "
                + "directory; give each its own"
        case .otherIncarnation(let found, let configured, let file):
            "\(file) was written by incarnation \(found) of this node, and the node is incarnation \(configured) now: "
                + Self.anew
        case .otherVersion(let error): "\(error)"
        case .segmentsMissing(let incarnation):
            "the log of incarnation \(incarnation) was here, its segments are gone: bring the files back, or "
                + Self.anew
        case .disk(let error, let doing):
            "\(doing): \(error): repair the file system or its permissions and start the node again"
        }
    }
}
