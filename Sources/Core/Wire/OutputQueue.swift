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
    private static let smallSlab = 1_024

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
        if open.count == 0 { open.bytes.reserveCapacity(firstBytes) }
        body(&open)
    }

    /// Appends a copy of the bytes in `writer`.
    public mutating func write(_ writer: WireWriter) { write { open in writer.bytes.withUnsafeBytes { open.raw($0) } } }

    /// Appends a slab without copying it. Only a small slab is copied, because a part of its own would cost more.
    public mutating func write(_ slab: Slab) {
        if slab.count <= Self.smallSlab { return write { $0.raw(slab.bytes) } }
        closeOpen()
        closed.append(.slab(slab))
        closedBytes += slab.count
    }

    /// Returns all parts in their order. Afterwards the queue is empty.
    public mutating func drain() -> [Part] {
        closeOpen()
        closedBytes = 0
        var parts: [Part] = []
        swap(&parts, &closed)
        return parts
    }

    private mutating func closeOpen() {
        guard open.count > 0 else { return }
        closed.append(.bytes(open.bytes))
        closedBytes += open.count
        firstBytes = min(max(open.count + open.count / 4, firstBytes / 2, 480), 64 << 10)
        open.bytes = []
    }
}
