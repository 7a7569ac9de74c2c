import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// The position of a snapshot in the log: the last entry that the snapshot's state includes.
package struct SnapshotHead: Equatable, Sendable {
    package var index: LogIndex
    package var term: Term
    /// The membership after the entry at `index`.
    package var membership: Membership
    /// A hash over the terms and checksums of all entries up to `index`. Two histories have different chains, also if
    /// their terms are the same (docs/reference/log.md, "Checkpoint").
    package var chain: UInt64

    package init(index: LogIndex, term: Term, membership: Membership, chain: UInt64 = 0) {
        self.index = index
        self.term = term
        self.membership = membership
        self.chain = chain
    }

    /// The chain after the next entry.
    package static func chain(_ chain: UInt64, with entry: RaftEntry) -> UInt64 {
        func mixed(_ hash: UInt64, _ word: UInt64) -> UInt64 {
            let product = (hash ^ word) &* 0x9E37_79B9_7F4A_7C15
            return product ^ product >> 32
        }
        return mixed(mixed(chain, entry.term.rawValue), UInt64(entry.payload.checksum))
    }
}

/// A piece of a snapshot. A snapshot consists of the state section, followed by the index section.
///
/// Every chunk describes the whole snapshot. So the receiver notices at once if a chunk belongs to another snapshot.
package struct SnapshotChunk: WireStruct {
    package var shard: ShardID
    /// The sender chooses this number. Another number means another snapshot.
    package var id: UInt64
    package var head: SnapshotHead
    package var stateBytes: UInt64
    package var indexBytes: UInt64
    /// CRC-32C of this chunk's bytes.
    package var checksum: UInt32
    package var offset: UInt64

    package init(
        shard: ShardID, id: UInt64, head: SnapshotHead, stateBytes: UInt64, indexBytes: UInt64, checksum: UInt32,
        offset: UInt64
    ) {
        self.shard = shard
        self.id = id
        self.head = head
        self.checksum = checksum
        self.offset = offset
        self.stateBytes = stateBytes
        self.indexBytes = indexBytes
    }

    /// A receiver refuses larger snapshots. With the limits in `Limits`, a shard stays far below this size.
    static let maximumBytes: UInt64 = 1 << 36

    package static let blank = SnapshotChunk(
        shard: .directory, id: 0, head: SnapshotHead(index: .zero, term: .zero, membership: .empty), stateBytes: 0,
        indexBytes: 0, checksum: 0, offset: 0)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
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
        try coder.field(&head.chain)
        try coder.check(
            head.index > .zero && stateBytes > 0 && stateBytes <= Self.maximumBytes
                && indexBytes <= Self.maximumBytes, "snapshot size", stateBytes)
        try coder.check(offset < stateBytes + indexBytes, "snapshot offset", offset)
    }

    /// Reads a chunk and its bytes. The bytes fill the rest of the frame.
    package static func decode(_ reader: inout WireReader) throws(WireError) -> (SnapshotChunk, UnsafeRawBufferPointer)
    {
        let chunk = try SnapshotChunk(decoding: &reader)
        guard reader.left > 0, UInt64(reader.left) <= chunk.stateBytes + chunk.indexBytes - chunk.offset else {
            throw .invalid(field: "snapshot offset", value: chunk.offset)
        }
        return (chunk, try reader.raw(reader.left))
    }
}
