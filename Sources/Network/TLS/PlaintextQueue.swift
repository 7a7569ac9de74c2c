import SuanpanWire

/// The bytes of one connection that wait to be encrypted. Slabs are queued by reference, so nothing is copied.
package struct PlaintextQueue {
    private var parts: [OutputQueue.Part] = []
    /// Parts before `head` are done, and so are the first `offset` bytes of the part at `head`.
    private var head = 0
    private var offset = 0
    package private(set) var byteCount = 0

    package init() {}

    package var isEmpty: Bool { byteCount == 0 }

    package mutating func append(_ part: OutputQueue.Part) {
        guard part.count > 0 else { return }
        byteCount += part.count
        parts.append(part)
    }

    /// Number of bytes that are left of the first part.
    var firstCount: Int { isEmpty ? 0 : parts[head].count - offset }

    /// Passes the rest of the first part to `body`, which returns how many of these bytes are done.
    mutating func consumeFirst(_ body: (UnsafeRawBufferPointer) -> Int) {
        let done: Int
        switch parts[head] {
        case .bytes(let bytes): done = bytes.withUnsafeBytes { body(UnsafeRawBufferPointer(rebasing: $0[offset...])) }
        case .slab(let slab): done = body(UnsafeRawBufferPointer(rebasing: slab.bytes[offset...]))
        }
        precondition(done >= 0 && done <= parts[head].count - offset)
        offset += done
        byteCount -= done
        guard offset == parts[head].count else { return }
        offset = 0
        // Frees the bytes now, and not only when the whole queue is done.
        parts[head] = .bytes([])
        head += 1
        if head == parts.count {
            parts.removeAll(keepingCapacity: parts.capacity <= 1_024)
            head = 0
        } else if head >= 1_024 {
            parts.removeFirst(head)
            head = 0
        }
    }
}
