import SuanpanClearingModel

/// Bytes that wait to be sent on one connection. Small frames are copied into one buffer. Large slabs are not copied.
public struct OutputQueue {
    public enum Part: Sendable {
        case bytes([UInt8])
        case slab(Slab)

        public var count: Int {
            switch self {
            case .bytes(let bytes): bytes.count
            case .slab(let slab): slab.count
            }
        }
    }

    private var closed: [Part] = []
    private var closedBytes = 0
    @usableFromInline var open = WireWriter()
    /// First capacity of the buffer. It follows the size of the last one, so a buffer usually needs one allocation.
    @usableFromInline var firstBytes = 480
    private static let smallPart = 1_024

    public init() {}

    /// The version of the frames that are written from now on.
    public var version: ClusterVersion {
        get { open.version }
        set { open.version = newValue }
    }

    public var byteCount: Int { closedBytes + open.count }
    public var isEmpty: Bool { byteCount == 0 }

    @inlinable
    public mutating func write(_ body: (inout WireWriter) -> Void) {
        if open.capacity == 0 { open.reserve(firstBytes) }
        body(&open)
    }

    /// Appends a copy of the bytes in `writer`.
    public mutating func write(_ writer: WireWriter) { write { open in writer.withBytes { open.raw($0) } } }

    /// Appends the bytes of `writer`, and leaves it empty. Many bytes are not copied: their memory moves here.
    public mutating func move(_ writer: inout WireWriter) {
        if writer.count <= Self.smallPart {
            write(writer)
            return writer.truncate(to: 0)
        }
        closeOpen()
        closedBytes += writer.count
        closed.append(.bytes(writer.take()))
    }

    /// Appends the bytes of another queue, and leaves that empty.
    package mutating func move(_ other: inout OutputQueue) {
        if !other.closed.isEmpty {
            closeOpen()
            closed += other.closed
            closedBytes += exchange(&other.closedBytes, with: 0)
            other.closed.removeAll(keepingCapacity: true)
        }
        if other.open.count > 0 { move(&other.open) }
    }

    /// Appends a slab without copying it. Only a small slab is copied, because a part of its own would cost more.
    public mutating func write(_ slab: Slab) {
        if slab.count <= Self.smallPart { return write { $0.raw(slab.bytes) } }
        closeOpen()
        closed.append(.slab(slab))
        closedBytes += slab.count
    }

    /// Returns all parts in their order. Afterwards the queue is empty.
    public mutating func drain() -> [Part] {
        var parts: [Part] = []
        drain(into: &parts)
        return parts
    }

    /// Like `drain()`, but exchanges the parts for the memory of an empty array. Returns the number of their bytes.
    @discardableResult
    package mutating func drain(into parts: inout [Part]) -> Int {
        precondition(parts.isEmpty, "parts that were not sent")
        closeOpen()
        swap(&parts, &closed)
        return exchange(&closedBytes, with: 0)
    }

    private mutating func closeOpen() {
        guard open.count > 0 else { return }
        closedBytes += open.count
        firstBytes = min(max(open.count + open.count / 4, firstBytes / 2, 480), 64 << 10)
        closed.append(.bytes(open.lend()))
    }
}

extension OutputQueue.Part {
    /// Copies of at most `size` bytes each, or the part itself if it is not larger.
    package func pieces(of size: Int) -> [OutputQueue.Part] {
        guard count > size else { return [self] }
        return withUnsafeBytes { bytes in
            stride(from: 0, to: bytes.count, by: size).map { start in
                Self.bytes(Array(bytes[start..<min(start + size, bytes.count)]))
            }
        }
    }

    package func withUnsafeBytes<Value>(_ body: (UnsafeRawBufferPointer) -> Value) -> Value {
        switch self {
        case .bytes(let bytes): bytes.withUnsafeBytes { body($0) }
        case .slab(let slab): withExtendedLifetime(slab) { body(slab.bytes) }
        }
    }
}
