import CSuanpanChecksum

/// CRC-32C of bytes. `crc` is the checksum of the bytes before them; 0 = there are none.
@inlinable
public func crc32c(_ bytes: UnsafeRawBufferPointer, from crc: UInt32 = 0) -> UInt32 {
    suanpan_crc32c(crc, bytes.baseAddress, bytes.count)
}

/// Bytes that never change. The event loop, the log thread and all connections share them without copying.
///
/// A `SlabBuilder` makes the slab, and nobody changes it afterwards. Only for this reason may threads share it.
public struct Slab: @unchecked Sendable {
    private let memory: SlabMemory

    /// Takes the memory that a `SlabBuilder` has filled.
    fileprivate init(sealing memory: SlabMemory, count: Int) {
        memory.withUnsafeMutablePointers { head, words in
            let bytes = UnsafeRawBufferPointer(start: words, count: count)
            head.pointee = SlabHead(count: count, checksum: crc32c(bytes))
        }
        self.memory = memory
    }

    public init(copying bytes: UnsafeRawBufferPointer) {
        var builder = SlabBuilder(capacity: bytes.count)
        builder.append(bytes)
        self = builder.seal()
    }

    public init(_ bytes: [UInt8]) { self = bytes.withUnsafeBytes { Slab(copying: $0) } }

    public init(_ writer: WireWriter) { self = writer.withBytes { Slab(copying: $0) } }

    public static let empty = Slab([UInt8]())

    // This does not use `header`, because Swift would check for exclusive access on every call.
    public var count: Int { memory.withUnsafeMutablePointerToHeader { $0.pointee.count } }
    /// CRC-32C of the bytes, computed when the slab was sealed.
    public var checksum: UInt32 { memory.withUnsafeMutablePointerToHeader { $0.pointee.checksum } }

    /// The bytes. They are valid as long as the slab is alive.
    public var bytes: UnsafeRawBufferPointer {
        memory.withUnsafeMutablePointers { UnsafeRawBufferPointer(start: $1, count: $0.pointee.count) }
    }
}

extension Slab: Equatable {
    public static func == (a: Slab, b: Slab) -> Bool {
        a.memory === b.memory || (a.count == b.count && a.checksum == b.checksum && a.bytes.elementsEqual(b.bytes))
    }
}

/// One block of memory for count, checksum and bytes. With these types the memory comes from `malloc`. Raw memory, or
/// elements with a larger alignment than a word, would come from `posix_memalign`, which takes several times as long.
@usableFromInline typealias SlabMemory = ManagedBuffer<SlabHead, UInt64>

@usableFromInline struct SlabHead {
    var count = 0
    var checksum: UInt32 = 0
}

/// A slab that is being filled. The builder has one owner and a fixed capacity.
public struct SlabBuilder: ~Copyable, ByteSink {
    @usableFromInline var memory: SlabMemory
    public let capacity: Int
    @usableFromInline var filled = 0
    @inlinable public var count: Int { filled }

    public init(capacity: Int) {
        memory = SlabMemory.create(minimumCapacity: (capacity + 7) / 8) { _ in SlabHead() }
        self.capacity = capacity
    }

    /// Appends `count` bytes. `body` gets the address at which it must write them.
    @inlinable
    mutating func append(_ count: Int, _ body: (UnsafeMutableRawPointer) -> Void) {
        precondition(count <= capacity - filled, "slab overflow")
        let start = filled
        memory.withUnsafeMutablePointerToElements { body(UnsafeMutableRawPointer($0) + start) }
        filled = start + count
    }

    public var room: Int { capacity - count }

    /// Appends a copy of `bytes`.
    /// - Precondition: there are at most `room` bytes.
    @inline(__always)
    public mutating func append(_ bytes: UnsafeRawBufferPointer) {
        guard let source = bytes.baseAddress else { return }
        append(bytes.count) { $0.copyMemory(from: source, byteCount: bytes.count) }
    }

    /// Lets `body` write into the remaining room. It returns how many bytes it has written.
    public mutating func fill(_ body: (UnsafeMutableRawBufferPointer) -> Int) {
        let room = room
        var written = 0
        append(room) { written = body(UnsafeMutableRawBufferPointer(start: $0, count: room)) }
        precondition(written >= 0 && written <= room, "slab overflow")
        filled -= room - written
    }

    @inlinable
    public mutating func integer<T: FixedWidthInteger & BitwiseCopyable>(_ value: T) {
        append(MemoryLayout<T>.size) { $0.storeBytes(of: value.littleEndian, as: T.self) }
    }

    public mutating func zeros(_ count: Int) {
        append(count) { $0.initializeMemory(as: UInt8.self, repeating: 0, count: count) }
    }

    public func checksum(from start: Int) -> UInt32 { crc32c(UnsafeRawBufferPointer(rebasing: bytes[start...])) }

    /// Lets `body` write again from the start, over the existing bytes. The number of bytes stays the same.
    public mutating func overwriteStart(_ body: (inout SlabBuilder) -> Void) {
        let end = count
        filled = 0
        body(&self)
        precondition(count <= end, "overwrite outside the slab")
        filled = end
    }

    /// The bytes so far. They are valid until the builder changes.
    public var bytes: UnsafeRawBufferPointer {
        memory.withUnsafeMutablePointerToElements { UnsafeRawBufferPointer(start: $0, count: filled) }
    }

    /// Returns a slab with a copy of the bytes. Afterwards the builder is empty and can be filled again.
    ///
    /// For small contents: a copy is cheaper than a new large block of memory, and a cache keeps no large block alive.
    public mutating func sealCopy() -> Slab {
        defer { filled = 0 }
        return Slab(copying: bytes)
    }

    /// Returns a slab with the memory of this builder. The builder gets new memory and can be filled again.
    public mutating func sealRenewing() -> Slab {
        let sealed = Slab(sealing: memory, count: filled)
        self = SlabBuilder(capacity: capacity)
        return sealed
    }

    /// Ends the filling and returns the slab. The bytes never change from now on.
    public consuming func seal() -> Slab { Slab(sealing: memory, count: filled) }
}
