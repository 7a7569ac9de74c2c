import SuanpanClearingModel

/// Appends values to an array of bytes, little endian. `WireReader` reads them back.
public struct WireWriter: ByteSink {
    /// The written bytes, followed by room for more. `Array.append` would cost five times the instructions. The room is
    /// not initialised, and never leaves this type.
    @usableFromInline var storage: [UInt8] = []
    @usableFromInline var filled = 0
    /// The version of the frames that it writes.
    public var version = ClusterVersion.lowestSpoken

    /// Memory up to this size costs less to fill again than to allocate. So an idle connection may keep as much.
    private static let smallBytes: Int = 4_096
    private static let blank: [UInt8] = Array(repeating: 0, count: smallBytes)

    public init(reserving capacity: Int = 0) { reserve(capacity) }

    @inlinable public var count: Int { filled }
    public var capacity: Int { storage.count }

    /// A copy of the written bytes. `withBytes` and `take` need none.
    public var bytes: [UInt8] {
        get { withBytes { Array($0) } }
        set {
            storage = newValue
            filled = newValue.count
        }
    }

    /// Gives `body` the written bytes. They are valid only inside `body`.
    @inlinable
    public func withBytes<R>(_ body: (UnsafeRawBufferPointer) -> R) -> R {
        storage.withUnsafeBytes { body(UnsafeRawBufferPointer(start: $0.baseAddress, count: filled)) }
    }

    /// Returns the written bytes with their memory. Afterwards the writer is empty.
    public mutating func take() -> [UInt8] {
        storage.removeLast(storage.count - filled)
        filled = 0
        return exchange(&storage, with: [])
    }

    /// Like `take`, but the writer uses a small memory again, unless the caller still has the bytes by then.
    package mutating func lend() -> [UInt8] {
        guard storage.capacity <= Self.smallBytes else { return take() }
        storage.removeLast(storage.count - filled)
        filled = 0
        return storage
    }

    /// Keeps only the first `count` bytes, and the memory.
    @inlinable
    public mutating func truncate(to count: Int) {
        precondition(count >= 0 && count <= filled, "only written bytes can be kept")
        filled = count
    }

    /// Makes room for `count` more bytes.
    @inlinable @inline(__always)
    public mutating func reserve(_ count: Int) { if count > storage.count - filled { grow(by: count) } }

    @usableFromInline @inline(never)
    mutating func grow(by count: Int) {
        if filled + count <= storage.capacity, storage.capacity <= Self.smallBytes {
            let more: Int = min(max(filled + count, 2 * storage.count), storage.capacity) - storage.count
            return Self.blank.withUnsafeBufferPointer { storage.append(contentsOf: $0.extracting(..<more)) }
        }
        let capacity = max(filled + count, 2 * storage.count, 64)
        storage = Array(unsafeUninitializedCapacity: capacity) { memory, size in
            withBytes { UnsafeMutableRawBufferPointer(memory).copyMemory(from: $0) }
            size = capacity
        }
    }

    /// Appends at most `count` bytes. `body` writes them to the start of its buffer, and returns how many they are.
    @inlinable @inline(__always)
    public mutating func append(atMost count: Int, _ body: (UnsafeMutableRawBufferPointer) -> Int) {
        reserve(count)
        let start = filled
        let written = storage.withUnsafeMutableBufferPointer {
            body(UnsafeMutableRawBufferPointer(start: $0.baseAddress! + start, count: count))
        }
        precondition(written >= 0 && written <= count, "more bytes than there was room for")
        filled = start + written
    }

    /// Appends a value as it is in memory. Its type must have no padding.
    @inlinable @inline(__always)
    public mutating func value<T: BitwiseCopyable>(_ value: T) {
        append(atMost: MemoryLayout<T>.size) {
            $0.storeBytes(of: value, as: T.self)
            return MemoryLayout<T>.size
        }
    }

    @inlinable
    public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) { self.value(value.littleEndian) }

    public mutating func zeros(_ count: Int) {
        guard count != 0 else { return }
        append(atMost: count) { $0.initializeMemory(as: UInt8.self, repeating: 0).count }
    }

    public func checksum(from start: Int) -> UInt32 {
        withBytes { crc32c(UnsafeRawBufferPointer(rebasing: $0[start...])) }
    }

    @inlinable
    public mutating func raw(_ value: UnsafeRawBufferPointer) {
        guard !value.isEmpty else { return }
        append(atMost: value.count) {
            $0.copyMemory(from: value)
            return value.count
        }
    }

    /// Appends a 16-bit length, and then the text as UTF-8. Only the first 65,535 bytes of the text are written.
    public mutating func text(_ value: String) {
        let utf8 = Array(value.utf8.prefix(Int(UInt16.max)))
        u16(UInt16(utf8.count))
        utf8.withUnsafeBytes { raw($0) }
    }

    /// Overwrites a 32-bit value that was written earlier. This is for lengths that are known only at the end.
    public mutating func patch(u32 value: UInt32, at offset: Int) {
        precondition(offset >= 0 && offset + 4 <= filled, "only written bytes can be patched")
        storage.withUnsafeMutableBytes { $0.storeBytes(of: value.littleEndian, toByteOffset: offset, as: UInt32.self) }
    }
}
