import SuanpanClearingModel

/// What is wrong with bytes that came from outside.
public enum WireError: Error, Hashable, Sendable, CustomStringConvertible {
    case truncated(wanted: Int, left: Int)
    /// A length, a count or an enum has a value that the format does not allow.
    case invalid(field: StaticString, value: UInt64)
    case trailingBytes(Int)

    public var description: String {
        switch self {
        case .truncated(let wanted, let left): "message ends early: \(wanted) bytes wanted, \(left) left"
        case .invalid(let field, let value): "\(field) holds \(value), which the format does not have"
        case .trailingBytes(let count): "\(count) bytes follow the last field"
        }
    }

    public static func == (a: WireError, b: WireError) -> Bool { a.description == b.description }
    public func hash(into hasher: inout Hasher) { hasher.combine(description) }
}

/// Reads little-endian values from outside, without alignment. Checks each length, and never reads past the end.
///
/// The reader does not own the bytes. Use the reader only as long as the bytes exist.
public struct WireReader {
    @usableFromInline let bytes: UnsafeRawBufferPointer
    public private(set) var offset = 0
    /// The version of the frame that it reads.
    public let version: ClusterVersion

    public init(_ bytes: UnsafeRawBufferPointer, version: ClusterVersion = .lowestSpoken) {
        self.bytes = bytes
        self.version = version
    }

    @inlinable public var left: Int { bytes.count - offset }

    @inlinable @inline(__always)
    mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type) throws(WireError) -> T {
        let size = MemoryLayout<T>.size
        guard bytes.count - offset >= size else { throw .truncated(wanted: size, left: left) }
        let value = bytes.loadUnaligned(fromByteOffset: offset, as: T.self)
        advance(size)
        return T(littleEndian: value)
    }

    @usableFromInline mutating func advance(_ count: Int) { offset += count }

    @inlinable @inline(__always) public mutating func u8() throws(WireError) -> UInt8 { try integer(UInt8.self) }
    @inlinable @inline(__always) public mutating func u16() throws(WireError) -> UInt16 { try integer(UInt16.self) }
    @inlinable @inline(__always) public mutating func u32() throws(WireError) -> UInt32 { try integer(UInt32.self) }
    @inlinable @inline(__always) public mutating func u64() throws(WireError) -> UInt64 { try integer(UInt64.self) }

    @inlinable @inline(__always)
    public mutating func id<I: Identifier>(_: I.Type = I.self) throws(WireError) -> I {
        I(rawValue: try integer(I.RawValue.self))
    }

    /// Reads a count of at most `limit`, so that a wrong count never reserves much memory.
    public mutating func count(_ field: StaticString, atMost limit: Int) throws(WireError) -> Int {
        let value = try u32()
        guard value <= limit else { throw .invalid(field: field, value: UInt64(value)) }
        return Int(value)
    }

    /// The next `count` bytes. They are not copied.
    @inlinable @inline(__always)
    public mutating func raw(_ count: Int) throws(WireError) -> UnsafeRawBufferPointer {
        guard count >= 0, left >= count else { throw .truncated(wanted: count, left: left) }
        let part = UnsafeRawBufferPointer(rebasing: bytes[offset..<offset + count])
        advance(count)
        return part
    }

    /// Reads a 16-bit length, and then a text as UTF-8.
    public mutating func text() throws(WireError) -> String { String(decoding: try raw(Int(try u16())), as: UTF8.self) }

    public func expectEnd() throws(WireError) {
        if left != 0 { throw .trailingBytes(left) }
    }
}
