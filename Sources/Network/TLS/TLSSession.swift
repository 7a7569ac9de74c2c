import CSuanpanOpenSSL
import NIOCore

/// One TLS connection that only transforms bytes; it has no socket. It belongs to one event loop.
///
///     receive(ciphertext)  ──▶ events: established(peer), plaintext(bytes) …, inputEnded
///     encrypt(&queue)      ──▶ ciphertext
///
/// All ciphertext that a call produces is appended to the caller's buffer. Send it in the order of the calls, even if a
/// call throws: it may contain an alert for the peer.
///
/// In TLS 1.3 a client finishes its handshake before the server has checked the client's certificate. So a refusal
/// arrives after `established`: a later `receive` throws `TLSError.refusedByPeer`.
package final class TLSSession {
    package enum State: Hashable, Sendable {
        case handshaking
        case open
        /// The peer sent `close_notify`. This side may still send.
        case inputEnded
        case failed(TLSError)
    }

    package enum Event {
        /// The handshake is done. Comes once, before any plaintext.
        case established(PeerIdentity)
        /// Bytes from the peer. They are valid only inside the call.
        case plaintext(UnsafeRawBufferPointer)
        /// The peer sent `close_notify`. No plaintext follows.
        case inputEnded
    }

    package private(set) var state = State.handshaking
    /// Whether this side has sent `close_notify`. After that it cannot send anything.
    private var outputEnded = false

    private let ssl: OpaquePointer
    /// OpenSSL consults only one revocation list of each authority, and merged lists may have two.
    private let revoked: Set<CertificateMark>
    private let transport: UnsafeMutablePointer<suanpan_transport>
    private let buffers: TLSBuffers
    private var sawFirstBytes = false
    private var receivedBytes: UInt64 = 0
    private var busy = false

    private nonisolated(unsafe) static let method: OpaquePointer? = suanpan_transport_method()

    /// - Parameter host: a name or an IP address that the peer's certificate must name.
    package init(context: TLSContext, buffers: TLSBuffers, host: String? = nil) throws(TLSError) {
        let ssl = try context.makeSSL()
        let transport = UnsafeMutablePointer<suanpan_transport>.allocate(capacity: 1)
        transport.initialize(to: suanpan_transport())
        guard let method = Self.method, suanpan_attach_transport(ssl, method, transport) == 1,
            host.map({ SSL_set1_host(ssl, $0) == 1 }) ?? true
        else {
            SSL_free(ssl)
            transport.deallocate()
            throw .library()
        }
        switch context.role {
        case .client: SSL_set_connect_state(ssl)
        case .server: SSL_set_accept_state(ssl)
        }
        self.ssl = ssl
        revoked = context.trust.revoked
        self.transport = transport
        self.buffers = buffers
    }

    deinit {
        SSL_free(ssl)
        transport.deallocate()
    }

    /// New keys are needed after many gigabytes (RFC 8446 §5.5). Each key update has 27 bytes and takes 0.1 ms here.
    private var allowedKeyUpdates: UInt64 { 16 + receivedBytes >> 20 }

    package var canSend: Bool { (state == .open || state == .inputEnded) && !outputEnded }

    /// Lets OpenSSL keep its buffers, 34 KB. Otherwise it allocates one for each record.
    func keepBuffers() { suanpan_keep_buffers(ssl) }

    /// Starts the handshake. A client writes its first message, a server writes nothing.
    package func start(into ciphertext: inout ByteBuffer) throws(TLSError) {
        try receive(UnsafeRawBufferPointer(start: nil, count: 0), into: &ciphertext) { _ in }
    }

    /// Takes all ciphertext that came from the socket, and reports the events in it.
    ///
    /// `body` must not call this session. It has to queue what it wants to send.
    package func receive(
        _ bytes: UnsafeRawBufferPointer, into ciphertext: inout ByteBuffer, _ body: (Event) -> Void
    ) throws(TLSError) {
        guard state == .handshaking || state == .open else { return }
        if !sawFirstBytes, let first = bytes.first {
            sawFirstBytes = true
            // The content type of a TLS record is 20 to 23 (RFC 8446 §5.1).
            guard (20...23).contains(first) else { throw fail(.plainText(firstBytes: Self.readable(bytes))) }
        }
        enter()
        defer { busy = false }
        transport.pointee.in = bytes.bindMemory(to: UInt8.self).baseAddress
        transport.pointee.in_left = bytes.count
        receivedBytes += UInt64(bytes.count)
        // Room for the messages of a handshake, or for an alert. A key update may need more.
        var reserve = state == .handshaking ? 4_096 : 128
        while true {
            switch withWindow(&ciphertext, reserve, { advance(body) }) {
            case .needsRoom: reserve *= 4
            case .needsInput, .ended:
                transport.pointee.in = nil
                transport.pointee.in_left = 0
                guard transport.pointee.key_updates <= allowedKeyUpdates else { throw fail(.tooManyKeyUpdates) }
                return
            case .failed(let error): throw fail(error)
            }
        }
    }

    /// Encrypts bytes from the queue until it is empty or `limit` bytes of ciphertext are written.
    /// - Precondition: `canSend`, and `limit` has room for one record (16,512 bytes).
    package func encrypt(
        _ queue: inout PlaintextQueue, into ciphertext: inout ByteBuffer, limit: Int = TLSBuffers.ciphertextBytes
    ) throws(TLSError) {
        precondition(canSend, "this session cannot send now")
        precondition(limit >= TLSBuffers.recordBytes + TLSBuffers.recordOverhead)
        enter()
        defer { busy = false }
        let records = queue.byteCount / TLSBuffers.recordBytes + 1
        let reserve = min(limit, queue.byteCount + records * TLSBuffers.recordOverhead)
        let failure = withWindow(&ciphertext, reserve, atMost: limit) { () -> TLSError? in
            while !queue.isEmpty, transport.pointee.out_left >= TLSBuffers.recordOverhead {
                let room = transport.pointee.out_left - TLSBuffers.recordOverhead
                guard room >= min(queue.byteCount, TLSBuffers.recordBytes) else { break }
                if let failure = encryptSome(&queue) { return failure }
            }
            return nil
        }
        if let failure { throw fail(failure) }
    }

    /// Sends `close_notify`. After that nothing can be sent. Does nothing before the handshake is done.
    package func finish(into ciphertext: inout ByteBuffer) {
        guard canSend else { return }
        outputEnded = true
        enter()
        defer { busy = false }
        withWindow(&ciphertext, 1_024) { _ = SSL_shutdown(ssl) }
        ERR_clear_error()
    }

    /// The socket's input ended. Without a `close_notify` of the peer this is an error, because bytes may be missing.
    package func endOfStream() throws(TLSError) {
        if state == .handshaking || state == .open { throw fail(.truncated) }
    }
}

