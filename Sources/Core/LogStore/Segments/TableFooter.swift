import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The last 64 bytes of a sealed segment. The record headers of the whole segment are right before the footer.
struct TableFooter {
    static let size = 64
    /// This flag says that the table lacks log records, because they could not be read when the table was written.
    static let incompleteFlag: UInt32 = 1

    var cluster: ClusterID
    var segment: UInt64
    var recordCount: Int
    var lastBatch: UInt64
    /// Where the batches end.
    var end: Int
    var flags: UInt32
    var tableChecksum: UInt32

    func encode(into writer: inout WireWriter, version: ClusterVersion) {
        let start = writer.count
        writer.u64(FileFormat.tableMagic)
        writer.u32(UInt32(version.rawValue))
        writer.u32(UInt32(recordCount))
        writer.cluster(cluster)
        writer.u64(segment)
        writer.u64(lastBatch)
        writer.u32(UInt32(end))
        writer.u32(flags)
        writer.u32(tableChecksum)
        writer.u32(writer.checksum(from: start))
    }

    /// Where the record headers of the table begin.
    func tableOffset(size: Int) -> Int { size - Self.size - recordCount * RecordHeader.size }
}

extension TableFooter {
    /// Reads the footer of a segment. Returns `nil` if the footer is damaged or belongs to another segment.
    init?(_ bytes: UnsafeRawBufferPointer, cluster: ClusterID, segment: UInt64, size: Int) {
        guard bytes.count == Self.size, FileFormat.load(bytes, 0, UInt64.self) == FileFormat.tableMagic,
            FileFormat.isIntact(bytes), ClusterID(bytes, 16) == cluster,
            FileFormat.load(bytes, 32, UInt64.self) == segment
        else { return nil }
        self.cluster = cluster
        self.segment = segment
        recordCount = Int(FileFormat.load(bytes, 12, UInt32.self))
        lastBatch = FileFormat.load(bytes, 40)
        end = Int(FileFormat.load(bytes, 48, UInt32.self))
        flags = FileFormat.load(bytes, 52)
        tableChecksum = FileFormat.load(bytes, 56)
        guard end + recordCount * RecordHeader.size + Self.size <= size else { return nil }
    }
}
