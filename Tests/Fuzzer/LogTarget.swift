import SuanpanClearingModel
import SuanpanEngineTestKit
import SuanpanFileFormats
import SuanpanLedger
import SuanpanLogTestKit
import SuanpanTestKit
import SuanpanWire

@testable import SuanpanLogStore

/// What the first byte of an input says that the others are. docs/reference/log.md and entries.md have the formats.
private enum Part: UInt8 {
    case fileName, fileHeader, map, batch, table, checkpointHeader, runHeader, entry, shardState, directoryState
}

private let topology = FuzzedCluster.topology
private let block = FileFormat.alignment

/// Decodes a part of a data directory, after its checksums are put right. The result is a value, or a typed error.
///
/// Nothing is replayed. A node rightly stops if a log with right checksums contradicts itself.
func log(_ input: [UInt8]) throws {
    guard let part = input.first.flatMap(Part.init) else { return }
    var bytes = Array(input.dropFirst())
    switch part {
    case .fileName: _ = FileName(String(decoding: bytes, as: UTF8.self))?.description
    case .fileHeader:
        bytes.putChecksum(of: 0..<60, at: 60)
        _ = bytes.withUnsafeBytes { (FileHeader(identityFile: $0), FileHeader($0, magic: FileFormat.segmentMagic)) }
    case .map:
        let end = bytes.count < 20 ? 0 : 20 + Int(bytes.load(at: 16) as UInt32)
        bytes.putChecksum(of: 0..<end, at: end)
        _ = (bytes + bytes).withUnsafeBytes { (MapFile($0), MapFile.neededVersion($0)) }
    case .batch: scan(batch: bytes)
    case .table: read(table: bytes)
    case .checkpointHeader:
        bytes.pad(to: block)
        bytes.putChecksum(of: 0..<block - 4, at: block - 4)
        let (shard, index) = (ShardID(bytes.load(at: 12)), LogIndex(bytes.load(at: 32) as UInt64))
        _ = LoadedCheckpoint(Slab(bytes), cluster: topology.cluster, shard: shard, index: index)?.border
    case .runHeader:
        // The checksum of a run includes its name, which ends at the first zero.
        let text = String(decoding: bytes.prefix { $0 != 0 }, as: UTF8.self)
        guard case .run(let name) = FileName(text) else { return }
        bytes = Array(bytes.dropFirst(text.utf8.count + 1))
        bytes.pad(to: block)
        let format = SortedRunBlocks(name, cluster: topology.cluster)
        bytes.withUnsafeMutableBytes { format.seal($0.baseAddress!, number: 0) }
        var check = SortedRunFileCheck(name, cluster: topology.cluster)
        _ = check.take(Slab(bytes))
    case .entry:
        bytes.withUnsafeBytes { payload in
            for group in [EntryGroup.clearing, .directory] {
                _ = try? EntryView.read(payload, group: group).sections(key: anyKey)
            }
        }
    case .shardState:
        // The length of the state comes first, and the memtables follow the state.
        guard bytes.count >= 6, case let length = Int(bytes.load(at: 0) as UInt16) else { return }
        var restore = try ShardRestore(
            state: Slab(Array(bytes.dropFirst(2).prefix(length))), shard: ShardID(bytes[4] == 2 ? 2 : 1),
            cluster: topology.cluster, slots: topology.slots, shardCount: 2, options: FuzzedCluster.ledgerOptions)
        try bytes.dropFirst(2 + length).withUnsafeBytes { try restore.add($0) }
        _ = try restore.finish()
    case .directoryState:
        _ = try DirectoryLedger(
            restoring: Slab(bytes), cluster: topology.cluster, maximumParticipants: topology.maximumParticipants)
    }
}

