import ClearingModel
import Raft
import Wire

/// The position of a snapshot in the log: the last entry that the snapshot's state includes.
struct SnapshotHead: Equatable {
    var index: LogIndex
    var term: Term
    /// The membership after the entry at `index`.
    var membership: Membership
}

/// A piece of a snapshot. A snapshot consists of the state section, followed by the index section.
///
/// Every chunk describes the whole snapshot. So the receiver notices at once if a chunk belongs to another snapshot.
struct SnapshotChunk: WireStruct {
    var shard: ShardID
    /// The sender chooses this number. Another number means another snapshot.
    var id: UInt64
    var head: SnapshotHead
    var stateBytes: UInt64
    var indexBytes: UInt64
    /// CRC-32C of this chunk's bytes.
    var checksum: UInt32
    var offset: UInt64

    /// A receiver refuses larger snapshots. With the limits in `Limits`, a shard stays far below this size.
    static let maximumBytes: UInt64 = 1 << 36

    static let blank = SnapshotChunk(
        shard: .directory, id: 0, head: SnapshotHead(index: .zero, term: .zero, membership: .empty), stateBytes: 0,
        indexBytes: 0, checksum: 0, offset: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.zeros(2, "snapshot reserved")
        try coder.field(&checksum)
        try coder.field(&id)
        try coder.field(&head.index)
        try coder.field(&head.term)
        try coder.field(&stateBytes)
        try coder.field(&indexBytes)
        try coder.field(&offset)
        try coder.field(&head.membership)
        try coder.check(
            head.index > .zero && stateBytes > 0 && stateBytes <= Self.maximumBytes
                && indexBytes <= Self.maximumBytes, "snapshot size", stateBytes)
        try coder.check(offset < stateBytes + indexBytes, "snapshot offset", offset)
    }

    /// Reads a chunk and its bytes. The bytes fill the rest of the frame.
    static func decode(_ reader: inout WireReader) throws(WireError) -> (SnapshotChunk, UnsafeRawBufferPointer) {
        let chunk = try SnapshotChunk(decoding: &reader)
        guard reader.left > 0, UInt64(reader.left) <= chunk.stateBytes + chunk.indexBytes - chunk.offset else {
            throw .invalid(field: "snapshot offset", value: chunk.offset)
        }
        return (chunk, try reader.raw(reader.left))
    }
}

/// The reply of a snapshot's receiver.
struct SnapshotReply: WireStruct {
    enum Status: UInt8 {
        /// The receiver has written all bytes before `received`.
        case received = 0
        /// The snapshot is durable, and the receiver uses its state now.
        case installed = 1
        /// The receiver does not need this snapshot, has no time or space for it, or found an error. The leader tries
        /// again later.
        case refused = 2
        /// This replica requests a snapshot, because it cannot continue by itself. The state must include the entry at
        /// `received`. `id` is 0.
        case wanted = 3
    }

    var shard: ShardID
    var status: Status
    var id: UInt64
    var received: UInt64

    static let blank = SnapshotReply(shard: .directory, status: .refused, id: 0, received: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&status, "snapshot status")
        // Five reserved bytes. They are written as zero, and their value is not checked.
        var reserved: (UInt8, UInt32) = (0, 0)
        try coder.field(&reserved.0)
        try coder.field(&reserved.1)
        try coder.field(&id)
        try coder.field(&received)
    }
}
