import SuanpanClearingModel
import SuanpanWire

/// Reads a checkpoint: its header, and then its sections.
struct CheckpointReader {
    enum Outcome {
        case reading
        case damaged
        case loaded(LoadedCheckpoint)
        case opened(OpenCheckpoint)
    }

    let info: CheckpointInfo
    /// Whether to read only the header. The caller then gets the positions of the sections, not their bytes.
    let isOutline: Bool
    /// `nil` until the header is read.
    private var layout: [CheckpointSection]?
    private var sections: [Slab] = []

    init(_ info: CheckpointInfo, isOutline: Bool, _ disk: inout DiskRequests) {
        self.info = info
        self.isOutline = isOutline
        read(offset: 0, count: CheckpointHeader.bytes, &disk)
    }

    private func read(offset: UInt64, count: Int, _ disk: inout DiskRequests) {
        disk.emit(.read(info.file, offset: offset, count: count), .read, .checkpointRead(info.shard))
    }

    /// Handles the result of the last read, and starts the next read.
    mutating func take(_ result: DiskCompletion.Result, cluster: ClusterID, _ disk: inout DiskRequests) -> Outcome {
        guard case .bytes(let slab) = result else { return .damaged }
        if let section = layout?[sections.count] {
            guard slab.count == Int(section.length), slab.checksum == section.checksum else { return .damaged }
            sections.append(slab)
        } else {
            layout = CheckpointHeader(slab.bytes, cluster: cluster, shard: info.shard, index: info.index)?.sections.map
            {
                CheckpointSection(
                    shard: info.shard, index: info.index, offset: $0.offset, length: $0.length, checksum: $0.checksum)
            }
        }
        guard let layout, !layout.isEmpty else { return .damaged }
        if isOutline { return .opened(OpenCheckpoint(info: info, sections: layout.filter { $0.length > 0 })) }
        if let next = layout.dropFirst(sections.count).first {
            read(offset: next.offset, count: Int(next.length), &disk)
            return .reading
        }
        disk.emit(.close(info.file), .read, .ignore)
        return .loaded(LoadedCheckpoint(info: info, state: sections[0], index: sections.dropFirst().first ?? .empty))
    }
}
