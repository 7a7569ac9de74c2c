import ClearingModel
import Wire

/// Reads a chain of checkpoints, the newest file first. It reads both sections of the newest file. From each older file
/// it reads only section 1, which is a part of the index of payments.
struct CheckpointReader {
    enum Outcome {
        case reading
        /// A file of the chain cannot be read.
        case damaged(CheckpointInfo)
        case loaded(LoadedCheckpoint)
        case opened(OpenCheckpoint)
    }

    /// Whether to read only the headers. The caller then gets the positions of the sections, not their bytes.
    let isOutline: Bool
    private let chain: [CheckpointInfo]
    /// The position in the chain of the file that is being read.
    private var file = 0
    /// The header of this file, or `nil` if the header is not read yet.
    private var header: CheckpointHeader?
    /// The sections of this file that are not read yet.
    private var rest = 0..<0
    private var state = Slab.empty
    /// Section 1 of every file, newest first.
    private var deltas: [Slab] = []
    /// The position of section 0 of the newest file, then the positions of section 1 of every file, newest first.
    private var layout: [CheckpointSection] = []

    init(_ chain: [CheckpointInfo], isOutline: Bool, _ disk: inout DiskRequests) {
        self.chain = chain
        self.isOutline = isOutline
        readHeader(&disk)
    }

    private var info: CheckpointInfo { chain[file] }

    private func read(offset: UInt64, count: Int, _ disk: inout DiskRequests) {
        disk.emit(.read(info.file, offset: offset, count: count), .read, .checkpointRead(info.shard))
    }

    private func readHeader(_ disk: inout DiskRequests) { read(offset: 0, count: CheckpointHeader.bytes, &disk) }

    /// Handles the result of the last read, and starts the next read.
    mutating func take(_ result: DiskCompletion.Result, cluster: ClusterID, _ disk: inout DiskRequests) -> Outcome {
        guard case .bytes(let slab) = result, header == nil ? takeHeader(slab, cluster) : takeSection(slab) else {
            return .damaged(info)
        }
        if let next = rest.first, let section = header?.sections[next] {
            read(offset: section.offset, count: Int(section.length), &disk)
            return .reading
        }
        if file + 1 < chain.count {
            disk.emit(.close(info.file), .read, .ignore)
            file += 1
            header = nil
            readHeader(&disk)
            return .reading
        }
        if isOutline {
            let sections = layout[..<1] + layout[1...].reversed()
            return .opened(OpenCheckpoint(info: chain[0], sections: sections.filter { $0.length > 0 }))
        }
        disk.emit(.close(info.file), .read, .ignore)
        return .loaded(LoadedCheckpoint(info: chain[0], state: state, deltas: deltas.reversed()))
    }

    private mutating func takeHeader(_ slab: Slab, _ cluster: ClusterID) -> Bool {
        guard let header = CheckpointHeader(slab.bytes, cluster: cluster, shard: info.shard, index: info.index),
            !header.sections.isEmpty
        else { return false }
        self.header = header
        rest = (file == 0 ? 0 : 1)..<min(2, header.sections.count)
        guard isOutline else { return true }
        layout += header.sections[rest].map {
            CheckpointSection(
                shard: info.shard, index: info.index, offset: $0.offset, length: $0.length, checksum: $0.checksum)
        }
        rest = 0..<0
        return true
    }

    private mutating func takeSection(_ slab: Slab) -> Bool {
        guard let number = rest.first, let section = header?.sections[number], slab.count == Int(section.length),
            slab.checksum == section.checksum
        else { return false }
        if number == 0 { state = slab } else { deltas.append(slab) }
        rest = rest.dropFirst()
        return true
    }
}
