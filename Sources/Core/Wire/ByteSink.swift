import SuanpanClearingModel

/// Appends fixed-width values, little endian. A `WireWriter` grows when needed; a `SlabBuilder` has a fixed capacity.
public protocol ByteSink: ~Copyable {
    var count: Int { get }
    /// Appends the bytes of a value, lowest byte first.
    mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T)
    mutating func zeros(_ count: Int)
    /// CRC-32C of all bytes from `start` on.
    func checksum(from start: Int) -> UInt32
}

extension ByteSink where Self: ~Copyable {
    @inlinable public mutating func u8(_ value: UInt8) { integer(value) }
    @inlinable public mutating func u16(_ value: UInt16) { integer(value) }
    @inlinable public mutating func u32(_ value: UInt32) { integer(value) }
    @inlinable public mutating func u64(_ value: UInt64) { integer(value) }
    @inlinable public mutating func id<I: Identifier>(_ value: I) { integer(value.rawValue) }
}