/// Reads the bytes as the first batch of a segment, with its header and as if that were damaged.
private func scan(batch: [UInt8]) {
    var bytes = batch
    bytes.pad(to: block)
    bytes.store(LogAddress(segment: 1, offset: block).rawValue, at: 32)
    bytes.putChecksum(of: 0..<WriteBatchHeader.size - 4, at: WriteBatchHeader.size - 4)
    let count = min(Int(bytes.load(at: 68) as UInt32), (block - WriteBatchHeader.size) / RecordHeader.size)
    for record in (0..<count).map({ WriteBatchHeader.size + $0 * RecordHeader.size }) {
        let payload = Int(bytes.load(at: record + 8) as UInt32) - block
        bytes.putChecksum(of: payload..<payload + Int(bytes.load(at: record + 4) as UInt32), at: record + 12)
        bytes.putChecksum(of: record..<record + 60, at: record + 60)
    }
    bytes.withUnsafeBytes {
        var scan = SegmentScan(number: 1, size: block + $0.count, owner: NodeIdentity($0, 8))
        _ = scan.feed($0, at: block)
        scan.salvage($0, at: block)
    }
}

/// Reads rows of 64 bytes as a table and as a summary. The last row is the footer.
private func read(table: [UInt8]) {
    let size = RecordHeader.size
    var bytes = Array(table.suffix(table.count - table.count % size))
    for row in stride(from: 0, to: bytes.count, by: size) { bytes.putChecksum(of: row..<row + 60, at: row + 60) }
    guard bytes.count >= size, case let segment = bytes.load(at: bytes.count - 32) as UInt64,
        let footer = bytes.suffix(size).withUnsafeBytes({
            TableFooter($0, cluster: topology.cluster, segment: segment, size: 1 << 20)
        })
    else { return }
    var rows = Array(bytes.dropLast(size))
    _ = rows.withUnsafeBytes(SegmentTable.records)
    rows += withUnsafeBytes(of: UInt32(rows.count / size).littleEndian, Array.init)
    rows += withUnsafeBytes(of: rows.withUnsafeBytes { crc32c($0, from: footer.tableChecksum) }, Array.init)
    _ = rows.withUnsafeBytes { SegmentSummary(endOf: $0, footer: footer) }
}

/// The parts of the files that a node writes while it decides the participants' seeds.
func logSeeds() throws -> [[UInt8]] {
    let fuzzed = try FuzzedCluster()
    var seeds: [[UInt8]: [UInt8]] = [:]
    func add(_ part: Part, _ bytes: some Collection<UInt8>) {
        // One of each part and length is variety enough.
        seeds[[part.rawValue] + withUnsafeBytes(of: bytes.count, Array.init)] = [part.rawValue] + bytes
    }
    add(.map, MapFile(fuzzed.cluster.firstMap).encoded.prefix(3 * block))
    // So many changes that the directory takes a checkpoint too.
    fuzzed.scenario.change((UInt64(100)..<140).map { .merchant(merchant($0)) })
    for conversation in try participantSeeds() {
        fuzzed.send(conversation)
        let disk = fuzzed.cluster.machines[0].disk
        for (name, bytes) in disk.names.map({ ($0, disk.bytes($0)) }) {
            add(.fileName, name.description.utf8)
            switch name {
            case .identity: add(.fileHeader, bytes.prefix(64))
            case .run: add(.runHeader, name.description.utf8 + [0] + bytes.prefix(64))
            case .checkpoint(let shard, let index):
                guard let loaded = LoadedCheckpoint(Slab(bytes), cluster: topology.cluster, shard: shard, index: index)
                else { continue }
                let length = withUnsafeBytes(of: UInt16(loaded.state.count).littleEndian, Array.init)
                add(.checkpointHeader, bytes)
                if shard.isDirectory {
                    add(.directoryState, loaded.state.bytes)
                } else {
                    add(.shardState, length + loaded.state.bytes + loaded.index.bytes)
                }
            case .segment(let number):
                let anatomy = disk.anatomy(number)
                for batch in anatomy.batches where batch.offset == block {
                    add(.batch, bytes[block..<block + batch.length])
                }
                for record in anatomy.records {
                    add(.entry, bytes[record.payloadOffset...].prefix(record.payloadLength))
                }
                if number < disk.segmentNumbers.last! { add(.table, bytes.suffix(8 * RecordHeader.size)) }
            default: break
            }
        }
    }
    return Array(seeds.values)
}

extension [UInt8] {
    fileprivate mutating func pad(to size: Int) { self += repeatElement(0, count: Swift.max(0, size - count)) }
}