extension TLSSession {
    private enum Progress {
        case needsInput
        case needsRoom
        case ended
        case failed(TLSError)
    }

    private func enter() {
        precondition(!busy, "a TLS session was called from its own callback")
        busy = true
        // Another session of this thread may have left errors in the queue. They must not be taken for ours.
        if ERR_peek_error() != 0 { ERR_clear_error() }
    }

    private func fail(_ error: TLSError) -> TLSError {
        state = .failed(error)
        return error
    }

    /// Runs `body` while OpenSSL can write `reserve` to `limit` bytes into the free end of `ciphertext`.
    private func withWindow<R>(
        _ ciphertext: inout ByteBuffer, _ reserve: Int, atMost limit: Int = .max, _ body: () -> R
    ) -> R {
        var result: R?
        ciphertext.writeWithUnsafeMutableBytes(minimumWritableBytes: reserve) { window in
            transport.pointee.out = window.bindMemory(to: UInt8.self).baseAddress
            let room = min(window.count, limit)
            transport.pointee.out_left = room
            result = body()
            let left = transport.pointee.out_left
            transport.pointee.out = nil
            transport.pointee.out_left = 0
            return room - left
        }
        return result!
    }

    private func advance(_ body: (Event) -> Void) -> Progress {
        if state == .handshaking {
            let result = SSL_do_handshake(ssl)
            guard result == 1 else { return progress(after: result) }
            guard let peer = PeerIdentity.of(ssl) else { return .failed(.noCertificate) }
            guard !revoked.contains(peer.mark) else { return .failed(.certificateRevoked) }
            suanpan_forget_certificates(ssl)
            state = .open
            body(.established(peer))
        }
        precondition(!buffers.plaintextInUse, "two sessions receive at the same time on one event loop")
        buffers.plaintextInUse = true
        defer { buffers.plaintextInUse = false }
        while true {
            let (filled, result) = fillPlaintext()
            if filled > 0 { body(.plaintext(UnsafeRawBufferPointer(start: buffers.plaintext, count: filled))) }
            guard let result else { continue }
            if case .ended = result {
                state = .inputEnded
                body(.inputEnded)
            }
            return result
        }
    }

