import NIOCore

/// Large buffers that all sessions of one event loop share. A session needs them only while it is working.
///
/// So a quiet connection needs only its OpenSSL state, and the shared buffers stay in the CPU cache.
package final class TLSBuffers {
    /// Maximum size of the plaintext that the application gets at a time.
    package static let plaintextBytes = 256 << 10
    /// Maximum size of the ciphertext that the socket gets at a time.
    package static let ciphertextBytes = 256 << 10
    /// Maximum size of the plaintext in one TLS record (RFC 8446 §5.1).
    static let recordBytes = 16 << 10
    /// The most bytes that a record adds to its plaintext: header, content type, tag, and a key update before it.
    static let recordOverhead = 128

    let plaintext: UnsafeMutableRawPointer
    /// Collects small parts until they fill a record.
    let staging: UnsafeMutableRawPointer
    /// The buffer for the bytes that a session has encrypted.
    var ciphertext = ReusedBuffer()
    /// For what a session itself sends while it receives: handshake messages, alerts and key updates.
    var reply = ReusedBuffer()
    private var received: NIOLoopBoundBox<ByteBuffer>?
    /// True while a session uses `plaintext`, because two sessions must not use it at the same time.
    var plaintextInUse = false

    package init() {
        plaintext = .allocate(byteCount: Self.plaintextBytes, alignment: 64)
        staging = .allocate(byteCount: Self.recordBytes, alignment: 64)
    }

    deinit {
        plaintext.deallocate()
        staging.deallocate()
    }

    /// The memory for bytes from the sockets of `loop`.
    func received(on loop: any EventLoop) -> NIOLoopBoundBox<ByteBuffer> {
        if let received { return received }
        let made = NIOLoopBoundBox(ByteBuffer(), eventLoop: loop)
        received = made
        return made
    }

    /// Takes back the memory that a connection has read into.
    func putBack(received buffer: consuming ByteBuffer) {
        if buffer.storageCapacity >= ReceiveBuffer.sharedBytes { received?.value = buffer }
    }
}

/// A buffer that many connections use one after the other.
struct ReusedBuffer {
    private var memory = ByteBuffer()

    /// An empty buffer. If possible it reuses the memory of the last buffer that was put back.
    mutating func take() -> ByteBuffer {
        var taken = ByteBuffer()
        swap(&taken, &memory)
        taken.clear(minimumCapacity: 0)
        return taken
    }

    /// Takes a buffer back that was written to a channel. Its memory is reused if the channel no longer needs it.
    mutating func putBack(_ buffer: consuming ByteBuffer) { memory = buffer }
}
