import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// A snapshot that a peer sends in pieces. Each piece is written to a file with the layout of a checkpoint.
struct IncomingSnapshot {
    /// Distinguishes the writes of this snapshot from the writes of an earlier snapshot.
    let id: UInt64
    let shard: ShardID
    let index: LogIndex
    /// The sections of the file. Each checksum covers the bytes of the section that have arrived.
    private(set) var sections: [CheckpointHeader.Section]
    /// The number of bytes that have arrived.
    private var received: UInt64 = 0

    var file: FileName { .snapshotIncoming(shard, index) }
    var hasAllBytes: Bool { received == sections.reduce(0) { $0 + $1.length } }

    init(shard: ShardID, index: LogIndex, sectionBytes: [UInt64], _ disk: inout DiskRequests) {
        id = disk.nextID
        self.shard = shard
        self.index = index
        sections = CheckpointHeader.layout(sectionBytes)
        disk.emit(.open(file, create: true), .background, .snapshotPiece(id, through: 0))
    }

    mutating func append(_ bytes: UnsafeRawBufferPointer, _ disk: inout DiskRequests) {
        var rest = bytes
        var start: UInt64 = 0
        for at in sections.indices {
            let section = sections[at]
            defer { start += section.length }
            guard !rest.isEmpty, received < start + section.length else { continue }
            let offset = received - start
            let count = Int(min(UInt64(rest.count), section.length - offset))
            let piece = UnsafeRawBufferPointer(rebasing: rest[..<count])
            rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            sections[at].checksum = crc32c(piece, from: section.checksum)
            received += UInt64(count)
            disk.emit(
                .write(file, offset: section.offset + offset, [Slab(copying: piece)]), .background,
                .snapshotPiece(id, through: received))
        }
        precondition(rest.isEmpty, "a snapshot longer than was said")
    }

    func drop(_ disk: inout DiskRequests) {
        disk.emit(.close(file), .background, .ignore)
        disk.emit(.remove(file), .background, .ignore)
    }
}
