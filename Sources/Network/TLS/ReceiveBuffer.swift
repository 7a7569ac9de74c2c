import NIOCore

/// Gives all connections of an event loop the same memory for what they read from their sockets.
///
/// NIO's own allocators keep a large buffer for each connection. That is 64 KiB or more for an idle client.
/// NIO keeps the buffer of a connection's first read for ever, so the first read gets a small buffer of its own.
struct ReceiveBuffer: RecvByteBufferAllocator {
    /// As much as a busy connection gets between two loop iterations. With 256 KiB, entries are smaller, and a
    /// payment costs 6% more.
    static let sharedBytes = 1 << 20
    private static let firstBytes = 64

    /// Empty while a connection uses the memory.
    let shared: NIOLoopBoundBox<ByteBuffer>
    let connection: NIOLoopBound<SecureConnection>
    private var isFirst = true

    init(shared: NIOLoopBoundBox<ByteBuffer>, connection: NIOLoopBound<SecureConnection>) {
        self.shared = shared
        self.connection = connection
    }

    func buffer(allocator: ByteBufferAllocator) -> ByteBuffer {
        if isFirst { return allocator.buffer(capacity: Self.firstBytes) }
        guard connection.value.mayReadMuch else { return allocator.buffer(capacity: TLSPieces.pieceBytes) }
        var taken = exchange(&shared.value, with: ByteBuffer())
        if taken.storageCapacity < Self.sharedBytes { return allocator.buffer(capacity: Self.sharedBytes) }
        taken.clear()
        return taken
    }

    mutating func record(actualReadBytes: Int) -> Bool {
        isFirst = false
        // "May grow" makes NIO ask for a buffer before each read.
        return true
    }
}
