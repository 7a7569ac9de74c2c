/// Divides a stream of bytes into frames. Only a frame that arrives in several pieces is copied.
public struct FrameDecoder {
    @usableFromInline var pending: [UInt8] = []

    public init() {}

    /// Number of bytes that have arrived of an incomplete frame.
    public var pendingBytes: Int { pending.count }

    /// Takes the next bytes from the connection. Calls `body` for each complete frame, with header and payload.
    ///
    /// The payload is valid only inside `body`. After an error, the rest of the stream cannot be read.
    @inlinable
    public mutating func feed(
        _ bytes: UnsafeRawBufferPointer, _ body: (FrameHeader, UnsafeRawBufferPointer) -> Void
    ) -> FrameError? {
        var rest = bytes
        switch completePending(&rest) {
        case .failure(let error): return error
        case .success(nil): break
        case .success(let header?):
            pending.withUnsafeBytes { body(header, UnsafeRawBufferPointer(rebasing: $0[FrameHeader.size...])) }
            clearPending()
        }
        while rest.count >= FrameHeader.size {
            switch FrameHeader.parse(rest) {
            case .failure(let error): return error
            case .success(let header):
                if rest.count < header.length {
                    keep(rest, total: header.length)
                    return nil
                }
                body(header, UnsafeRawBufferPointer(rebasing: rest[FrameHeader.size..<header.length]))
                rest = UnsafeRawBufferPointer(rebasing: rest[header.length...])
            }
        }
        if rest.count > 0 { keep(rest, total: FrameHeader.size) }
        return nil
    }

    @usableFromInline
    mutating func clearPending() {
        // A quiet connection must not keep the memory of a large frame.
        guard pending.capacity <= 1 << 10 else { return pending = [] }
        // The memory stays, so it is overwritten: code that wrongly keeps a view of the frame then fails its tests.
        pending.withUnsafeMutableBytes { _ = $0.initializeMemory(as: UInt8.self, repeating: 0xA5) }
        pending.removeAll(keepingCapacity: true)
    }

    @usableFromInline
    mutating func keep(_ bytes: UnsafeRawBufferPointer, total: Int) {
        pending.reserveCapacity(total)
        pending.append(contentsOf: bytes)
    }

    /// Moves bytes from `rest` to the incomplete frame. Returns the frame's header when it is complete.
    @usableFromInline
    mutating func completePending(_ rest: inout UnsafeRawBufferPointer) -> Result<FrameHeader?, FrameError> {
        guard !pending.isEmpty else { return .success(nil) }
        take(FrameHeader.size - pending.count, from: &rest)
        guard pending.count >= FrameHeader.size else { return .success(nil) }
        switch pending.withUnsafeBytes(FrameHeader.parse) {
        case .failure(let error): return .failure(error)
        case .success(let header):
            pending.reserveCapacity(header.length)
            take(header.length - pending.count, from: &rest)
            return .success(pending.count == header.length ? header : nil)
        }
    }

    private mutating func take(_ wanted: Int, from rest: inout UnsafeRawBufferPointer) {
        let count = min(wanted, rest.count)
        guard count > 0 else { return }
        pending.append(contentsOf: rest.prefix(count))
        rest = UnsafeRawBufferPointer(rebasing: rest[count...])
    }
}