    /// Decrypts records until the buffer is full (`nil`) or OpenSSL stops.
    private func fillPlaintext() -> (filled: Int, stop: Progress?) {
        var filled = 0
        while filled < TLSBuffers.plaintextBytes {
            var count = 0
            let result = SSL_read_ex(ssl, buffers.plaintext + filled, TLSBuffers.plaintextBytes - filled, &count)
            guard result == 1 else { return (filled, progress(after: result)) }
            filled += count
            // Another call would allocate a buffer for a record, only to find that there is none.
            if transport.pointee.in_left == 0, SSL_has_pending(ssl) == 0 { return (filled, .needsInput) }
        }
        return (filled, nil)
    }

    private func progress(after result: Int32) -> Progress {
        switch SSL_get_error(ssl, result) {
        case SSL_ERROR_WANT_READ: return .needsInput
        case SSL_ERROR_WANT_WRITE: return .needsRoom
        case SSL_ERROR_ZERO_RETURN: return .ended
        default: return .failed(.fromSession(ssl))
        }
    }

    /// Encrypts full TLS records directly from a large part, or collects small parts into one TLS record. The last
    /// part has nothing to be collected with.
    private func encryptSome(_ queue: inout PlaintextQueue) -> TLSError? {
        let record = TLSBuffers.recordBytes
        let room = transport.pointee.out_left
        if queue.firstCount >= min(record, queue.byteCount) {
            var failure: TLSError?
            queue.consumeFirst { part in
                let records = min(part.count / record, max(room / (record + TLSBuffers.recordOverhead), 1))
                let count = records == 0 ? part.count : records * record
                failure = write(part.baseAddress!, count)
                return count
            }
            return failure
        }
        var filled = 0
        while filled < record, !queue.isEmpty {
            queue.consumeFirst { part in
                let count = min(part.count, record - filled)
                (buffers.staging + filled).copyMemory(from: part.baseAddress!, byteCount: count)
                filled += count
                return count
            }
        }
        return write(buffers.staging, filled)
    }

    private func write(_ bytes: UnsafeRawPointer, _ count: Int) -> TLSError? {
        var written = 0
        guard SSL_write_ex(ssl, bytes, count, &written) == 1 else { return .fromSession(ssl) }
        precondition(written == count, "OpenSSL wrote only a part")
        return nil
    }

    private static func readable(_ bytes: UnsafeRawBufferPointer) -> String {
        let text = bytes.prefix(12).map { (0x20...0x7E).contains($0) ? String(UnicodeScalar($0)) : "." }.joined()
        return "\"\(text)\""
    }
}
