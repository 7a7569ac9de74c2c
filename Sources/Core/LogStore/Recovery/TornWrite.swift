import SuanpanFileFormats

/// Tells a torn write from damage, in the batches that no later batch calls durable.
///
/// A batch is written over zeros, and a device writes a sector whole or not at all. So whatever an interrupted write
/// has spoilt lies in a sector that is all zeros. Any other wrong byte is damage, and its batch may be acknowledged.
enum TornWrite {
    /// Whether an interrupted write explains why these bytes of a batch are wrong. Sectors behind the end of `batch`
    /// count as zeros.
    static func explains(_ range: Range<Int>, of batch: UnsafeRawBufferPointer) -> Bool {
        let sector = FileFormat.sector
        return stride(from: range.lowerBound / sector * sector, to: range.upperBound, by: sector).contains {
            isZero(UnsafeRawBufferPointer(rebasing: batch.dropFirst($0).prefix(sector)))
        }
    }

    /// Whether a block without a valid batch header has visibly never had a log record: it is a damaged closing mark,
    /// or unused space with one wrong byte.
    static func lacksRecords(_ block: UnsafeRawBufferPointer, at address: LogAddress) -> Bool {
        if block.prefix(FileFormat.sector).count(where: { $0 != 0 }) == 1 { return true }
        let header = FileFormat.slice(block, 0, WriteBatchHeader.size)
        // A header with a right checksum was meant for another place, and may have replaced a batch.
        return !FileFormat.isIntact(header)
            && (FileFormat.load(header, 0) == FileFormat.batchMagic || FileFormat.load(header, 32) == address.rawValue)
            && block.dropFirst(header.count).prefix(RecordHeader.size).allSatisfy { $0 == 0 }
    }

    static func isZero(_ bytes: UnsafeRawBufferPointer) -> Bool {
        // A start checks up to a whole segment, so this loop takes 64 bytes at a time.
        let stride = MemoryLayout<SIMD8<UInt64>>.size
        var bits = SIMD8<UInt64>.zero
        for step in 0..<bytes.count / stride {
            bits |= bytes.loadUnaligned(fromByteOffset: step * stride, as: SIMD8<UInt64>.self)
        }
        return bits == .zero && bytes.suffix(bytes.count % stride).allSatisfy { $0 == 0 }
    }
}
