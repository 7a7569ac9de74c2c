import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

// Checks copies of a node's files, for a backup.

extension LoadedCheckpoint {
    /// Reads a whole file. `nil` if it is damaged, or another checkpoint.
    package init?(_ file: Slab, cluster: ClusterID, shard: ShardID, index: LogIndex) {
        defer { withExtendedLifetime(file) {} }
        let block = UnsafeRawBufferPointer(rebasing: file.bytes.prefix(CheckpointHeader.bytes))
        guard let header = CheckpointHeader(block, cluster: cluster, shard: shard, index: index) else { return nil }
        let sections = header.sections.compactMap { section -> Slab? in
            let bytes = file.bytes.dropFirst(Int(clamping: section.offset)).prefix(Int(clamping: section.length))
            let slab = Slab(copying: UnsafeRawBufferPointer(rebasing: bytes))
            return slab.count == section.length && slab.checksum == section.checksum ? slab : nil
        }
        guard sections.count == header.sections.count, let state = sections.first else { return nil }
        self.init(info: header.info, state: state, index: sections.dropFirst().first ?? .empty)
    }

    /// Where the first memtable starts, and the digest of the index there. All before is in sorted runs.
    package var border: (ordinal: Ordinal, digest: UInt64) {
        index.count < 16 ? (.zero, 0) : (FileFormat.id(index.bytes, 0), FileFormat.load(index.bytes, 8))
    }
}

/// Checks the file of a sorted run while its blocks pass by.
package struct SortedRunFileCheck {
    package static let blockBytes = SortedRunBlocks.size

    package let name: SortedRunName
    /// The bytes that were checked.
    package private(set) var offset = 0
    private let format: SortedRunBlocks
    private var header: SortedRunHeader?

    package init(_ name: SortedRunName, cluster: ClusterID) {
        self.name = name
        format = SortedRunBlocks(name, cluster: cluster)
    }

    package var isComplete: Bool { header.map { offset >= $0.bytes } ?? false }
    package var startDigest: UInt64 { header?.startDigest ?? 0 }

    /// Returns false if the next bytes are wrong, or there are none.
    package mutating func take(_ chunk: Slab) -> Bool {
        defer { withExtendedLifetime(chunk) {} }
        if offset == 0 { header = SortedRunHeader(chunk.bytes, of: name, format) }
        guard let header, !isComplete, chunk.count > 0, chunk.count % SortedRunBlocks.size == 0 else { return false }
        let blocks = (offset / SortedRunBlocks.size..<header.blocks).prefix(chunk.count / SortedRunBlocks.size)
        offset += chunk.count
        return format.areIntact(blocks, in: chunk.bytes)
    }
}
