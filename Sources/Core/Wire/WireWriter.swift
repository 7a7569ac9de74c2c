import SuanpanClearingModel

/// Appends values to an array of bytes, little endian. `WireReader` reads them back.
public struct WireWriter: ByteSink {
    public var bytes: [UInt8] = []
    /// The version of the frames that it writes.
    public var version = ClusterVersion.lowestSpoken

    public init(reserving capacity: Int = 0) { bytes.reserveCapacity(capacity) }

    @inlinable public var count: Int { bytes.count }

    /// Appends one byte at a time. It takes twice as many instructions to append a few bytes as a buffer or span.
    @inlinable
    public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) {
        var rest = value
        for _ in 0..<MemoryLayout<T>.size {
            bytes.append(UInt8(truncatingIfNeeded: rest))
            rest >>= 8
        }
    }

    public mutating func zeros(_ count: Int) { bytes.append(contentsOf: repeatElement(0, count: count)) }

    public func checksum(from start: Int) -> UInt32 {
        bytes.withUnsafeBytes { crc32c(UnsafeRawBufferPointer(rebasing: $0[start...])) }
    }

    @inlinable public mutating func raw(_ value: UnsafeRawBufferPointer) { bytes.append(contentsOf: value) }

    /// Appends a 16-bit length, and then the text as UTF-8. Only the first 65,535 bytes of the text are written.
    public mutating func text(_ value: String) {
        let utf8 = Array(value.utf8.prefix(Int(UInt16.max)))
        u16(UInt16(utf8.count))
        bytes.append(contentsOf: utf8)
    }

    /// Overwrites a 32-bit value that was written earlier. This is for lengths that are known only at the end.
    public mutating func patch(u32 value: UInt32, at offset: Int) {
        withUnsafeBytes(of: value.littleEndian) { source in
            for (i, byte) in source.enumerated() { bytes[offset + i] = byte }
        }
    }
}
